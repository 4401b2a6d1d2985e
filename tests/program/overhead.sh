#!/usr/bin/env bash
# Work that does not shrink with more ranks stays small, and avoiding it changes no result.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/lib.sh"

cd "$work" || exit 1
train() { "$TALLY" train --threads 1 --quiet --json "$@" 2>err || cat err >&2; }

# same KEY A B: two results have the same value.
same() { [[ -n $(field "$1" <"$2") && $(field "$1" <"$2") == "$(field "$1" <"$3")" ]] || fail "$1 of $2 and $3 differ"; }

# ---- Muon ----

matrices=(--model mlp:hidden=48x48 --lr 0.002 --steps 8 --strategy powersgd)
train "${matrices[@]}" --optimizer adamw --comm sim:ranks=3,beta=8e-7 >adamw.json
train "${matrices[@]}" --optimizer muon --comm sim:ranks=3,beta=8e-7 >replicated.json
train "${matrices[@]}" --optimizer muon --ranks 3 >distributed.json
same bytes_sent_per_rank_per_step adamw.json replicated.json
same final_model_xxh3 replicated.json distributed.json

finish
