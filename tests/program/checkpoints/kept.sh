#!/usr/bin/env bash
# What earlier releases kept opens: each folder of tests/program/checkpoints/kept is a run as the release of that
# format wrote it,
#     tally train --data digits --model softmax --steps 20 --checkpoint-every 10 --keep 1 --seed 5 --out N
# Checkpoint format 2 is in "shards" (also --ranks 2 --batch-size 16 --zero) and in "stages"
# (--model mlp:hidden=4 --comm sim:ranks=2 --pipeline 2 --accumulate 1).
# It is scored, reported and resumed; `loss` holds what its release found at steps 20 and 40.
. "$(dirname "$0")/../lib.sh"

near() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a != "" && (a - b) ^ 2 <= 1e-8) }'; }

for folder in "$(dirname "$0")"/kept/*/; do
    format=$(basename "$folder")
    read -r at_20 at_40 <"$folder/loss"
    cp -r "$folder" "$work/$format"
    "$TALLY" eval --checkpoint "$work/$format" --json >"$work/out" 2>"$work/err" || fail "format $format: $(cat "$work/err")"
    near "$(field loss <"$work/out")" "$at_20" || fail "format $format scores $(cat "$work/out"), expected $at_20"
    "$TALLY" report "$work/$format" -o "$work/page.html" 2>"$work/err" || fail "report of format $format: $(cat "$work/err")"
    "$TALLY" train --resume "$work/$format" --steps 40 --quiet --json >"$work/out" 2>"$work/err" || fail "format $format: $(cat "$work/err")"
    near "$(field test_loss <"$work/out")" "$at_40" || fail "format $format goes on to $(field test_loss <"$work/out"), expected $at_40"
    grep -q '"format": "tally run 3"' "$work/$format/manifest.json" || fail "format $format was not renewed"
done

# Release 0.4.0 kept other state of these two mixes.  They were stopped inside a round, and go on.
for mix in late:2 scaffold:1; do
    name=${mix%:*}
    cp -r "$(dirname "$0")/kept-mixes/$name" "$work/$name"
    before=$("$TALLY" eval --checkpoint "$work/$name" --json | field loss)
    after=$("$TALLY" train --resume "$work/$name" --comm "sim:ranks=${mix#*:}" --steps 200 --quiet --json | field test_loss)
    awk -v a="$after" -v b="$before" 'BEGIN { exit !(a != "" && a < 0.8 * b) }' || fail "$name goes on from $before to $after"
done
finish
