#!/usr/bin/env bash
# Unedited programs for DDP, ZeRO, FSDP2, accelerate, Trainer and Lightning under the runner.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package

for ranks in 2 3; do
    runner "$ranks" "$root/tests/python/backend/frameworks.py" "$work/$ranks" &&
        [[ $(grep -c ' passed$' "$work/out") == 8 ]] || fail "$ranks ranks: $(tail -n 40 "$work/out")"
    ! grep "tally: WARNING" "$work/out" || fail "$ranks ranks: the runner warns"
done
finish
