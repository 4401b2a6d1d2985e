#!/usr/bin/env bash
# The vote, PowerSGD and top-k learn in every interface of PyTorch and NumPy, and their error feedback follows the optimizer.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
cases=$root/tests/python/backend/feedback.py

launch_seconds=1100 # one launch for all cases, since each imports PyTorch on four ranks
MPIEXEC=${MPIEXEC/--timeout 300/--timeout $launch_seconds}

runner 4 --strategy allreduce --group-size 1 "$cases" "$work" &&
    [[ $(grep -c ' passed$' "$work/out") == $(grep -c '^def test_' "$cases") ]] || fail "$(tail -n 60 "$work/out")"
finish
