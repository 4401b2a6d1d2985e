#!/usr/bin/env bash
# The runner on a stand-in for a GPU with streams, and its report of the program's own collectives.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package
unset GLOO_SOCKET_IFNAME NCCL_SOCKET_IFNAME

says() { grep -q -- "$1" "$work/out" || fail "expected \"$1\" in: $(tail -n 20 "$work/out")"; }

# The device exists before the runner starts.
PYTHONPATH=$PYTHONPATH:$root/tests/python timeout 300 $MPIEXEC -n 2 "$python" \
    -c 'import standin, runpy; runpy.run_module("tally.torch", run_name="__main__")' \
    --strategy diloco --group-size 1 "$root/tests/python/backend/accelerator.py" >"$work/out" 2>&1 || {
    fail "$(tail -n 40 "$work/out")"
    finish
}
says "SyncBatchNorm shares its batch statistics only inside each group"
says "tested up to version .* but this is 2.100"
says "own collectives between groups: \([5-7]\) in \1 optimizer steps"
says "own collectives between groups: 8 in 8 optimizer steps"
says " 8 x all_reduce at .*accelerator.py:[0-9]* in test_own_collectives_are_reported"
finish
