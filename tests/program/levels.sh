#!/usr/bin/env bash
# Hosts with several ranks send the bytes of one rank, learn, and resume on any placement.  The exceptions stay flat.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/lib.sh"
cd "$work" || exit 1
common=(--data digits --model mlp:hidden=128 --global-batch-size 120 --steps 60 --threads 1)

# train COMM OPTIONS...: the result goes to out.
train() { timeout -k 5 120 "$TALLY" train --comm "sim:$1" "${@:2}" --json >out 2>err || fail "$*: $(tail -n 3 err)"; }

holds() { awk "BEGIN { exit !($1) }" || fail "$name: $2: not $1"; }

interrupt() { rm -rf run && cp -r whole run && rm -r run/checkpoints/step-000000000060 run/metrics.jsonl; }

method() {
    local bytes hash loss
    name=$*
    train ranks=2 "${common[@]}" "$@"
    bytes=$(field bytes_away_per_rank_per_step <out) loss=$(field test_loss <out)
    rm -rf whole
    train ranks=6,node=3 "${common[@]}" "$@" --output whole --checkpoint-every 31
    holds "3 * $(field bytes_away_per_rank_per_step <out) <= 1.1 * $bytes" "bytes between hosts"
    holds "$(field test_loss <out) <= 1.5 * $loss" "loss"
    hash=$(field final_weights_xxh3 <out) loss=$(field test_loss <out)
    interrupt
    train ranks=6,node=3 --resume run
    [[ $(field final_weights_xxh3 <out) == "$hash" ]] || fail "$name: the resumed run differs"
    interrupt
    rm -f run/checkpoints/step-000000000031/rank-00001.safetensors
    train ranks=6,node=4 --resume run
    holds "$(field test_loss <out) <= 1.25 * $loss" "loss on other hosts, without a rank's file"
}

method --compression bf16
method --compression qsgd:levels=127,norm=inf --exchange gather:back=coded
method --compression topk:k=0.05
method --strategy sparseloco --lr 0.005
method --strategy sparseloco --groups 2
method --strategy diloco --groups 2

# has_levels 1|2 COMM OPTIONS...
has_levels() {
    rm -rf run
    train "$2" --data digits --model mlp:hidden=4 --steps 1 --threads 1 --output run "${@:3}"
    [[ $(grep -c '"exchange": .*levels=2' run/manifest.json) == $(($1 - 1)) ]] || fail "expected levels $*"
}

has_levels 2 ranks=3,node=2 --zero
has_levels 1 ranks=4,node=4 --compression bf16
for option in "--exchange.levels 1" "--aggregate median" "--attack sign_flip:ranks=1" "--optimizer signum" "--ranks 4"; do
    read -ra words <<<"$option"
    has_levels 1 ranks=4,node=2 --compression bf16 "${words[@]}"
done

# The slices of a sparse round are as long as the buckets of one rank.
has_levels 2 ranks=4,node=2 --strategy sparseloco --model.hidden 4096 --batch-size 1
grep -q '"bucket": "2048"' run/manifest.json || fail "SparseLoCo has $(grep '"bucket"' run/manifest.json)"

# A run that was stored without the key stays flat.
has_levels 1 ranks=4 --compression topk
train ranks=4,node=2 --resume run --steps 2
! grep -q levels=2 run/manifest.json run/checkpoints/*/manifest.json || fail "a stored run has changed its levels"

expect 2 "exchange.levels 1" "$TALLY" train --comm sim:ranks=4,node=2 --aggregate median --exchange.levels 2
expect 2 "1 or 2 levels" "$TALLY" train --comm sim:ranks=4,node=2 --zero --exchange.levels 1.5
finish
