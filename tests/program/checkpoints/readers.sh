#!/usr/bin/env bash
# readers.sh — every command reads every kind of run that train writes.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

# works ARGUMENTS: tally exits with 0; what it printed is in the file out.
works() {
    "$TALLY" "$@" >out 2>err || fail "$kind: tally $*: $(head -c 300 err)"
}

# train ARGUMENTS: the folder run; $loss is its test loss.
train() {
    kind=$*
    rm -rf run
    works train --steps 4 --batch 4 --threads 1 --quiet --json --out run "$@"
    loss=$(field test_loss <out)
}

# evaluates PATH TOLERANCE: to the loss that train reported, within that relative error.
evaluates() {
    works eval --checkpoint "$1" --threads 1 --json
    awk -v a="$(field loss <out)" -v b="$loss" -v t="$2" 'BEGIN { exit !(b != "" && (a - b) ^ 2 <= (t * b) ^ 2) }' ||
        fail "$kind: eval of $1 gives $(field loss <out), train gave $loss"
}

probes() { works probe run --probe noise:rows=40,part=4 --threads 1; }

# all_read TOLERANCE: of a classifier of digits.
all_read() {
    evaluates run "$1"
    probes
    works predict run --data digits
    works export run -o model.onnx
    works export run -o model.safetensors
    evaluates model.safetensors "$1"
    works report run --format markdown -o report.md
    works train --start run --steps 1 --threads 1 --quiet
}

net=(--model 'file:lines=dense out=8;batch_norm;relu;dense')
mlp=(--model mlp:hidden=8)
three=(--comm "sim:ranks=3,node=0")
exact=1e-5 # sums in another order

# eval computes in float, and the coarsest format has 3 bits of fraction.
for precision in $(members precision); do
    train "${net[@]}" --precision "$precision"
    all_read 0.125
    works train --start run --precision fp16 --steps 1 --threads 1 --quiet
done

for trainer in $(members trainer); do
    case $trainer in
    meta | multitask | game | policy) continue ;; # their outputs are not the classes: see below
    row_server) train "${mlp[@]}" "${three[@]}" --trainer "$trainer" --model.sparse true ;;
    *) train "${mlp[@]}" "${three[@]}" --trainer "$trainer" ;;
    esac
    all_read $exact
done
for options in "--mix outer:every=3,delay=1 --outer adam" "--mix gossip:method=push_sum --rule muon" \
    "--mix federated:every=3,method=scaffold --shards sizes --rule int_madam" "--estimator saga --prox soft" \
    "--trainer admm --model mlp:hidden=8x8x8" "--estimator zeroth --model mlp:hidden=8,activation=step"; do
    # shellcheck disable=SC2086
    train "${mlp[@]}" "${three[@]}" $options
    evaluates run $exact
    works predict run --data digits
    works export run -o model.safetensors
done

# A trainer's own tensors start anew where the first weights lack them.
train "${mlp[@]}" --precision fp16 --validate 300
works train --start run --trainer bilevel --steps 1 --threads 1 --quiet

seq 300 >numbers.txt
train --data text:file=numbers.txt --model transformer:layers=1,width=8,block=4 --precision fp16
evaluates run 0.01
probes
works generate run --prompt 12

# The answers to the tasks give the class back.
printf 'x,y,class\n' >corners.csv
for _ in 1 2 3 4; do printf '%s\n' 0,0,a 0,1,b 1,0,c 1,1,d; done >>corners.csv
for tasks in bits each,combine=uncertainty; do
    train --data csv:train=corners.csv,test=corners.csv,label=class "${mlp[@]}" \
        --trainer "multitask:tasks=$tasks" --steps 100
    evaluates run $exact
    probes
    works export run -o model.onnx
    works export run -o model.safetensors
    evaluates model.safetensors $exact
    works predict run corners.csv
    [ "$(awk -F, 'NR > 1 && $3 == $4' out | wc -l)" = 16 ] || fail "$kind: wrong classes: $(head -n 5 out)"
    works report run --format markdown -o report.md
done

train "${mlp[@]}" --trainer meta:shots=2,queries=2,test_tasks=4 --precision fp16
evaluates run 0.01
probes
works export run -o model.onnx
works export run -o model.safetensors
evaluates model.safetensors 0.01
expect 2 "tally eval scores them" "$TALLY" predict run --data digits

train --trainer game --game gan:generator=mlp:hidden=4,discriminator=mlp:hidden=4 --data ring
works eval --checkpoint run --threads 1
expect 2 "holds players" "$TALLY" predict run --data ring
expect 2 "holds players" "$TALLY" export run -o model.onnx
kind=policy
works train --trainer policy --steps 1 --threads 1 --quiet --out acts
expect 2 "tally play" "$TALLY" probe acts --probe noise
finish
