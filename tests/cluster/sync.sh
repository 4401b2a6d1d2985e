#!/usr/bin/env bash
# tally launch --sync with this build, on hosts that have its MPI.  tests/install/check-wheel-sync has hosts without.
. "$(dirname "$0")/sync-lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
create_desk
install -D "$TALLY" $home/venv/bin/tally
create_inputs
for host in a b c; do create_host $host; done
two=(--host "a,b" -n 2)

# Every unsuitable host is named before any copy.
printf '#!/bin/sh\necho Linux riscv64\n' | install /dev/stdin "$work/a/opt/uname"
mkdir "$work/b/guest-b/.cache"
on b mount -t tmpfs -o size=1m tmpfs /mnt/guest-b/.cache
launch 10 --host a,b,c train --data digits
said 1 "host a: its architecture is Linux riscv64"
said 1 "host b: too little disk space"
rm "$work/a/opt/uname"
on b umount /mnt/guest-b/.cache
rmdir "$work/b/guest-b/.cache"
hide c /usr/bin/python3
launch 10 --host a,c train --model ../data/llama --data ../data/chats.jsonl
said 1 "host c: the chat template needs Python"
[[ -z $(find "$work"/[abc] -name .cache) ]] || fail "a refused job has written to a host"
launch 2 "${two[@]}" train --data images:dir=$home
said 1 "with your home folder"

# A run file with ~, a link, a name with special characters, a Hub model, and private state of each rank.
alice mv photos "../it's [my] photos"
alice ln -s "../it's [my] photos" photos
printf '%s\n' 'data = ~/project/photos' 'model = tests/vit' 'batch-size = 4' 'threads = 1' 'compression = topk' \
    'lr-scheduler = constant' 'warmup = 0' 'lr = 0.001' 'keep = 1' >run.ini
launch 0 "${two[@]}" train run.ini --steps 4 --output $home/runs/a --trace trace.json
said 2 "host [ab]: copied"
[[ -s trace.json ]] || fail "the trace was not fetched"
! grep -r guest- $home/runs/a || fail "the run has stored a path of another host"

# It resumes on other hosts, and here.
launch 0 --host c,a -n 2 train --resume ../runs/a --steps 8 --json
same_weights run.ini --ranks 2 --steps 8
[[ $(ls ../runs/a/checkpoints) == step-000000000008 ]] || fail "--keep 1 has left $(ls ../runs/a/checkpoints)"
alice tally train --resume ../runs/a --steps 9 --quiet || fail "the fetched run does not resume"

# What is deleted here is deleted there, and nothing is copied again.
rm -r ../runs/a photos/dark/1.bmp
launch 0 --host desk,b -n 2 train run.ini --steps 4 --output ../runs/a --json
said 1 "host b: up to date"
same_weights run.ini --ranks 2 --steps 4

# The results of a launcher that was killed are fetched by the next one.
endless=(train --data digits --model linear --threads 1 --steps 100000 --trainer.nap 0.05 --checkpoint-every 2 --output b)
alice sh -c 'echo $$ >pid; exec "$@"' - tally launch --sync "${two[@]}" "${endless[@]}" 2>"$work/err-killed" &
await in_job a "project/b/checkpoints/step-*[468]" >/dev/null
launch 9 "${two[@]}" "${endless[@]}"
said 1 "another tally launch --sync"
mapfile -t processes < <(pgrep -u 4001,4002)
{ kill -KILL "$(<pid)" "${processes[@]}"; wait; } 2>/dev/null
alice mkdir b
launch 0 --host a sh -c 'hostname >name' b # an input of another job, which must not delete the results
[[ $(<name) == a ]] || fail "the output of a program was not fetched"
launch 0 --elastic --host-timeout 20 "${two[@]}" train --resume b --steps 1000 --trainer.nap 0 --checkpoint-every 1000
said 1 "was interrupted"
[[ -d b/checkpoints/step-000000001000 ]] || fail "the elastic run was not fetched"
finish
