#!/usr/bin/env bash
# options.sh — an option works, is refused, or is named in a warning; it never ruins a run.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

train() { "$TALLY" train --threads 1 --quiet --json "$@"; }
tiny() { train --model softmax --steps 6 --comm sim:ranks=3 "$@"; }

# holds CONDITION A B WHAT: an awk condition on the numbers a and b.
holds() {
    awk -v a="$2" -v b="$3" "BEGIN { exit !(a != \"\" && b != \"\" && $1) }" || fail "$4: not $1 for a=$2, b=$3"
}

# ---- optimizers under mixes ----

skewed() {
    train --model mlp:hidden=8 --comm sim:ranks=3 --shards dirichlet:alpha=0.5 --batch 8 --steps 100 "$@"
}

for rule in "momentum --rate 0.03" "nesterov:form=lookahead --rate 0.03" "adam --rate 0.01" signum rprop; do
    # shellcheck disable=SC2086
    holds "a > b - 0.1" "$(skewed --mix federated:every=10,share=1,method=scaffold --rule $rule | field test_accuracy)" \
        "$(skewed --mix federated:every=10,share=1 --rule $rule | field test_accuracy)" "SCAFFOLD and FedAvg with $rule"
done

# At a constant learning rate both forms of momentum take the same steps, but for rounding.
for mix in federated:every=10 federated:every=5,clients=6 outer:state=reset outer:state=average \
    gossip:graph=ring,method=diffusion; do
    holds "(a - b) ^ 2 < (0.01 * b) ^ 2" "$(skewed --mix $mix --rate 0.02 --rule momentum:form=heavyball | field test_loss)" \
        "$(skewed --mix $mix --rate 0.02 --rule momentum | field test_loss)" "heavy ball under $mix"
done
expect 2 "use --optimizer.form velocity" tiny --comm sim:ranks=3,node=0 --trainer hogwild --rule momentum:form=heavyball

# ---- estimators that need no exchange ----

for options in "--penalty l2:strength=0.1" "--rule onebit_adam:warmup=2"; do
    # shellcheck disable=SC2086
    holds "(a - b) ^ 2 < (1e-4 * b) ^ 2" "$(tiny --estimator zeroth --rule sgd --rate 0.01 $options | field test_loss)" \
        "$(tiny --estimator zeroth --rule sgd --rate 0.01 --exchange allreduce $options | field test_loss)" \
        "exchange none and allreduce with $options"
done
for attack in sign_flip gaussian alie label_flip; do
    tiny --estimator zeroth --attack $attack:ranks=1 --replica-every 1 >out || fail "zeroth with attack $attack"
done
expect 2 "exchange none .*attack sign_flip" tiny --estimator zeroth --exchange none --attack sign_flip:ranks=1
expect 2 "exchange none .*mix outer" tiny --estimator zeroth --exchange none --mix outer

# ---- tasks without a shared layer ----

holds "a == b" "$(tiny --task multitask:combine=pcgrad | field test_loss)" \
    "$(tiny --task multitask:combine=mgda | field test_loss)" "independent heads, however gradients are combined"

# ---- options that were ignored ----

for options in "--shards sizes" "--shards labels --mix federated:clients=6,every=2"; do
    # shellcheck disable=SC2086
    holds "a != b" "$(tiny $options | field test_loss)" "$(tiny $options --sampling uniform | field test_loss)" \
        "sampling with $options"
done
expect 2 "groups 3 .*use --trainer lockstep --mix outer" tiny --trainer server --groups 3
expect 0 "warning: not read by this trainer: --sampling" tiny --trainer admm --sampling uniform
expect 2 "early-stop needs a validation set" tiny --early-stop 2 --validate 0
expect 0 "warning: --lr-reference has no effect" tiny --rate-reference 8
expect 0 "pull=0.5 has no effect with method=fedavg" tiny --mix federated:pull=0.5
expect 0 "passes=1 has no effect without --shards" tiny --mix federated:passes=1
expect 0 "power=2 has no effect with damp=none" tiny --trainer server:power=2
expect 0 "l2=0.1 has no effect with --consistency eamsgd" tiny --trainer server --consistency eamsgd --rule sgd:l2=0.1
expect 0 "dropout1 has no effect" tiny --model mlp:hidden=4,dropout=0.5 --estimator zeroth

