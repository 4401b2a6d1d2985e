#!/usr/bin/env bash
# Generated training loops give torchrun's weights under the runner's all-reduce, and nearly its loss otherwise, also under the wrapper.
# tests/python/loops/compare.py says how to repeat one, also with fewer habits.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
MPIEXEC=${MPIEXEC/--timeout 300/--timeout 1500} # train.py limits each loop itself

loops=(17 73 1019) # with many habits each
[[ -z ${TALLY_TEST_FULL:-} ]] || loops=(0-199)
"$python" "$root/tests/python/loops/compare.py" "${loops[@]}" || fail "some loops differ from torchrun's"
finish
