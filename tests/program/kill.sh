#!/usr/bin/env bash
# kill.sh [TIMES [SEED [OPTIONS]]]: kill -9 of one rank at random moments, some inside a checkpoint;
# after each, the run goes on from a checkpoint, and ends with the weights of the
# undisturbed run.  A kill counts when it hit a rank of a run that was not over.
. "$(dirname "$0")/lib.sh"
times=10
! is_full || times=20
times=${1:-$times}
RANDOM=${2:-7}

steps=$((1000 * times)) # far more than go by between two kills
method=${3:---batch 16 --rate 0.003 --exchange vote --rule signum --schedule cosine}
options="--data digits --model mlp:hidden=64 --steps $steps --seed 3 --threads 1 --quiet --json $method"
whole=$(ranks 2 train $options | field final_weights_xxh3)
[ -n "$whole" ] || fail "the undisturbed run printed no hash"

# The step of the newest checkpoint; 0: there is none.
newest() {
    local path
    path=$(ls -d "$work"/run/checkpoints/step-???????????? 2>/dev/null | tail -n 1)
    basename "${path:-step-0}" | sed 's/step-0*\(.\)/\1/'
}

has_rank() { rank_process "$rank" >/dev/null; }
has_advanced() { [ "$(newest)" -gt "$before" ]; }

# mpirun ends the other rank at once, perhaps inside a checkpoint too.
export OMPI_MCA_odls_base_sigkill_timeout=0

# Checkpoints of half the steps: many a kill falls inside one.
start=(train $options --checkpoint-every 2 --out "$work/run")
before=0 landed=0 inside=0
for _ in $(seq $((2 * times))); do
    [ "$landed" -lt "$times" ] || break
    rank=$((RANDOM % 2))
    mark
    ranks 2 "${start[@]}" >"$work/out" 2>"$work/err" &
    job=$!
    # Every fourth kill falls at the start of the program, the others while it trains.
    if ((landed % 4 == 1)); then await has_rank; else await has_advanced; fi
    sleep "0.$((RANDOM % 2))$((RANDOM % 10))"
    victim=$(rank_process "$rank")
    [ -n "$victim" ] && kill -9 "$victim" 2>/dev/null && landed=$((landed + 1))
    wait $job
    now=$(newest)
    [ "$now" -ge "$before" ] || fail "kill $landed: fell back from step $before to $now"
    [ "$now" -lt "$steps" ] || fail "the run was over after $landed of $times kills"
    before=$now
    ls -d "$work"/run/checkpoints/*.partial >/dev/null 2>&1 && inside=$((inside + 1))
    if [ "$now" -gt 0 ]; then
        start=(train --resume "$work/run" --quiet --json)
    else
        rm -rf "$work/run"
    fi
done
[ "$landed" -eq "$times" ] || fail "only $landed of $times kills hit a rank"

end=$(ranks 2 "${start[@]}" --checkpoint-every "$steps" 2>"$work/err" | field final_weights_xxh3)
[ "$end" = "$whole" ] || fail "after $landed kills $end, undisturbed $whole: $(cat "$work/err")"
ls -d "$work"/run/checkpoints/*.partial >/dev/null 2>&1 && fail "a partial checkpoint was left"
echo "$landed kills, $inside inside a checkpoint, the last at step $before of $steps: $end, undisturbed $whole"
finish
