#!/usr/bin/env bash
# The simulated rows of api/interfaces/link_bytes.py.
. "$(dirname "$0")/../lib.sh"

table=$(realpath "$(dirname "$0")/../../api/interfaces/link_bytes.py")
cd "$work" && python3 -B "$table" || fail "see the table"
finish
