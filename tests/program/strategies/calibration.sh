#!/usr/bin/env bash
# ADMM and layerwise training save calibrated probabilities, and train on as if they had not.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

# table SEED ROWS FEATURES: two equally frequent classes, which three of the features tell a little about.
table() {
    python3 - "$@" <<'PYTHON'
import random, sys
seed, rows, features = map(int, sys.argv[1:])
r = random.Random(seed)
print(*(f"x{i}" for i in range(features)), "y", sep=",")
for row in range(rows):
    print(*(f"{r.gauss(0.8 * (row % 2) * (i < 3), 1):.3f}" for i in range(features)), "ab"[row % 2], sep=",")
PYTHON
}
on() { "$TALLY" train --comm "sim:ranks=$1" --threads 1 --quiet --json "${@:2}" 2>err; }
below() { awk -v x="$2" -v max="$3" 'BEGIN { exit !(x + 0 > 0 && x + 0 < max) }' || fail "$1: \"$2\" is not below $3"; }
equal() { [[ -n $2 && $2 == "$3" ]] || fail "$1: \"$2\" and \"$3\""; }

# A constant answer has a loss of 0.693.  The model can separate the rows of the wide table.
table 1 600 8 >narrow.csv && table 2 1000 8 >narrow-test.csv
table 3 300 100 >wide.csv && table 4 1000 100 >wide-test.csv
for name in narrow wide; do
    for method in pdadmm dladmm mdlam altmin layerwise; do
        below "$method on the $name table" "$(on 1 --data $name.csv --test-data $name-test.csv --label y \
            --model mlp:hidden=16 --strategy $method | field test_loss)" 0.68
    done
done

job=(--data narrow.csv --test-data narrow-test.csv --label y --model mlp:hidden=16x16)
for method in "pdadmm --trainer.quantize none --trainer.groups 0 --validate "{0,100} "layerwise --schedule constant"; do
    read -ra flags <<<"--strategy $method"
    rm -rf run
    whole=$(on 1 "${job[@]}" "${flags[@]}" --steps 25)
    on 3 "${job[@]}" "${flags[@]}" --steps 13 --checkpoint-every 4 --output run >/dev/null
    equal "a resumed $method" "$(on 2 --resume run --steps 25 | field final_weights_xxh3)" "$(field final_weights_xxh3 <<<"$whole")"
    within 1e-5 "$("$TALLY" eval --checkpoint run --json | field loss)" "$(field test_loss <<<"$whole")" ||
        fail "the saved model of $method has another loss"
done
finish
