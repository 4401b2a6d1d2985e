#!/usr/bin/env bash
# In block order, tally launch --sync copies to each host only its part of the training files.
. "$(dirname "$0")/sync-lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
create_desk
install -sD "$TALLY" $home/venv/libexec/tally
printf '#!/bin/sh\nTALLY_CACHE_MIN=0 exec %s "$@"\n' $home/venv/libexec/tally |
    install -D /dev/stdin $home/venv/bin/tally
python3 "$source/tests/data/order/parts.py" parts 90 60
mkdir tokens
python3 -c 'import struct
for part in range(36):
    tokens = [(part + i * i) % 16 for i in range(1000 + part)]
    open(f"tokens/train-{part:02}.bin", "wb").write(struct.pack(f"<{len(tokens)}I", *tokens))'
create_inputs
mkdir -p "$work"/{b,c}/guest-b && mount --bind "$work"/{b,c}/guest-b
for host in a b c; do create_host $host; done
umount "$work/c/guest-b" # host c keeps it
training=(--model mlp:hidden=8 --shards blocks --batch-size 32 --threads 1 --recipe manual --precision float --schedule constant)
hosts=(--host "a,b,c" -n 3 --mca mpi_yield_when_idle 1)
parts_on() { grep -lx a,b,c,d,label "$(cache "$1")"/store/* | wc -l; }

launch 0 "${hosts[@]}" train --data parts --label label "${training[@]}" --steps 30 --output run
cp parts/part-000.csv parts/later.csv
launch 0 "${hosts[@]}" train --resume run --steps 110 --json
said 1 "ignores 1 new file in parts: later.csv"
rm parts/later.csv
same_weights --data parts --label label "${training[@]}" --steps 110 --ranks 3
for host in a b c; do
    echo "host $host has $(parts_on $host) of 90 files"
    (($(parts_on $host) <= 39)) || fail "host $host has more than 1.3 times its share"
done

launch 0 "${hosts[@]}" train --data photos "${training[@]}" --steps 4 --json
said 1 "only its part"
same_weights --data photos "${training[@]}" --steps 4 --ranks 3

# Each host needs all nodes and edges of a graph.
python3 "$source/docs/example/sample_data.py" graph
graph=(--data nodes.csv --edges edges.csv --label topic --threads 1 --recipe manual --precision float --steps 4)
launch 0 "${hosts[@]}" train "${graph[@]}" --json
same_weights "${graph[@]}" --ranks 3

# Tokens are read in place, so a host needs a copy of the blocks of other files.
language=(--data tokens "${training[@]}" --model "transformer:layers=1,heads=1,width=8,block=16" --steps 30)
launch 0 "${hosts[@]}" train "${language[@]}" --json
said 1 "only its part"
said 1 "have exchanged"
same_weights "${language[@]}" --ranks 3

launch 0 "${hosts[@]}" --sync-include parts train --data parts --label label "${training[@]}" --steps 1
(($(parts_on b) == 90)) || fail "--sync-include has not copied all files"

# With --shards local, neither data nor the names of files travel, and the launching host needs no data.
rows() { awk -v row="$1" 'NR == 1 || FNR == row' parts/*.csv; }
for host in a b; do
    rows "${number[$host]}" | install -Dm644 /dev/stdin "$work/$host/guest-$host/project/own/secret-$host.csv"
done
own=(train --data ./own --label label "${training[@]}" --shards local --steps 3)
launch 3 --host a,c -n 2 "${own[@]}"
said 1 "host c: --shards local sends no data"
launch 0 --host a,b -n 2 "${own[@]}" --output private
cp parts/part-000.csv "$work/a/guest-a/project/own/later.csv"
launch 0 --host a,b -n 2 train --resume private --steps 5
said 1 "ignores 1 new file"
if [[ -e own ]] || grep -r secret- private; then fail "private files were fetched"; fi
on a install -d -o 4002 /mnt/guest-a/project/own/run
launch 0 --host a,b -n 2 "${own[@]}" --output own/run
rmdir "$work/a/guest-a/project/own/run" && rm -r own/run || fail "the run was written into the host's own folder"
mkdir -p own
rows 9 >own/secret-desk.csv
launch 0 --host desk,b -n 2 "${own[@]}" --data "csv:train=$PWD/own/*.csv" --output both
said 1 "host b: up to date"
launch 0 --sync-list train --resume both
! grep -E 'secret|files-' "$work/out" || fail "private files would be sent"

# An output path that a host has too is fetched, and the host's files can be read but stay as they are.
on a sh -c 'mkdir -p /mnt/alice/results && cd /mnt/alice/results && echo old | tee model input >same && chown -R 4002 .
    ln -s missing latest'
launch 0 --host a sh -ec 'cd "$0"; cat input >same; echo new >model' $home/results
[[ $(cat $home/results/* "$work/a/alice/results/model" | xargs) == "new old old" ]] || fail "results: $(ls $home/results)"
rm -r $home/results

# Any other large path is used in place.
on a sh -c 'cd /mnt/alice; truncate -s 1100M results/input; mv results large'
launch 0 --host a sh -c 'test -s "$0/input"' $home/large
said 1 "WARNING: .* too large to copy"
launch 0 --host a --sync-exclude $home/large sh -c 'test -s "$0/input"' $home/large
said 0 WARNING
launch 0 --host a sh -c 'echo new >"$1/model"' --save-dir $home/large
[[ $(cat $home/large/* "$work/a/alice/large/model" | xargs) == "new old" ]] || fail "a large output: $(ls $home/large)"

# Hosts that share a cache each read their own files.
cp "$work"/{b,c}/passwd
for host in b c; do on $host sh -c 'hostname >/tmp/own-input; chown 4002 /tmp/own-input'; done
launch 0 --host b,c -n 2 sh -c 'test "$(cat "$0")" = "$(hostname)"' /tmp/own-input
said 1 "WARNING: .* the same cache"
finish
