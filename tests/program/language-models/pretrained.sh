#!/usr/bin/env bash
# A Hugging Face folder trains with every kind of strategy, resumes, answers in a chat and outlives its folder;
# what is no such folder gets advice.
. "$(dirname "$0")/../lib.sh"
golden=$golden/lm
cd "$work" || exit 1
rows=(--data "jsonl:train=$golden/rows.jsonl,test=$golden/rows.jsonl" --threads 1)

# copy FROM TO [SED]: a writable copy of a golden folder, with an edited config.
copy() {
    rm -rf "$2"
    cp -r --no-preserve=mode "$golden/$1" "$2"
    sed -i "${3:-}" "$2/config.json"
}

# ---- strategies, at the default learning rates ----
copy qwen3-sharded base
before=$("$TALLY" eval base "${rows[@]}" --json | field loss)
for strategy in "" "--strategy vote" "--strategy powersgd" "--strategy async" "--mix outer" "--exchange gather --compressor topk:k=0.1"; do
    # shellcheck disable=SC2086
    after=$(ranks 3 train --model base "${rows[@]}" --batch-size 2 --steps 8 $strategy --json 2>err | field test_loss)
    awk "BEGIN { exit !(${after:-9} < $before && ${after:-9} > $before - 0.5) }" ||
        fail "$strategy: the loss went from $before to $after: $(tail -n 2 err)"
done

"$TALLY" train --model base --adapter lora "${rows[@]}" --strategy vote --dry-run 2>/dev/null | grep -qx 'lr = 0.0004' ||
    fail "a vote on an adapter lacks the adapter's learning rate"

# ---- a new run takes the fast precision ----
expect 0 "precision auto: " "$TALLY" train --model base "${rows[@]}" --steps 1

# ---- a run trains with the dropout of the config, unless it is given or the loss has a reference ----
copy gpt2 noisy 's/"resid_pdrop": 0.0/"resid_pdrop": 0.125/'
weights() { "$TALLY" train "${rows[@]}" --steps 2 --quiet --json "$@" | field final_weights_xxh3; }
dropped=$(weights --model "$golden/gpt2" --model.dropout 0.125)
[ "$(weights --model noisy)" = "$dropped" ] || fail "the dropout of the config"
[ "$(weights --model noisy --model.dropout 0)" = "$(weights --model "$golden/gpt2")" ] || fail "a given dropout of 0"
"$TALLY" train --model noisy "${rows[@]}" --dry-run 2>err | grep -q '^model = .*dropout=0.125,' || fail "the dropout in a run file"
echo '{"prompt": "Tom saw a cat.", "chosen": " It was good.", "rejected": " It was sad."}' >pairs.jsonl
"$TALLY" train --model noisy --data pairs.jsonl --loss dpo --dry-run 2>err | grep -q '^model = .*dropout=0,' || fail "dropout under DPO"
weights --model noisy --schedule constant --warmup 0 --output noisy-run >/dev/null
[ "$(weights --resume noisy-run --steps 4)" = "$(weights --model noisy --schedule constant --warmup 0 --steps 4)" ] || fail "resuming with dropout"

# ---- a resumed run has the same bits, also when the base folder is gone ----
train=(train --model base "${rows[@]}" --precision float --batch-size 3 --schedule constant --warmup 2 --quiet --json)
whole=$("$TALLY" "${train[@]}" --steps 6 | field test_loss)
"$TALLY" "${train[@]}" --steps 3 --output run >/dev/null || fail "training"
text=$("$TALLY" generate run --tokens 9 --quiet)
rm -r base
[ "$("$TALLY" generate run --tokens 9 --quiet)" = "$text" ] || fail "generation without the base folder"
[ "$("$TALLY" train --resume run --steps 6 --quiet --json | field test_loss)" = "$whole" ] || fail "resuming"
[ "$("$TALLY" eval run --threads 1 --json | field loss)" = "$whole" ] || fail "evaluation without the base folder"

# ---- an answer ends with its turn ----
for i in 1 2; do
    echo "{\"messages\": [{\"role\": \"user\", \"content\": \"Number $i?\"}, {\"role\": \"assistant\", \"content\": \"It is $i.\"}]}"
done >chats.jsonl
"$TALLY" train --model "$golden/qwen2" --data jsonl:train=chats.jsonl,template=mistral --lr 0.01 --steps 80 --threads 1 \
    --output chat --quiet >/dev/null || fail "training on chats"
answer=$("$TALLY" generate chat --chat "Number 2?" --temperature 0 --quiet)
[ "$answer" = "It is 2." ] || fail "the answer is: $answer"
expect 2 "context holds 256" "$TALLY" generate "$golden/gpt2" --prompt "$(seq 300)"
expect 2 "either a prompt or a chat" "$TALLY" generate chat --prompt a --chat b

# ---- paths as arguments; a run and its exported adapter score all examples of a file ----
copy qwen2 lr=0.1
"$TALLY" train --model lr=0.1/ --adapter lora "${rows[@]}" --validate 2 --steps 2 --output tuned --quiet >/dev/null ||
    fail "a folder with = in its name"
"$TALLY" export tuned --format peft -o peft 2>/dev/null
scores=$(for model in tuned "lr=0.1 --adapter peft"; do
    # shellcheck disable=SC2086
    "$TALLY" eval $model --data "$golden/rows.jsonl" --threads 1 | sed 's/, weights of.*//'
done | uniq -d)
[ -n "$scores" ] || fail "the run and its adapter have different scores"

# ---- what is refused ----
refused() {
    local words=$1
    shift
    "$TALLY" train --model "${1:-bad}" "${rows[@]}" --steps 1 >out 2>err && fail "accepted: $words"
    grep -qF -- "$words" err || fail "no \"$words\" in: $(cat err)"
}
copy qwen2 bad 's/"qwen2"/"mamba"/' && refused 'model_type is "mamba"'
copy qwen2 bad 's/"qwen2"/"llama"/' && refused "9 tensors that a llama model with this config.json does not use: model.layers.0"
copy qwen2 bad 's/"tie_word_embeddings": true/"tie_word_embeddings": false/' && refused "lack 1 tensor that config.json implies: lm_head.weight"
copy llama3-rope bad 's/"tie_word_embeddings": false/"tie_word_embeddings": true/' && refused "lm_head.weight differs"
copy gpt2 bad 's/"n_inner": null/"n_inner": 64/' && refused "c_fc.weight has shape [32, 128], but config.json implies [32, 64]"
copy qwen3-sharded bad && rm bad/model-00002* && refused "model-00002-of-00003.safetensors"
copy gpt2 bad && truncate -s 9999 bad/model.safetensors && refused "do not lie in the data"
printf 'version https://git-lfs.github.com/spec/v1\nsize 1\n' >bad/model.safetensors && refused "git lfs pull"
mv bad/model.safetensors bad/pytorch_model.bin && refused "save_pretrained"
touch model.gguf && refused "does not read it" model.gguf
HF_HUB_OFFLINE=1 HF_HUB_CACHE=$work/hub refused "hf download Qwen/Qwen3-0.6B" Qwen/Qwen3-0.6B
refused "it is a run folder" run
"$TALLY" train --model pretrained:dir=bad,init=random "${rows[@]}" --steps 1 --quiet >/dev/null || fail "init=random"
finish
