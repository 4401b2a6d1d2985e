# guard-lib.sh — what the tests of lost and stopped processes share.  Sourced after lib.sh.
#
# A guarded run under test never ends by itself, so a fault cannot come too late.  The test stops it
# afterwards and compares its checkpoint with that of as many undisturbed steps.
# shellcheck shell=bash disable=SC2154,SC2034

# logged WORDS: a process has written them to its standard error.
logged() { grep -qs -- "$1" "$work"/err*; }

# The state of topk's error feedback belongs to single ranks.
training="--data digits --model mlp:hidden=24 --batch 8 --seed 3 --threads 1 --schedule constant"
training+=" --exchange gather --codec topk"
endless="--ranks 6 --guard 10 --trainer.nap 2e-3 --steps 1000000 --log-every 1"
endless+=" --checkpoint-every 1000000 --out $work/run"

# What `tally launch` adds to mpirun for --guard.
recovery=--enable-recovery
if mpirun --version 2>&1 | grep -q "Open MPI) [5-9]"; then recovery+=" --with-ft ulfm"; fi

# has_trained STEPS: the metrics have reached that step.
has_trained() { grep -qs "^{\"step\":$1,\"name\":\"train/loss\"" "$work/run/metrics.jsonl"; }

# check_run WHAT: the stopped run has the weights of an undisturbed one, and each step once in its
# metrics.
check_run() {
    local checkpoint steps
    checkpoint=$(cd "$work/run" && printf '%s\n' checkpoints/step-* | tail -n 1)
    [[ $checkpoint =~ -0*([0-9]+)$ ]] || { fail "$1: no checkpoint: $(tail -n 5 "$work"/err*)"; return; }
    steps=${BASH_REMATCH[1]}
    rm -rf "$work/undisturbed"
    "$TALLY" train $training --steps "$steps" --comm sim:ranks=6 --quiet \
        --checkpoint-every 1000000 --out "$work/undisturbed"
    cmp "$work"/{run,undisturbed}/"$checkpoint/weights.safetensors" || fail "$1: other weights"
    sed -n 's|^{"step":\([0-9]*\),"name":"train/loss".*|\1|p' "$work/run/metrics.jsonl" |
        cmp - <(seq "$steps") || fail "$1: the metrics do not have each of $steps steps once"
}
