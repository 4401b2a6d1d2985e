#!/usr/bin/env bash
# slow-data.sh — a rank that reads its data is awaited beyond --timeout, unless it makes no progress.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
cd "$work" || exit 1
[ -n "$MPIEXEC" ] || skip "needs MPI"
train=(train --data csv:train=rows.csv --label label --steps 1 --validate 0 --threads 1 --timeout 4)
mkfifo rows.csv

# Rows arrive until the first progress message, which comes after the timeout.
feed() {
    echo "$((RANDOM % 100)),$((RANDOM % 2))" >&3
    grep -q "^data csv: .* after [0-9]* s" err
}
: >err
ranks 2 "${train[@]}" >out 2>err &
exec 3<>rows.csv
echo x,label >&3
await feed
exec 3>&-
wait $! || fail "slow rows: $(cat err)"

ranks 2 "${train[@]}" >out 2>err && fail "trained without rows"
grep -q "rank 0 has made no progress in reading the data" err || fail "no rows: $(cat err)"
finish
