#!/usr/bin/env bash
# encodings.sh — each input has its own encoding, and none is guessed or inherited.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
stripes=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../compat/3/data/stripes")
cd "$work" || exit 1
export TALLY_CACHE=$work/cache

run() { "$TALLY" "$@" 2>said || fail "tally $*: $(<said)"; }
train() { run train "$@" --steps 20 --batch 4 --threads 1 --quiet --json >trained; }
result() { echo "$(field final_weights_xxh3 <trained) $(field test_loss <trained)"; }
same() { [ "$1" = "$2" ] || fail "$3: $1 instead of $2"; }
# refuses PLACE KEY ARGUMENTS...
refuses() { expect 4 "$1: byte 0x.. is not valid in UTF-8; .* --data.$2 windows-1252" "$TALLY" "${@:3}"; }

cities=(Москва Казань Самара Пермь) answers=(да нет)
for i in {0..99}; do
    echo "${cities[i % 4]},0.$((i * 37 % 101)),${answers[i % 2]}" >>rows
    echo "{\"text\": \"${cities[i % 4]}: ${answers[i % 2]}\"}" >>utf8.jsonl
    echo "$((i % 2)) 1:$((i % 2)) 2:0.$i # ${cities[i % 4]}" >>utf8.libsvm
done
sed '1i city,size,answer' rows >utf8.csv
cp rows utf8.txt
for file in utf8.*; do
    iconv -f UTF-8 -t WINDOWS-1251 "$file" >"excel.${file#*.}"
    iconv -f UTF-8 -t KOI8-R "$file" >"koi.${file#*.}"
done

# ---- training ----
small=transformer:layers=1,width=8,heads=1
for job in "txt 1 --model $small --data.length 8" "jsonl 1 --model $small --data.length 32" "libsvm 1" "csv 2 --label answer"; do
    read -r type line words <<<"$job"
    read -ra options <<<"$words"
    cp "utf8.$type" "test.$type"
    train --data "utf8.$type" --test-data "test.$type" "${options[@]}"
    wanted=$(result)
    refuses "excel.$type:$line" encoding train --data "excel.$type" "${options[@]}"
    options+=(--data "excel.$type" --data.encoding windows-1251)
    refuses "koi.$type:$line" test_encoding train "${options[@]}" --test-data "koi.$type"
    train "${options[@]}" --test-data "test.$type"
    same "$(result)" "$wanted" "$type with a test file in UTF-8"
    train "${options[@]}" --test-data "koi.$type" --data.test_encoding KOI8-R --out "$type"
    same "$(result)" "$wanted" "$type with a test file in KOI8-R"

    loss=$(run eval "$type" --json | field loss)
    within 1e-5 "$loss" "${wanted#* }" || fail "$type: the run's own test file has the loss $loss"
    same "$(run eval "$type" --test-data "test.$type" --json | field loss)" "$loss" "$type: eval of UTF-8"
    same "$(run eval "$type" --test-data "excel.$type" --data.encoding windows-1251 --json | field loss)" "$loss" \
        "$type: eval with an encoding"
done
refuses koi.csv:2 validation_encoding train "${options[@]}" --validation-data koi.csv
train "${options[@]}" --validation-data koi.csv --data.validation_encoding KOI8-R
iconv -f UTF-8 -t UTF-16LE utf8.csv >wide.csv
expect 4 "name the encoding UTF-16LE" "$TALLY" train --data wide.csv --label answer
iconv -f UTF-8 -t UTF-16LE utf8.txt >wide.txt
train --data wide.txt --data.encoding UTF-16LE --model $small --data.length 8

# ---- other files for a stored run ----
wanted=$(run predict csv utf8.csv)
grep -q Москва <<<"$wanted" || fail "predict has garbled UTF-8: $wanted"
refuses excel.csv:2 encoding predict csv excel.csv
refuses "standard input:2" encoding predict csv <koi.csv
same "$(run predict csv koi.csv --data.encoding KOI8-R)" "$wanted" "predict with an encoding"
same "$(iconv -f UTF-8 -t UTF-16 utf8.csv | run predict csv --data.encoding KOI8-R)" "$wanted" "predict with a mark"
same "$(run eval csv --data utf8.csv --split train --validate 0 --json | field loss)" "$loss" "eval of another table"
run train --resume csv --steps 24 --quiet
cp utf8.csv excel.csv
train --init-from csv --data excel.csv --out tuned
! grep -q 'encoding=' tuned/manifest.json || fail "--init-from has inherited an encoding"

# ---- class folders ----
classes=("$stripes"/train/*)
mkdir photos
for i in 0 1; do cp -r "${classes[i]}" photos/"$(iconv -f UTF-8 -t CP866 <<<"${answers[i]}")"; done
refuses "a class in photos:1" encoding train --data photos
train --data photos --data.encoding CP866 --out classes
grep -q нет classes/manifest.json || fail "the names of the classes are garbled"
run predict classes photos >/dev/null

# ---- files without an option ----
printf 'steps = 3\r\n# Größe\r\n' >run.ini
printf 'dense out=4\n# Größe\ndense\n' >net.txt
for file in run.ini net.txt; do
    iconv -f UTF-8 -t UTF-16 $file >marked-$file
    iconv -f UTF-8 -t WINDOWS-1252 $file >windows-$file
done
same "$(run train marked-run.ini --model file:path=marked-net.txt --quiet --json | field steps)" 3 "files with a mark"
expect 4 "windows-run.ini:2: .* save the file as UTF-8" "$TALLY" train windows-run.ini
expect 4 "windows-net.txt:2: .* save the file as UTF-8" "$TALLY" train --model file:path=windows-net.txt

if [ -n "$MPIEXEC" ]; then
    MPIEXEC=${MPIEXEC%% *}
    printf '# Größe\rlocalhost slots=2\r' | iconv -f UTF-8 -t UTF-16 >marked-hosts
    printf 'localhost\n# Größe\n' | iconv -f UTF-8 -t WINDOWS-1252 >windows-hosts
    line=$(run launch --hostfile marked-hosts --dry-run train | grep '^command')
    [[ $line == *localhost:2* && $line != *marked-hosts* ]] || fail "mpirun cannot read a marked host file: $line"
    expect 4 "windows-hosts:2: .* save the file as UTF-8" "$TALLY" launch --hostfile windows-hosts --dry-run train
fi

finish
