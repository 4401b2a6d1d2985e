#!/usr/bin/env bash
# Labeled texts: files as people save them, their labels, the splits of a folder, and the rows that predict writes.
# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

# rows COUNT LABEL...
rows() {
    local labels=("${@:2}") i
    for ((i = 0; i < $1; i++)); do echo "a good film of the year $i,${labels[i % ${#labels[@]}]}"; done
}
table() { echo text,label && rows "$@"; }
train() { "$TALLY" train --model "$golden/classifiers/bert" --steps 1 --threads 1 --data "$@"; }
scores() { "$TALLY" predict "$@" --quiet --format jsonl | grep -o '"probability":[0-9.]*'; }

table 40 no yes >named.csv
rows 40 no yes >bare.csv
for run in named bare; do expect 0 "40 training rows" train $run.csv --output $run; done

# ---- predict finds the text ----
printf 'good, a good film of the year\nbad, a bad book of the year\n' | tee lines.txt >commas.csv
{ echo 'How often do you come here?,text' && sed 's/.*/every day,"&"/' lines.txt; } >survey.csv
{ echo id,text && sed 's/.*/7,"&"/' lines.txt; } >ids.csv
{ echo Text && cat lines.txt; } >column.csv
wanted=$(scores named lines.txt)
[[ $(sort -u <<<"$wanted" | wc -l) == 2 ]] || fail "two texts have the scores $wanted"
for run in named bare; do
    for file in survey.csv ids.csv column.csv lines.txt; do
        [[ $(scores $run $file) == "$wanted" && $(scores $run <$file) == "$wanted" ]] || fail "$run misreads $file"
    done
done
tail -n 2 ids.csv >unnamed.csv
expect 4 "--data.text" "$TALLY" predict bare unnamed.csv
expect 4 "--data.separator" "$TALLY" predict named commas.csv
[[ $(scores named commas.csv --data.separator none) == "$wanted" ]] || fail "--data.separator none"
[[ $(printf 'good\nbad\nfilm\nbook\n' | scores named | wc -l) == 4 ]] || fail "a word is taken for a header"
[[ $(printf 'text\ngood; text\nbad; film\n' | scores named | wc -l) == 2 ]] || fail "a row is taken for a header"
for lines in 'a good film\ntext\nbad' 'a good film,1\ntext,2\na bad film,3'; do
    printf '%b\n' "$lines" >word.csv
    [[ $(scores named word.csv | wc -l) == 3 ]] || fail "a text is taken for a header in $lines"
done
sed '1i 0,1' bare.csv >pandas.csv
expect 0 "40 training rows.* 2 classes" train pandas.csv
# shellcheck disable=SC2016
[[ $(printf 'text\ngood\n""\n```bad```\n' | scores named | wc -l) == 3 ]] || fail "a row has no answer"
echo '{"text": {"0": "good", "1": "bad"}}' >columns.json
expect 4 'orient="records"' "$TALLY" predict named columns.json

# ---- and repeats the row ----
row='{"id": "42", "text": "10", "tags": ["a"], "seen": false, "n": 123456789012345678901, "probability": 0.1'
[[ $("$TALLY" predict named --format jsonl <<<"$row}") == "$row,"*probability_2* ]] || fail "an object changes"
[[ $(printf 'id,text\n007, good \n' | "$TALLY" predict named) == *$'\n007, good ,'* ]] || fail "a row changes"
[[ $(printf 'id,text\n1,10\n' | "$TALLY" predict named --format jsonl) == *'"text":"10"'* ]] || fail "a text changes"

# ---- quotes, titles and unusable rows ----
tr , '\t' <named.csv >plain.tsv
for edit in '6s/^a good/"a good"/' '6s/^/"/' '6s/^/"/; 26s/\t/"\t/'; do
    sed "$edit" plain.tsv >quotes.tsv
    expect 0 "40 training rows.*quotes are read as text in 1 row" train quotes.tsv
done
expect 0 "20 training rows" train quotes.tsv --data.quotes true
sed '6s/.*\t/"two\nlines"\t/' plain.tsv >quoted.tsv
expect 0 "40 training rows" train quoted.tsv
for edit in '6s/^/"/' '6s/.*,/"a \\"good\\", film",/' '41s/.*/"cut/'; do
    sed "$edit" named.csv >quote.csv
    expect 0 "warning: skipped 1 unusable row.*--data.quotes false" train quote.csv
    grep -q "39 training rows" err || fail "$edit: $(cat err)"
    expect 4 "quote.csv: line" "$TALLY" predict named quote.csv
