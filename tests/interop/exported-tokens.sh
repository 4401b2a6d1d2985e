#!/usr/bin/env bash
# Settings of tokenizers apply as in transformers, and each export gives the tokens of training.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
llama_cpp=$("$root/tests/python/environment" llama-cpp) # without it, the GGUF files are a skipped part

"$python" "$root/tests/python/exported_tokens.py" "$TALLY" "$work" "$golden/lm" "$llama_cpp" || fail "exported_tokens.py"
finish
