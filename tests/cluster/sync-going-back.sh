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

# program CODE ARGUMENTS...: the launcher cannot tell that this command trains.
program() {
    launch "$1" "${hosts[@]}" sh -c 'exec "$0" train "$@"' $home/venv/bin/tally "${@:2}"
    said 0 'conflict|WARNING: (deleted|new results)|not copied'
}

# A program's runs end as those of tally train do, whatever git ignores.
echo '*.safetensors' >.gitignore
cp -a run own
launch 0 "${hosts[@]}" train --resume "$(at run 20)" --steps 60 --lr 0.002
for step in 20 60; do
    program 0 --resume "$(at own 20)" --steps 60 --lr 0.002
    said 1 "resumed from step $step"
    has_steps own "20 40 50 60"
done
has_steps own/abandoned-2 30
has_history own
diff -r -x '*.json' -x '*.jsonl' -x tensorboard run own || fail "the program has left other files than tally train"
program 0 --resume "$(at own 40)" --steps 60 --output fork
said 1 "resumed from step 40"
diff -r -x manifest.json {"$(at fork 60)","$(at run 60)"} || fail "the fork has another checkpoint"
has_history fork

# No argument names this run, and git ignores it.  The launching host trains too.
echo 'hidden' >.gitignore
for steps in 10 50; do
    launch 0 --host desk,a -n 2 --mca mpi_yield_when_idle 1 sh -c 'exec "$0" train --output hidden --resume hidden "$@"' \
        $home/venv/bin/tally "${training[@]}" --steps $steps
    said 0 conflict
done
said 1 "resumed from step 10"
has_steps hidden "30 40 50"

launch 0 --elastic "${hosts[@]}" sh -c 'exec "$0" train "$@"' $home/venv/bin/tally --resume "$(at hidden 30)" --steps 70
said 0 conflict
has_steps hidden "30 50 60 70"
has_steps hidden/abandoned-1 "40 50"

# A program may replace its run.
launch 0 "${hosts[@]}" sh -c 'rm -r fork; exec "$0" train "$@"' $home/venv/bin/tally "${training[@]}" --steps 10 --output fork
said 0 conflict
has_steps fork 10

# Without --sync, rank 0 of an elastic job gets the checkpoint and the earlier metrics from the host that has them.
for host in a b; do
    install -D $home/venv/bin/tally "$work/$host/alice/venv/bin/tally"
    install -d -o 4002 "$work/$host/alice/project"
    echo "PATH=$home/venv/bin:\$PATH" >"$work/$host/guest-$host/.bashrc"
done
cp -r run "$work/b/alice/project"
chown -R 4002 "$work/b/alice"
alice tally launch --elastic "${hosts[@]}" --interface eth0 train --resume "$(at run 40)" --steps 50 --output moved \
    >"$work/out" 2>"$work/err" || fail "no elastic fork: $(tail -n 20 "$work/err")"
has_history "$work/a/alice/project/moved"
finish
