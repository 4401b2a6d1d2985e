#!/usr/bin/env bash
# Each classifier architecture computes what it does in transformers or timm, trains in every way, and exports.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

"$python" "$root/tests/python/classifiers.py" "$TALLY" "$work" || fail "classifiers.py"
finish
