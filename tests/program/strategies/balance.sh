#!/usr/bin/env bash
# balance.sh — --balance, --batch-shares and --pipeline-shares.  All times are the simulator's.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

equal=(--comm sim:ranks=4)
unequal=(--comm "sim:ranks=4,speeds=1x1x2x4")
common=(--data digits --model mlp:hidden=16x16 --batch-size 16 --steps 60 --threads 1 --quiet --json)
train() { "$TALLY" train "${common[@]}" --trainer.flops 2e6 "$@"; }
holds() { awk "BEGIN { exit !($1) }" || fail "$2: $1"; }
close() { holds "($1 - $2) ^ 2 < 1e-8" "$3"; }

# shares RUN: the samples of each replica, one line per change.
shares() {
    sed -n 's|.*balance/samples/\([0-9]*\)","value":\([0-9]*\).*|\1 \2|p' "$1/metrics.jsonl" |
        awk '{ printf "%s%s", ($1 ? "x" : NR > 1 ? "\n" : ""), $2 } END { print "" }'
}
ends_with() { [ "$(shares "$1" | tail -n 1)" = "$2" ] || fail "$1 has the shares $(shares "$1" | xargs), expected $2"; }

# ---- a server's faster workers take more batches, also in block order ----

awk 'BEGIN { for (i = 0; i < 4000; i++) print i % 2, i % 500 + 1 ":1", 3000 + i % 7 ":1" }' >rows.svm
for flags in "--trainer server --clip norm:scope=local" "--trainer row_server --data rows.svm --model.sparse true --shards blocks"; do
    read -ra words <<<"$flags"
    rm -rf served
    train "${words[@]}" "${unequal[@]}" --balance --output served >/dev/null
    holds "$(grep pushes/3 served/metrics.jsonl | field value) > 2 * $(grep pushes/1 served/metrics.jsonl | field value)" "$flags"
done

# ---- workers that cannot divide the global batch: shares keep it, and its rounding does not add up ----

for flags in --balance "--balance --shards blocks" ""; do
    read -ra words <<<"$flags"
    plain=(--data digits --model mlp:hidden=16 --batch-size 8 --recipe fixed --precision float "${equal[@]}" "${words[@]}")
    "$TALLY" train "${plain[@]}" --epochs 5 --quiet --json >whole
    rm -rf moved
    "$TALLY" train "${plain[@]}" --epochs 1 --quiet --output moved
    epochs=1
    for n in 5 7 6 4; do
        "$TALLY" train --resume moved --epochs $((++epochs)) --comm sim:ranks=$n --quiet --json >last 2>err
        holds "$(nested steps <last) == 45 * $epochs" "steps on $n ranks with '$flags': $(<err)"
    done
    holds "$(nested options batch <last) == 8" "the batch size with '$flags'"
    [ -z "$flags" ] || close "$(field test_loss <last)" "$(field test_loss <whole)" "other samples with $flags"
done

# ---- every strategy is faster, learns, and can be repeated on other hosts ----

count=0
for flags in "--strategy "{allreduce,vote,powersgd,diloco,sparseloco} "--strategy sparseloco --groups 2" --zero \
    "--compression topk:k=0.1" "--mix outer:delay=1,state=average"; do
    read -ra words <<<"$flags"
    run=run$((++count))
    train "${words[@]}" "${unequal[@]}" >plain
    train "${words[@]}" "${unequal[@]}" --balance --output $run >balanced
    ends_with $run 8x8x16x32
    holds "$(field seconds <balanced) < 0.56 * $(field seconds <plain)" "time of $flags"
    holds "$(field test_loss <balanced) < 1.2 * $(field test_loss <plain)" "loss of $flags"
    [ "$(train "${words[@]}" "${equal[@]}" --batch-shares $run | field final_model_xxh3)" = \
        "$(field final_model_xxh3 <balanced)" ] || fail "$flags is not repeated"
done

# ---- all-reduce has the same gradient ----

for i in $(seq 80); do echo "{\"text\": \"$(seq -s ' ' "$i" $((i + i % 7 + 1)))\"}"; done >texts.jsonl
for flags in "" "--class-weights 1,2,3,4,5,6,7,8,9,10" "--accumulate 3" "--accumulate 0" "--batch-schedule cosine" \
    "--model.dropout 0.2 --augment mixup" "--penalty l2 --clip 0.1" "--model resnet --batch-norm sync --steps 3" \
    "--model resnet --batch-norm sync --steps 2 --adversary fgsm" \
    "--data texts.jsonl --model transformer:layers=1,width=16,heads=2 --batch-size 4 --steps 6"; do
    read -ra words <<<"--recipe manual --lr 0.02 --steps 25 $flags"
    close "$(train "${words[@]}" "${equal[@]}" | field train_loss)" \
        "$(train "${words[@]}" "${equal[@]}" --batch-shares 1x4.5x2x1 | field train_loss)" "shares with $flags"
done

# A wait inside a gradient is no work.
train --model resnet --batch-norm sync --steps 5 "${unequal[@]}" --balance --output norm >/dev/null
ends_with norm 8x8x16x32

# ---- changes of speed ----

train "${equal[@]}" --balance --steps 200 --output lasting --attack straggler:ranks=3,factor=5,from=3 >/dev/null
[ "$(shares lasting | xargs)" = "16x16x16x16 20x20x20x4" ] || fail "a lasting change: $(shares lasting | xargs)"
train "${equal[@]}" --balance --steps 200 --output brief --attack straggler:ranks=3,factor=5,from=3,until=4 >/dev/null
[ "$(shares brief)" = 16x16x16x16 ] || fail "a brief change: $(shares brief | xargs)"

