#!/usr/bin/env bash
# A folder of parts is predicted and evaluated as the table that it holds, on any number of ranks.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

# Part 3 has its columns in another order, and the output of part 1 takes several messages.
mkdir -p parts/town={0,1,2,3,4}x
awk 'BEGIN {
    print "a,text,label,town" >"whole.csv"
    for (part = 0; part < 5; part++) {
        file = "parts/town=" part "x/part-0.csv"
        print (part == 3 ? "text,a,label" : "a,text,label") >file
        for (i = 0; i < (part == 1 ? 3000 : 10 * part + 20); i++) {
            a = i == 7 ? "" : sin(i + part)
            text = part == 1 ? sprintf("a good film %090d", i % 3) : "a bad book"
            print (part == 3 ? text "," a : a "," text) "," i % 2 >file
            print a "," text "," i % 2 "," part "x" >"whole.csv"
        }
    }
}'
"$TALLY" train --data parts --label label --model softmax --steps 5 --threads 1 --quiet --output run || fail "training"
"$TALLY" predict run whole.csv >wanted 2>/dev/null
summary="^predicted 3170 samples; 5 missing values"

same() { # FILE: the last digit of a probability may depend on the size of its batch
    paste -d, "$1" out | awk -F, '{ n = NF / 2; for (i = 1; i < n; i++) bad += $i != $(i + n); bad += ($n - $NF) ^ 2 > 1e-9 }
        END { exit bad || NR < 2 }' || fail "other predictions than $1: $(diff "$1" out | head -n 4)"
}

expect 0 "$summary" "$TALLY" predict run parts && same wanted
expect 0 "$summary" "$TALLY" predict run parts/*/*.csv && same wanted
within 1e-5 "$(ranks 2 eval run --test-data parts --threads 1 --json | field loss)" \
    "$("$TALLY" eval run --test-data whole.csv --json | field loss)" || fail "eval of the parts"
expect 3 "the run reads" "$TALLY" predict run parts -o parts/town=0x/part-0.csv
sed 's/$/,x/' whole.csv >wider.csv
expect 4 "wider.csv has columns that the first file lacks" "$TALLY" predict run whole.csv wider.csv

mkdir splits
cp -r parts splits/train && cp -r parts splits/test && rm -r splits/test/town=1x
expect 0 "^predicted 170 samples.*only the test split" "$TALLY" predict run splits
grep -v ',1x$' whole.csv >short.csv
texts=("$golden/classifiers/bert" --data.text text)
"$TALLY" train --model "${texts[@]}" --data splits/test --label town --steps 1 --threads 1 --quiet --output bert
"$TALLY" predict bert short.csv >wanted-texts 2>/dev/null
expect 0 "^predicted 170 samples" "$TALLY" predict bert splits && same wanted-texts

[ -n "$MPIEXEC" ] || skip "predictions on several ranks need MPI"
for input in parts whole.csv; do
    expect 0 "$summary" ranks 3 predict run $input && same wanted
    ! grep warning err || fail "not all ranks have predicted $input"
done
expect 0 "^predicted 170 samples" ranks 2 predict bert splits && same wanted-texts
expect 0 "^predicted 170 samples" ranks 2 predict run <short.csv

# One rank has another file of that name.
mkdir other && cp short.csv other/whole.csv
# shellcheck disable=SC2086
expect 0 "predicting on 2 of 3 ranks" $MPIEXEC -n 2 "$TALLY" predict "$work/run" whole.csv : \
    -n 1 env -C other "$TALLY" predict "$work/run" whole.csv && same wanted

echo "oops,a,1" >>parts/town=1x/part-0.csv
expect 4 "town=1x/part-0.csv: line 3002" ranks 2 predict run parts -o answers.csv
! compgen -G 'answers.csv*' >/dev/null || fail "a failure has left an output"
finish
