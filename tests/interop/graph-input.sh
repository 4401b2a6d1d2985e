#!/usr/bin/env bash
# graph-input.sh — graphs from tables, arrays and OGB folders: see python/graph-input.py and graph-quality.py.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
cd "$work" || exit 1

TALLY_PYTHON=$python "$python" "$root/tests/python/graph-input.py" "$TALLY" || fail "graph-input.py"
"$python" "$root/tests/python/graph-quality.py" "$TALLY" || fail "graph-quality.py"
finish
