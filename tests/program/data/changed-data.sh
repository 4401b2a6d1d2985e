#!/usr/bin/env bash
# changed-data.sh — a sample keeps its split when the data changes, so no run scores trained samples as held out.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

train() { "$TALLY" train --steps 1 --threads 1 --precision float --quiet --json "$@"; }
first() {
    rm -rf first
    train "$@" --output first >out 2>err || fail "$*: $(<err)"
    loss=$(field validate_loss <out)
    test_loss=$(field test_loss <out)
}
# The weights stay the same, so only other samples give another loss.
second() {
    rm -rf second
    train --init-from first --lr 1e-12 --output second "$@" >out 2>err || fail "$*: $(<err)"
}
equal() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(b > 0 && (a / b - 1) ^ 2 < 1e-10) }' || fail "$3: $1, not $2"; }
same() {
    second "$@"
    equal "$(field validate_loss <out)" "$loss" "the validation loss with $*"
}
score() { "$TALLY" eval "${@:2}" --json 2>/dev/null | nested "$1"; }
validation() { score "$1" "${@:2}" --split validate; }
unvalidated() {
    train "$@" >out 2>err || fail "$*: $(<err)"
    [[ -z $(field validate_loss <out) ]] || fail "$*: it validates"
    expect 8 "has trained on" train "$@" --validate 0.3
}

# ---- tables ----

rows() { seq "$@" | awk '{ print sin($1) "," cos(3 * $1) ",c" ($1 * $1 % 7 > 1) }'; }
table() { { echo a,b,kind && cat; } >"${1:-table.csv}"; }
data=(--data table.csv --label kind)

for shards in iid blocks; do
    rows 200 | table
    first "${data[@]}" --validate 0.2 --shards $shards
    rows 200 -1 1 | table
    same "${data[@]}" --seed 9
    { rows 200 && rows 200; } | table
    same "${data[@]}"
    { rows 201 250 && rows 100 && rows 251 300 && rows 101 200; } | table
    equal "$(validation loss first)" "$loss" "eval of the first run with $shards"
    second "${data[@]}" --seed 9 --ranks 2
    equal "$(validation samples second)" 60 "a fifth of the new rows is held out with $shards"
    equal "$(validation loss second)" "$(field validate_loss <out)" "eval of the second run with $shards"
    rows 200 | table old.csv
    equal "$(validation loss second --data old.csv)" "$loss" "the old rows in the second run with $shards"
done

# A resumed run repeats the split, and an export, which has no record, cannot.
train --init-from first "${data[@]}" --schedule constant --steps 4 >whole
train --init-from first "${data[@]}" --schedule constant --steps 2 --output parts >out
"$TALLY" train --resume parts --steps 4 --quiet --json >out
equal "$(field validate_loss <out)" "$(field validate_loss <whole)" "a resumed run"
"$TALLY" export second -o second.safetensors >out 2>&1 || fail "export: $(<out)"
expect 8 "may have been trained on the validation samples" "$TALLY" eval second.safetensors --split validate
unvalidated --init-from second.safetensors "${data[@]}"

# Every held-out row has a duplicate in the training set.
{ rows 20 && rows 20 && rows 20 && rows 20 && rows 20; } | table
first "${data[@]}"
equal "$(validation loss first)" "$loss" "eval of a run with duplicates"
unvalidated --init-from first "${data[@]}"

# The record also has the samples of the runs before the last.
rows 200 | table
first "${data[@]}" --validate 0
rows 301 500 | table other.csv
second --data other.csv --label kind
equal "$(validation samples second)" 20 "other rows have a new validation set"
rows 200 -1 1 | table
unvalidated --init-from second "${data[@]}"

# A few new rows give a validation set only on request.
rows 210 | table
second "${data[@]}"
[[ -z $(field validate_loss <out) ]] || fail "it validates on one row"
second "${data[@]}" --validate 0.4
equal "$(validation samples second)" 4 "the share of the new rows"

# Trained rows that have moved into the test set are not scored.
rows 151 200 | table trained.csv
rows 151 220 | table test.csv
rows 150 | table
second "${data[@]}" --test-data test.csv
equal "$(score samples second)" 20 "the test set"
expect 8 "has trained on all test samples" train --init-from first "${data[@]}" --test-data trained.csv

# Nor are they if the run's folder has been split anew.
mkdir sets
rows 150 | table sets/train.csv
rows 151 200 | table sets/test.csv
first --data sets --label kind --validate 0
rows 21 170 | table sets/train.csv
{ rows 20 && rows 171 200; } | table sets/test.csv
equal "$(score samples first)" 30 "eval of the run's folder"

# Without a record, the earlier data tells the split for as long as it is there.
rows 200 | table
first "${data[@]}"
"$TALLY" export first -o first.safetensors >out 2>&1 || fail "export: $(<out)"
rows 200 -1 1 | table reversed.csv
same --init-from first.safetensors --data reversed.csv --label kind
rows 220 | table
unvalidated --init-from first.safetensors "${data[@]}"

