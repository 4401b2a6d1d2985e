#!/usr/bin/env bash
# Processes that are killed: the others take over their ranks, and end with the weights of the
# undisturbed run.
. "$(dirname "$0")/lib.sh"

case $MPIEXEC in
*mpiexec.mpich* | "") exit 77 ;; # which end all ranks with one
esac

run="--data digits --model mlp:hidden=24 --batch 8 --steps 150 --seed 3 --threads 1 --json --guard 10"
run="$run --exchange gather --codec topk --trainer.nap 5e-3"
whole=$("$TALLY" train $run --guard 0 --quiet --comm sim:ranks=6 | field final_weights_xxh3)

lose() { # SECONDS "PROCESSES" OPTIONS
    local pids=() launcher hash
    rm -f "$work/err"
    mark
    timeout 100 $MPIEXEC --enable-recovery -n 3 "$TALLY" train $run --ranks 6 $3 \
        >"$work/out" 2>"$work/err" </dev/null &
    launcher=$!
    for _ in $(seq 200); do grep -qs "^model" "$work/err" && break; sleep 0.05; done
    sleep "$1"
    for p in $2; do pids+=("$(rank_process "$p")"); done
    kill -9 "${pids[@]}" || fail "no process $2 to kill: $(tail -n 3 "$work/err")"
    wait "$launcher"
    hash=$(field final_weights_xxh3 <"$work/out")
    [ -n "$whole" ] && [ "$hash" = "$whole" ] ||
        fail "without process $2: $hash, expected $whole: $(tail -n 5 "$work/err")"
    grep -q "processes are left" "$work/err" || fail "nothing said of process $2: $(cat "$work/err")"
}

lose 0.3 2 ""
lose 0.4 0 "--out $work/run --checkpoint-every 5"
lose 0.2 "0 1" ""

# Long blocks of a ring are under way, which the wire does not copy.
run="$run --exchange allreduce --codec fp32 --model mlp:hidden=1024"
whole=$("$TALLY" train $run --guard 0 --trainer.nap 0 --quiet --comm sim:ranks=6 | field final_weights_xxh3)
lose 0.3 1 ""

expect 2 "leave --guard out" "$TALLY" train $run --comm sim:ranks=6
finish
