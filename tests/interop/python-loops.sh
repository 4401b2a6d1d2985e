#!/usr/bin/env bash
# Generated training loops give torchrun's weights under the runner's all-reduce, and nearly its loss under the vote and PowerSGD.
# LOOPS selects them by seed; tests/python/loops/compare.py says how to repeat one, and with fewer habits.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package

# shellcheck disable=SC2086 # the loops are words
"$python" "$root/tests/python/loops/compare.py" ${LOOPS:-0-199} || fail "some loops differ from torchrun's"
finish
