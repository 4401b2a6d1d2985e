#!/usr/bin/env bash
# MiniLM and timm's ResNet-18, as they are published, predict, train and export as in transformers and timm.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
minilm=$("$root/tests/python/environment" model sentence-transformers/all-MiniLM-L6-v2) || exit
resnet=$("$root/tests/python/environment" model timm/resnet18.a1_in1k) || exit

"$python" "$root/tests/python/published_classifiers.py" "$TALLY" "$work" "$minilm" "$resnet" ||
    fail "published_classifiers.py"
finish
