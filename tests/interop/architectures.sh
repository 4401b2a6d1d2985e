#!/usr/bin/env bash
# Each architecture computes what it does in transformers, and its exports load there, in PEFT and in llama.cpp.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
llama_cpp=$("$root/tests/python/environment" llama-cpp) # without it, the GGUF files are a skipped part

"$python" "$root/tests/python/architectures.py" "$TALLY" "$work" "$golden/lm" "$llama_cpp" || fail "architectures.py"
finish
