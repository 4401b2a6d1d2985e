#!/usr/bin/env bash
# The AUC, the warnings about a model, and the regularization of tables.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/../interop/python-lib.sh"
use_pytorch_2

cd "$work" || exit 1
TALLY_PYTHON=$python "$python" "$root/tests/python/table_quality.py" "$TALLY" || fail "table_quality.py"
finish
