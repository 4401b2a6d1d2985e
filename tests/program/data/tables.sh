#!/usr/bin/env bash
# tables.sh — a table from CSV to answers: the run alone predicts, scores and stops early.


# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

awk 'BEGIN {
    print "id,size,colour,kind"
    for (i = 1; i <= 60; i++) print i "," i % 3 * 2 + i % 7 / 10 "," (i % 2 ? "red" : "blue") "," substr("abc", i % 3 + 1, 1)
}' >"$work/train.csv"
"$TALLY" train --data "csv:train=$work/train.csv,label=kind" --model softmax --validate 12 --epochs 40 --early-stop 3 \
    --threads 1 --out "$work/run" 2>"$work/err" || fail "train: $(cat "$work/err")"
grep -q "60 rows, 3 classes: a b c, 2 features: size colour (2 values); dropped: id (row index)" "$work/err" ||
    fail "not told what was understood: $(cat "$work/err")"
rm "$work/train.csv"

# Other order, separator and point, a formula, a word and a value that nobody knows.
printf 'colour;note;size\nred;=1+1;0,3\ngreen;x;4,2\nblue;;\n' >"$work/new.csv"
"$TALLY" predict "$work/run" "$work/new.csv" -o "$work/answers.csv" 2>"$work/err" || fail "predict: $(cat "$work/err")"
[[ $(head -n 1 "$work/answers.csv") == "colour;note;size;predicted_kind;probability" ]] || fail "$(cat "$work/answers.csv")"
grep -q "^red;'=1+1;0,3;a;0,[0-9]*$" "$work/answers.csv" || fail "$(cat "$work/answers.csv")"
grep -q "^green;x;4,2;c;0,[0-9]*$" "$work/answers.csv" || fail "$(cat "$work/answers.csv")"
(($(wc -l <"$work/answers.csv") == 4)) || fail "not an answer a row: $(cat "$work/answers.csv")"
"$TALLY" predict "$work/run/best" --format jsonl --quiet <"$work/new.csv" >"$work/out" || fail "predict from a pipe"
grep -q '^{"colour":"red","note":"=1+1","size":0.3,"predicted_kind":"a","probability":' "$work/out" || fail "$(cat "$work/out")"
expect 2 '"header" is not key=value' "$TALLY" predict "$work/run" "$work/new.csv" --read header,point=auto

# Scored without the training file, by its names and units.
printf 'kind,size,colour\na,0.1,red\nb,2.2,blue\nc,4.4,red\n' >"$work/later.csv"
"$TALLY" eval --checkpoint "$work/run" --data "csv:test=$work/later.csv" --json >"$work/out" || fail "eval"
grep -q '"accuracy":1.0,.*"confusion":\[\[1,0,0\],\[0,1,0\],\[0,0,1\]\]' "$work/out" || fail "$(cat "$work/out")"
printf 'kind,colour\na,red\n' >"$work/later.csv"
expect 4 "there is no column size" "$TALLY" predict "$work/run" "$work/later.csv"

# eval says what it imputes or cannot map, also beside JSON.
printf 'kind,size,colour\na,0.1,1\nb,,blue\nc,4.4,0\n' >"$work/later.csv"
expect 0 '1 missing value imputed in size.*2 cells with a category that training did not see, such as "1" in colour' \
    "$TALLY" eval "$work/run" --test-data "$work/later.csv" --json
[[ $(field samples <"$work/out") == 3 ]] || fail "$(cat "$work/out")"

