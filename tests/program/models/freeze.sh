#!/usr/bin/env bash
# Frozen tensors and adapters through the whole program: checkpoints, resuming, the base model, strategies, exports.
. "$(dirname "$0")/../lib.sh"

train() { "$TALLY" train --threads 1 --quiet --json "$@"; }
weights() { echo "$1"/checkpoints/step-*"$2"/weights.safetensors; }

# tensor FILE NAME: its bytes.
tensor() {
    local header first end
    header=$(od -An -tu8 -N8 "$1")
    read -r first end < <(head -c $((8 + header)) "$1" | tail -c +9 |
        sed -E "s/.*\"$2\":\{[^}]*\"data_offsets\":\[([0-9]+),([0-9]+)\].*/\1 \2/")
    tail -c +$((9 + header + first)) "$1" | head -c $((end - first))
}

same_tensor() { cmp -s <(tensor "$1" "$3") <(tensor "$2" "$3"); }
near() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a != "" && (a - b) ^ 2 <= (1e-3 * b) ^ 2) }'; }

# ---- any model ----

train --data mnist1k --model lenet --steps 2 --output "$work/base" >/dev/null || fail "the base run"
frozen=(--data mnist1k --init-from "$work/base" --freeze 'conv*' --optimizer adamw --lr 0.001 --ranks 2)
loss=$(train "${frozen[@]}" --steps 4 --output "$work/frozen" | field test_loss)
same_tensor "$(weights "$work/base" 2)" "$(weights "$work/frozen" 4)" conv1.weight || fail "conv1 was trained"
same_tensor "$(weights "$work/base" 2)" "$(weights "$work/frozen" 4)" dense1.weight && fail "dense1 was not trained"
train "${frozen[@]}" --steps 2 --output "$work/resumed" >/dev/null
rm -r "$work/base"
[ "$(train --resume "$work/resumed" --steps 4 | field test_loss)" = "${loss:-none}" ] || fail "resuming with --freeze"
"$TALLY" export "$work/frozen" -o "$work/frozen.safetensors" --quiet || fail "export with --freeze"
[ "$("$TALLY" eval "$work/frozen.safetensors" --json | field loss | cut -c1-6)" = "${loss:0:6}" ] || fail "eval with --freeze"

# A probe of the saved weights measures the trained ones, as it does during training; hvp takes all and says so.
probe=(--probe "trace:rows=8,samples=2")
saved_trace() { "$TALLY" probe "$@" "${probe[@]}" --json | grep -o '"value":[^,}]*' | head -1 | cut -d: -f2; }
train --data mnist1k --init-from "$work/frozen" --freeze 'conv*' "${probe[@]}" --steps 1 \
    --output "$work/traced" >/dev/null
trace=$(grep probe/trace/trace "$work/traced/metrics.jsonl" | field value)
"$TALLY" export "$work/traced" -o "$work/traced.safetensors" --quiet
near "$(saved_trace "$work/traced" --comm sim:ranks=2)" "$trace" || fail "probe with --freeze"
near "$(saved_trace "$work/traced.safetensors" --freeze 'conv*')" "$trace" || fail "probe of an export with --freeze"
all=$(saved_trace "$work/traced" --freeze none)
near "${all:-$trace}" "$trace" && fail "probe with --freeze none"
train --data digits --model mlp:hidden=4 --freeze dense1 --steps 1 --output "$work/small" >/dev/null
"$TALLY" export "$work/small" -o "$work/v.safetensors" --quiet
"$TALLY" hvp "$work/small" --vector "$work/v.safetensors" --output "$work/hv.safetensors" 2>&1 >/dev/null |
    grep -q "all weights" || fail "hvp with --freeze"

expect 2 "dense9 matches no tensor" train --freeze dense1+dense9
expect 2 "leaves nothing to train" train --freeze 'weight+bias'
expect 2 "Hugging Face" train --adapter lora

# ---- a pretrained model ----

cp -r "$golden/lm/qwen2" "$work/model"
rows=$golden/lm/rows.jsonl
lora=(--model "$work/model" --adapter "lora:rank=2,dropout=0.1" --data "jsonl:train=$rows,test=$rows" --validate 0
    --precision float --schedule constant --warmup 0 --batch-size 3)

