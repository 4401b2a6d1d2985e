#!/usr/bin/env bash
# Stored models predict as under Tally 1.1 where the current rules would read their input differently, and a resume says
# what it cannot check.  migrated/write.sh has written the runs.
. "$(dirname "$0")/../lib.sh"
tests=$(realpath "$(dirname "$0")/../..")
stored=$tests/program/checkpoints/migrated
. "$(dirname "$0")/migrated/inputs.sh"
export TALLY_CACHE=$work/cache
cd "$work" || exit 1
make_inputs "$tests/compat"
unchecked="without the check that its data is unchanged" stops="stops validating"

# succeed ARGUMENTS: the output is in out and err.
succeed() { "$TALLY" "$@" >out 2>err || fail "tally $*: $(<err)"; }
says() { grep -q "$1" err || fail "no \"$1\" in: $(<err)"; }
omits() { ! grep -q "$1" err || fail "unexpected \"$1\" in: $(<err)"; }
has_loss() { within 1e-5 "$(field loss <out)" "$(field loss <"$stored/$1.expected.json")" || fail "$1 scores $(<out)"; }
state() { cat "$1"/manifest.json "$1"/checkpoints/*/manifest.json; }

# predicts EXPECTED: out has the probabilities p_1 of a CSV file, or the list "p" of a JSON file.
predicts() {
    python3 - "$1" <<'END' || fail "the predictions are not those of $1: $(<out)"
import csv, json, sys

def read(path):
    with open(path, encoding="utf-8") as file:
        return json.load(file)["p"] if path.endswith(".json") else [float(row["p_1"]) for row in csv.DictReader(file)]

found, expected = read("out"), read(sys.argv[1])
sys.exit(len(found) != len(expected) or any(abs(a - b) > 1e-5 for a, b in zip(found, expected)))
END
}

# ---- a table without a schema ----
cp -r "$stored/table" .
succeed eval table --json
has_loss table
[ "$(state table)" = "$(state "$stored/table")" ] || fail "an evaluation has changed the run"
succeed train --resume table --steps 24
says "$unchecked"
succeed predict table --data new.csv --probabilities
predicts "$stored/table.expected.csv"
succeed train --resume table --steps 28
omits "$unchecked"
sed -i '2s/^0,/1,/' table.csv
"$TALLY" train --resume table --steps 32 2>err && fail "a renewed run resumes on other data"
says "trained on different data"

cp -r "$stored/classes" .
succeed eval classes --json
has_loss classes
succeed train --resume classes --steps 22
succeed train --resume classes --steps 24

# ---- encodings that were guessed: only the run's own files are still read so ----
cp -r "$stored/guessed" .
succeed eval guessed --json
has_loss guessed
succeed eval guessed --test-data cities.csv --json
has_loss guessed
expect 4 "windows.csv:1: byte 0xe4" "$TALLY" predict guessed windows.csv
cp -r guessed named
succeed train --resume named --data.encoding windows-1252 --steps 22
omits "$unchecked"
succeed train --resume named --data csv:train=windows.csv,test=wide.csv,label=Städte,encoding=CP1252 --steps 24
"$TALLY" train --resume named --data.encoding windows-1251 --steps 26 2>err && fail "a run resumes in another encoding"
mkdir moved && mv windows.csv moved
succeed train --resume guessed --data moved/windows.csv --steps 22
omits "$unchecked"
succeed train --resume guessed --data csv:train=moved/windows.csv,test=wide.csv,label=Städte --steps 24
sed -i '2s/^1/2/' moved/windows.csv
"$TALLY" train --resume guessed --steps 26 2>err && fail "a run with a guessed encoding resumes on other data"
says "trained on different data"

# ---- lists as they were spelled; rows that were skipped are gained, but only from the same files ----
cp -r "$stored/skipped" .
succeed predict skipped --data tags.csv --probabilities
predicts "$stored/skipped.expected.csv"
mkdir parts && sed 1d nan.jsonl | tee parts/a.jsonl >parts/b.jsonl
for data in parts/a.jsonl parts; do
    expect 8 "trained on different data" "$TALLY" train --resume skipped --data "$data" --steps 22
done
touch -d "+20 years" nan.jsonl # a copy is newer
succeed train --resume skipped --steps 22
says "$stops"
grep -q '"lists": "verbatim"' skipped/manifest.json || fail "the resume has lost the spelling of lists"

# ---- numeric dates, also after an export and a resume ----
cp -r "$tests"/python/stored_encodings/{schema-3-dates,dates.csv} .
succeed export schema-3-dates -o dates.safetensors
for model in schema-3-dates dates.safetensors; do
    succeed predict "$model" --data dates.csv --probabilities
    predicts "$tests/python/stored_encodings/schema-3-dates.json"
done
succeed train --resume schema-3-dates --steps 24
omits "$unchecked"
grep -q '"dates": "numeric"' schema-3-dates/manifest.json || fail "the resume has lost the syntax of the dates"
succeed train --data dates.csv --label y --steps 1 --output new
! grep -qE '"(cells|dates|unclear_dates|lists)"' new/manifest.json || fail "a new run has a restricted schema"

# ---- a guessed chat format, and a tokenizer without added_tokens.json ----
cp -r "$stored/chat" .
succeed eval chat --model llama --json
has_loss chat
succeed generate chat --model llama --chat "green cherry" --temperature 0 --tokens 12
cmp -s out "$stored/chat.expected.txt" || fail "the chat answers $(<out)"
succeed train --resume chat --model.dir llama --steps 5 --json
omits "$unchecked" # the same tokens have the stored hash
[ -n "$(field validate_loss <out)" ] || fail "a run on the same rows has stopped validating"
succeed train --resume chat --steps 6

# ---- other held-out rows ----
cp -r "$stored/chat" shorter
sed -i 1d chats.jsonl
succeed train --resume shorter --model.dir llama --steps 5
says "$unchecked"
says "$stops"
succeed train --resume shorter --steps 6 --json
[ -z "$(field validate_loss <out)" ] || fail "a later resume validates again: $(<out)"

cp -r "$tests/compat/7/runs/blocks" .
ln -s "$tests/compat/7" 7
TALLY_BLOCK_BYTES=256 succeed train --resume blocks --steps 64 --json
says "$stops"
[ -z "$(field validate_loss <out)" ] || fail "a run with other blocks validates: $(<out)"
! grep -q '"best"' blocks/checkpoints/step-*64/manifest.json || fail "a run that does not validate has a best step"

# A new run from these weights must not validate on their training rows either.
data=$(python3 -c 'import json; print(json.load(open("blocks/manifest.json"))["options"]["data"])')
TALLY_BLOCK_BYTES=256 succeed train --init-from 7/runs/blocks --data "$data" --validate 0.1 --steps 1 --json
says "$stops"
[ -z "$(field validate_loss <out)" ] || fail "a run from migrated weights validates: $(<out)"
TALLY_BLOCK_BYTES=256 succeed train --init-from blocks --data "$data" --steps 1 --json
[ -z "$(field validate_loss <out)" ] || fail "a run from one that has stopped validating validates: $(<out)"
TALLY_BLOCK_BYTES=256 expect 8 "blocks has trained on" "$TALLY" train --init-from blocks --data "$data" --validate 0.1
TALLY_BLOCK_BYTES=256 "$TALLY" train --resume blocks --steps 68 --early-stop 2 2>err && fail "--early-stop is accepted"
says "needs a validation set"
succeed train --init-from blocks --data "$data" --validation-data 7/data/test/part-000.csv --steps 1 --json
[ -n "$(field validate_loss <out)" ] || fail "a validation file is not used: $(<out)"

# ---- a graph without a schema takes its sizes from the data, and so does its export ----
graph=$tests/compat/8/runs/graph-without-schema
env -C "$tests/compat" "$TALLY" export "$graph" -o "$work/graph.safetensors" 2>err || fail "the export of a graph: $(<err)"
env -C "$tests/compat" "$TALLY" eval "$work/graph.safetensors" --json >out 2>err || fail "its evaluation: $(<err)"
within 1e-5 "$(field loss <out)" "$(field test_loss <"$graph.json")" || fail "the exported graph scores $(<out)"

# ---- a malformed schema is no lack of memory ----
mkdir malformed
echo '{"format": "tally run 1", "options": {"data": "digits"}, "schema": {"graph": {"table": 5}}}' >malformed/manifest.json
"$TALLY" eval malformed 2>err && fail "a run without a checkpoint is evaluated"
omits "no memory"
finish
