#!/usr/bin/env bash
# write.sh TALLY_0_1 TALLY_0_4 TALLY_1_1: writes this folder's runs with the programs of the commits ff3c4ec and 6cdfcfe7,
# and their expected outputs with that of 49726ece.
set -eu
here=$(realpath "$(dirname "$0")")
. "$here/inputs.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
make_inputs "$here/../../../compat"

"$1" train --data csv:train=table.csv,test=new.csv,label=y,scale=standard --model softmax --steps 20 --keep 1 --out table
"$1" train --data csv:train=classes.csv,test=classes.csv,label=y --model softmax --steps 20 --keep 1 --out classes
"$2" train --model llama --adapter lora:rank=1 --data jsonl:train=chats.jsonl,test=chats-test.jsonl --validate 8 --steps 4 \
    --batch 4 --rate 0.01 --keep 1 --out chat
"$3" train --data windows.csv --test-data wide.csv --label Städte --model softmax --steps 20 --keep 1 --out guessed
"$3" eval guessed --json >guessed.expected.json
"$3" train --data nan.jsonl --label y --model softmax --steps 20 --keep 1 --out skipped
"$3" predict skipped --data tags.csv --probabilities -o skipped.expected.csv
cp -r table resumed
"$3" train --resume resumed --steps 24 # only a resume gives it the schema that tally predict needs
"$3" predict resumed --data new.csv --probabilities -o table.expected.csv
"$3" eval table --json >table.expected.json
"$3" eval classes --json >classes.expected.json
"$3" eval chat --json >chat.expected.json
"$3" generate chat --chat "green cherry" --temperature 0 --tokens 12 >chat.expected.txt
rm -rf {table,classes}/lock {chat,guessed,skipped}/{lock,best,tensorboard} "${here:?}"/{table,classes,chat,guessed,skipped}
cp -r table classes chat guessed skipped ./*.expected.* "$here"
