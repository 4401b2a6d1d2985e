#!/usr/bin/env bash
# --strategy layerwise: the same bits on any ranks and after a resume, its bytes, its latency, and its errors.
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

quiet=(--threads 1 --quiet --json)
options=(--strategy layerwise --data digits --model mlp:hidden=32x24x16 --steps 60 "${quiet[@]}")
try() { "$TALLY" train "${options[@]}" "$@"; }
train() { try "$@" >out 2>err || fail "$*: $(cat err)"; }
weights() { field final_weights_xxh3 <out; }
same() { [[ -n $expected && $(weights) == "$expected" ]] || fail "other weights: $*"; }
holds() { awk "BEGIN { exit !($1) }" || fail "not $*"; }

# ---- ranks and checkpoints ----

for keys in bits=4 bits=2,delay=3 bits=32,delay=0; do
    train --trainer layerwise:$keys
    expected=$(weights)
    holds "$(field test_accuracy <out) > 0.8" $keys
    for n in 2 6 4 3; do
        rm -rf run
        train --trainer layerwise:$keys --comm sim:ranks=$n --output run --checkpoint-every 31
        same $keys on $n ranks
    done
    rm -r run/checkpoints/*60 run/metrics.jsonl
    ranks 2 train --resume run "${quiet[@]}" >out 2>err || fail "resume: $(cat err)"
    same $keys resumed
done

# --balance moves layers off a slow rank.
unequal=(--comm "sim:ranks=2,alpha=0,speeds=1x0.2")
train "${unequal[@]}"
expected=$(weights) seconds=$(nested seconds <out)
train "${unequal[@]}" --balance
same with --balance
holds "$(nested seconds <out) < 0.7 * $seconds" with --balance

# A signal to the first rank stops all of them at one step.
if [ -n "$MPIEXEC" ]; then
    mark
    ranks 2 train "${options[@]}" --steps 1000000 --output stopped >out 2>err &
    await grep -qs checkpoint/seconds stopped/metrics.jsonl
    kill -USR1 "$(rank_process 0)"
    wait
    grep -q "stopped by a signal after step" err || fail "no stop: $(cat err)"
fi

# ---- bytes and latency ----

# Across boundaries of 32, 24 and 16 values go 60 gradients, and 66, 64 and 62 activations.
train --comm sim:ranks=4
within 0.001 "$(nested traffic sent gradients <out)" $((64 * (126 * 24 + 124 * 20 + 122 * 16) + 180 * 32 + 192)) ||
    fail "bytes: $(cat out)"
# 2 delay + 1 steps share a round trip of 2 s.
for delay in 0 1 4; do
    train --comm sim:ranks=2,alpha=1,beta=0 --batch-size 8 --steps 855 --trainer.delay $delay
    within 0.06 "$(nested seconds <out)" $((1710 / (2 * delay + 1))) || fail "delay $delay: $(nested seconds <out) s"
done

# ---- other networks and data ----

for model in softmax mlp:hidden=33x17,activation={tanh,sigmoid,gelu,identity}; do
    train --model "$model" --steps 120
    holds "$(field test_accuracy <out) > 0.8" "$model"
done
train --model.hidden 32x32x32x32x32x32x32x32x32 --steps 300
holds "$(field test_accuracy <out) > 0.85" with 10 layers
awk 'BEGIN { print "a,b,y"; for (i = 0; i < 193; i++) print sin(i) "," cos(3.7 * i) "," sin(i) * cos(3.7 * i) }' >product.csv
"$TALLY" train --strategy layerwise --data product.csv --data.test product.csv --target y --model.hidden 32 "${quiet[@]}" >out
holds "$(field test_loss <out) < 0.02" regression
train --loss.smoothing 0.1 --class-weights balanced
holds "$(field test_accuracy <out) > 0.8" with options of the loss
train --init-from run --steps 1 --lr 1e-6
holds "$(field test_accuracy <out) > 0.8" --init-from

# ---- errors ----

expect 0 "only 4 of the 5 ranks" try --comm sim:ranks=5
expect 0 "no effect without --trainer.init model" try --model.init he
expect 7 "is not finite" try --comm sim:ranks=5 --lr 1e30
expect 10 "cannot train layer dropout1" try --model.dropout 0.1
expect 10 "cannot train layer step1" try --model.activation step
expect 2 "2 to 2048 samples" try --batch-size 1
train --comm sim:ranks=2 --output batch
expect 8 "global batch size of 64, this run 32" try --resume batch --comm auto --batch-size 32
expect 8 "such as with --batch-size 64" try --resume batch --comm auto --batch-size 32
for flag in --optimizer=adam --accumulate=2 --pipeline=2 --compression=topk --precision=bf16; do
    expect 2 "trainer layerwise" try --comm sim:ranks=2 $flag
done
finish
