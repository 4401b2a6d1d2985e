#!/usr/bin/env bash
# Muon with gather:form=owner and with the vote: it learns, sends few bytes, and resumes.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
python3 - "$TALLY" <<'PYTHON' || fail "on simulated hosts"
import json, subprocess, sys
from statistics import mean

# Buckets cut these matrices, and none begins on a multiple of 64.
JOB = "--data digits --model mlp:hidden=47x41x33x29x70 --optimizer muon --bucket 4 --precision float --reproducible"
FOUR_BITS = f"{JOB} --compression qsgd:norm=inf"
SEEDS = 1, 2, 3  # one run's accuracy varies by two points


def train(ranks, flags):
    words = f"train --threads 1 --quiet --json --comm sim:ranks={ranks},gap=2e-6,rendezvous=true {flags}".split()
    return json.loads(subprocess.run([sys.argv[1], *words], stdout=subprocess.PIPE, check=True, timeout=300).stdout)


# One rank; several rounds of replies; ranks without a matrix.  Only the order of the sums differs.
for ranks in 1, 2, 7:
    exact, owned = (train(ranks, f"{JOB} --steps 15 {flags}") for flags in ("", "--exchange gather:form=owner"))
    assert exact["test_loss"] < 2
    assert abs(owned["test_loss"] / exact["test_loss"] - 1) < 2e-3, (ranks, owned["test_loss"], exact["test_loss"])

# Buckets overlap the backward pass, and change no bit.
for flags in "--clip 1", "--strategy vote", "--compression bf16 --exchange.form sharded":
    cut, whole = (train(3, f"{JOB} --steps 4 --trainer.flops 1e8 --comm sim:ranks=3,beta=8e-7 {flags} {more}") for more in ("", "--bucket 1024"))
    assert cut["final_model_xxh3"] == whole["final_model_xxh3"], flags
    assert cut["step_ms_median"] < whole["step_ms_median"], flags

SAVES = "--checkpoint-every 40 --keep 9 --output"
exact_runs = [train(3, f"{JOB} --seed {seed}") for seed in SEEDS]
coded_runs = [train(3, f"{FOUR_BITS} --seed {seed} {SAVES} run{seed}") for seed in SEEDS]
voted_runs = [train(3, f"{JOB} --strategy vote --seed {seed} {SAVES} vote{seed}") for seed in SEEDS]
exact, coded, voted = exact_runs[0], coded_runs[0], voted_runs[0]
assert "form=owner,back=coded" in coded["options"]["exchange"]
assert coded["bytes_sent_per_rank_per_step"] < exact["bytes_sent_per_rank_per_step"] / 5
assert "signs=true" in voted["options"]["rule"]
assert voted["bytes_sent_per_rank_per_step"] < exact["bytes_sent_per_rank_per_step"] / 25

for folder, runs in ("run", coded_runs), ("vote", voted_runs):
    middles = [f"--resume {folder}{seed}/checkpoints/step-000000000040 --output {folder}{seed}" for seed in SEEDS]
    assert train(3, f"{middles[0]}-same")["final_model_xxh3"] == runs[0]["final_model_xxh3"], folder
    for results in runs, [train(2, f"{middle}-fewer") for middle in middles]:
        accuracies, of_exact = ([run["test_accuracy"] for run in each] for each in (results, exact_runs))
        assert mean(accuracies) > mean(of_exact) - 0.03 and min(accuracies) > 0.86, (folder, accuracies, of_exact)

for flags in "--clip 1", "--aggregate median", "--exchange.form sharded", "--lr 0.02":
    assert "owner" not in train(3, f"{FOUR_BITS} --steps 2 {flags}")["options"]["exchange"], flags
assert train(3, f"{FOUR_BITS} --exchange.form sharded")["bytes_sent_per_rank_per_step"] > 2 * coded["bytes_sent_per_rank_per_step"]
PYTHON

owners=("$TALLY" train --data digits --model mlp:hidden=16x16 --comm sim:ranks=3 --exchange "gather:form=owner,back=coded")
expect 2 "Muon's update" "${owners[@]}" --optimizer adamw
expect 2 "whole gradient" "${owners[@]}" --optimizer muon --clip 1
expect 2 "takes bf16" "${owners[@]}" --optimizer muon --compression topk
expect 2 "majority vote" "${owners[@]}" --optimizer muon:signs=true
expect 7 "finite" "${owners[@]}" --optimizer muon --compression qsgd:norm=inf --lr 1e30
expect 0 "no effect with signs=true" "$TALLY" train --data digits --model mlp:hidden=16 --steps 2 --strategy vote --optimizer muon:beta2=0.9
expect 0 "Muon's matrices" "$TALLY" train --resume run1/checkpoints/step-000000000040 --output clipped --comm sim:ranks=2 --steps 42 --clip norm:scope=local
finish
