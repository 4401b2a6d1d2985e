#!/usr/bin/env bash
# Random model files and table schemas compute the same in Tally, PyTorch 2 and ONNX Runtime.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

"$python" "$root/tests/python/interchange.py" "$TALLY" "$work" || fail "interchange.py"
finish
