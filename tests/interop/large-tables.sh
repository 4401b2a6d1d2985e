#!/usr/bin/env bash
# A table that is prepared in units trains alike in every format and on any number of ranks.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

cd "$work" || exit 1
TALLY_PYTHON=$python "$python" "$root/tests/python/large_tables.py" "$TALLY" || fail "large_tables.py"
finish
