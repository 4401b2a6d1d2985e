#!/usr/bin/env bash
# sparse-model.sh — the default model for sparse features, resuming, and the methods that stay dense.
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

awk 'BEGIN { for (i = 0; i < 400; i++) printf "%d %d:1 %d:0.5 2000:1\n", i % 2, 1 + i % 20, 21 + i * 7 % 1900 }' >rows.svm
train() { "$TALLY" train --data libsvm:train=rows.svm,test=rows.svm --threads 1 --json "$@"; }
has_table() { grep -q 'sparse=true' "$1/manifest.json"; }
weights() { tail -c 64000 "$1"/checkpoints/step-*40/weights.safetensors | cksum; }

train --output bare >bare.json 2>bare.err || fail "the bare command"
grep -q 'hidden=none.*sparse=true' bare/manifest.json || fail "400 rows get no linear model"
within 0.01 "$(field test_accuracy <bare.json)" 1 || fail "it does not learn"
grep -q 'each step processes' bare.err && fail "its steps are dense"

for optimizer in adam signum; do
    job=(--model mlp:hidden=8 --optimizer "$optimizer" --lr 0.01 --quiet)
    train "${job[@]}" --steps 40 --output "whole-$optimizer" >/dev/null || fail "$optimizer"
    train "${job[@]}" --steps 17 --output "$optimizer" >/dev/null
    "$TALLY" train --resume "$optimizer" --steps 40 --quiet >/dev/null
    has_table "$optimizer" || fail "$optimizer has no embedding bag"
    [ "$(weights "$optimizer")" = "$(weights "whole-$optimizer")" ] || fail "$optimizer resumes differently"
done

# SGD changes no row without a gradient, so its clipped steps on rows equal those on the whole table.
# A penalty, even of 0, needs the whole table.
for clip in norm:max=0.1 norm:max=0.1,scope=local; do
    job=(--model mlp:hidden=8 --optimizer sgd --lr 1 --clip "$clip" --steps 20 --comm sim:ranks=2 --quiet)
    by_rows=$(train "${job[@]}" 2>/dev/null | field test_loss)
    whole=$(train "${job[@]}" --penalty l2:strength=0 2>/dev/null | field test_loss)
    within 0.00001 "$by_rows" "$whole" || fail "$clip: rows end at $by_rows, the whole table at $whole"
done

# Without a signal, the accuracy is the share of the majority in the validation set.
awk 'BEGIN { for (i = 0; i < 1000; i++) print (i % 10 < 3), "2000:1" }' >constant.svm
for seed in 1 2 3; do
    share=$("$TALLY" train --data constant.svm --seed "$seed" --threads 1 --json 2>/dev/null | field validate_accuracy)
    within 0.001 "$share" 0.7 || fail "the validation set is not stratified: $share"
done

# A dense model stays dense.
train --model mlp:hidden=8,sparse=false --steps 2 --output dense --quiet >/dev/null
"$TALLY" train --resume dense --steps 4 --output dense --quiet >/dev/null || fail "resuming a dense run"
train --init-from dense --steps 2 --output tuned --quiet >/dev/null || fail "starting from a dense run"
has_table dense || has_table tuned && fail "a dense model changed"
train --init-from adam --model mlp:hidden=8 --steps 2 --quiet >/dev/null || fail "starting from a sparse run"

while read -ra method; do
    expect 0 "each step processes" train --model mlp:hidden=8x8 --steps 4 --batch-size 8 "${method[@]}"
done <<'END'
--model.sparse false
--optimizer lion
--optimizer lbfgs
--penalty l1
--prox soft
--estimator local
--adversary fgsm
--augment mixup
--precision fp16
--comm sim:ranks=2 --strategy diloco
--comm sim:ranks=2 --compression topk --exchange.memory dgc
--comm sim:ranks=2 --pipeline 2 --model.sparse true
--comm sim:ranks=2 --strategy layerwise
END
expect 0 "each step processes" train --model mlp:hidden=8x8 --steps 2 --strategy pdadmm
expect 2 "expected true or false" train --model.sparse maybe
finish
