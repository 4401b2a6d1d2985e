#!/usr/bin/env bash
# PyTorch's own tests of torch.distributed, under the runner.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package
suite=$root/tests/python/backend/suite.py

runner 3 "$suite" "$work/all" || fail "$(tail -n 40 "$work/out")"
count=$(grep -c ' passed$' "$work/all/results")
((count >= 80)) || fail "too few tests have run: $count"

# A timeout fails the job afterwards, so the exit code says nothing.
names=$(sed -n 's/^left out: //p' "$work/all/results")
for name in $names; do
    runner 2 "$suite" "$work/$name" "$name"
    grep -qE "^$name (passed|skipped)" "$work/$name/results" || fail "$name: $(tail -n 20 "$work/out")"
done
finish
