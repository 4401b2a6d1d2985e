#!/usr/bin/env bash
# recipe.sh — the derived recipe: what it sets, what it leaves alone, run files, resuming, and last rounds.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

mlp=(--data digits --model mlp:hidden=16)
train() { "$TALLY" train --threads 1 --quiet --json "$@"; }
weights() { train "$@" 2>>err | field final_weights_xxh3; }
same() { [[ -n $1 && $1 == "$2" ]] || fail "$3: $1 and $2: $(tail -n 2 err)"; }

# resolves RANKS "PATTERN..." OPTIONS...: a dry run has a line for each NAME=VALUE.
resolves() {
    local patterns pattern
    "$TALLY" train --comm "sim:ranks=$1" "${@:3}" --dry-run --quiet >run.ini 2>err || fail "${*:3}: $(cat err)"
    read -ra patterns <<<"$2"
    for pattern in "${patterns[@]}"; do
        grep -qx "${pattern/=/ = }" run.ini || fail "${*:3} on $1 ranks: not $pattern but $(grep "^${pattern%%=*} " run.ini)"
    done
}

awk 'BEGIN { srand(1); print "x,label"; for (i = 0; i < 400; i++) { x = rand(); print x "," (x < 0.5 ? "a" : "b") } }' >table.csv
seq 1000 1900 >book.txt
gpt=(--data book.txt --model "transformer:layers=1,heads=1,width=8,block=8")

# ---- ranks and strategies transform one base ----

resolves 1 "optimizer=adamw.* schedule=cosine.* batch-size=32 epochs=10 warmup=90 lr=0.02" "${mlp[@]}"
grep -q '^# derived: lr = 0.02 (.*fan-in' run.ini || fail "no origin: $(cat run.ini)"
resolves 4 "batch-size=24 epochs=10 lr=0.02 optimizer=adamw:beta1=0.8,beta2=0.95,.* schedule=.*hold=0.6" "${mlp[@]}"
resolves 16 "batch-size=6 epochs=10" "${mlp[@]}"
[ ! -s err ] || fail "a warning on 16 ranks: $(cat err)"
resolves 32 "batch-size=4 epochs=11" "${mlp[@]}"
grep -q "too small for 32 ranks.*at most 18 ranks" err || fail "no warning on 32 ranks: $(cat err)"
resolves 4 "optimizer=signum.* schedule=cosine.* lr=0.006" "${mlp[@]}" --strategy vote --optimizer signum
resolves 4 "optimizer=vote_adamw.* exchange=vote.*feedback=0.8,input=update,levels=2 lr=0.02" "${mlp[@]}" --strategy vote
for published in --optimizer=signsgd --optimizer=signum:beta2=0.99; do
    resolves 4 "exchange=vote.*weights=none" "${mlp[@]}" --strategy vote "$published"
done
resolves 4 "exchange=vote.*weights=2x1x1x1" "${mlp[@]}" --strategy vote --exchange.weights 2x1x1x1
resolves 4 "exchange=vote.*feedback=0.8,input=update,levels=2" "${mlp[@]}" --strategy vote --comm.node 2
resolves 4 "exchange=vote.*feedback=0.8,input=update" "${mlp[@]}" --strategy vote --comm.node 2 --reproducible
resolves 5 "optimizer=adamw:beta1=0.2,.* lr=0.005" "${mlp[@]}" --strategy async --consistency async
resolves 4 "consistency=lookahead.* optimizer=adamw:beta1=0.95,beta2=0.95.* lr=0.0039 batch-size=24" "${mlp[@]}" --strategy async
resolves 4 "consistency=lookahead.*" "${mlp[@]}" --strategy async --compression qsgd:norm=inf
for other in --compression={topk,qsgd} --lr=0.1 --recipe=fixed --trainer.damp=inverse; do
    resolves 4 "consistency=async" "${mlp[@]}" --strategy async "$other"
done
resolves 4 "mix=outer:every=15,.*last=average outer=nesterov.*beta=0.5.*" "${mlp[@]}" --strategy diloco
resolves 4 "mix=outer:every=30,.* outer=nesterov.*beta=0.9,.*" "${mlp[@]}" --strategy diloco --steps 50000
resolves 4 "mix=.*residual=1,last=flush compression=chunk_topk:k=0.05,.*" "${mlp[@]}" --strategy sparseloco --steps 45
resolves 4 "mix=.*residual=0.5,last=flush compression=chunk_topk:k=0.0144,.*" "${mlp[@]}" --strategy sparseloco --steps 5000
resolves 4 "mix=.*last=outer" "${mlp[@]}" --strategy sparseloco --aggregate median
for strategy in allreduce vote async sparseloco; do
    resolves 4 "epochs=1[01][0-9] schedule=cosine.*restart=.*" --data table.csv --label label --strategy $strategy
    resolves 4 "epochs=1[01][0-9] schedule=cosine.*restart=.*" --data table.csv --label label --strategy $strategy --lr 0.003
