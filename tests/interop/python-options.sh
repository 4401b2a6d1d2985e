#!/usr/bin/env bash
# The common settings of PyTorch, Lightning, Trainer and Accelerate under the runner's strategies, beside gloo.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package
table=$root/tests/python/options/table.py

# reference RANKS
reference() {
    timeout 300 "$python" -m torch.distributed.run --rdzv-backend c10d --rdzv-endpoint 127.0.0.1:0 --local-addr 127.0.0.1 \
        --nproc-per-node "$1" "$table" "$work/$1" gloo >"$work/out" 2>&1 || fail "gloo: $(tail -n 60 "$work/out")"
}

# compare RANKS STRATEGY...: in two groups.
compare() {
    runner "$1" --strategy "$2" --group-size $(($1 / 2)) --checks strict "$table" "$work/$1" "${@:2}" ||
        fail "$1 ranks: $(tail -n 40 "$work/out")"
    ! grep "tally: WARNING" "$work/out" | grep -v "runs as plain DDP\|the sparse embedding" || fail "the runner warns"
}

reference 2
compare 2 sparseloco
grep -q "WARNING: the sparse embedding table.weight" "$work/out" || fail "no warning of a sparse embedding"
compare 2 vote allreduce
if [[ -n ${TALLY_TEST_FULL:-} ]]; then
    reference 4
    for strategy in sparseloco vote allreduce; do
        compare 4 $strategy
    done
fi
finish
