#!/usr/bin/env bash
# Images in tar and Parquet shards are the same samples as in a folder.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2

cd "$work" || exit 1
TALLY_PYTHON=$python "$python" "$root/tests/python/image_shards.py" "$TALLY" || fail "image_shards.py"
finish
