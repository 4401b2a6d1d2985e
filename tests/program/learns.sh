#!/usr/bin/env bash
# Every codec, exchange, rule and strategy learns as it comes: ten epochs of digits, nothing set but its name.
# Optimizers and strategies, whose default learning rates are meant for the default model, train that one.
# Four slow ones do so only in the long form.
. "$(dirname "$0")/lib.sh"

# learns OPTIONS...: 85 % of the test rows, or $least.
learns() {
    local accuracy
    accuracy=$("$TALLY" train --data digits --epochs 10 --threads 1 --quiet --json "$@" \
        2>"$work/err" | field test_accuracy)
    awk -v is="$accuracy" -v least="${least:-0.85}" 'BEGIN { exit !(is + 0 >= least) }' ||
        fail "$*: accuracy \"$accuracy\" $(cat "$work/err")"
}

narrow=mlp:hidden=128x128
! is_full || narrow=mlp
for codec in $(members codec); do learns --comm self --exchange gather --codec "$codec" --model $narrow; done
for exchange in $(members exchange); do learns --comm self --exchange "$exchange" --model $narrow; done
for rule in $(members rule); do
    case $rule in
    bfgs | sr1) learns --comm self --rule "$rule" --model softmax ;; # for few weights
    lbfgs) learns --comm self --rule "$rule" --model $narrow ;;
    muon) learns --comm self --rule "$rule" --model mlp:hidden=64 ;; # its products take long
    lars) learns --comm self --rule "$rule" --reproducible ;; # the last bits move it by several points
    *) learns --comm self --rule "$rule" ;;
    esac
done
for prox in $(members prox); do
    case $prox in
    nonneg | simplex) learns --comm self --prox "$prox" --model softmax ;; # deep nets want both signs
    *) learns --comm self --prox "$prox" --model $narrow ;;
    esac
done
learns --comm self --model cnn
least=0.8 learns --comm self --estimator zeroth
least=0.88 learns --comm sim:ranks=4 --aggregate majority
least=0.8 learns --comm sim:ranks=10 --strategy async --aggregate centered_clip --attack sign_flip:ranks=8x9,factor=10
learns --comm self --optimizer swats --output "$work/swats"
grep -q '"rule/sgd","value":[1-9]' "$work/swats/metrics.jsonl" || fail "swats did not switch"

# All ranks take one decision in a line search: the path is that of one rank with all rows.
loss() {
    "$TALLY" train --data digits --model softmax --rule lbfgs --accumulate 0 --steps 20 \
        --exchange ordered --threads 1 --quiet --json --comm "$1" | field train_loss
}
alone=$(loss self) four=$(loss sim:ranks=4)
awk -v a="$alone" -v b="$four" 'BEGIN { exit !(a > 0 && b / a > 0.999 && b / a < 1.001) }' ||
    fail "lbfgs ends at $alone on one rank and at $four on four"
for strategy in $(members strategy); do
    model=()
    is_full || [[ ! $strategy =~ ^(dladmm|mdlam|altmin)$ ]] || model=(--model "$narrow")
    learns --comm sim:ranks=2 --strategy "$strategy" "${model[@]}"
done
finish
