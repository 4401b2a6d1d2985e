#!/usr/bin/env bash
# pdADMM with its derived recipe: losses, quantized changes, cuts by speed, and resuming on other ranks.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

awk 'BEGIN { print "a,b,y"; for (i = 0; i < 400; i++) { a = sin(i); b = cos(2.3 * i); print a "," b "," a * b } }' >product.csv
small=(--strategy pdadmm --model mlp:hidden=16x16x16)
on() { "$TALLY" train --comm "sim:ranks=$1" --threads 1 --quiet --json "${@:2}"; }
weights() { on "$@" | field final_weights_xxh3; }
equal() { [[ -n $2 && $2 == "$3" ]] || fail "$1: \"$2\" and \"$3\""; }
near() { within "$2" "$3" "$4" || fail "$1: \"$3\" and \"$4\""; }
above() { awk -v x="$2" -v min="$3" 'BEGIN { exit !(x + 0 > min) }' || fail "$1: \"$2\" is not above $3"; }

# ---- losses; check verifies that each step descends ----

product=(--strategy pdadmm --data product.csv --test-data product.csv --target y --model mlp:hidden=32x32)
above "a nonlinear regression" "$(on 1 "${product[@]}" --trainer.check true | field test_r2)" 0.9
above "2-bit changes" "$(on 3 "${product[@]}" --trainer admm:quantize=change,bits=2 | field test_r2)" 0.9
above "mse of classes" "$(on 1 --strategy pdadmm --model mlp:hidden=65 --loss mse --trainer.check true | field test_accuracy)" 0.85
for method in dladmm mdlam altmin; do
    on 1 "${product[@]}" --strategy $method --steps 10 --trainer.check true >/dev/null || fail "mse with $method"
done
loss=$(on 2 "${small[@]}" --steps 12 --trainer.quantize none --output loss | field train_loss)
near "the network's own loss" 1e-4 "$loss" "$("$TALLY" eval --checkpoint loss --split train --json | field loss)"
near "the scale of the inputs" 0.01 "$loss" "$(on 1 "${small[@]}" --steps 12 --data digits:scale=none | field train_loss)"

# ---- the same bits on any cut, also after resuming on another ----

for keys in iterations=14,quantize=none iterations=14,quantize=change,bits=4 grow=3,iterations=7,quantize=change,bits=2; do
    rm -rf run
    on 4 "${small[@]}" --recipe derived --trainer "admm:$keys,groups=0" --steps 3 --output run >/dev/null
    on 2 --resume run --steps 7 --strategy pdadmm >/dev/null
    on 2 --resume run --steps 9 --pipeline-shares 1x9 >/dev/null
    equal "$keys" "$(weights 1 "${small[@]}" --recipe derived --trainer "admm:$keys")" \
        "$(weights 3 --resume run --steps 0 --pipeline-shares none)"
done

# Ranks that divide the samples add them in another order.
for method in pdadmm dladmm mdlam; do
    rm -rf run
    on 6 "${small[@]}" --strategy $method --trainer.quantize none --steps 3 --output run >/dev/null
    near "$method on 6 and then 5 ranks" 0.002 "$(on 5 --resume run --steps 6 | field train_loss)" \
        "$(on 1 "${small[@]}" --strategy $method --steps 6 | field train_loss)"
done
rm run/checkpoints/*/rank-00004*
expect 0 "lacks rank-00004.*recomputed from the weights" on 2 --resume run --steps 8

# A row of 16 values takes 8 bytes, and 8 for its range.
sent=$(on 2 "${small[@]}" --trainer admm:quantize=change,bits=4 --steps 5 | nested traffic sent gradients)
near "bytes of 4-bit changes" 0.01 "$sent" $((5 * 2 * 1437 * 16))

unequal=("2,speeds=1x4" --strategy pdadmm --model mlp:hidden=16x16x16x16x16x16 --steps 4 --trainer.flops 1e8)
above "simulated seconds without --balance" "$(on "${unequal[@]}" | field seconds)" \
    "$(on "${unequal[@]}" --balance --output balanced | field seconds | awk '{ print $1 ? 1.3 * $1 : 1e9 }')"
on 3 --resume balanced --steps 5 >/dev/null || fail "--balance binds the number of ranks"
expect 0 "the speeds have no effect" "$TALLY" train --data digits --trainer admm:groups=1 --comm sim:ranks=2 \
    --pipeline-shares 1x2 --dry-run

# ---- quantize and bits change only the quantization ----

other_keys() {
    on 8 --strategy pdadmm --model mlp:hidden=16x16x16x16x16x16x16 "$@" --dry-run 2>/dev/null | grep '^trainer = ' |
        sed -E 's/,(quantize|bits|high)=[^,]*//g'
}
[[ $(other_keys) == *precondition=true*groups=[1-9]* ]] || fail "no recipe with derived groups: $(other_keys)"
for keys in quantize={none,change,p,q,pq} quantize=pq,bits=4 bits=8; do
    equal "other keys with $keys" "$(other_keys)" "$(other_keys --trainer "admm:$keys")"
done
[[ $(other_keys --trainer admm:quantize=pq,rho=1) == *precondition=true* ]] || fail "a given rho ends the recipe"

images=(--strategy pdadmm --data mnist1k --model mlp:hidden=128x128x128)
near "the loss on a grid of 8 bits" 0.05 "$(on 1 "${images[@]}" --trainer.quantize pq | field test_loss)" \
    "$(on 1 "${images[@]}" | field test_loss)"
expect 0 "grid of 4 levels from 0 to 1 is coarse" on 1 "${small[@]}" --trainer admm:quantize=pq,bits=2 --steps 1
! on 1 "${small[@]}" --trainer.quantize pq --steps 1 2>&1 | grep "fixed grid" || fail "a warning of 8 bits"

# ---- the fixed defaults, and errors ----

for flag in --recipe=fixed --trainer.variant=released --strategy=dladmm; do
    on 1 "${small[@]}" "$flag" --dry-run 2>&1 | grep -q precondition=false || fail "$flag has the derived recipe"
done
expect 2 "bits=8, 4 or 2, not 3" on 1 "${small[@]}" --trainer admm:quantize=change,bits=3
expect 2 "need method pdadmm" on 1 --strategy mdlam --trainer.precondition true
expect 2 "each of several ranks" on 2 "${small[@]}" --pipeline-shares 1x2x3
finish
