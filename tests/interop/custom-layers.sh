#!/usr/bin/env bash
# Layers that a program registers export to ONNX and to safetensors.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
cd "$work" || exit 1

"$python" "$root/tests/python/custom_layers.py" "$CUSTOM_LAYERS" || fail "custom_layers.py"
finish
