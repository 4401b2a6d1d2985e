#!/usr/bin/env bash
# defaults.sh — a part of bench/defaults: every strategy learns at its defaults, about as well as one tuned rank.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

data=${TALLY_TEST_DATA:-$work}
matrix() {
    python3 -B "$(dirname "${BASH_SOURCE[0]}")/../../bench/defaults" "$data" --tally "$TALLY" --misses 0 "$@" || fail "$*"
}

matrix --seeds 11 12 --tasks digits --ranks 4 --strategies vote async
if [[ -d $data/fashion-mnist && -d $data/tables && -f $data/text/tinyshakespeare.txt ]]; then
    matrix --seeds 11 --tasks fashion --ranks 1 4 16
    matrix --seeds 11 --tasks concrete --ranks 16 --strategies vote async
    matrix --seeds 11 --tasks cnn --ranks 64 --strategies async
    matrix --seeds 11 --tasks gpt --ranks 4 --strategies vote sparseloco diloco
else
    skip_part "the other tasks need fashion-mnist, tables and text in the folder TALLY_TEST_DATA"
fi
finish
