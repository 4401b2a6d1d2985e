#!/usr/bin/env bash
# zero.sh — --zero against one rank: losses, bytes, checkpoints under other splits, and refusals.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

losses() { sed -n 's/.*"train\/loss".*"value": *\([^,}]*\).*/\1/p' "$1/metrics.jsonl"; }

# expect_losses REFERENCE RUN: their 20 losses agree within 1e-5.
expect_losses() {
    paste <(losses "$1") <(losses "$2") |
        awk '$2 != "" && ($1 - $2) ^ 2 <= (1e-5 * $1) ^ 2 { n++ } END { exit n != 20 }' ||
        fail "$2: $(paste <(losses "$1") <(losses "$2"))"
}

# An epoch has 14 batches of 96 samples and one of 43, which 2, 3 and 4 ranks share unevenly.
options=(--data digits --validate 50 --model "mlp:hidden=40x40,dropout=0.1" --optimizer adamw --lr 0.01
    --clip norm:max=0.3 --bucket 2 --log-every 1 --threads 1 --quiet --json)
"$TALLY" train "${options[@]}" --batch-size 96 --steps 20 --output one >/dev/null || fail "one rank"
sharded=$(ranks 3 train "${options[@]}" --batch-size 32 --steps 20 --zero --output three)
expect_losses one three
replicated=$("$TALLY" train "${options[@]}" --batch-size 32 --steps 20 --comm sim:ranks=3 --exchange allreduce:algorithm=ring)
awk -v a="$(field bytes_sent_per_rank_per_step <<<"$sharded")" -v b="$(field bytes_sent_per_rank_per_step <<<"$replicated")" \
    'BEGIN { exit !(a > 0 && a <= b) }' || fail "more bytes than all-reduce: $sharded, $replicated"

# Unsplit, 4 shards, 2 shards, unsplit.  A logged loss is the mean since the last start or epoch.
"$TALLY" train "${options[@]}" --batch-size 96 --steps 5 --output moved >/dev/null
cp -r moved stayed
for steps in 10 15 20; do "$TALLY" train --resume stayed --steps "$steps" --quiet; done
"$TALLY" train --resume moved --comm sim:ranks=4 --batch-size 24 --steps 10 --zero --quiet
ranks 2 train --resume moved --batch-size 48 --steps 15 --quiet
[ -f moved/checkpoints/step-000000000015/shard-00001.safetensors ] || fail "no shards: $(ls moved/checkpoints/*)"
"$TALLY" train --resume moved --comm sim:ranks=3 --batch-size 32 --steps 20 --zero=false --quiet
expect_losses stayed moved
grep -q '"format": 1,' moved/checkpoints/step-000000000020/manifest.json || fail "an unsplit run wrote another format"

[ "$("$TALLY" eval three --json | field accuracy)" = "$(field test_accuracy <<<"$sharded")" ] || fail "eval"
"$TALLY" eval three/best >/dev/null || fail "the best checkpoint"
"$TALLY" train --init-from three --steps 1 --quiet || fail "--init-from"
expect 0 "new state for: optimizer" "$TALLY" train --resume three --comm auto --batch-size 96 --steps 30 --optimizer momentum

# More buckets than inboxes.
large=(--data digits --model mlp:hidden=2600x2600 --batch-size 2 --steps 2 --threads 1 --quiet --json)
expected=$("$TALLY" train "${large[@]}" --comm sim:ranks=3 --exchange ordered | field final_weights_xxh3)
[ "$(ranks 3 train "${large[@]}" --zero | field final_weights_xxh3)" = "${expected:-none}" ] || fail "a large model"

expect 0 "has no effect with one" "$TALLY" train --zero --steps 1
expect 2 "zero=3 is neither true nor false" "$TALLY" train --zero 3
expect 2 "not elementwise" "$TALLY" train --zero --optimizer muon
expect 2 "reduce-scatter, in full precision" "$TALLY" train --zero --compression bf16
expect 2 "own optimizer state" "$TALLY" train --zero --mix outer
expect 2 "zero cannot be used with --trainer server" "$TALLY" train --zero --trainer server
finish
