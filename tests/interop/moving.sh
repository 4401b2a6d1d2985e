#!/usr/bin/env bash
# Models that move to and from PyTorch 2 and ONNX Runtime.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

"$python" "$root/tests/python/moving.py" "$TALLY" "$work" || fail "moving.py"
finish