# ---- resuming, and the end of a run while times are gathered ----

local_steps=(--strategy sparseloco --lr 0.05)
train "${local_steps[@]}" "${unequal[@]}" --balance --checkpoint-every 31 --output resumed >/dev/null
rm -r resumed/checkpoints/step-*60
sed -i '/"step":60,/d' resumed/metrics.jsonl
"$TALLY" train --resume resumed --comm sim:ranks=4,speeds=4x2x1x1 --quiet --json >second
ends_with resumed 32x16x8x8
[ "$(train "${local_steps[@]}" "${equal[@]}" --batch-shares resumed | field final_model_xxh3)" = \
    "$(field final_model_xxh3 <second)" ] || fail "a resumed run is not repeated"
"$TALLY" eval resumed >/dev/null || fail "eval"
expect 0 "virtual ranks have no speed" "$TALLY" train --resume run1 --comm auto --steps 70
train "${unequal[@]}" --balance --steps 3 >/dev/null || fail "three steps"
expect 7 "not finite" train "${unequal[@]}" --balance --lr 1e9

if [ -n "$MPIEXEC" ]; then
    ranks 2 train "${common[@]}" --steps 8 --balance --attack straggler:ranks=1,seconds=0.05 --output real >first
    [ "$(ranks 2 train "${common[@]}" --steps 8 --batch-shares real | field final_model_xxh3)" = \
        "$(field final_model_xxh3 <first)" ] || fail "a run under MPI is not repeated"
fi

# ---- pipelines ----

deep=(--model mlp:hidden=64x64x64x64x64x64x64x64 --pipeline 2 --steps 20 --optimizer adam --lr 0.003)
train "${deep[@]}" --comm sim:ranks=2,speeds=1x3 >plain
train "${deep[@]}" --comm sim:ranks=2,speeds=1x3 --balance --output stages >balanced
[ "$(field pipeline_shares <balanced)" = 33x100 ] || fail "stages: $(field pipeline_shares <balanced)"
holds "$(field seconds <balanced) < 0.65 * $(field seconds <plain)" "time of a pipeline"
close "$(field test_loss <balanced)" "$(field test_loss <plain)" "loss of a pipeline"
resume() { "$TALLY" train --resume stages --quiet --json "$@" | field pipeline_shares; }
[ "$(resume --steps 22 --comm sim:ranks=2)" = 33x100 ] || fail "a resumed pipeline has other stages"
[ "$(resume --steps 24 --comm sim:ranks=3,speeds=2x1x1 --pipeline 3)" = 100x50x50 ] || fail "three stages"
"$TALLY" eval stages >/dev/null || fail "eval of a pipeline"
train "${deep[@]}" --batch-size 8 --comm sim:ranks=4,speeds=1x3x2x6 --balance --output both >balanced
ends_with both 4x12
close "$(field test_loss <balanced)" "$(field test_loss <plain)" "loss of a pipeline with replicas"

# ---- memory: rank 1 has too little for half of the model ----

limit=(bash -c 'ulimit -d 450000 && OPENBLAS_NUM_THREADS=1 exec "$@"' bash)
if [ -n "$MPIEXEC" ] && "${limit[@]}" "$TALLY" --version >/dev/null 2>&1; then # a sanitizer cannot start so
    wide=("$TALLY" train "${common[@]}" --model "mlp:hidden=$(printf '2048x%.0s' {1..14})64" --batch-size 60 --accumulate 1 --pipeline 2 --steps 1)
    limited() { timeout 60 $MPIEXEC -n 1 "${wide[@]}" "$@" : -n 1 "${limit[@]}" "${wide[@]}" "$@"; }
    expect 5 "weights of stage 1" limited
    limited --balance >/dev/null || fail "stages are not cut by memory"
fi

# ---- messages ----

slow=(--comm "sim:ranks=3,speeds=4x4x1" --stall-timeout 1)
expect 0 "they wait for it.*--balance" train "${slow[@]}"
expect 0 "they wait for it [0-9]* % of the time$" train "${slow[@]}" --aggregate median
expect 0 "a single replica" train --balance
for flags in "--strategy dladmm" "--trainer server --consistency "{bsp,ssp} "--aggregate median" "--mix "{federated,gossip} "--estimator svrg" "--batch-size 1" \
    "--shards dirichlet" "--clip norm:scope=local" "--model resnet --accumulate 2"; do
    read -ra words <<<"$flags"
    expect 2 --balance train "${equal[@]}" --balance "${words[@]}"
done
expect 2 "no speed of their own" train --ranks 4 --balance
expect 2 "expected 4 numbers" train "${equal[@]}" --batch-shares 1x2
for text in 1x0x1x1 1x1x1x nanx1x1x1 missing; do
    expect 2 "neither a run folder nor" train "${equal[@]}" --batch-shares $text
done
expect 2 "not those of 4 replicas" train "${equal[@]}" --batch-shares run2 --batch-size 8
expect 2 "not those of 2 replicas" train --comm sim:ranks=2 --batch-shares run2 --batch-size 32
expect 2 "recorded no shares" train "${equal[@]}" --batch-shares stages
expect 2 "it can take 64" train --comm sim:ranks=6 --model resnet --batch-shares 99x1x1x1x1x1
expect 2 "does not suit --pipeline 1" train "${equal[@]}" --pipeline-shares 1x2
finish
