#!/usr/bin/env bash
# --zero and Muon's owners with several ranks per host: bytes between hosts, results, and resumes.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
python3 - "$TALLY" <<'PYTHON' || fail "on simulated hosts"
import json, subprocess, sys

JOB = "--data digits --model mlp:hidden=47x41x33x29x70 --bucket 4 --precision float --global-batch-size 168 --steps 8"
SAVES = "--checkpoint-every 4 --keep 9 --output"
EXACT = {"zero": "--zero --clip 0.3", "owners": "--optimizer muon --exchange gather:form=owner"}


def train(ranks, per_host, flags):
    words = f"train --threads 1 --quiet --json --comm sim:ranks={ranks},node={per_host},gap=2e-6,rendezvous=true {flags}".split()
    return json.loads(subprocess.run([sys.argv[1], *words], stdout=subprocess.PIPE, check=True, timeout=300).stdout)


def expect_same_loss(a, b, tolerance=2e-5):
    assert abs(a["test_loss"] / b["test_loss"] - 1) < tolerance, (a["test_loss"], b["test_loss"], a["options"])


for name, flags in {**EXACT, "coded": "--optimizer muon --compression qsgd:norm=inf"}.items():
    one, four = train(3, 1, f"{JOB} {flags}"), train(12, 4, f"{JOB} {flags} {SAVES} {name}")
    away = [run["bytes_away_per_rank_per_step"] for run in (one, four)]
    assert 0 < 4 * away[1] <= 1.1 * away[0], (name, away)
    expect_same_loss(one, four, 1e-3 if name in EXACT else 0.05)

    middle = f"--resume {name}/checkpoints/step-000000000004 --output {name}"
    assert train(12, 4, f"{middle}-same")["final_model_xxh3"] == four["final_model_xxh3"], name
    if name in EXACT:
        for per_host in 5, 11, 12:
            expect_same_loss(train(12, per_host, f"{middle}-{per_host}"), four)
        expect_same_loss(train(12, 4, f"{middle}-flat --exchange.levels 1"), four)
    else:
        expect_same_loss(train(12, 5, f"{middle}-moved"), four, 0.05)

unsharded = train(12, 4, "--resume zero/checkpoints/step-000000000004 --output unsharded --zero=false")
flat = train(12, 4, f"{JOB} {EXACT['zero']} --exchange.levels 1")
expect_same_loss(unsharded, flat)
assert flat["bytes_away_per_rank_per_step"] > 2 * unsharded["bytes_away_per_rank_per_step"]
PYTHON
finish
