#!/usr/bin/env bash
# tally.load in Python agrees with the commands and with ONNX Runtime.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
cd "$work" || exit 1

"$python" "$root/tests/python/inference.py" "$TALLY" || fail "inference.py"
finish
