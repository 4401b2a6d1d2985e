#!/usr/bin/env bash
# Chat templates are run in training and generation, and stay with runs, adapters and exports.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

for i in $(seq 40); do echo "{\"text\": \"the sea and the sky were one grey sheet of rain $i\"}"; done >lines.jsonl
"$TALLY" train --data lines.jsonl --data.vocabulary 280 --lr 1e-2 --batch-size 8 --steps 20 --threads 1 --quiet \
    --model transformer:layers=1,width=32,norm=rms,ffn=swiglu,positions=rotary,bias=false --output tiny >/dev/null 2>&1
"$TALLY" export tiny --format hf -o base --quiet || fail "no base model"
ask='{"role": "user", "content": "Q"}' answer='{"role": "assistant", "content": "A"}'
echo "{\"messages\": [$ask, $answer]}" >chat.jsonl
tune=(train --model base --adapter lora --threads 1)

# shows TEXT OPTIONS...: the dry run's example is TEXT, on one line.
shows() {
    local wanted=$1 shown
    shift
    "$TALLY" "${tune[@]}" "$@" --dry-run >/dev/null 2>err
    shown=$(tr '\n' '~' <err)
    [[ $shown == *"«»:~$wanted~"* ]] || fail "not $wanted: $shown"
}

# ---- a base model has no template, and has never ended a turn ----
expect 0 "end-of-turn token <|im_end|> looks untrained" "$TALLY" "${tune[@]}" --data chat.jsonl --steps 1
for remedy in "--data.template roles" "--adapter.modules_to_save embed_tokens+lm_head"; do
    # shellcheck disable=SC2086
    "$TALLY" "${tune[@]}" --data chat.jsonl --steps 1 $remedy >/dev/null 2>err || fail "$remedy: $(cat err)"
    ! grep -q untrained err || fail "$remedy does not help"
done

# ---- the mask turn adds the separator after each answer, and no question ----
echo "{\"messages\": [$ask, $answer, $ask, $answer]}" >turns.jsonl
shows "User: Q~~Assistant:« A<|endoftext|>~~»User: Q~~Assistant:« A<|endoftext|>~~»" --data turns.jsonl \
    --data.template roles --data.mask turn

# ---- templates ----
cat >base/chat_template.jinja <<'END'
{%- set system = messages[0].content if messages[0].role == 'system' else 'Be kind.' %}
{{- system + ('' if mood is undefined else mood) }}
{%- for m in messages if m.role != 'system' %}{{ '<|im_start|>' + m.role + ':' + m.content + '<|im_end|>' }}{% endfor %}
{%- if add_generation_prompt %}{{ '<|im_start|>assistant:' + ('' if enable_thinking is false else '<think>') }}{% endif %}
END
mkdir base/additional_chat_templates
cat >base/additional_chat_templates/tool_use.jinja <<'END'
{{ tools | tojson }}{% for m in messages %}{{ m.role }}:{{ m.content }}{{ m.tool_calls | tojson if m.tool_calls }}<|im_end|>{% endfor %}
{%- if add_generation_prompt %}assistant:{% endif %}
END
expect 10 "needs Python with Jinja2" env TALLY_PYTHON=/nowhere "$TALLY" "${tune[@]}" --data chat.jsonl --steps 1
TALLY_PYTHON=/nowhere "$TALLY" "${tune[@]}" --data chat.jsonl --data.template chatml --steps 1 --quiet >/dev/null 2>&1 ||
    fail "a built-in format needs Python"
"$TALLY" "${tune[@]}" --data chat.jsonl --dry-run 2>&1 | grep -q "needs Python" && skip "needs Jinja2: launch/setup"

shows "Be kind.<|im_start|>user:Q<|im_end|><|im_start|>assistant:«A<|im_end|>»" --data chat.jsonl
shows "Be kind.!<|im_start|>user:Q<|im_end|><|im_start|>assistant:«A<|im_end|>»" --data chat.jsonl --data.template-arguments mood=!
expect 2 "has no variable tone" "$TALLY" "${tune[@]}" --data chat.jsonl --data.template-arguments tone=1
echo "{\"tools\": \"[{\\\"n\\\": 1.0}]\", \"messages\": [$ask, {\"role\": \"assistant\", \"tool_calls\": [{\"name\": \"f\", \"x\": 2}]}," \
    "{\"role\": \"tool\", \"content\": \"R\"}, $answer]}" >tools.jsonl
shows '[{"n": 1.0}]user:Q<|im_end|>assistant:«[{"name": "f", "x": 2}]<|im_end|>»tool:R<|im_end|>assistant:«A<|im_end|>»' --data tools.jsonl
expect 4 'tools.jsonl:1: the chat template' "$TALLY" "${tune[@]}" --data tools.jsonl --data.template base/chat_template.jinja

refused() {
    echo "$2" >bad.jinja
    expect 4 "$1" "$TALLY" "${tune[@]}" --data chat.jsonl --data.template bad.jinja
}
refused "line 1 of the chat template is invalid" "{% for m in messages %}"
refused "fails: no users" "{{ raise_exception('no users') }}"
refused "unsafe" "{{ messages.append(1) }}"
refused 'does not write the "content" of message 1' "{{ messages[-1].content }}"