done
resolves 32 "batch-size=8" --data digits --model 'file:lines=dense out=16;batch_norm;relu;dense' --strategy async \
    --comm.gap 2e-6 --comm.tcp 0 # on such a link, all hosts work

# ---- large batches ----

resolves 4 "epochs=15" "${mlp[@]}" --batch-size 50
resolves 4 "batch-size=8 epochs=12 optimizer=adamw:beta1=0.9,.*nu=0.7 exchange=.*memory=gradient.*" "${mlp[@]}" --compression topk
resolves 4 "batch-size=24 optimizer=adamw:beta1=0.9,.*nu=0.7 compression=sign:block=128,scale=norm" "${mlp[@]}" --compression sign
resolves 4 "optimizer=adamw:beta1=0.2,.*decay=0.01 exchange=.*memory=auto.*" "${mlp[@]}" --compression sign:scale=mean
resolves 4 "optimizer=sgd.* compression=sign:block=4096,.*" "${mlp[@]}" --compression sign --lr 0.1
resolves 8 "optimizer=adamw:.*nu=.* lr=0.025" --data digits --compression topk --lr 0.025
resolves 32 "batch-size=4 epochs=50" --data synthetic:train=120 --model mlp:hidden=8 --strategy vote
resolves 4 "optimizer=adamw:beta1=0,.*" "${mlp[@]}" --compression topk --exchange.memory dgc
resolves 4 "batch-size=24 optimizer=adamw.* lr=0.028" "${mlp[@]}" --mix gossip
resolves 4 "optimizer=momentum.* schedule=constant" "${mlp[@]}" --mix gossip --lr 0.05
resolves 4 "batch-size=8" "${mlp[@]}" --schedule constant
resolves 1 "optimizer=muon:beta=0.8,.* schedule=cosine.* epochs=7" "${mlp[@]}" --optimizer muon
resolves 1 "epochs=4" --data synthetic:train=6400 --model mlp:hidden=8 --optimizer muon
resolves 1 "batch-size=96 epochs=10" --data synthetic:train=20000 --model mlp:hidden=8
resolves 1 "schedule=constant lr=0.02 epochs=10" "${mlp[@]}" --optimizer muon --recipe manual
rates=()
for batch in 32 128 512; do
    resolves 1 "" "${gpt[@]}" --model.width 64 --epochs 100 --batch-size $batch
    rates+=("$(sed -n 's/^lr = //p' run.ini)")
done
grep -q '^clip = norm' run.ini || fail "a transformer's large batch is not clipped"
awk "BEGIN { exit !(${rates[1]} > ${rates[0]} && ${rates[2]} >= ${rates[0]}) }" || fail "a larger batch lowers the rate: ${rates[*]}"

# ---- what is given keeps its meaning ----

resolves 4 "optimizer=momentum.* schedule=constant batch-size=32 epochs=10 warmup=0 lr=0.05" "${mlp[@]}" --lr 0.05
resolves 4 "optimizer=sgd.*" "${mlp[@]}" --lr 0.05 --strategy async
resolves 4 "optimizer=adamw.*" "${gpt[@]}" --lr 0.001 --strategy async
resolves 1 "optimizer=momentum.*beta=0.8.*" "${mlp[@]}" --optimizer.beta 0.8
resolves 1 "optimizer=momentum.* lr=0.016" --data mnist1k --optimizer momentum --recipe manual
resolves 4 "optimizer=adamw:beta1=0.5,.*decay=0.2" "${mlp[@]}" --weight-decay 0.2 --optimizer.beta1 0.5 --strategy async
resolves 4 "optimizer=adamw.* schedule=cosine.* lr=0.001 batch-size=24" "${mlp[@]}" --lr 0.001 --recipe derived
resolves 16 "optimizer=momentum.* lr=0.1 batch-size=8 epochs=10" "${mlp[@]}" --recipe fixed
resolves 1 "warmup=0 lr=0.0066" "${mlp[@]}" --schedule constant
resolves 4 "batch-size=50 epochs=3" "${mlp[@]}" --batch-size 50 --epochs 3
resolves 4 "batch-size=24 accumulate=1" "${mlp[@]}" --global-batch-size 96
resolves 4 "batch-size=32" "${mlp[@]}" --global-batch-size 96 --strategy async --trainer.computes false
resolves 4 "batch-size=8 accumulate=3" "${mlp[@]}" --global-batch-size 96 --batch-size 8
resolves 4 "batch-size=12 accumulate=2" "${mlp[@]}" --global-batch-size 96 --accumulate 2
resolves 4 "batch-size=6 accumulate=8" "${mlp[@]}" --global-batch-size 96 --pipeline 2
expect 0 "using 99" train "${mlp[@]}" --comm sim:ranks=3 --global-batch-size 100
expect 2 "global-batch-size 100" train "${mlp[@]}" --comm sim:ranks=3 --global-batch-size 100 --batch-size 8
expect 2 "global-batch-size 2" train "${mlp[@]}" --comm sim:ranks=3 --global-batch-size 2
expect 0 "^recipe: global batch size 32 .* 450 steps" "$TALLY" train "${mlp[@]}" --strategy async --threads 1

