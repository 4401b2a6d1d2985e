#!/usr/bin/env bash
# Rows of an embedding bag are updated as in PyTorch 2.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

"$python" "$root/tests/python/sparse_optimizers.py" "$TALLY" "$work" || fail "sparse_optimizers.py"
finish