# ---- the prompt of a chat ----
write() { "$TALLY" generate "$@" --temperature 0 --tokens 3 --quiet; }
start='Be kind.<|im_start|>user:the sea<|im_end|><|im_start|>assistant:'
for thinks in "true:<think>" "false:"; do
    text=$(write base --prompt "$start${thinks#*:}")
    text=${text#"$start${thinks#*:}"}
    [[ $(write base --chat "the sea" --template-arguments "enable_thinking=${thinks%:*}") == "${text# }" ]] ||
        fail "another prompt with enable_thinking=${thinks%:*}"
done

# ---- exports keep all templates, whatever the first example is ----
(echo '{"prompt": "the", "completion": " sea"}' && cat chat.jsonl) >mixed.jsonl
head -n 1 mixed.jsonl >plain.jsonl
for data in mixed plain; do
    "$TALLY" "${tune[@]}" --data $data.jsonl --steps 1 --quiet --output $data >/dev/null || fail "training on $data"
    for format in hf peft; do
        "$TALLY" export $data --format $format -o $data-$format --quiet
        for file in chat_template.jinja additional_chat_templates/tool_use.jinja tokenizer.json tokenizer_config.json; do
            cmp base/$file $data-$format/$file || fail "$data as $format has another $file"
        done
    done
done
"$TALLY" export mixed -o mixed.gguf --quiet
if ! grep -qa 'Be kind' mixed.gguf || ! grep -qa tokenizer.chat_template.tool_use mixed.gguf; then fail "GGUF lacks a template"; fi

# ---- a run stores its template file with the date, and its adapter brings it along ----
echo "{{ strftime_now('%Y') }}{% for m in messages %}{{ m.role[0] }} {{ m.content }}{{ eos_token }}{% endfor %}" >own.jinja
options=(--data chat.jsonl --data.template own.jinja --lr 0.01 --schedule constant --warmup 0 --quiet --json)
whole=$("$TALLY" "${tune[@]}" "${options[@]}" --steps 6 | field final_weights_xxh3)
"$TALLY" "${tune[@]}" "${options[@]}" --steps 3 --output own >/dev/null
grep -q '"strftime_now": "2' own/manifest.json || fail "the run has no date"
mv own.jinja gone.jinja
[[ -n $whole && $("$TALLY" train --resume own --steps 6 --quiet --json | field final_weights_xxh3) == "$whole" ]] || fail "resuming"
"$TALLY" export own --format peft -o adapter --quiet
cmp gone.jinja adapter/chat_template.jinja || fail "the adapter has another template"
loss() { "$TALLY" eval "$@" --data chat.jsonl --threads 1 --json 2>/dev/null | field loss; }
one="$(loss own) $(write own --chat Q)"
for model in "base --adapter adapter" adapter; do
    # shellcheck disable=SC2086
    [[ $one == "$(loss $model) $(write $model --chat Q)" ]] || fail "$model differs from its run"
done
"$TALLY" train --adapter adapter --data chat.jsonl --steps 1 --threads 1 --quiet --output more >/dev/null &&
    "$TALLY" export more --format hf -o more-hf --quiet
cmp gone.jinja more-hf/chat_template.jinja || fail "a run from an adapter has lost its template"

# ---- llama.cpp is told to add what training added ----
cp -r --no-preserve=mode "$golden/lm/llama-config4" llama
flag() { grep -aoP "tokenizer.ggml.$2....\K." "$1" | od -An -tu1 -N1 | tr -d ' '; }
echo '{"tokenizer_class": "LlamaTokenizer", "legacy": false, "bos_token": "<s>", "eos_token": "</s>"}' >llama/tokenizer_config.json
for format in mistral gone.jinja; do
    "$TALLY" train --model llama --adapter lora --data chat.jsonl --data.template $format --steps 1 --quiet --output run-$format >/dev/null
    "$TALLY" export run-$format -o $format.gguf 2>$format.said
done
[[ $(flag mistral.gguf add_bos_token) == 1 && $(flag mistral.gguf add_space_prefix) == 0 ]] || fail "mistral: $(cat mistral.said)"
[[ $(flag gone.jinja.gguf add_bos_token) == 0 ]] || fail "GGUF adds BOS to a chat without one"
grep -q "warning: llama.cpp" gone.jinja.said || fail "no warning about the leading space"

# ---- CSV and folders ----
printf 'question,answer,id\r\n"a, ""b""\nc",d,1\r\n' >table.csv
shows 'a, "b"~c«d<|endoftext|>»' --data table.csv --data.columns prompt=question+completion=answer
expect 4 'table.csv:2: .*--data.columns' "$TALLY" "${tune[@]}" --data table.csv
mkdir -p shards/data texts/test several/{a,b}
for name in train-00000-of-00002 train-00001-of-00002 test-00000-of-00001 validation; do cp plain.jsonl shards/data/$name.jsonl; done
echo "# Data" | tee shards/README.md texts/test/short.txt >/dev/null
expect 0 "2 examples.*2 training files, 1 validation file, 1 test file" "$TALLY" "${tune[@]}" --data shards --dry-run
printf 'Q%.0s' $(seq 30) >texts/long.txt
expect 0 "3 examples, 33 tokens, 30 counted" "$TALLY" "${tune[@]}" --data texts --data.length 11 --dry-run
cp plain.jsonl several/a/train.jsonl && cp plain.jsonl several/b/train.jsonl
expect 2 "several training sets" "$TALLY" "${tune[@]}" --data several
expect 0 "2 examples" "$TALLY" "${tune[@]}" --data 'jsonl:train=several/*/train.jsonl' --dry-run
finish
