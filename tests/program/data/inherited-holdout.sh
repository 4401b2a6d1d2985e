#!/usr/bin/env bash
# inherited-holdout.sh — with --init-from and the same data, a run validates only on what the earlier run held out.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

rows() { echo a,b,kind && seq "$1" "$2" | awk '{ print sin($1) "," cos(3 * $1) ",c" ($1 * $1 % 7 > 1) }'; }
rows 1 200 >table.csv
rows 201 400 >other.csv
cp table.csv copy.csv
seq 1500 >numbers.txt
{ echo id,x,kind && seq 200 | awk '{ print $1 "," sin($1) ",c" $1 % 2 }'; } >nodes.csv
{ echo source,target && seq 199 | awk '{ print $1 "," $1 + 1 }'; } >edges.csv

train() { "$TALLY" train --steps 1 --threads 1 --precision float --quiet --json "$@"; }
first() {
    rm -rf first
    loss=$(train "$@" --output first | field validate_loss)
}
second() { train --init-from first --lr 1e-12 "$@"; }
# With the same weights, other samples would give another loss.
same() {
    awk -v a="$(second "$@" | field validate_loss)" -v b="$loss" 'BEGIN { exit !(b > 0 && (a / b - 1) ^ 2 < 1e-10) }' ||
        fail "$*: other validation samples"
}
refused() { expect 8 "first has trained on; use $1" second "${@:2}"; }
allowed() { second "$@" >out 2>err || fail "$*: $(<err)"; }
table=(--data table.csv --label kind)

first "${table[@]}" --validate 0.3 --seed 5
same "${table[@]}"
same "${table[@]}" --seed 9 --ranks 2
same "${table[@]}" --validate 30%
same --data copy.csv --label kind --test-data other.csv
same "${table[@]}" --early-stop 2 --output second --resume second
same "${table[@]}" --early-stop 2 --output second --resume second
refused "--validate 0.3" "${table[@]}" --validate 0.5
refused "--validate 0.3" "${table[@]}" --validate 60
refused "--shards dealt" "${table[@]}" --shards blocks
allowed "${table[@]}" --validate 0 --shards blocks
allowed "${table[@]}" --validation-data other.csv
allowed --data other.csv --label kind --validate 0.5

first "${table[@]}" --validate 40
same "${table[@]}"
allowed "${table[@]}" --validate 20
refused "--validate 40" "${table[@]}" --validate 41

first "${table[@]}" --shards blocks
same "${table[@]}" --seed 9 --test-data other.csv
refused "--shards blocks" "${table[@]}" --shards iid
"$TALLY" export first -o first.safetensors >out 2>&1 || fail "export: $(<out)"
same --data copy.csv --label kind --init-from first.safetensors
within 1e-6 "$("$TALLY" eval first.safetensors --split validate --json | nested loss)" "$loss" ||
    fail "an export is evaluated on other samples"

first "${table[@]}" --validate 0
allowed "${table[@]}"
[[ -z $(field validate_loss <out) ]] || fail "it validates after training on all rows"
refused "--validate 0" "${table[@]}" --validate 0.1
expect 2 "early-stop needs a validation set" second "${table[@]}" --early-stop 2

first --data digits --validate 0.2
same --data digits

first --data numbers.txt --data.validate 0.1 --data.length 4 --model transformer:layers=1,width=8,heads=1
same --data numbers.txt
refused "--data.validate 0.1" --data numbers.txt --data.validate 0.2

graph=(--data "graph:file=nodes.csv,edges=edges.csv,label=kind")
first "${graph[@]}" --data.seed 4 --data.validate 30 --data.test 25
same "${graph[@]}"
refused "--data.seed 4" "${graph[@]}" --data.seed 5
finish