done
sed '1i Reviews,' named.csv >title.csv
expect 0 "40 training rows.* 2 classes" train title.csv
sed '6s/ /, /' named.csv >ragged.csv
expect 0 "39 training rows" train ragged.csv
expect 0 "warning: skipped 1 unusable row (ragged.csv: line 6" train ragged.csv --quiet
expect 0 "warning: skipped 1 unusable row" "$TALLY" eval named --test-data ragged.csv
expect 0 "warning: no prediction for 1 skipped line" "$TALLY" predict named title.csv --quiet
expect 4 "line 6" "$TALLY" predict named ragged.csv
sed 's/ /, /' named.csv >ragged.csv
expect 4 "line 2 .*too many to skip" train ragged.csv
sed 's/\(.*\),\(.*\)/{"text": "\1", "label": "\2"}/; 7s/}//' bare.csv >cut.jsonl
expect 0 "warning: .*cut.jsonl:7: invalid JSON" train cut.jsonl
grep -q "39 training rows" err || fail "cut.jsonl: $(cat err)"

# ---- labels ----
{ cat named.csv && rows 1 Yes; } >case.csv
expect 4 "Yes (1 row) looks like yes" train case.csv
expect 0 "41 training rows.* 2 classes" train case.csv --data.alike one
{ cat named.csv && rows 4 NULL '#N/A' '\N' unsure; } >missing.csv
expect 0 "dropped: 4 rows .*missing.csv:42.* 2 classes" train missing.csv --data.missing unsure
table 9 NA EU AS >regions.csv
expect 0 "classes: AS, EU, NA" train regions.csv
for list in '"0,1"' '0|1' '0 1' '"[0, 2]"' "\"('a', 'b')\""; do
    table 9 0 1 "$list" >lists.csv
    expect 4 multi-label train lists.csv
done
table 10 '"[0,10]"' '"(10,20]"' 4 '"4,5"' 5 >bins.csv
expect 0 "5 classes:" train bins.csv --data.words label
expect 2 multi-label train named.csv --label joy+anger
table 9 0.5 1.5 >halves.csv
expect 0 "classes: 0.5, 1.5" train halves.csv --data.words 2
expect 2 "--model distilbert" "$TALLY" train --data named.csv
expect 4 "--model distilbert" "$TALLY" train --data named.csv --label label

# ---- a run that continues on another column ----
sed '1s/^/body,/; 2,$s/^/a bad book,/' named.csv >two.csv
expect 0 "text from column body" train two.csv --init-from named --data.text body --output body
[[ $(scores body two.csv | sort -u | wc -l) == 1 ]] || fail "predict reads the column of the earlier run"
expect 0 "text from column body" "$TALLY" train --resume body --steps 2
expect 0 "text from column text" "$TALLY" eval body --test-data named.csv --data.text text

# ---- a published head whose classes are not sorted ----
"$TALLY" export named --format hf -o published --quiet
sed -i 's/"no"/"zero"/' published/config.json
table 40 zero yes >zero.csv
expect 0 "keeps its own head" train zero.csv --model published --lr 1e-30 --output kept
[[ $("$TALLY" predict kept lines.txt) == "$("$TALLY" predict published lines.txt)" ]] || fail "the classes are permuted"
expect 2 "does not have the model's classes" train named.csv --model published --model.head keep

# One text has one prediction, so the F1 scores are 2/3 and 0.
printf 'text,label\ngood,no\ngood,yes\n' >same.csv
[[ $("$TALLY" eval named --data same.csv --json | field macro_f1) == 0.3333* ]] || fail "macro F1"

# ---- splits ----
mkdir set
table 40 0 1 >set/train.csv
table 7 0 1 >set/validation.csv
table 5 0 1 >set/test.csv
expect 0 "40 training, 7 validation.* 5 test samples" train set --output splits
[[ $("$TALLY" eval splits --split validate --json | field loss) == \
    "$("$TALLY" eval splits --test-data set/validation.csv --json | field loss)" ]] || fail "other rows are validated"
"$TALLY" report splits -o report.html
grep -q "macro F1</t" report.html || fail "the report lacks macro F1"
expect 0 "30 training, 10 validation" train set --validate 10
expect 0 "40 training, 5 validation" train set --validation-data set/test.csv
mkdir held && cp set/{validation,test}.csv held
expect 0 "40 training, 7 validation" train set --validation-data held
rm held/validation.csv && cp set/train.csv held
expect 0 "40 training, 5 validation" train set --validation-data held
for unlabeled in "$(table 5 -1)" "$(table 5 '')" "$(cat ids.csv)" "$(cat column.csv)"; do
    echo "$unlabeled" >set/test.csv
    expect 0 "left for tally predict: set/test.csv" train set
done
rm set/test.csv
cat >set/README.md <<END
---
dataset_info:
  features:
  - name: label
    dtype:
      class_label:
        names: {'0': 'yes', '1': 'no'}
---
END
expect 0 "classes: yes, no" train set
expect 0 "warning: .*matched by index" "$TALLY" eval splits --data set
TALLY_PYTHON=/nowhere expect 10 "README.md needs Python with PyYAML" train set --quiet
finish
