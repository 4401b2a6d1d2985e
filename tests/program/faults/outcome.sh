#!/usr/bin/env bash
# Exit code 0 without a warning means that the run trained.
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

train() { "$TALLY" train --data digits --threads 1 --quiet --json "$@"; }

# reaches ACCURACY ARGUMENTS...: without a warning, except that a run for the accuracy 0 need not learn.
reaches() {
    local allowed="push . of rank"
    [ "$1" != 0 ] || allowed="learned little"
    train "${@:2}" >out 2>err || fail "${*:2}: $(cat err)"
    ! grep -qv "$allowed" err || fail "${*:2}: $(cat err)"
    awk -v got="$(field test_accuracy <out)" -v want="$1" 'BEGIN { exit !(got >= want) }' ||
        fail "${*:2}: accuracy $(field test_accuracy <out)"
}

# ---- slow and faulty workers of a parameter server ----

server=(--model mlp:hidden=16 --strategy async --batch-size 8 --lr 0.1 --epochs 4)
slow=("${server[@]}" --comm sim:ranks=8 --aggregate median --trainer.nap 0.01 --attack "straggler:ranks=5,seconds=2")
reaches 0.7 "${slow[@]}" --trainer.record order
[ "$(field updates <out)" -ge 95 ] || fail "$(field updates <out) updates with a slow worker"
[ "$(train "${slow[@]}" --trainer.replay order | field final_weights_xxh3)" = "$(field final_weights_xxh3 <out)" ] ||
    fail "the replay of reassigned buffers"
expect 0 "steps made only" train "${slow[@]}" --consistency buffered:interval=1000
reaches 0.7 "${server[@]}" --comm sim:ranks=8 --aggregate krum:f=1 --attack nan:ranks=5
expect 0 "gradients were rejected" train "${server[@]}" --comm sim:ranks=4 --steps 20 --attack nan:ranks=1x2

# ---- batch normalization ----

dense='file:lines=dense out=16;batch_norm;relu;dense'
reaches 0.7 --model "$dense" --batch-size 16 --epochs 1 --pipeline 2 --comm sim:ranks=2
grep -q '"batch":"8","accumulate":"2"' out || fail "the micro-batches of a pipeline"
train --model "$dense" --batch-size 16 --pipeline 2 --comm sim:ranks=2 --dry-run | grep -qx "batch-size = 8" ||
    fail "the micro-batches of a dry run"

# refused ARGUMENTS...: also by a dry run, with advice that works.
refused() {
    local advice
    expect 2 "batch normalization over 1 value" train "$@" --dry-run
    expect 2 "batch normalization over 1 value" train "$@"
    read -ra advice <<<"$(sed 's/.*; use \(.*\), or replace.*/\1/' err)"
    reaches 0 "$@" "${advice[@]}" --steps 2
}
refused --model "$dense" --batch-size 1
refused --model "$dense" --batch-size 1 --accumulate 12 --pipeline 2 --comm sim:ranks=2
refused --model "$dense" --batch-size 1 --comm sim:ranks=4 --mix outer
refused --model "$dense" --batch-size 1 --comm sim:ranks=4 --strategy async
refused --model "$dense" --batch-size 1 --task multitask
refused --model "$dense" --estimator saga
refused --model "${dense/batch_norm/batch_norm sync=false}" --batch-size 1 --comm sim:ranks=4
refused --model "${dense/batch_norm/batch_renorm}" --batch-size 1 --batch-schedule step
expect 0 "over 2 values" train --model "$dense" --batch-size 2 --steps 2
reaches 0 --model "$dense" --batch-size 1 --comm sim:ranks=4 --steps 2
reaches 0 --model 'file:lines=conv out=2 size=3;batch_norm;relu;flatten;dense' --batch-size 1 --steps 2
reaches 0 --model "$dense" --batch-size 8 --steps 2 --output stored
expect 0 "cannot train" "$TALLY" train --resume stored --batch-size 1 --accumulate 8 --steps 3 --quiet

# With a step of 1436 of the 1437 samples, the second step has one.
for steps in 1 2; do
    reaches 0 --model "$dense" --batch-size 1436 --steps $steps --output "last-$steps"
done
python3 - last-[12]/checkpoints/step-*/weights.safetensors <<'END' || fail "one sample moved the running statistics"
import json, struct, sys
def variance(path):
    data = open(path, "rb").read()
    size = struct.unpack("<Q", data[:8])[0]
    return data[8 + size:][slice(*json.loads(data[8:8 + size])["batch_norm1.variance"]["data_offsets"])]
assert variance(sys.argv[1]) == variance(sys.argv[-1])
END

# ---- whatever the cause ----

tiny=(--model mlp:hidden=8 --batch-size 8 --optimizer sgd)
silent=("${tiny[@]}" --comm sim:ranks=2 --compression threshold:threshold=1e9)
expect 7 "no weight has changed in 20 steps" train "${silent[@]}" --steps 20
expect 0 "no weight has changed in 3 steps" train "${silent[@]}" --steps 3
expect 7 "no weight has changed" train "${silent[@]}" --steps 20 --strategy async
expect 0 "learned little or nothing" train "${tiny[@]}" --steps 60 --lr 1e-7
expect 0 "learned little or nothing" train --model mlp:hidden=16 --batch-size 8 --steps 200 --lr 50
expect 7 "no weight has changed" train "${tiny[@]}" --lr 0.1 --steps 60 --comm sim:ranks=7 --aggregate median --compression topk
expect 7 "test loss is not finite" train --model mlp:hidden=8x8x8 --optimizer sgd --steps 1 --lr 1e30

# ---- the saved model against a trivial one, at any length ----

awk 'BEGIN { srand(1); print "x,y,kind"; for (i = 0; i < 400; i++) { x = rand(); print x "," 3 * x "," (x < 0.5 ? "a" : "b") } }' >line.csv
seq 1000 1900 >numbers.txt
gpt=(--data numbers.txt --model "transformer:layers=1,heads=1,width=16,block=8")
expect 0 "test accuracy is .* most frequent class alone gives 10.3 %" train "${tiny[@]}" --steps 2 --lr 1e-5
expect 0 "validation loss is .* mean of the targets" train --data line.csv --target y --steps 2 --lr 1e-7
expect 0 "training loss is .* mean of the targets" train --data line.csv --target y --steps 2 --lr 1e-7 --validate 0
expect 0 "guessing tokens" train "${gpt[@]}" --steps 2
# The local steps lower the training loss, and the one outer step then ruins the model.
expect 0 "most frequent class" train --model mlp:hidden=16 --lr 0.1 --steps 90 --comm sim:ranks=2 --mix outer:every=90,rate=1e-4
train "${gpt[@]}" --output base >out 2>err
[ ! -s err ] || fail "a warning about a good model: $(cat err)"
expect 0 "before fine-tuning" train "${gpt[@]}" --init-from base --lr 0.1 --steps 2 --output ruined
expect 0 "before fine-tuning" "$TALLY" train --resume ruined --steps 3 --quiet
expect 0 "before fine-tuning" train "${gpt[@]}" --init-from base --lr 0.1 --steps 2 --strategy async --comm sim:ranks=3

"$TALLY" train --data digits --model mlp:hidden=16 --batch-size 4 --lr 3 --epochs 2 --threads 1 2>err
sed '/^epoch 1/q' err | grep -qE "training (has collapsed|makes no progress).*learning rate" || fail "a late warning: $(cat err)"
finish
