#!/usr/bin/env bash
# Declared types mean the same in every container.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/../interop/python-lib.sh"
use_pytorch_2
use_package
unset MPIEXEC

cd "$work" || exit 1
TALLY_PYTHON=$python "$python" "$root/tests/python/typed_columns.py" "$TALLY" || fail "typed_columns.py"
TALLY_PYTHON=$python "$python" "$root/tests/python/same_features.py" || fail "same_features.py"
finish
