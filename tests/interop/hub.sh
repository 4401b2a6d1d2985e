#!/usr/bin/env bash
# Models by name are downloaded once and found again; Parquet and Arrow give the tokens of JSON Lines.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

"$python" "$root/tests/python/hub.py" "$TALLY" "$work" || fail "hub.py"
finish