# follow KEY COMMAND...: it is refused twice, and runs with the last advice on --data.KEY, as a shell reads it.
follow() {
    local key=$1 advice=
    shift
    for _ in 1 2; do
        eval '"$@"' "$advice" >/dev/null 2>"$work/err" && fail "not refused: $* $advice"
        advice=$(grep -oE -- "--data\.$key ('([^']|'\\\\'')*'|[^ ,]+)" "$work/err")
    done
    eval '"$@"' "$advice" >"$work/out" 2>"$work/err" || fail "$* $advice: $(cat "$work/err")"
}
awk 'BEGIN {
    print "size,net weight,colour,kind"
    for (i = 1; i <= 200; i++)
        print (i == 9 ? "don\047t know" : i == 20 ? "NA" : i % 7) "," (i == 30 ? "a;b" : i % 11) ",red," (i == 40 ? "NA" : i % 2 ? "a" : "b")
}' >"$work/odd.csv"
odd=("$TALLY" train --data "$work/odd.csv" --label kind --steps 1 --threads 1)
follow missing "${odd[@]}"
grep -q "199 of 200 rows.* 2 classes.* 3 missing values" "$work/err" || fail "NA is not missing: $(cat "$work/err")"
follow words "${odd[@]}"
follow ignore "${odd[@]}"
expect 0 "3 classes: NA a b" "${odd[@]}" --data.words "size+net weight" --data.default_missing false
printf 'kind,size,colour\na,not known,red\nb,*,blue\nc,NA,red\nc,4.4,red\n' >"$work/later.csv"
follow missing "$TALLY" eval "$work/run" --test-data "$work/later.csv"
grep -q "on 4 samples," "$work/out" || fail "$(cat "$work/out")"
follow missing "$TALLY" predict "$work/run" "$work/later.csv"
grep -q "3 missing values" "$work/err" || fail "$(cat "$work/err")"

# Labels come back as typed, and a file of one column has the decimal comma of training.
awk 'BEGIN { print "grams;grade"; for (i = 0; i < 60; i++) print i % 3 + 1 ".0" i % 7 "0,5;" (i % 3 ? i % 3 == 1 ? "-" : "None" : "007") }' >"$work/grades.csv"
"$TALLY" train --data "$work/grades.csv" --label grade --threads 1 --quiet --out "$work/grades" || fail "train on grades"
printf 'grams\n1.020\n2030,5\n3.000\n' | "$TALLY" predict "$work/grades" --quiet | cut -d ';' -f 2 >"$work/out"
[[ $(tr '\n' ' ' <"$work/out") == "predicted_grade 007 - None " ]] || fail "$(cat "$work/out")"

# The defaults fit a regression, and its predictions keep their digits.
awk 'BEGIN { print "hour,reading"; for (i = 0; i < 400; i++) printf "%d,%d\n", i % 40, 52000000 + 3 * (i % 40) }' >"$work/meter.csv"
meter=(train --data "$work/meter.csv" --target reading --threads 1 --quiet --json)
"$TALLY" "${meter[@]}" --out "$work/meter" >"$work/out" || fail "train on readings"
grep -q '"rule":"adamw:[^"]*decay=0.0094,coupled_decay=0.00047","schedule":"cosine.*"epochs":"112"' "$work/out" || fail "$(cat "$work/out")"
printf 'hour\n21\n' | "$TALLY" predict "$work/meter" --quiet >"$work/out"
grep -Eq '^21,5200006[23]\.[0-9]+$' "$work/out" || fail "$(cat "$work/out")"
defaults() { # PATTERN OPTIONS...
    "$TALLY" "${meter[@]}" --steps 1 "${@:2}" | grep -q "$1" || fail "${*:2} does not give $1"
}
defaults '"batch":"8"' --comm sim:ranks=4
defaults '"rule":"adamw:[^"]*decay=0.5,[^"]*".*"rate":"0.002"' --weight-decay 0.5 --lr 0.002
defaults '"rule":"adamw:[^"]*decay=0.01"' --model softmax
defaults '"rule":"momentum:[^"]*","schedule":"constant"' --model softmax --lr 0.3
defaults '"rule":"momentum:.*"schedule":"cosine.*"rate":"0.2"' --rule.beta 0.8
defaults '"rule":"sgd:' --estimator svrg

# Pictures: the images alone, or a source with labels that count for nothing.
data=$(dirname "${BASH_SOURCE[0]}")/../../../src/data/image/embedded
"$TALLY" train --data digits --model softmax --epochs 3 --quiet --out "$work/digits" || fail "train on pictures"
"$TALLY" predict "$work/digits" "$data/digits8x8-test-images-idx3-ubyte.gz" >"$work/images" 2>"$work/err" || fail "$(cat "$work/err")"
"$TALLY" predict "$work/digits" --data digits --quiet >"$work/out" || fail "predict a source"
cmp -s "$work/images" "$work/out" || fail "images alone are answered in another way"
zcat "$data/digits8x8-test-labels-idx1-ubyte.gz" | tail -c +9 | od -An -v -tu1 -w1 | tr -d ' ' |
    paste -d, - <(tail -n +2 "$work/out") | awk -F, '$1 == $3 { right++ } END { exit right < 0.85 * NR }' ||
    fail "few digits are right: $(head -n 5 "$work/out")"
