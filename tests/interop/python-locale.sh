#!/usr/bin/env bash
# The Python package computes the same with a decimal comma, which its caller and plug-ins keep.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
cd "$work" || exit 1
unset MPIEXEC
export PATH=${TALLY%/*}:$PATH TALLY_CACHE=$work/cache

expect 0 '^\. \.$' "$python" "$root/tests/python/locales.py"
mv out expected
expect 0 '^, ,$' "$root/tests/support/in-locale" de_DE "$python" "$root/tests/python/locales.py"
diff expected out || fail "other results with a decimal comma"
finish
