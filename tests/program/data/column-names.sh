#!/usr/bin/env bash
# Any header can be named in an option, markers may have blanks, and advice is quoted for the shell.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
export TALLY_CACHE=$work/cache
awk 'BEGIN { print "\"Area, m2\",Age 65,Age 65+,a,b,a+b,\"1) C++, x\",\"Price, USD (net)\""
    for (i = 0; i < 90; i++) { for (k = 3; k < 10; k++) printf "%.2f,", sin(i * k); print i * 7 % 31 + 0.5 } }' >houses.csv
train() { "$TALLY" train --model softmax --steps 2 --threads 1 "$@"; }
houses=(--data houses.csv --target "Price, USD (net)")

# drops LIST NAMES: the columns that --data.ignore LIST drops, separated by |.
drops() {
    rm -rf run
    train "${houses[@]}" --data.ignore "$1" --output run 2>err || fail "$1: $(<err)"
    python3 -c 'import json; print(*(c["name"] for c in json.load(open("run/manifest.json"))["schema"]["columns"][:-1]
                                     if "ignored" in c), sep="|")' >out
    [[ $(<out) == "$2" ]] || fail "$1 drops $(<out)"
}
drops "Age 65+" "Age 65+"
drops "Age 65+a" "Age 65|a"
drops "a+b" "a|b"
drops "age 65++1) C++, x+Area, m2" "Area, m2|Age 65+|1) C++, x"
"$TALLY" train --resume run --steps 4 --quiet 2>err || fail "resume: $(<err)"
"$TALLY" eval run --test-data houses.csv >out 2>err || fail "eval: $(<err)"
train --init-from run --data houses.csv 2>err || fail "--init-from: $(<err)"
train "${houses[@]}" --data.words "Area, m2" --dry-run >run.ini 2>err || fail "a dry run: $(<err)"
"$TALLY" train run.ini 2>err || fail "its run file: $(<err)"
expect 2 "a list is joined by +" train "${houses[@]}" --data.ignore a,b,Area

seq 40 | sed 's/.*/{"Q, full": "&", "C++": "&"}/' >code.jsonl
"$TALLY" train --data code.jsonl --data.columns "prompt=Q, full+completion=C++" --steps 1 \
    --model transformer:layers=1,heads=1,width=8,block=8 2>err || fail "columns of examples: $(<err)"

awk 'BEGIN { print "x,town,y"; split("\" ?\"|\"NA\t\"|\" -999 \"", marker, "|")
    for (i = 1; i < 90; i++) print (i < 4 ? marker[i] : sin(i)) "," (i < 3 ? marker[i] : i % 2 ? "a" : "b") "," i % 2 }' >gaps.csv
train --data gaps.csv --label y --data.missing -999 2>err || fail "markers with blanks: $(<err)"
grep -q "town (2 values).* 5 missing values imputed" <(tr -s ' \n' ' ' <err) || fail "markers with blanks: $(<err)"

train "${houses[@]}" --output "it's new" --quiet
expect 9 "with --resume 'it'\\\\''s new'," train "${houses[@]}" --output "it's new"
expect 8 "init-from 'it'\\\\''s new' --data houses.csv --data.target 'Area, m2'" \
    "$TALLY" train --resume "it's new" --target "Area, m2"
finish