# ---- a run file derives again, until a line is edited ----

resolves 1 "" "${mlp[@]}" --strategy sparseloco --epochs 2
mv run.ini one.ini
same "$(weights one.ini --comm sim:ranks=3)" "$(weights "${mlp[@]}" --strategy sparseloco --epochs 2 --comm sim:ranks=3)" "a run file"
sed -i 's/^lr = .*/lr = 0.0007/' one.ini
resolves 4 "optimizer=adamw.* lr=0.0007 batch-size=8" one.ini
resolves 1 "optimizer.decay=0.1" "${mlp[@]}" --optimizer.decay 0.1
grep -A 1 '^optimizer =' run.ini | grep -q "optimizer.decay at the end" || fail "no comment on the overriding key: $(grep optimizer run.ini)"

# ---- an interrupted run equals an uninterrupted one, also if its command is repeated ----

for strategy in allreduce vote diloco sparseloco; do
    job=("${mlp[@]}" --strategy "$strategy" --comm sim:ranks=3 --steps 44 --checkpoint-every 41)
    whole=$(weights "${job[@]}" --output $strategy)
    for repeated in 0 ${#job[@]}; do
        rm -r $strategy/checkpoints/step-*44 $strategy/metrics.jsonl
        same "$whole" "$(weights --resume $strategy --comm sim:ranks=3 "${job[@]:0:repeated}")" "$strategy resumed"
    done
    accuracy=$(train --resume $strategy --steps 300 2>err | field test_accuracy)
    awk -v a="$accuracy" 'BEGIN { exit !(a + 0 > 0.85) }' || fail "$strategy extended: $accuracy $(cat err)"
done
expect 0 "resumed from step 300" "$TALLY" train --resume allreduce --comm sim:ranks=2 --global-batch-size 96 --steps 301

# ---- a last round loses no work: a run of one round is the average of the local weights ----

round=("${mlp[@]}" --comm sim:ranks=3 --lr 0.1 --steps 40)
average=$(train "${round[@]}" --mix outer:every=40 | field test_loss)
for strategy in diloco sparseloco; do
    loss=$(train "${round[@]}" --strategy $strategy --mix.every 40 | field test_loss)
    awk -v a="$average" -v b="$loss" 'BEGIN { exit !(a + 0 > 0 && (a - b) ^ 2 < (0.1 * a) ^ 2) }' || fail "$strategy: $loss, not $average"
done
# A single rank that keeps its unsent updates ends where plain training does.
loss=$(train "${round[@]}" --comm sim:ranks=1 --strategy sparseloco --mix.rate 1 --mix.residual 1 --exchange.decay 1 | field test_loss)
plain=$(train "${round[@]}" --comm sim:ranks=1 | field test_loss)
awk -v a="$plain" -v b="$loss" 'BEGIN { exit !(a + 0 > 0 && (a - b) ^ 2 < 1e-6) }' || fail "a flush: $loss, not $plain"

# ---- the output layer's own learning rate ----

for optimizer in adamw signum; do
    head=("${mlp[@]}" --freeze dense1 --steps 9 --optimizer "$optimizer")
    same "$(weights "${head[@]}" --lr 0.125)" "$(weights "${head[@]}" --lr 0.03125 --optimizer.output_ratio 4)" "$optimizer's head"
    body=("${mlp[@]}" --freeze dense2 --steps 9 --optimizer "$optimizer")
    same "$(weights "${body[@]}")" "$(weights "${body[@]}" --optimizer.output_ratio 4)" "$optimizer's other layers"
done
both=("${mlp[@]}" --steps 9 --optimizer adamw:output_ratio=30 --comm sim:ranks=2)
same "$(weights "${both[@]}")" "$(weights "${both[@]}" --zero)" "a sharded head"

train "${mlp[@]}" --epochs 3 --output curve >/dev/null
[ "$(grep -c test/epoch_accuracy curve/metrics.jsonl)" = 3 ] || fail "no accuracy curve"
finish
