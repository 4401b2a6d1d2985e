#!/usr/bin/env bash
# going-back.sh — --resume with a checkpoint, and folders that no command may write into.

. "$(dirname "$0")/lib.sh"
cd "$work" || exit 1

# contents FOLDER: the names and checksums of all that it holds.
contents() { (cd "$1" && find . | sort && find . -type f -exec cksum {} + | sort); }

"$TALLY" train --data digits --model softmax --epochs 2 --validate 0.1 --threads 1 --quiet --output run || fail "the first run"
before=$(contents run)
for folder in run/best run/checkpoints/step-*; do
    expect 3 "is a checkpoint" "$TALLY" train --resume "$folder" --epochs 3
    expect 3 "is a checkpoint" "$TALLY" train --data digits --output "$folder"
done
[ "$(contents run)" = "$before" ] || fail "a refused command has changed the run"
finish
