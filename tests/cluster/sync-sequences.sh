#!/usr/bin/env bash
# Seeded sequences of tally launch --sync lose no content: sync/sequences.py.  SEED and SEQUENCES choose others.
. "$(dirname "$0")/sync-lib.sh"
create_desk
is_full && count=25 || count=4
unset XDG_CACHE_HOME PYTHONPATH
HOME=$home PATH=/usr/bin:/bin OPENBLAS_NUM_THREADS=1 \
    python3 "$source/tests/cluster/sync/sequences.py" "$TALLY" "$work" "${SEED:-0}" "${SEQUENCES:-$count}" || fail "a sequence"
finish
