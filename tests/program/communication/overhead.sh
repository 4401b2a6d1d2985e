#!/usr/bin/env bash
# Work that does not shrink with more ranks stays small, and avoiding it changes no result.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
train() { "$TALLY" train --threads 1 --quiet --json "$@" 2>err || cat err >&2; }

# same KEY A B: two results have the same value.
same() { [[ -n $(field "$1" <"$2") && $(field "$1" <"$2") == "$(field "$1" <"$3")" ]] || fail "$1 of $2 and $3 differ"; }

# ---- Muon ----

matrices=(--model mlp:hidden=48x48 --lr 0.002 --steps 8 --strategy powersgd)
train "${matrices[@]}" --optimizer adamw --comm sim:ranks=3,beta=8e-7 >adamw.json
train "${matrices[@]}" --optimizer muon --comm sim:ranks=3,beta=8e-7 >replicated.json
train "${matrices[@]}" --optimizer muon --ranks 3 >distributed.json
same bytes_sent_per_rank_per_step adamw.json replicated.json
same final_model_xxh3 replicated.json distributed.json

# ---- checkpoints of short epochs ----

saves() { grep -c checkpoint/seconds "$1/metrics.jsonl"; }

# compare NAME OPTIONS...: fewer checkpoints give the same model and the same best/.  An epoch has 4 steps.
compare() {
    local name=$1 file
    local job=(--model mlp:hidden=24 --validate 1309 --batch-size 16 --epochs 30 --optimizer adam --lr 0.05
        --comm "sim:ranks=2,alpha=0.02" "${@:2}")

    train "${job[@]}" --output "$name" >"$name.json"
    train "${job[@]}" --output "$name-all" --checkpoint-every 4 >"$name-all.json"
    same final_model_xxh3 "$name.json" "$name-all.json"
    (($(saves "$name") < $(saves "$name-all"))) || fail "$name has $(saves "$name") checkpoints"
    (($(field step <"$name/best/score.json") > 4)) || fail "the best epoch of $name is the first"
    for file in "$name-all"/best/{score.json,*.safetensors}; do
        cmp "$file" "$name/best/${file##*/}" || fail "$name has another best checkpoint"
    done
    train --resume "$name" --steps "$(nested steps <"$name.json")" --early-stop 1 >resumed.json
    same final_model_xxh3 "$name.json" resumed.json
}
compare plain
[[ $(ls plain/checkpoints) == "$(ls plain-all/checkpoints)" ]] || fail "other checkpoints are kept"
compare early --early-stop 3
[[ -d $(printf early/checkpoints/step-%012d "$(nested steps <early.json)") ]] || fail "an early stop is not saved"
compare local --mix outer:every=3
compare sharded --zero

train --model softmax --epochs 5 --checkpoint-every 23 --comm sim:ranks=2,alpha=0.02 --output fixed >/dev/null
(($(saves fixed) == 5)) || fail "--checkpoint-every gives $(saves fixed) checkpoints in 5 epochs"

train --model softmax --epochs 60 --strategy sparseloco --comm sim:ranks=4,alpha=0.02 >checks.json
within 0.1 "$(nested time total <checks.json)" \
    "$(awk "BEGIN { print $(nested time total <checks.json) - $(nested time evaluation <checks.json) - $(nested time checkpoints <checks.json) }")" ||
    fail "the checks take too much simulated time: $(nested time <checks.json)"

# ---- texts are divided by their tokens ----

echo text,label >texts.csv
for ((i = 0; i < 48; i++)); do
    text=$(seq -s ' ' "$i" $((i + i * i % 13)))
    echo "{\"prompt\": \"count\", \"completion\": \"$text\"}" >>texts.jsonl
    echo "a good film $text,$((i % 2))" >>texts.csv
done

# balanced OPTIONS...: only the rounding differs from one rank, and a resumed run keeps its division.
balanced() {
    local job=("${@:1:4}" --optimizer sgd --lr 0.05 --schedule constant --warmup 0 --global-batch-size 15 --precision float)

    rm -rf run
    train "${job[@]}" --steps 6 >alone.json
    train "${job[@]}" "${@:5}" --comm sim:ranks=3 --steps 6 >whole.json
    train "${job[@]}" "${@:5}" --comm sim:ranks=3 --steps 2 --output run >/dev/null
    train --resume run --comm sim:ranks=3 --steps 6 >resumed.json
    same final_model_xxh3 whole.json resumed.json
    within 1e-4 "$(field train_loss <whole.json)" "$(field train_loss <alone.json)" || fail "another loss with $*"
}
balanced --data texts.jsonl --model transformer:layers=1,width=16,heads=2 --batch-shares 1x2x2
balanced --data texts.csv --model "$golden/classifiers/bert"
weighted=(--data texts.csv --model "$golden/classifiers/bert" --class-weights "1,3" --optimizer sgd --lr 0.05 --steps 6
    --global-batch-size 15 --precision float)
within 1e-4 "$(train "${weighted[@]}" --comm sim:ranks=3 | field train_loss)" "$(train "${weighted[@]}" | field train_loss)" ||
    fail "class weights give another loss than on one rank"

finish