# Edited rows are not new, whatever the file's name.
round() { awk -F, -v OFS=, "$1"' { $1 = sprintf("%.2f", $1) } 1'; }
rows 400 | table
first "${data[@]}"
rows 400 | round 1 | table
unvalidated --init-from first "${data[@]}"
expect 8 "may have been trained on the validation samples" "$TALLY" eval first
mv table.csv edited.csv
unvalidated --init-from first --data edited.csv --label kind
for edited in "NR % 3 == 0" "NR <= 150" "NR > 250"; do
    rows 400 | round "$edited" | table
    second "${data[@]}"
    equal "$(field validate_loss <out)" "$(validation loss first)" "the validation loss after an edit of $edited"
done

# Those of a rolling window are.
for window in "301 700" "-300 100"; do
    # shellcheck disable=SC2086
    rows $window | sed '/^0,/d' | table
    second "${data[@]}"
    equal "$(validation samples second)" $(($(validation samples first) + 30)) "the validation set of rows $window"
done

# Without a record and the earlier file, the statistics of the columns tell related data.
noise() { awk -v n="$1" -v seed="$2" -v shift="${3:-0}" 'BEGIN {
    for (i = 0; i < n * 9; i++) {
        seed = seed * 16807 % 2147483647
        if (i % 9 < 8) printf "%.5f,", seed / 2147483647 + shift; else print "c" seed % 3
    } }'; }
wide=(--data wide.csv --label 9)
noise 300 1 >gone.csv
first --data gone.csv --label 9
"$TALLY" export first -o wide.safetensors >out 2>&1 || fail "export: $(<out)"
noise 700 1 >wide.csv
equal "$(score samples wide.safetensors --test-data wide.csv)" 430 "eval of an export beside its training file"
rm gone.csv
for related in "noise 300 1; noise 200 2 1" "noise 200 2 1; noise 300 1" "noise 500 1 | sort" "noise 250 1"; do
    eval "$related" >wide.csv
    unvalidated --init-from wide.safetensors "${wide[@]}"
done
for other in "300 2" "120 3" "900 4 0.2"; do
    # shellcheck disable=SC2086
    noise $other >wide.csv
    second --init-from wide.safetensors "${wide[@]}"
    [[ -n $(field validate_loss <out) ]] || fail "other data, $other, has no validation set"
done

# eval omits the trained rows of a named file.  If they are most of it, it reports a training score.
reports() {
    "$TALLY" eval "${@:3}" >out 2>err
    grep -q "^$1 accuracy .* on $2 samples" out || fail "eval ${*:3}: $(head -n 1 out) $(<err)"
}
noise 400 1 >wide.csv
reports train 400 wide.safetensors --test-data wide.csv
rows 200 | table
first "${data[@]}"
reports train 200 first --test-data table.csv
rows 400 | table grown.csv
reports test 220 first --test-data grown.csv
reports validation 220 first --validation-data grown.csv
reports train 400 first --data grown.csv --split train
rows 200 | round "NR > 120" | table edited.csv
reports train 200 first --test-data edited.csv
rows 200 | round "NR > 80" | table edited.csv
reports train 200 first --test-data edited.csv
equal "$(ranks 2 eval first --test-data edited.csv --json 2>err | nested samples)" 200 "eval on two ranks"
rows 200 | round 1 | table edited.csv
reports train 200 first --test-data edited.csv
rows 191 250 | table test.csv
first "${data[@]}" --validate 0
reports test 50 first --test-data test.csv
"$TALLY" eval first --test-data table.csv --json 2>err | grep -q '"split":"train"' || fail "the split in JSON"

# The run's own test set, and duplicates that any sample of this data would have, are scored whole.
first "${data[@]}" --test-data test.csv
reports test 60 first
reports test 60 first --test-data test.csv
rows 401 700 | table other.csv
second --data other.csv --label kind --test-data grown.csv
reports test 200 second
coarse() { rows "$@" | awk -F, '{ printf "%.1f,%.0f,%s\n", $1, $2, $3 }'; }
coarse 200 | table
coarse 201 300 | table test.csv
first "${data[@]}"
reports test 100 first --test-data test.csv
reports train 200 first --test-data table.csv

# A periodic column has the same statistics in any data.
hourly() { noise "$@" | awk -F, '{ print NR % 24 "," $1 "," $9 }'; }
hourly 240 1 | table
hourly 120 2 | table test.csv
first "${data[@]}"
reports test 120 first --test-data test.csv
second --data test.csv --label kind
[[ -n $(field validate_loss <out) ]] || fail "later hours have no validation set"
hourly 240 1 | awk -F, -v OFS=, '{ $1 = int($1 / 2) } 1' | table edited.csv
reports train 240 first --test-data edited.csv

# A task with targets of its own records the rows too, and one with episodes holds out no rows.
rows 200 | sed '0~3s/c.$/c2/' | table
first "${data[@]}" --task multitask --validate 0.2
rows 300 -1 1 | sed '0~3s/c.$/c2/' | table
second "${data[@]}" --task multitask --validate 0.2
equal "$(validation loss second)" "$(field validate_loss <out)" "eval of a run with several tasks"
first "${data[@]}"
rows 400 | sed '0~3s/c.$/c2/' | table
second "${data[@]}" --task meta:ways=3,held=0,tasks=20

