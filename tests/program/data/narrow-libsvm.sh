#!/usr/bin/env bash
# narrow-libsvm.sh — the same rows as CSV and as narrow LIBSVM get the same scaling, model and length.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

# The class follows a column far from 0, and the logarithm of one with extreme outliers.
python3 - <<'END'
import math, random
rng = random.Random(3)
for name, count in ("train", 900), ("test", 400):
    with open(f"{name}.csv", "w") as table, open(f"{name}.svm", "w") as sparse:
        print("a,b,c,y", file=table)
        for _ in range(count):
            u, v = rng.gauss(0, 1), rng.gauss(0, 1)
            x = [f"{1000 + u:.3f}", f"{math.exp(3 * v):.4f}", f"{max(rng.gauss(0, 1), 0):.3f}"]
            y = int(u + v > 0)
            print(*x, y, sep=",", file=table)
            print(y, *(f"{i + 1}:{value}" for i, value in enumerate(x) if float(value)), file=sparse)
END
csv=(--data train.csv --test-data test.csv --label y --threads 1 --quiet)
svm=(--data train.svm --test-data test.svm --threads 1 --quiet)
plan() { "$TALLY" train "$@" --dry-run 2>/dev/null | grep -v '^#\|^data '; }

for method in "--hosts 1" "--hosts 4 --strategy vote" "--hosts 2 --strategy pdadmm" "--recipe manual"; do
    read -ra flags <<<"$method"
    diff <(plan "${csv[@]}" "${flags[@]}") <(plan "${svm[@]}" "${flags[@]}") || fail "$method: the plans differ"
done
plan "${svm[@]}" | grep -q '^model = mlp:hidden=128x128' || fail "not the model of a table"

table=$("$TALLY" train "${csv[@]}" --json | field test_loss)
"$TALLY" train "${svm[@]}" --json --output run >result.json || fail "train"
loss=$(field test_loss <result.json)
within 0.1 "$loss" "$table" || fail "a loss of $loss, but $table from CSV"
within 0.07 "$(field test_accuracy <result.json)" 1 || fail "$(field test_accuracy <result.json) are right"
within 0.001 "$("$TALLY" eval run --test-data test.svm --json | field loss)" "$loss" || fail "the stored scaling differs"

# An embedding bag needs its zeros.
"$TALLY" train "${svm[@]}" --model mlp:sparse=true --dry-run 2>/dev/null | grep -q '^data = .*scale=sparse' ||
    fail "a sparse model gets centered features"
finish
