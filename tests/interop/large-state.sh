#!/usr/bin/env bash
# Python saves and restores states above 2 and 4 GiB.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package

if ! awk '/MemAvailable/ { exit $2 < 8000000 }' /proc/meminfo; then
    echo "SKIPPED: needs 8 GB of free memory"
    exit 77
fi
program 1 large_state || fail "$(tail -n 20 "$work/out")"
finish
