#!/usr/bin/env bash
# Folders of parts have the rows and columns of the table that was written.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

cd "$work" || exit 1
TALLY_PYTHON=$python "$python" "$root/tests/python/parts.py" "$TALLY" || fail "parts.py"
finish
