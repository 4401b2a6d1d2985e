#!/usr/bin/env bash
# Dates and embedded columns, from training to every kind of prediction.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/../interop/python-lib.sh"
use_pytorch_2
use_package

cd "$work" || exit 1
TALLY_PYTHON=$python "$python" "$root/tests/python/table_features.py" "$TALLY" || fail "table_features.py"
finish
