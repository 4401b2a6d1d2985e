#!/usr/bin/env bash
# TRL's chat templates give the token IDs of transformers, and DPO the loss of PyTorch.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
export TALLY_PYTHON=$python

# One process imports transformers for both.
PYTHONPATH=$root/tests/python "$python" -c 'import pathlib, sys, preferences, templates
preferences.check(sys.argv[1], sys.argv[3])
templates.check(sys.argv[2], pathlib.Path(sys.argv[3]), templates.templates_of_trl())' "$TALLY" "$PRINT_TOKENS" "$work" ||
    fail "preferences.py or templates.py"
finish
