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
for host in a b c; do create_host $host; done
training=(--model mlp:hidden=8 --shards blocks --batch-size 32 --threads 1 --recipe fixed --schedule constant)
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

# Tokens are read in place, so a host needs a copy of the blocks of other files.
language=(--data tokens "${training[@]}" --model "transformer:layers=1,heads=1,width=8,block=16" --steps 30)
launch 0 "${hosts[@]}" train "${language[@]}" --json
said 1 "only its part"
said 1 "have exchanged"
same_weights "${language[@]}" --ranks 3

launch 0 "${hosts[@]}" --sync-include parts train --data parts --label label "${training[@]}" --steps 1
(($(parts_on b) == 90)) || fail "--sync-include has not copied all files"
launch 2 "${hosts[@]}" train --data parts --label label --shards local
said 1 "keeps here"
finish
