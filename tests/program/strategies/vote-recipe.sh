#!/usr/bin/env bash
# What the default vote derives, sends and says: in each form of counting, in fine-tuning, and on sparse rows.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
tests=$(cd "$(dirname "$0")" && pwd)
cd "$work" || exit 1

TALLY=$TALLY MPIEXEC=$MPIEXEC python3 "$tests/vote_recipe.py" || fail "vote_recipe.py"
finish
