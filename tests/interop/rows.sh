#!/usr/bin/env bash
# Files that pandas and datasets write have the rows and the classes that they read.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package

cd "$work" || exit 1
TALLY_PYTHON=$python "$python" "$root/tests/python/rows.py" "$TALLY" "$golden/classifiers/bert" || fail "rows.py"
finish
