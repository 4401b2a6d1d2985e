#!/usr/bin/env bash
# A dry run, tally bench predict and the default simulation have one model of time.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

python3 - "$TALLY" <<'PYTHON' || fail "the commands differ in their times"
import functools, itertools, json, re, subprocess, sys

JOB = "--data digits --hosts 4"
MLP = "--model mlp:hidden=256x256 --batch-size"
STRATEGIES = {"allreduce": f"{MLP} 16 --epochs 1", "async": f"{MLP} 8 --epochs 4",
              "vote": "--model mlp:hidden=256x256x256 --batch-size 16 --epochs 2",
              "pdadmm": "--model mlp:hidden=64x64 --steps 80"}
LINKS = "1gbit,50us", "25gbit,2us"


def tally(words):
    done = subprocess.run([sys.argv[1], *words.split()], capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, (words, done.stderr)
    return done


@functools.cache
def train(flags):
    return json.loads(tally(f"train {flags} --json --quiet").stdout)


def seconds(flags):
    return train(f"{JOB} --strategy vote {STRATEGIES['vote']} {flags}")["seconds"]


wrong = []
for strategy, link, threads in itertools.product(STRATEGIES, LINKS, (1, 8, 32)):
    flags = f"{JOB} --strategy {strategy} {STRATEGIES[strategy]} --link {link} --threads {threads}"
    run = train(flags)
    dry = float(re.search(r"expected time: (\S+) s", tally(f"train {flags} --dry-run").stderr)[1])
    row, = json.loads(tally(f"bench predict {flags} --json").stdout)["rows"]
    ratios = dry / run["time"]["total"], row["step_ms"] * run["steps"] / 1e3 / run["seconds"]
    print(f"dry run {ratios[0]:.2f}, prediction {ratios[1]:.2f} of the simulation: {flags}")
    if any(abs(ratio - 1) > 0.15 for ratio in ratios):
        wrong.append(flags)
assert not wrong, wrong

# With many small messages, TCP's work for all of them limits a step.
for method in "--strategy vote --hosts 12", "--strategy allreduce --hosts 12":
    flags = f"--data digits --model mlp:hidden=128x128 --batch-size 8 --epochs 1 --link 10gbit,25us {method}"
    row, = json.loads(tally(f"bench predict {flags} --json").stdout)["rows"]
    assert abs(row["step_ms"] * train(flags)["steps"] / 1e3 / train(flags)["seconds"] - 1) < 0.15, (flags, row)

# Each part of the model counts, and the machine's cores do not.
fast = "--link 25gbit,2us"
assert seconds(f"{fast} --threads 8") < seconds(f"{fast} --threads 1") / 2
assert seconds(fast) == seconds(f"{fast} --threads 1") == seconds(f"{fast},rdma") < seconds(f"{fast},tcp") / 1.1
assert seconds("--link 1gbit,50us,rdma") < seconds("--link 1gbit,50us") / 1.05
# On a slow link, a message's 90 bytes of headers take longer than the default gap.
assert seconds("--link 1mbit,20ms") == seconds("--link 1mbit,20ms --comm.gap 720e-6") > seconds("--link 1mbit,20ms --comm.gap 10e-6")
measured = f"bench exchange --parameters 100k --batch-size 1 --hosts 4 --strategy vote {fast} --comm sim:clock=flops --json"
bare, whole = (json.loads(tally(f"{measured} {flag}").stdout)["rows"][0]["step_ms"] for flag in ("--bare", ""))
assert bare < whole / 2, (bare, whole)

# A given speed is that of the whole rank.
given = f"{fast} --trainer.flops 1e9"
assert 0.9 < seconds(f"{given} --threads 8") / seconds(f"{given} --threads 1") < 1

# --comm sim is the same simulation as --hosts.
for strategy, job in STRATEGIES.items():
    hosts = train(f"{JOB} --strategy {strategy} {job} --link {LINKS[0]} --threads 1")
    comm = train(f"--data digits --comm sim:ranks=4 --strategy {strategy} {job} --threads 1")
    assert all(hosts[key] == comm[key] for key in ("seconds", "final_model_xxh3")), (strategy, hosts, comm)
PYTHON
finish
