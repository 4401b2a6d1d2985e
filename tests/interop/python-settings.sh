#!/usr/bin/env bash
# The settings of docs/pytorch.md remove every collective from a step of Trainer, TRL and Lightning.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package

says() { grep -q -- "$1" "$work/out" || fail "expected \"$1\" in: $(tail -n 20 "$work/out")"; }

for strategy in sparseloco allreduce; do
    runner 2 --strategy $strategy --group-size 1 "$root/bench/peers/torchrun_frameworks.py" "$golden/lm/llama3-rope" 5 0 ||
        fail "$strategy: $(tail -n 40 "$work/out")"
    for name in Trainer TRL Lightning; do
        says "\"$name\", \"recommended\": false, \"collectives\": [1-9]"
        says "\"$name\", \"recommended\": true, \"collectives\": 0.0,"
    done
    says "x all_gather at transformers/trainer.py:.*use average_tokens_across_devices=False"
done
finish
