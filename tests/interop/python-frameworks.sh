#!/usr/bin/env bash
# Unedited programs for DDP, ZeRO, FSDP2, accelerate, Trainer, TRL and Lightning under the runner.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package

# Three ranks have unequal shards.  python-backend.sh has two.
runner 3 "$root/tests/python/backend/frameworks.py" "$work" "$golden/lm/llama3-rope" &&
    [[ $(grep -c ' passed$' "$work/out") == 9 ]] || fail "$(tail -n 40 "$work/out")"
! grep "tally: WARNING" "$work/out" || fail "the runner warns"

runner 2 --strategy vote --group-size 1 "$root/tests/python/backend/accumulation.py" || fail "$(tail -n 40 "$work/out")"
runner 2 --strategy allreduce --group-size 1 "$root/tests/python/backend/zeros.py" || fail "$(tail -n 40 "$work/out")"
finish
