#!/usr/bin/env bash
# The same words give the same method in every interface: see api/interfaces/table.py.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package

cd "$work" || exit 1
# The short form has all strategies, and a compressor of each kind.
rows=(strategy= exchange= compression={bf16,sign,qsgd,topk,threshold})
! is_full || rows=()
"$python" -B "$root/tests/api/interfaces/table.py" "${rows[@]}" || fail "see the table"
finish