# A typed default is ignored too, but a run file and a stored run list all defaults.
expect 0 "this trainer: --lr, --batch-size, --epochs$" tiny --trainer admm --lr 0.1 --batch-size 32 --epochs 10 --output typed
expect 0 "warning: --lr-reference has no effect" tiny --lr-reference 256
expect 0 "power=1 has no effect with damp=none" tiny --trainer server:power=1
expect 0 "l2=0 has no effect with --consistency eamsgd" tiny --trainer server --consistency eamsgd --rule sgd --rule.l2 0
tiny --trainer admm --dry-run >all.ini 2>err
for options in all.ini "--resume typed --steps 8" "--steps 2 --compression fp32 --aggregate mean"; do
    # shellcheck disable=SC2086
    "$TALLY" train $options >out 2>err || fail "$options: $(<err)"
    ! grep "not read\|no effect" err || fail "a warning about $options"
done
for options in "--mix federated:method=fedprox,pull=0.5 --lr 0.05" "--trainer admm --model gamlp:hidden=4"; do
    # shellcheck disable=SC2086
    ! tiny $options 2>&1 >out | grep -v "learned little" || fail "a warning about $options"
done

# The modeled clock counts one thread, however many cores compute.
expect 0 "1 host, 1 thread each" "$TALLY" train --model softmax --steps 2 --comm sim:ranks=1

# ---- defaults that depend on the trainer ----

holds "a > b" "$(train --model gamlp --epochs 5 | field test_accuracy)" 0.8 "gamlp at its defaults"
for trainer in server "server --consistency ssp" "server --consistency downpour" hogwild; do
    # shellcheck disable=SC2086
    holds "a > b" "$(train --model mlp:hidden=32 --comm sim:ranks=4,node=0 --trainer $trainer | field test_accuracy)" 0.8 \
        "trainer $trainer at its defaults"
done
resolves() { "$TALLY" train --dry-run "${@:2}" | grep -qxF "$1" || fail "${*:2} does not resolve to $1"; }
resolves "optimizer = momentum:form=buffer,beta=0.9,damp=0,l2=0,decay=0" --trainer server --consistency ssp:bound=0 --recipe fixed
resolves "optimizer = momentum:form=buffer,beta=0.5,damp=0,l2=0,decay=0" --trainer server --rule.beta 0.5
resolves "model = gamlp:hidden=100,layers=10,init=uniform" --model gamlp --strategy dladmm
resolves "model = gamlp:hidden=100,layers=3,init=he" --model gamlp:init=he,layers=3 --trainer admm

# ---- a player's model in brackets ----

gan="game = gan:latent=16,discriminator=mlp:hidden=128x128"
resolves "$gan,generator=mlp:hidden=4,loss=minimax" --trainer game --game 'gan:generator=(mlp:hidden=4)'
resolves "$gan,generator=softmax,loss=wasserstein" --trainer game --game 'gan:generator=(softmax),loss=wasserstein'
resolves "$gan,generator=mlp:hidden=4,loss=minimax" --trainer game --game gan --model 'generator=(mlp:hidden=4)'
resolves "$gan,generator=(mlp:hidden=4,init=he),loss=minimax" --trainer game --game gan \
    --game.generator '(mlp:hidden=4,init=he)'
printf 'a,(b)\n1,x\n2,y\n' >brackets.csv
tiny --data 'csv:train=brackets.csv,label=(b)' >out || fail "brackets are part of a column's name"

# ---- large inputs ----

# Quadratic time would be minutes for these 40,000 columns; linear time is a second.
for cell in '%d' 'w%d'; do
    awk -v cell="$cell" 'BEGIN {
        for (r = 0; r < 5; r++) {
            for (c = 0; c < 40000; c++) printf (r ? cell : "gene%d") ",", r ? (r + c) % 3 : c
            print r ? r % 2 : "label"
        }
    }' >wide.csv
    (ulimit -t 40 && train --data csv:train=wide.csv,label=40001 --model softmax --batch 2 --steps 1 >out) ||
        fail "a wide table of $cell"
done

# A sanitizer cannot start under a limit on the address space.
limited() { (ulimit -v 3000000 && OPENBLAS_NUM_THREADS=1 train --steps 1 "$@"); }
if limited --model softmax >out 2>&1; then
    expect 5 "weights of the model take [37].* GB; " limited --model mlp:hidden=30000x30000
fi
finish
