#!/usr/bin/env bash
# What pdADMM and layerwise send between hosts: the derived layout, quantization, evaluation and weights.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

on() { "$TALLY" train --comm "sim:ranks=$1" --threads 1 --quiet "${@:2}"; }
plans() { on "${@:2}" --strategy pdadmm --dry-run | grep -q "^trainer = .*$1" || fail "not planned: $*"; }
weights() { on "$@" --json | field final_weights_xxh3; }
equal() { [[ -n $2 && $2 == "$3" ]] || fail "$1: \"$2\" and \"$3\""; }

wide=(--data "synthetic:features=2500,train=60,test=20" --validate 20 --model mlp:hidden=16x16)
tall=(--data "synthetic:features=8,classes=10,train=3000,test=600" --model mlp:hidden=16x16)

# ---- the layers are divided, with many weights or many samples ----

plans "quantize=change,bits=2,.*groups=0" 3 "${wide[@]}"
plans "quantize=change,bits=4,.*groups=0" 3 "${wide[@]}" --trainer.bits 4
plans "quantize=none,.*groups=1" 3 "${tall[@]}" --trainer.groups 1
plans "quantize=change,bits=2,.*groups=0" 3 "${tall[@]}"
plans "quantize=change,bits=2,.*groups=0" 3,alpha=1 "${tall[@]}"
for flag in --trainer.groups=0 --balance --pipeline-shares=1x1x2; do
    plans "quantize=change,bits=2,.*groups=0" 3 "${tall[@]}" $flag
done
for flag in --trainer.quantize=none --trainer.check=true --recipe=fixed --comm=sim:ranks=3,node=0; do
    plans "quantize=none,.*groups=0" 3 "${tall[@]}" $flag
done

# ---- the first pass is quantized: two cuts, and rows of 16 values in 4 bits with 8 bytes of range ----

setup() { on 3 "${tall[@]}" --strategy pdadmm --steps 1 --json "$@" | nested traffic between_hosts setup; }
equal "bytes saved in the first pass" $(($(setup --trainer.quantize none) - $(setup))) $((2 * 3000 * (64 - 16)))

# ---- a key keeps the quantization; the warning of many samples ----

warns() { # TIMES WORDS RANKS OPTIONS...
    equal "warnings in ${*:3}" "$1" "$(on "${@:3}" --strategy pdadmm --steps 1 2>&1 | grep -c "warning: .*$2")"
}
for flag in --trainer.{rho=0.1,nu=0.001,mu=1,first=0.01}; do
    plans "quantize=change,bits=2" 3 "${tall[@]}" "$flag"
done
for flag in --recipe=derived --trainer.quantize={none,change} --comm=sim:ranks=3,node=0; do
    warns 0 quantization 3 "${tall[@]}" --trainer.rho 0.1 "$flag"
done
plans "quantize=change,bits=2" 3 "${tall[@]}" --trainer.rho 0.1 --recipe derived
warns 0 "" 3 "${tall[@]}" --trainer.rho 0.08
for count in 1 3; do
    warns 1 layerwise $count "${tall[@]}" --data.train 6000
done
warns 0 layerwise 3 "${tall[@]}" --data.train 6000 --model.activation step

# ---- the bits depend neither on the cuts nor on when q arrives, also with a last batch of two rows ----

uneven=("${tall[@]}" --data.train 1026 --model.hidden 100x900 --strategy pdadmm --steps 3
    --trainer.quantize change --trainer.bits 2 --trainer.groups 0)
uncut=$(weights 1 "${uneven[@]}")
for link in alpha=1e-6,beta=1e-12 alpha=1,beta=1e-5; do
    equal "cuts at $link" "$uncut" "$(weights 3 "${uneven[@]}" --comm "sim:ranks=3,$link" 2>/dev/null)"
done

# ---- a resumed run keeps its layout and quantization, and virtual ranks count as hosts ----

resumes() { # FIRST_RANKS LATER_RANKS OPTIONS...
    local options=(--strategy pdadmm "${@:3}")
    rm -rf run
    on "$1" "${options[@]}" --steps 3 --output run >/dev/null
    equal "resuming $*" "$(weights "$1" "${options[@]}" --steps 6)" "$(weights "$2" --resume run --steps 6)"
}
resumes 3 1 "${wide[@]}"
resumes 1 3 "${tall[@]}"
resumes 3 3 "${tall[@]}" --trainer.groups 1
resumes 5 5 "${tall[@]}"
equal "virtual ranks" "$(weights 3 "${wide[@]}" --strategy pdadmm --steps 3)" \
    "$("$TALLY" train --ranks 3 "${wide[@]}" --strategy pdadmm --steps 3 --threads 1 --quiet --json | field final_weights_xxh3)"

# ---- an elastic run has the same bits on any number of ranks ----

elastic() {
    MPIEXEC='' "$TALLY" launch --elastic -n 1 train --ranks "$1" "${tall[@]}" --strategy pdadmm --steps 3 --threads 1 \
        --output "elastic$1" --quiet --json | field final_weights_xxh3
}
if [[ -n $MPIEXEC ]]; then
    equal "elastic runs" "$(elastic 1)" "$(elastic 3)"
    grep -q quantize=change,bits=2 elastic3/manifest.json || fail "an elastic run sends floats"
fi

# ---- evaluation sends the smaller of activations and weights, and gives the score of one host ----

sends_under() { # BYTES RANKS OPTIONS...
    local sent
    on "${@:2}" --json >hosts.json
    sent=$(($(nested traffic between_hosts evaluation <hosts.json) + $(nested traffic between_hosts checkpoints <hosts.json)))
    ((sent > 0 && sent < $1)) || fail "$sent bytes: $*"
    within 1e-5 "$(field test_loss <hosts.json)" "$(on 1 "${@:3}" --json | field test_loss)" || fail "another loss: $*"
}
# The wide model has 162 kB, which each other rank receives once.
sends_under 600000 3 "${wide[@]}" --strategy pdadmm --trainer admm:quantize=none,every=1,iterations=10
sends_under 800000 4 "${wide[@]}" --strategy layerwise --epochs 10
# The activations of the tall data have 490 kB.
sends_under 50000 3 "${tall[@]}" --strategy pdadmm --trainer admm:quantize=none,iterations=3
finish
