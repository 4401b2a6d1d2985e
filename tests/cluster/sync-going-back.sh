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

# The launcher cannot see what a program resumes, so its ranks go back themselves, also a second time.
launch 0 "${hosts[@]}" train "${training[@]}" --steps 40 --output own
for step in 30 20; do
    launch 0 "${hosts[@]}" sh -c 'exec "$0" train --resume "$1/checkpoints/step-0000000000$2" --steps 30' \
        $home/venv/bin/tally own $step
    said 1 "resumed from step $step"
done
has_steps own "20 30"
has_steps own/abandoned-1 40
has_steps own/abandoned-2 30
finish
