#!/usr/bin/env bash
# --resume with a checkpoint under tally launch --sync and --elastic, on hosts with their own disks.
. "$(dirname "$0")/sync-lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
create_desk
install -sD "$TALLY" $home/venv/bin/tally
chown -R 4001 $home
for host in a b; do create_host $host; done
hosts=(--host "a,b" -n 2 --mca mpi_yield_when_idle 1)
training=(--data digits --model softmax --strategy vote --threads 1 --schedule constant --checkpoint-every 10 --keep 3)
at() { printf '%s/checkpoints/step-%012d' "$1" "$2"; }
has_steps() { [[ $(find "$1/checkpoints" -name 'step-*' | sed 's/.*step-0*//' | sort -n | xargs) == "$2" ]] ||
    fail "$1 lacks the steps $2: $(ls "$1/checkpoints")"; }
has_history() { grep -q '^{"step":10,"name":"train/loss"' "$1/metrics.jsonl" || fail "$1 lacks the earlier metrics"; }

launch 0 "${hosts[@]}" train "${training[@]}" --steps 40 --output run
for step in 20 30; do
    launch 0 "${hosts[@]}" train --resume "$PWD/$(at run 20)" --steps 30
    said 1 "resumed from step $step"
done
has_steps run "20 30"
has_steps run/abandoned-1 "30 40"
cmp {"$(at run 30)","$(at run/abandoned-1 30)"}/rank-00001.safetensors || fail "another momentum of rank 1"

for step in 20 40; do
    launch 0 --elastic "${hosts[@]}" train --resume "$(at run 20)" --steps 40 --output new
    said 1 "resumed from step $step"
done
has_steps new "20 30 40"
has_steps run "20 30"

# One command starts a run and continues it.
for step in 0 10; do
    launch 0 "${hosts[@]}" train "${training[@]}" --steps $((step + 10)) --output "$PWD/both" --resume "$PWD/./both"
    said $((step > 0)) "resumed from step"
done
has_steps both "10 20"

included=()
# program CODE ARGUMENTS...: the launcher cannot tell that this command trains.
program() { launch "$1" "${hosts[@]}" "${included[@]}" sh -c 'exec "$0" train "$@"' $home/venv/bin/tally "${@:2}"; }

# A program continues a named checkpoint only in a new folder, whether or not the hosts get the whole run.
for output in "" "--output run"; do
    # shellcheck disable=SC2086 # an option and its value
    program 2 --resume "$(at run 20)" --steps 40 $output
    grep -q "or resume run for the newest" "$work/err" || fail "no reason: $(tail -n 20 "$work/err")"
done
has_steps run "20 30"
program 0 --resume run --steps 40
has_steps run "20 30 40"
included=(--sync-include run)
program 0 --resume "$(at run 20)" --steps 30 --output fork
said 0 conflict
said 1 "resumed from step 20"
diff -r -x manifest.json {"$(at fork 30)","$(at run 30)"} || fail "the fork has another checkpoint"
has_history fork

# Without --sync, rank 0 of an elastic job gets the checkpoint and the earlier metrics from the host that has them.
for host in a b; do
    install -D $home/venv/bin/tally "$work/$host/alice/venv/bin/tally"
    install -d -o 4002 "$work/$host/alice/project"
    echo "PATH=$home/venv/bin:\$PATH" >"$work/$host/guest-$host/.bashrc"
done
cp -r run "$work/b/alice/project"
chown -R 4002 "$work/b/alice"
alice tally launch --elastic "${hosts[@]}" --interface eth0 train --resume "$(at run 20)" --steps 30 --output moved \
    >"$work/out" 2>"$work/err" || fail "no elastic fork: $(tail -n 20 "$work/err")"
has_history "$work/a/alice/project/moved"
finish
