#!/usr/bin/env bash
# --strategy auto plans batch size, optimizer, steps and hosts, and every run says what its ranks gain.
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
python3 - "$TALLY" <<'PYTHON' || fail "on simulated hosts"
import json, re, subprocess, sys

JOB = "--data digits --model mlp:hidden=32 --threads 1"
FAST, SLOW = "alpha=5e-6,beta=8e-10", "alpha=0.02,beta=8e-6"


def tally(words, code=0):
    done = subprocess.run([sys.argv[1], *words.split()], capture_output=True, text=True, timeout=300)
    assert done.returncode == code, (words, done.returncode, done.stderr)
    return done


def command(ranks, link, flags, flops=2e8):
    return f"train {JOB} --trainer.flops {flops} --comm sim:ranks={ranks},{link} {flags}"


def train(ranks, link, flags="", flops=2e8):
    done = tally(command(ranks, link, f"{flags} --json", flops))
    return {**json.loads(done.stdout), "said": done.stderr}


def near(predicted, run):
    assert 0.7 < predicted / run["time"]["total"] < 1.3, (predicted, run["time"], run["said"])


def auto(ranks, link, flags="", flops=2e8):
    """Its flags give the same model in the predicted time, and a dry run shows them."""
    run = train(ranks, link, f"{flags} --strategy auto", flops)
    choice = run["auto"]
    again = train(choice["ranks"], link, f"{flags} {choice['flags']}", flops)
    assert run["final_model_xxh3"] == again["final_model_xxh3"], choice
    assert run["ranks"] == choice["ranks"] == ranks - choice["idle_ranks"]
    assert run["said"].count("stay idle") == (choice["idle_ranks"] > 0), run["said"]
    near(choice["expected_seconds"] - choice["seconds"], again)
    dry = tally(command(ranks, link, f"{flags} --strategy auto --dry-run", flops))
    assert dry.stderr.count(f"auto chose: {choice['flags']}\n") == 1, dry.stderr
    with open("run.ini", "w") as file:
        file.write(dry.stdout)
    assert json.loads(tally("train run.ini --json").stdout)["final_model_xxh3"] == run["final_model_xxh3"], dry.stdout
    return run


# Hosts and optimizer.
one = train(1, FAST)
assert one["forecast"] is None
run = auto(4, FAST)
assert run["ranks"] == 4 and run["test_accuracy"] > one["test_accuracy"] - 0.03
near(run["auto"]["one_host_seconds"], one)
# Muon's fewer steps pay for its orthogonalization where the matrices are small.
assert "muon" in auto(4, FAST, "--data synthetic:features=8,classes=4,train=20000")["auto"]["flags"]
assert auto(4, SLOW)["ranks"] == 1
assert auto(4, f"{SLOW},node=2")["ranks"] == 2
assert auto(4, f"{FAST},site=2,beta_site=8e-6")["auto"]["hosts"] == 2

# A slow first host stays idle like any other.
first, last = (train(4, f"speeds={speeds},alpha=1e-4", "--model.hidden 64 --batch-size 1 --epochs 2 --strategy auto", 1e7)
               for speeds in ("1x30x30x30", "30x30x30x1"))
assert first["final_model_xxh3"] == last["final_model_xxh3"] and first["auto"]["idle_ranks"] > 0, first["said"]

# Given values stay, and so do the samples of given steps.
options = auto(4, FAST, "--optimizer adamw --batch-size 5 --epochs 3")["options"]
assert (options["rule"][:6], options["batch"], options["epochs"], options["steps"]) == ("adamw:", "5", "3", "0")
run = auto(4, SLOW, "--steps 30 --batch-size 8")
assert (run["ranks"], run["steps"], run["options"]["batch"], run["options"]["accumulate"]) == (1, 30, "8", "4")

# Local steps take extra steps, and more of them on more ranks.
factors = []
for ranks in (4, 8):
    given = "--optimizer adamw --batch-size 2"
    run = auto(ranks, "alpha=0.02,beta=8e-8", given, 4e6)
    assert run["ranks"] == ranks and "--mix.every" in run["auto"]["flags"], run["auto"]
    planned = train(ranks, FAST, given + " " + re.sub(r"--steps \d+", "", run["auto"]["flags"]))
    factors.append(run["steps"] / planned["steps"])
assert 1.1 < factors[0] < factors[1], factors

