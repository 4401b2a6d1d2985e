#!/usr/bin/env bash
# tally launch --sync with this build, on hosts that have its MPI.  tests/install/check-wheel-sync has hosts without.
. "$(dirname "$0")/sync-lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
create_desk
install -D "$TALLY" $home/venv/bin/tally
create_inputs
for host in a b c; do create_host $host; done
two=(--host "a,b" -n 2)
printf '%s\n' 'LocalForward 8888 localhost:8888' 'ExitOnForwardFailure yes' >>$home/.ssh/config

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

# The launching host takes part in a resume, and in going back to an earlier checkpoint.
small=(--data digits --model linear --threads 1 --schedule constant)
launch 0 --host desk,b -n 2 train "${small[@]}" --steps 4 --checkpoint-every 2 --keep 4 --output ../runs/mixed
launch 0 --host desk,b -n 2 train --resume ../runs/mixed --steps 6
launch 0 --host b,desk -n 2 train --resume ../runs/mixed/checkpoints/step-000000000002 --steps 5 --json
[[ $(field steps <"$work/out") == 5 ]] || fail "the run has not continued to step 5"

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

# An elastic run moves to a host that joins after its data was edited.  The checkpoints of all hosts stay.
seq -f '0.%g,k' 40 | sed '1i x,kind' | sed '2~2s/k/l/' >rows.csv
moving=(--data rows.csv --label kind --model linear --threads 1 --ranks 2 --batch-size 2 --reproducible --lr 0.01
    --lr-scheduler constant --checkpoint-every 5 --keep 100000 --steps 10 --output c)
alice tally train "${moving[@]}" --quiet 2>/dev/null
echo 'a slots=1' >hosts
alice sh -c 'echo $$ >pid; exec "$@"' - tally launch --sync --elastic --host-timeout 30 --hostfile hosts \
    train --resume c --steps 100000 --trainer.nap 0.1 >"$work/out" 2>"$work/err" &
await in_job a project/c/checkpoints/step-000000000020 >/dev/null
echo 0.5,k >>rows.csv
echo 'b slots=1' >hosts
await awk '/runs on 1 host/ { n++ } END { exit n < 2 }' "$work/err"
kill -USR1 "$(<pid)"
wait $!
for step in 05 10 15 20; do [[ -f c/checkpoints/step-0000000000$step/weights.safetensors ]] || fail "step $step is gone"; done
said 0 conflict
[[ -z $(find "$work"/[abc] -path '*/jobs/*/project/c') ]] || fail "a host has kept a run that was fetched"

# A host is lost before the fetch.  Its rank's files follow later, but do not bring back a run that was deleted.
printf '#!/bin/sh\ncase "$*" in *--sender*) exit 1; esac\nexec /usr/bin/rsync "$@"\n' | install /dev/stdin "$work/b/opt/rsync"
for run in d e; do launch 6 "${two[@]}" train run.ini --steps 2 --output $run; done
rm -r "$work/b/opt/rsync" e
launch 0 --sync-cache fetch
said 1 conflict
[[ ! -e e ]] || fail "a deleted run has come back"
alice tally train --resume d --steps 3 --quiet || fail "a run that was fetched in two parts does not resume"

# Open MPI with a prefix writes for the login shell of desk, and Tally's path has special characters.
install -D "$TALLY" "$home/my venv/tally"
mkdir -p /mnt/mpi/bin "$work/a/mpi/bin"
for disk in /mnt "$work/a"; do ln -s "$(command -pv mpirun)" "$(command -v orted || command -v prted)" "$disk/mpi/bin"; done
sed '/^alice/s|/bin/bash|/bin/tcsh|' /etc/passwd >"$work/passwd-tcsh"
mount --bind "$work/passwd-tcsh" /etc/passwd
alice env MPIEXEC=/mnt/mpi/bin/mpirun "$home/my venv/tally" launch --sync --host a touch tcsh 2>"$work/err"
umount /etc/passwd
[[ -e tcsh ]] || fail "with tcsh: $(tail -n 5 "$work/err")"

if command -v mpiexec.mpich >/dev/null; then
    alice env MPIEXEC=mpiexec.mpich tally launch --sync --host desk,a sh -c 'touch "mpich-$(hostname)"' 2>"$work/err"
    [[ -e mpich-a && -e mpich-desk ]] || fail "with MPICH: $(tail -n 5 "$work/err")"
else
    skip_part "needs mpiexec.mpich"
fi
finish
