#!/usr/bin/env bash
# The simulator's default clock and `bench predict` charge packed examples by their tokens.
# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

holds() { python3 -c "import sys; sys.exit(not ($2))" || fail "$1: not $2"; }
# On so slow a rank, the time of the update is negligible.
simulated() { "$TALLY" train "${job[@]}" --steps 1 --trainer.flops 1e5 --comm sim:ranks=1 "$@" --quiet --json | field seconds; }
predicted() { "$TALLY" bench predict "${job[@]}" --ranks 2 --net sim --compute 1 --bare --strategy allreduce "$@" --json | field compute_gflop; }

for n in 1 8; do
    text=$(printf 'a good film %.0s' $(seq $n))
    echo text,label >$n.csv
    for label in no yes no yes no yes no yes; do
        echo "$text,$label" >>$n.csv
        echo "{\"text\": \"$text\"}" >>$n.jsonl
    done
done

for case in "csv $golden/classifiers/bert" "jsonl transformer:layers=2,heads=2,width=32,block=128"; do
    kind=${case%% *}
    job=(--model "${case#* }" --batch-size 8 --validate 0 --threads 1)
    short=$(simulated --data "1.$kind")
    long=$(simulated --data "8.$kind")
    holds "$kind, 8 times the text" "4 < $long / $short < 16"
    holds "$kind, predicted" "abs(1e4 * $(predicted --data "8.$kind") / $long - 1) < 1e-6"
done
# With one micro-batch the stages take turns.
staged=$(simulated --data 8.jsonl --pipeline 2 --accumulate 1 --data.micro_batch 1024 --comm sim:ranks=2,alpha=0,beta=0)
holds "stages" "$long <= 1.001 * $staged < 1.4 * $long"
finish