# Resuming and failing with idle ranks.
whole = train(4, f"{SLOW},node=2", "--strategy auto --output run --checkpoint-every 40 --keep 99")
for comm in ("--comm sim:ranks=4", "--comm sim:ranks=2", "", "--comm sim:ranks=4 --strategy auto"):
    subprocess.run("ls -d run/checkpoints/step-* | tail -n +2 | xargs rm -r run/metrics.jsonl", shell=True, check=True)
    done = tally(f"train --resume run {comm} --json")
    assert "resumed from step 40" in done.stderr, done.stderr
    assert json.loads(done.stdout)["final_model_xxh3"] == whole["final_model_xxh3"], comm
train(4, SLOW, "--strategy auto --global-batch-size 64 --epochs 1 --output global")
for flags, ranks in (("--epochs 2", 1), ("--epochs 3 --global-batch-size 64", 1), ("--epochs 4 --batch-size 16", 4)):
    assert json.loads(tally(f"train --resume global --comm sim:ranks=4 {flags} --json").stdout)["ranks"] == ranks, flags
for link in (SLOW, f"{SLOW},node=2"):
    for flags in ("--output run", "--optimizer sgd --lr 1e30"):
        alone = subprocess.run([sys.argv[1], *command(1, link, flags).split()], capture_output=True)
        said = tally(command(4, link, f"{flags} --strategy auto"), alone.returncode).stderr
        assert alone.returncode and "stay idle" in said and len(re.findall("^tally: (?!warning)", said, re.M)) == 1, said

# The forecast of a named strategy, and its advice.
for link, flags in ((FAST, ""), (SLOW, ""), (SLOW, "--strategy vote"), (SLOW, "--strategy diloco --mix.every 4")):
    run = train(4, link, flags)
    expected = run["forecast"]
    near(expected["expected_seconds"], run)
    near(expected["one_host_seconds"], one)
    assert run["said"].count("expected time:") == 1
    assert ("warning: the expected speedup" in run["said"]) == (link == SLOW) == bool(expected["better_flags"])
    near(float(re.search(r"expected time: (\S+)", tally(command(4, link, f"{flags} --dry-run")).stderr)[1]), run)
assert expected["better_flags"] in run["said"]
near(expected["better_seconds"], train(expected["better_ranks"], SLOW, expected["better_flags"]))
for flags in ("--strategy async", "--pipeline 2", "--strategy pdadmm --trainer.quantize none", "--steps 1"):
    assert train(2, SLOW, flags)["forecast"]["speedup"] < 1.2, flags
run = train(2, SLOW, "--strategy pdadmm")
near(run["forecast"]["expected_seconds"], run)
# A server that also computes reports many steps at once.
run = train(8, f"{FAST},speeds=0.02x1x1x1x1x1x1x1", "--strategy async --steps 100", 2e6)
near(run["forecast"]["expected_seconds"], run)

# The benchmarks.
rows = json.loads(tally(f"bench scaling {JOB} --strategy auto --hosts 4 --link 1mbit,1000ms --json").stdout)["rows"]
assert rows[0]["auto"] is None and (rows[1]["hosts"], rows[1]["ranks"]) == (4, 1), rows
for link in (FAST, SLOW):
    plans = json.loads(tally(f"bench predict {JOB} --trainer.flops 2e8 --comm sim:ranks=1 --strategy auto --ranks 4 "
                             f"--net sim:{link} --json").stdout)["plans"]
    choice = train(4, link, "--strategy auto")["auto"]
    assert all(plans[0]["auto"][key] == choice[key] for key in ("flags", "ranks")), (plans, choice)
PYTHON

# Processes: the stored choice leaves one of them idle, which outlives a signal.
if [ -n "$MPIEXEC" ]; then
    "$TALLY" train --data digits --model mlp:hidden=8 --threads 1 --comm sim:ranks=2,alpha=1 --strategy auto \
        --epochs 1 --output real 2>err || fail "$(<err)"
    expect 0 "uses 1 of 2 ranks" ranks 2 train --resume real --epochs 2 --json
    [ "$(nested ranks <out)" = 1 ] || fail "resumed on two ranks: $(<out)"
    $MPIEXEC -n 2 "$TALLY" train --resume real --epochs 100000 --trainer.nap 0.01 2>err-signal &
    await grep -q "^epoch" err-signal
    kill -USR1 $!
    ! wait $! || fail "a stopped run has the exit code 0"
    [ "$(grep -c "stopped by a signal" err-signal)" = 1 ] || fail "$(<err-signal)"
fi

# No flags are predicted for ranks that share cores.
if [ -n "$MPIEXEC" ] && (($(nproc --all) < 8)); then
    $MPIEXEC -n 8 "$TALLY" train --data digits --model mlp:hidden=8 --batch-size 1 --strategy vote --epochs 1000 2>err-cores &
    await grep -q "speedup of 8 ranks .*; they share" err-cores
    kill -USR1 $!
    wait $!
fi
finish