loss=$(train "${lora[@]}" --steps 4 --output "$work/a" | field test_loss)
grep -qa 'q_proj.weight' "$(weights "$work/a" 4)" && fail "a checkpoint has frozen tensors"
[ "$(train "${lora[@]}" --steps 4 --recompute | field test_loss)" = "${loss:-none}" ] || fail "--recompute"
train "${lora[@]}" --steps 2 --output "$work/b" >/dev/null

# A probe of the saved adapter finds what the same probe found during training.
probe=(--probe "trace:rows=2,samples=2")
train "${lora[@]}" "${probe[@]}" --steps 2 --output "$work/probed" >/dev/null
trace=$(grep probe/trace/trace "$work/probed/metrics.jsonl" | field value)
"$TALLY" probe "$work/probed" "${probe[@]}" --threads 1 --json | grep -q "\"value\":${trace:-none}" ||
    fail "probe with an adapter"

# The first gradient of A is 0.  A vote that abstains on zeros leaves A as SGD does, which moves it by exactly that.
train "${lora[@]}" --steps 1 --ranks 2 --strategy vote --optimizer signum --output "$work/vote" >/dev/null
train "${lora[@]}" --steps 1 --optimizer sgd --output "$work/sgd" >/dev/null
same_tensor "$(weights "$work/vote" 1)" "$(weights "$work/sgd" 1)" swiglu1.up_proj.lora_A || fail "a vote on zeros moved A"

# A synchronous parameter server weighs each worker by its counted tokens, as all-reduce does.
server=$(train "${lora[@]}" --steps 2 --optimizer sgd --lr 1 --comm sim:ranks=3 --trainer server --consistency bsp |
    field test_loss)
all=$(train "${lora[@]}" --steps 2 --optimizer sgd --lr 1 --comm sim:ranks=2 | field test_loss)
[ "${server:0:6}" = "${all:0:6}" ] || fail "the server ends at $server, all-reduce at $all"

mv "$work/model" "$work/moved"
expect 3 "is not in $work/model" "$TALLY" eval "$work/a"
[ "$("$TALLY" eval "$work/a" --model "$work/moved" --json | field loss | cut -c1-8)" = "${loss:0:8}" ] || fail "eval, moved"
[ "$(train --resume "$work/b" --model "$work/moved" --steps 4 | field test_loss)" = "$loss" ] || fail "resuming, moved"
"$TALLY" generate "$work/a" --model "$work/moved" --prompt Once --tokens 3 >/dev/null 2>&1 || fail "generate, moved"
"$TALLY" export "$work/a" --model "$work/moved" --format peft -o "$work/peft" --quiet || fail "export, moved"

[ "$(train --init-from "$work/b" --data "jsonl:train=$rows,test=$rows" --validate 0 --steps 1 --lr 1e-12 |
    field test_loss | cut -c1-6)" = "${loss:0:6}" ] || fail "--init-from an adapter's run"

expect 3 "is not empty" "$TALLY" export "$work/b" --format hf -o "$work/peft"
expect 2 "for a folder add --format" "$TALLY" export "$work/b" -o "$work/folder"
expect 2 "writes a folder" "$TALLY" export "$work/b" --format hf -o "$work/b.gguf"
(trap '' XFSZ && ulimit -f 40 && "$TALLY" export "$work/b" --format hf -o "$work/cut" 2>/dev/null) && fail "a file above the limit"
compgen -G "$work/cut*" >/dev/null && fail "a failed export left files"

printf '\1' | dd of="$work/moved/model.safetensors" bs=1 seek=90000 conv=notrunc 2>/dev/null
for command in "eval $work/b" "train --resume $work/b --steps 5" "export $work/b -o $work/b.gguf" "generate $work/b" \
    "train --init-from $work/a --model $work/moved --data $rows"; do
    # shellcheck disable=SC2086
    "$TALLY" $command 2>&1 | grep -q "is not the base model of this run" || fail "another base model: tally $command"
done
finish
