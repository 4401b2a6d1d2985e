#!/usr/bin/env bash
# A run with --init-from starts as the function of the earlier run, and flags change what it inherits.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

cp -r --no-preserve=mode "$golden/lm/llama-config4" base
cp -r --no-preserve=mode "$golden/classifiers/bert" bert
for i in $(seq 12); do echo "{\"prompt\": \"Tom has $i\", \"completion\": \" a ball and $i cats at home.\"}"; done >rows.jsonl
sed 's/"completion"/"rejected": " no", "chosen"/' rows.jsonl >pairs.jsonl
{ echo text,kind,size; for i in $(seq 24); do echo "the tea at table $i was served hot and late,c$((i % 2)),$i.5"; done; } >texts.csv
{ echo a,b,y; for i in $(seq 40); do echo "$((i % 7)).5,$((i % 5)).1,$((i % 7 * 2)).3"; done; } >table.csv

train() { "$TALLY" train --threads 1 --precision float --validate 0 --quiet --json "$@" 2>err; }
near() { awk "BEGIN { exit !(${1:-0} > 0 && (${1:-0} / ${2:--1} - 1) ^ 2 < 1e-8) }"; }
first() {
    rm -rf first
    loss=$(train "${data[@]}" --steps 3 --lr 1e-2 --output first "$@" | field test_loss)
    [ -n "$loss" ] || fail "$*: $(cat err)"
}
second() {
    rm -rf second
    train --init-from first "${data[@]}" --steps 1 --lr 1e-12 --output second "$@" | field test_loss
}
continues() { near "$(second "$@")" "$loss" || fail "${data[1]} $*: not the loss $loss: $(cat err)"; }
records() { grep -q -- "$1" second/manifest.json || fail "the run lacks $1: $(cat err)"; }

# ---- adapters ----
data=(--data rows.jsonl --data.test rows.jsonl)
first --model base --quantize q8 --adapter lora:rank=4,alpha=64,rslora=true,targets=q_proj+v_proj,dropout=0.1 \
    --data.length 16 --data.mask all
continues
continues --adapter lora --model base
continues --adapter.targets all
for change in rank=2 targets=q_proj; do
    expect 8 lora "$TALLY" train --init-from first "${data[@]}" --adapter lora:$change --quiet
done
continues --adapter.dropout 0.25 --model.dropout 0.125 --ranks 2 --batch-size 2
records dropout=0.25
records dropout=0.125
near "$(train --resume second --steps 2 | field test_loss)" "$loss" || fail "resuming: $(cat err)"
second --adapter lora:alpha=32 --quantize none --data.length 24 >/dev/null
records rank=4,alpha=32
records quantize=none
records length=24
sed s/Tom/Ann/ rows.jsonl >others.jsonl
"$TALLY" tune --init-from first --data others.jsonl --validate 2 --steps 1 --vary lr=1e-4..1e-3 --trials 1 --threads 1 >/dev/null 2>err ||
    fail "tune: $(cat err)"

# ---- DPO ----
data=(--data pairs.jsonl --data.test pairs.jsonl) loss=0.693147
continues --adapter lora --loss dpo:beta=0.25
rm -r first && mv second first
continues --loss dpo
records beta=0.25
continues --loss.beta 0.5
records beta=0.5

# ---- the settings of a PEFT folder ----
cp -r --no-preserve=mode "$golden/lm/adapter" peft
configure() { sed "$1" "$golden/lm/adapter/adapter_config.json" >peft/adapter_config.json; }
adapt() { rm -rf second && train --model base --adapter peft "${data[@]}" --steps 1 --output second "$@" >/dev/null; }
configure 's/"lora_dropout": 0.0/"lora_dropout": 0.25/'
adapt --loss dpo
records dropout=0,rslora
data=(--data rows.jsonl)
adapt --adapter.rank 4 --adapter.alpha 8 --adapter.targets all
records dropout=0.25
adapt --adapter.dropout 0
records dropout=0,rslora
for setting in '"exclude_modules": ["v_proj"]' '"exclude_modules": ".*mlp.*"' '"layers_to_transform": [0]'; do
    configure "s/${setting%%:*}: null/$setting/"
    expect 8 "leaves out" "$TALLY" train --model base --adapter peft "${data[@]}" --quiet
done

# ---- frozen tensors of a pretrained model ----
data=(--data rows.jsonl --data.test rows.jsonl)
first --model base --freeze embed_tokens
continues
continues --freeze none
continues --freeze none --pipeline 2 --ranks 2

# ---- text classifiers ----
data=(--data texts.csv --data.test texts.csv)
first --model bert --label kind --data.length 8 --freeze backbone
continues
continues --label kind --model.backbone trained
continues --model bert
records backbone=trained
first --model bert --target size --data.text text --adapter lora:alpha=64
continues
continues --adapter lora --target size

# ---- models that were trained from scratch ----
data=(--data table.csv --data.test table.csv)
first --target y --model mlp:hidden=8
continues
first --target y --model mlp:hidden=8 --data.missing 6.5 --data.header true
continues
records header=true
continues --target a
grep -q "warning: the model predicts column y" err || fail "--target is ignored silently"
data=(--data digits)
first --model mlp:hidden=8,activation=tanh --loss cross_entropy:smoothing=0.25
continues --model mlp
continues --model.dropout 0.5
records smoothing=0.25
finish
