#!/usr/bin/env bash
# validation.sh — the held-out set of a table, results in the target's unit, and resuming.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

# 400 rows: 359 of a, 30 of b, 10 of c and one of d.
awk 'BEGIN {
    print "x,y,price,kind"
    for (i = 0; i < 400; i++) {
        k = i < 30 ? 1 : i < 40 ? 2 : i == 40 ? 3 : 0
        x = sin(i * 12.9898) + k; y = cos(i * 78.233)
        print x "," y "," 5000 + 800 * x + 300 * y * y "," substr("abcd", k + 1, 1)
    }
}' >table.csv
head -n 61 table.csv >tiny.csv
quick=(--model softmax --epochs 2 --threads 1)
classify() { "$TALLY" train --data table.csv --label kind "${quick[@]}" "$@"; }
held_out() { classify --quiet --json "$@" | field validate; }
# The number of samples of each class in the confusion matrix.
per_class() {
    "$TALLY" eval "$@" --json | sed 's/.*"confusion":\[\[//; s/\]\].*//; s/\],\[/\n/g' |
        awk -F, '{ s = 0; for (i = 1; i <= NF; i++) s += $i; printf "%d ", s }'
}
near() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a != "" && (a - b) ^ 2 <= (1e-4 * b) ^ 2) }'; }

# A stratified tenth by default, whatever the seed; eval scores it when there is no test set.
for seed in 1 2 3; do
    expect 0 "360 training, 40 validation" classify --seed $seed --output "run$seed"
    [[ $(per_class "run$seed") == "36 3 1 0 " ]] || fail "seed $seed: $(per_class "run$seed")"
    [[ $(per_class "run$seed" --split train) == "323 27 9 1 " ]] || fail "training rows of seed $seed"
done
[[ $(per_class run1 --data table.csv --label kind --split train) == "359 30 10 1 " ]] || fail "not all rows of other data"
expect 0 "300 training, 100 validation" classify --validate 25%
[[ $(held_out) == 0.1 && $(held_out --validate 0) == 0 && $(held_out --validate 7) == 7 &&
    $(held_out --test-data tiny.csv) == 0 ]] || fail "the stored value of --validate"
expect 0 "too few samples" "$TALLY" train --data tiny.csv --label kind "${quick[@]}"
expect 2 "validate=1.5 is not a number of samples" classify --validate 1.5
expect 2 "leaves none" classify --validate 0.9999

# Early stopping gets a validation set.
expect 0 "144 validation" "$TALLY" train --data digits "${quick[@]}" --early-stop 1 --output early
[[ -d early/best ]] || fail "no best checkpoint"
"$TALLY" train --data tiny.csv --label kind "${quick[@]}" --early-stop 1 --output few 2>said || fail "$(<said)"
[[ $(<few/manifest.json) == *'"validate": "0.2"'* && -d few/best ]] || fail "early stopping on a tiny table"
expect 2 "is the training data" "$TALLY" train --data tiny.csv --label kind --validation-data ./tiny.csv

# train derives RMSE and R2 from the loss, eval from the predictions.
"$TALLY" train --data table.csv --target price "${quick[@]}" --output price --json >trained 2>said || fail "$(cat said)"
"$TALLY" eval price --json >scored || fail "eval of a regression"
for key in rmse r2; do
    near "$(field "validate_$key" <trained)" "$(field $key <scored)" || fail "$key: $(cat trained scored)"
done
grep -q "^validation RMSE [0-9.]*, R2 " said || fail "$(cat said)"
expect 2 "needs one class label" "$TALLY" train --data table.csv --target price --class-weights balanced
expect 2 "2 numbers for 4 classes" classify --class-weights 1,5
expect 2 "only cross-entropy" classify --class-weights balanced --loss mse

# Without a launcher a run resumes on as many ranks, with the same held-out rows.
ranked=(--comm sim:ranks=3 --batch-size 32 --class-weights balanced --schedule constant --quiet --json)
whole=$(classify "${ranked[@]}" --epochs 4 | field final_weights_xxh3)
classify "${ranked[@]}" --output three >/dev/null || fail "three ranks"
"$TALLY" train --resume three --epochs 4 --quiet --json >resumed || fail "resume without a launcher"
[[ -n $whole && $(field final_weights_xxh3 <resumed) == "$whole" ]] || fail "$whole, resumed: $(cat resumed)"
expect 8 "resume with --validate 0.1" "$TALLY" train --resume three --validate 40
expect 0 "^1 rank on" "$TALLY" train --resume three --epochs 5 --batch-size 96 --comm auto

# The name of a source is refused beside a folder of that name, but not for a run that has begun.
mkdir digits && cp table.csv digits/train.csv
for command in train "train --dry-run" "eval early" "predict early"; do
    # shellcheck disable=SC2086
    expect 2 "ambiguous: write ./digits for the folder of that name, or digits: " "$TALLY" $command --data digits
done
expect 0 "360 training" "$TALLY" train --data ./digits --label kind "${quick[@]}"
expect 0 "1437 training" "$TALLY" train --data digits: "${quick[@]}"
expect 0 "resumed from step" "$TALLY" train --data digits --resume early
"$TALLY" eval early >/dev/null || fail "eval beside a folder digits"
rm -r digits

"$TALLY" train --clip 1.5 --dry-run 2>said | grep -q "^clip = norm:.*max=1.5" || fail "--clip with a number"
finish
