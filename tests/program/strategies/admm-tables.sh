#!/usr/bin/env bash
# On tables, pdADMM is about as good as a linear model: its ridge start, and the fit of its last layer.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

python3 - <<'END' || exit 1
import random


def write(name, rows):
    with open(f"{name}.csv", "w") as f:
        print(*(f"x{i}" for i in range(len(rows[0]) - 1)), "y", sep=",", file=f)
        for *x, y in rows:
            print(*(f"{v:.3f}" for v in x), y, sep=",", file=f)


# 24 Gaussian classes, with 300 down to 15 training rows
random.seed(1)
centers = [[random.gauss(0, 1) for _ in range(12)] for _ in range(24)]
for name, count in ("unequal", lambda k: round(300 * 0.05 ** (k / 23))), ("unequal-test", lambda k: 100):
    classes = [k for k in range(24) for _ in range(count(k))]
    random.shuffle(classes)
    write(name, [[*(random.gauss(c, 1) for c in centers[k]), f"c{k}"] for k in classes])
# A linear target of more columns than a layer has units
weights = [random.gauss(0, 1) for _ in range(40)]
for name in "wide", "wide-test":
    rows = [[random.gauss(0, 1) for _ in weights] for _ in range(500)]
    write(name, [[*x, random.gauss(sum(a * b for a, b in zip(x, weights)), 1)] for x in rows])
write("large", [[random.gauss(i % 2, 1), f"c{i % 2}"] for i in range(6000)])
write("constant", [[1, 2, f"c{i % 3}"] for i in range(60)])
END

train() { "$TALLY" train --strategy pdadmm --threads 1 --quiet --json "$@"; }
above() { awk -v x="$2" -v min="$3" 'BEGIN { exit !(x + 0 > min) }' || fail "$1: \"$2\" is not above $3"; }
equal() { [[ -n $2 && $2 == "$3" ]] || fail "$1: \"$2\" and \"$3\""; }

# Backpropagation reaches 67.2 % with the hidden layers, and 70.5 % without.
unequal=(--data unequal.csv --test-data unequal-test.csv --label y --seed 1)
accuracy=$(train "${unequal[@]}" --model mlp:hidden=64x64 --hosts 3 --output classes 2>/dev/null | field test_accuracy)
above "unequal classes" "$accuracy" 0.642
equal "the saved classifier" "$accuracy" "$("$TALLY" eval classes --json 2>/dev/null | field accuracy)"
above "a linear model" "$(train "${unequal[@]}" --model softmax --steps 5 | field test_accuracy)" 0.685

# A linear model reaches 0.946.  The layers narrow, have odd widths, and are shared by teams.
wide=(--data wide.csv --test-data wide-test.csv --target y --model mlp:hidden=21x9)
above "a wide table" "$(train "${wide[@]}" --hosts 6 2>/dev/null | field test_r2)" 0.926
above "no preconditioner" "$(train "${wide[@]}" --trainer.precondition false 2>/dev/null | field test_r2)" 0.8

# The saved model has the fitted layer, and training continues from the other.
wide+=(--trainer.quantize none)
r2=$(train "${wide[@]}" --steps 3 --comm sim:ranks=3 --output run 2>/dev/null | field test_r2)
within 1e-5 "$r2" "$("$TALLY" eval run --json | field r2)" || fail "the saved model is not the scored one"
equal "a resumed regression" "$(train --resume run --steps 8 --comm sim:ranks=2 | field final_weights_xxh3)" \
    "$(train "${wide[@]}" --steps 8 | field final_weights_xxh3)"

within 0.02 1.0986 "$(train --data constant.csv --label y --model mlp:hidden=2 --steps 3 2>/dev/null | field train_loss)" ||
    fail "constant columns do not give the loss of guessing"
! train --data large.csv --label y --model mlp:hidden=8 --steps 2 2>&1 | grep warning || fail "a warning for a large table"
finish
