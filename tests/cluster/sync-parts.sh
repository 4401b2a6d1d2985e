#!/usr/bin/env bash
# In block order, tally launch --sync copies to each host only its part of the training files.
. "$(dirname "$0")/sync-lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
create_desk
install -sD "$TALLY" $home/venv/libexec/tally
printf '#!/bin/sh\nTALLY_CACHE_MIN=0 exec %s "$@"\n' $home/venv/libexec/tally |
    install -D /dev/stdin $home/venv/bin/tally
python3 "$source/tests/data/order/parts.py" parts 90 60
create_inputs
for host in a b c; do create_host $host; done
training=(--model mlp:hidden=8 --shards blocks --batch-size 32 --threads 1 --recipe fixed --schedule constant)
hosts=(--host "a,b,c" -n 3 --mca mpi_yield_when_idle 1)
parts_on() { grep -lx a,b,c,d,label "$(cache "$1")"/store/* | wc -l; }

launch 0 "${hosts[@]}" train --data parts --label label "${training[@]}" --steps 30 --output run
launch 0 "${hosts[@]}" train --resume run --steps 110 --json
same_weights --data parts --label label "${training[@]}" --steps 110 --ranks 3
for host in a b c; do
    echo "host $host has $(parts_on $host) of 90 files"
    (($(parts_on $host) <= 39)) || fail "host $host has more than 1.3 times its share"
done

launch 0 "${hosts[@]}" train --data photos "${training[@]}" --steps 4 --json
said 1 "only its part"
same_weights --data photos "${training[@]}" --steps 4 --ranks 3

launch 0 "${hosts[@]}" --sync-include parts train --data parts --label label "${training[@]}" --steps 1
(($(parts_on b) == 90)) || fail "--sync-include has not copied all files"
launch 2 "${hosts[@]}" train --data parts --label label --shards local
said 1 "keeps here"
finish
