#!/usr/bin/env bash
# earlier-releases.sh [--record | PROGRAM...] — small programs observe what they did under the last release: see
# release/compare.py.  By hand, it takes the program and the library of build/release.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
export TALLY=${TALLY:-$root/build/release/tally} LIBRARY=${LIBRARY:-$root/build/release/libtally.so}
use_pytorch_2
use_package

PYTHON=$python "$python" "$root/tests/release/compare.py" "$@" || fail "compare.py"
(($#)) || "$python" "$root/tests/release/planted.py" || fail "planted.py"
finish