sparse() { seq "$@" | awk '{ print $1 % 2, $1 ":1", 2000 + $1 % 7 ":0.5" }' >rows.svm; }
sparse 200
first --data libsvm:train=rows.svm
sparse 200 -1 1
same --data libsvm:train=rows.svm

# ---- examples and texts ----

model=(--model "transformer:layers=1,width=8,heads=1")
lines() { seq "$@" | awk '{ printf "the sine of %d is %.9f, and the cosine %.9f\n", $1, sin($1), cos($1) }'; }
examples() { lines "$@" | sed 's/.*/{"text": "&"}/'; }

mkdir examples
examples 100 >examples/b.jsonl
first --data examples "${model[@]}"
examples 100 -2 1 >examples/a.jsonl
examples 99 -2 1 >examples/c.jsonl
same --data examples

text=(--data text.txt --data.validate 0.1 --data.length 16)
lines 300 >text.txt
first "${text[@]}" "${model[@]}"
{ lines 301 400 && lines 300 && lines 401 410; } >text.txt
equal "$(score loss first)" "$test_loss" "eval of a longer text"
same "${text[@]}"
equal "$(score loss second)" "$test_loss" "the test set of a longer text"
lines 300 >text.txt
"$TALLY" export first -o text.safetensors >out 2>&1 || fail "export: $(<out)"
{ lines 301 400 && lines 300; } >longer.txt
same --init-from text.safetensors --data longer.txt --data.validate 0.1 --data.length 16
lines 300 -1 1 >text.txt
expect 8 "first may have trained on" train --init-from first "${text[@]}"
expect 8 "may have been trained on the test samples" "$TALLY" eval first
seq 3000 >text.txt
second "${text[@]}"

# ---- graphs ----

# graph FEATURE NODE...: without hops and embedding, a sample does not depend on the other nodes.
graph() {
    { echo id,x,kind && printf '%s\n' "${@:2}" | awk "{ print \"n\" \$1 \",\" $1 \",c\" (\$1 * \$1 % 7 > 1) }"; } >nodes.csv
    { echo source,target && seq 199 | awk '{ print "n" $1 ",n" $1 + 1 }'; } >edges.csv
}
data=(--data "graph:file=nodes.csv,edges=edges.csv,label=kind,hops=0,edge_embedding=false")
for feature in "sin(\$1)" "\$1 % 3 + 0.5"; do
    graph "$feature" {1..200}
    first "${data[@]}"
    graph "$feature" {201..204} {200..1}
    equal "$(score loss first)" "$test_loss" "eval of a larger graph with $feature"
    same "${data[@]}"
    equal "$(score loss second)" "$test_loss" "the test nodes of a larger graph with $feature"
done
"$TALLY" export first -o graph.safetensors >out 2>&1 || fail "export: $(<out)"
expect 8 "may have been trained on the test samples" "$TALLY" eval graph.safetensors

# Another size draws other nodes, without the trained ones.
first "${data[@]}" --data.per_class 20 --data.test 50
second "${data[@]}" --data.per_class 20 --data.test 100
equal "$(score loss second)" "$(field test_loss <out)" "eval of a larger test set"

# ---- images ----

image() {
    printf 'BM\x3a\0\0\0\0\0\0\0\x36\0\0\0\x28\0\0\0\x01\0\0\0\x01\0\0\0\x01\0\x18\0'
    printf '\0%.0s' {1..24}
    printf '%03x\0' "$1"
}
mkdir -p photos/{cat,dog}
for i in {1..40}; do image "$i" >"photos/cat/$i.bmp" && image $((100 + i)) >"photos/dog/$i.bmp"; done
data=(--data "images:dir=photos,size=4x4")
first "${data[@]}" --model softmax --validate 0.2
mv photos/cat/9.bmp photos/cat/0.bmp
same "${data[@]}"
second "${data[@]}" --data.test 0.5 --validate 0
(($(score samples second) < 25)) || fail "a larger test set has trained images"

# Edited images would fall into the test set anew.
for i in {1..40}; do image $((200 + i)) >"photos/cat/$i.bmp" && image $((300 + i)) >"photos/dog/$i.bmp"; done
rm photos/cat/0.bmp
second "${data[@]}"
[[ -z $(field validate_loss <out)$(field test_loss <out) ]] || fail "edited images are scored"
expect 2 "no test samples" "$TALLY" eval first
expect 2 "no test samples" "$TALLY" eval second

# These have more than 2^28 values.
export TALLY_CACHE=$work/cache
add_images() { for i in $(seq "$@"); do image "$i" >"large/$((i % 2))/$i.bmp"; done; }
mkdir -p large/{0,1}
add_images 1800
data=(--data "images:dir=large,size=224,test=0" --validate 20)
first "${data[@]}" --model softmax --batch-size 1
add_images 1801 1810
same "${data[@]}" --batch-size 1
finish
