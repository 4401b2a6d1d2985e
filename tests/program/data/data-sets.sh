#!/usr/bin/env bash
# Which rows, files and images a run reads, and the paths of a run file.
# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
llama=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../compat/3/data/llama")
cd "$work" || exit 1
export XDG_CACHE_HOME=$work/cache

examples() { seq -f '{"text": "row %g"}' "$1"; }
plan() { "$TALLY" train --model transformer:layers=1,width=16 --threads 1 --dry-run --data "$@"; }
train() { "$TALLY" train --model softmax --steps 1 --threads 1 --data "$@"; }

# ---- folders of examples; the contents of a file decide its format ----
mkdir -p saved/{train,test} formats card
examples 7 | tee saved/{train,test}/data-00000-of-00001.arrow formats/data.jsonl >card/main.jsonl
examples 5 | tee saved/train/data-00000-of-00002.arrow >card/holdout.jsonl
echo '{"_data_files": [{"filename": "data-00000-of-00001.arrow"}]}' >saved/train/state.json
echo '{"splits": ["train"]}' >saved/dataset_dict.json
expect 0 " 7 examples.*2 other files left out" plan saved
printf 'text\nrow 1\n' >formats/data.csv
expect 0 " 7 examples.*left out: data.csv" plan formats
cat >card/README.md <<END
---
configs:
- config_name: default
  data_files:
  - {split: train, path: main.jsonl}
  - {split: test, path: "hold*"}
---
END
expect 0 " 7 examples.*1 test file" plan card
cp -r card wide && iconv -f UTF-8 -t UTF-16 card/README.md >wide/README.md
expect 0 " 7 examples.*1 test file" plan wide
TALLY_PYTHON=/nowhere expect 10 "README.md needs Python with PyYAML" plan card
{ echo '{"text": 1}' && examples 7; } >bad.jsonl
expect 0 "warning: skipped 1 unusable row (bad.jsonl:1" plan bad.jsonl
grep -q " 7 examples" err || fail "bad.jsonl: $(cat err)"

# ---- chats ----
cat >calls.jinja <<'END'
{{ messages[0].role }}{% for m in messages %}<{{ m.role }}>{{ m.content }}{% for c in m.tool_calls or [] -%}
{{ c.function.name }} {{ c.function.arguments | tojson }}{% endfor %}{{ eos_token }}{% endfor -%}
{% if add_generation_prompt %}<assistant>{% endif %}
END
sed 's/ | tojson//' calls.jinja >strings.jinja
cat >chat.jsonl <<'END'
{"messages": [{"role": "assistant", "content": "Hello."}, {"role": "user", "content": "Go."},
  {"role": "assistant", "tool_calls": [{"function": {"name": "rain", "arguments": "{\"town\": \"Ur\"}"}}]}]}
END
for template in calls strings; do
    expect 0 '<assistant>«Hello.*«rain {"town": "Ur"}' plan chat.jsonl --data.template $template.jinja
done
echo '{{ tools[0].name }}{% for m in messages %}{{ m.content }}{% endfor %}' >tools.jinja
expect 0 "tokens in" "$TALLY" generate "$llama" --chat Go --tokens 2 --template tools.jinja --tools <(echo '[{"name": "rain"}]')

# ---- tables in JSON Lines, and validation files that ranks share ----
for i in {1..12}; do echo "$((i % 5)).125,$((i % 2))"; done >rows
sed '1i x,y' rows >table.csv
sed 's/\(.*\),\(.*\)/{"x": \1, "y": \2}/' rows >table.jsonl
weights=$(train table.csv --label y --json | field final_weights_xxh3)
[[ -n $weights && $(train table.jsonl --label y --json | field final_weights_xxh3) == "$weights" ]] || fail table.jsonl
head -n 5 table.jsonl >few.jsonl
mkdir tables && cp table.csv tables/train.csv && cp few.jsonl tables/dev.jsonl
expect 0 "12 training, 5 validation" train tables --label y
mkdir shards
head -n 6 table.csv >shards/train-0.csv
sed '2,6d; s/\(.*\),\(.*\)/\2,\1/' table.csv >shards/train-1.csv
sed '4i 1,000,1' table.csv >long.csv
sed '$a 3.1' table.csv >short.csv
sed '$a {"x": 3.' table.jsonl >cut.jsonl
for data in shards long.csv short.csv cut.jsonl; do
    [[ $(train $data --label y --quiet --json 2>err | field final_weights_xxh3) == "$weights" ]] || fail $data
    [[ $data == shards ]] || grep -q "warning: skipped 1 unusable row ($data" err || fail "$data: $(cat err)"
done
grep -q "(cut.jsonl: line 13: invalid JSON" err || fail "cut.jsonl: $(cat err)"
for unlabeled in 'x\n1.5' 'x,y\n1.5,-1'; do
    printf '%b\n' "$unlabeled" >shards/test.csv
    expect 0 "left for tally predict: shards/test.csv" train shards --label y
done
echo about 3,1 >>shards/train-0.csv
expect 4 "train-0.csv: line 7" train shards --label y
printf 'u,v,y\n1,2,1\n' >shards/train-1.csv
expect 4 "train-0.csv and shards/train-1.csv have unrelated columns" train shards --label y
# validates RUN FILE OPTIONS...
validates() {
    expect 0 " 5 validation" ranks 2 train --steps 1 --batch-size 2 --threads 1 --output "$1" --validation-data "${@:2}"
    awk -v a="$(ranks 2 eval "$1" --split validate --json | field loss)" \
        -v b="$("$TALLY" eval "$1" --test-data "$2" --json | field loss)" \
        'BEGIN { exit !(a > 0 && (b / a - 1) ^ 2 < 1e-10) }' || fail "$1 validates on other samples"
}
validates table few.jsonl --data table.csv --label y
validates language card/holdout.jsonl --data card/main.jsonl --model transformer:layers=1,width=16

# ---- images ----
mkdir -p photos/{a,b} few/a flat
python3 -c 'import random, struct
random.seed(1)
for i in range(200):
    with open("photos/%s/%d.bmp" % ("ab"[i % 2], i), "wb") as file:
        file.write(struct.pack("<2sI4xIIiiHH24x", b"BM", 102, 54, 40, 4, 4, 1, 24) + random.randbytes(48))'
counts=$(for size in 2 3 4; do train photos --data.size $size 2>&1 | grep -o '[0-9]* test samples'; done | uniq -c)
[[ $counts =~ ^\ *3\  ]] || fail "the test set depends on the size: $counts"
cp photos/a/?.bmp few/a
expect 0 "training, 5 validation" train photos --validation-data few
cp photos/?/?.bmp flat
labels=(cat cat cat cat Cat dog dog dog dog NULL)
for i in {0..9}; do echo "{\"file_name\": \"$i.bmp\", \"label\": \"${labels[i]}\"}"; done >flat/metadata.jsonl
expect 4 "Cat (1 row) looks like cat" train flat
expect 0 "data .* 2 classes" train flat --data.alike one

# ---- run files ----
# shellcheck disable=SC2088
for path in '~/a' '"b #c" # a comment'; do
    printf 'data = digits\nsteps = 1\nthreads = 1\noutput = %s\n' "$path" >run.ini
    HOME=$work/home "$TALLY" train run.ini --quiet
done
train digits --output "it's #2 ;3" --dry-run >run.ini && "$TALLY" train run.ini --quiet
[[ -d home/a && -d "b #c" && -d "it's #2 ;3" ]] || fail "the run files have written $(ls)"
echo "output = \$HOME/a" >run.ini
expect 2 "run.ini:1: .*variable" "$TALLY" train run.ini
finish