expect 2 "cannot be read from standard input" "$TALLY" predict "$work/digits"

# Sparse rows, whose indices count from 0 as in training; a label is there, or is not.
printf '1 0:2 2:3\n-1 1:2\n1 0:1\n-1 1:3\n' >"$work/sparse"
"$TALLY" train --data "libsvm:train=$work/sparse,zero_based=true" --model softmax --rate 1 --epochs 50 --quiet --out "$work/rows" ||
    fail "train on sparse rows"
cut -d ' ' -f 2- "$work/sparse" | "$TALLY" predict "$work/rows" --quiet >"$work/out" || fail "predict sparse rows"
"$TALLY" predict "$work/rows" "$work/sparse" --quiet | cmp -s - "$work/out" || fail "labels change answers"
[[ $(cut -d, -f 2 "$work/out" | tr '\n' ' ') == "predicted 1 -1 1 -1 " ]] || fail "$(cat "$work/out")"

# An array of NumPy, packed, with the label in its last column; then features alone.
array() { # ROWS COLUMNS BYTES...
    printf '\223NUMPY\001\000\100\000%-63s\n' "{'descr': '|u1', 'fortran_order': False, 'shape': ($1, $2)}"
    printf "$3"
}
array 4 3 '\1\7\3\2\7\4\1\5\3\2\5\4' | gzip >"$work/array"
"$TALLY" train --data "csv:train=$work/array" --model softmax --rate 1 --epochs 50 --quiet --out "$work/numbers" || fail "train on an array"
array 2 2 '\2\6\1\6' | "$TALLY" predict "$work/numbers" --quiet | cut -d, -f 1-3 >"$work/out" || fail "predict an array"
[[ $(tr '\n' ' ' <"$work/out") == "2,6,4 1,6,3 " ]] || fail "$(cat "$work/out")"

# An outlier in the first row does not change the predictions for the others.
last_prediction() { printf "size,colour\n$1" | "$TALLY" predict "$work/run" --quiet | tail -1; }
[[ $(last_prediction '9999999999,red\n2.3,red\n') == "$(last_prediction '2.3,red\n')" ]] || fail "rows depend on the first"

# A class that a spreadsheet would compute stays text, and is found again in the output.
classes=('=1+1' -A1 -2+3 -1 + -ve)
for i in {0..59}; do echo "c$((i % 6)),${classes[i % 6]}"; done | sed '1i x,kind' >"$work/signs.csv"
"$TALLY" train --data "$work/signs.csv" --label kind --data.default_missing false --data.alike apart --model softmax \
    --steps 60 --threads 1 --quiet --out "$work/signs" || fail "train on classes with signs"
"$TALLY" predict "$work/signs" "$work/signs.csv" --quiet -o "$work/answers.csv" || fail "predict classes with signs"
[[ $(sed -n 2,7p "$work/answers.csv" | cut -d, -f2,3 | paste -sd' ') == "'=1+1,'=1+1 '-A1,'-A1 '-2+3,'-2+3 -1,-1 +,+ -ve,-ve" ]] ||
    fail "$(head -n 7 "$work/answers.csv")"
"$TALLY" eval "$work/signs" --test-data "$work/answers.csv" --json | grep -q '"accuracy":1.0,' || fail "eval on the output"

# In a small table, ages still repeat and are classes; prices do not repeat.
awk 'BEGIN {
    print "x,age,price"
    for (i = 0; i < 100; i++) { k = i * 37 % 55; print k + i % 7 / 10 "," 18 + k "," 900 + 31 * k + i % 7 }
}' >"$work/people.csv"
people=("$TALLY" train --data "$work/people.csv" --model softmax --steps 1 --threads 1 --quiet)
expect 0 "the labels are read as 55 classes" "${people[@]}" --label age
expect 0 "the model predicts a number" "${people[@]}" --label price

# Data without a meaning of its own.
"$TALLY" train --data synthetic --model softmax --steps 1 --quiet --out "$work/made" || fail "train on made-up rows"
expect 2 "has no schema that describes its columns" "$TALLY" predict "$work/made" "$work/later.csv"
(($("$TALLY" predict "$work/made" --data synthetic:test=30 --quiet | wc -l) == 31)) || fail "not an answer a sample"
finish
