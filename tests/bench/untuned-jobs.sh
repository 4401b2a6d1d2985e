#!/usr/bin/env bash
# untuned-jobs.sh — on two deep MLPs of bench/sweep, whose seeds differ little, no method is behind one host.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"

data=${TALLY_TEST_DATA:-$work}
[[ -d $data/tables && -d $data/fashion-mnist ]] || skip "needs tables and fashion-mnist in the folder TALLY_TEST_DATA"
"$(dirname "$0")/../../bench/sweep" "$data" --tally "$TALLY" --jobs concrete small-fashion \
    --methods async sign powersgd topk --hosts 8 || fail "a method is behind"
finish
