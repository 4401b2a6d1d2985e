#!/usr/bin/env bash
# The time and the speedup that a run and its dry run announce, against the simulator's FLOP clock.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

awk 'BEGIN {
    for (i = 0; i < 600; i++) printf "%d %d:1 %d:1 20000:1\n", (i % 20 + (i % 7 == 0)) % 2, 1 + i % 20, 21 + i * 31
}' >rows.svm
python3 - "$TALLY" <<'PYTHON' || fail "a forecast differs from the simulator"
import functools, json, re, subprocess, sys

FAST, SLOW = "alpha=50e-6,beta=8e-9", "alpha=5e-3,beta=8e-7"
MLP = "--data digits --model mlp:hidden=16 --epochs 3 --trainer.flops 1e8"
DEEP = "--data digits --model mlp:hidden=48x8x8x8 --trainer.flops 1e8"  # its first stage has most of the work
NARROW = "--data digits --model mlp:hidden=8x8x8x8x8"
GROWING = "--strategy pdadmm --trainer admm:grow=2,iterations=12x30,flops=1e10"
SPARSE = "--data rows.svm --model mlp:hidden=8 --trainer.flops 1e7"


def tally(words):
    done = subprocess.run([sys.argv[1], *words.split(), "--threads", "1"], capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, (words, done.stderr)
    return done


@functools.cache
def train(job, ranks=1, link=FAST):
    done = tally(f"train {job} --comm sim:ranks={ranks},{link} --json")
    return {**json.loads(done.stdout), "said": done.stderr}


def dry_run(job, ranks, link):
    return tally(f"train {job} --comm sim:ranks={ranks},{link} --dry-run").stderr


def near(said, actual, what):
    print(f"{float(said) / actual:.2f} {what}")
    assert 1 / 1.5 < float(said) / actual < 1.5, (said, actual, what)


def check(job, flags, link=FAST, ranks=4, alone=""):
    """One host runs the job with `alone` in place of the flags."""
    command = f"{job} {flags}"
    run, dry = train(command, ranks, link), dry_run(command, ranks, link)
    seconds = run["time"]["total"]
    speedup = train(f"{job} {alone}".strip())["time"]["total"] / seconds
    near(run["forecast"]["expected_seconds"], seconds, f"time: {command}")
    near(run["forecast"]["speedup"], speedup, "speedup")
    near(re.search(r"expected time: (\S+) s", dry)[1], seconds, "time of the dry run")
    near(re.search(r"\(speedup (\S+)\)", dry)[1], speedup, "speedup of the dry run")
    return run, dry


for flags in ("", "--strategy vote", "--strategy powersgd", "--compression topk", "--zero", "--strategy diloco",
              "--mix gossip", "--trainer server", "--trainer server:servers=2"):
    check(MLP, flags)
check(MLP, "--trainer hogwild", "node=4")
for link in FAST, SLOW:
    check(f"{DEEP} --epochs 2", "--pipeline 4", link)
    check(f"{DEEP} --epochs 2", "--pipeline 2", link)
    check(f"{DEEP} --epochs 2", "--strategy layerwise", link)
    check(NARROW, GROWING, link, 6, alone="--trainer.flops 1e10")
# One host trains with backpropagation, for an epoch in place of each given iteration.
check(DEEP, "--strategy pdadmm --steps 20", ranks=5, alone="--epochs 20")
check(DEEP, "--strategy dladmm --steps 10", alone="--epochs 10")

# The run, its dry run and bench predict agree on whether a table is sent by rows.
check(f"{SPARSE} --epochs 3", "--trainer row_server")
for flags, sends_rows in ("", True), ("--prox soft", False), ("--optimizer lion", False):
    job = f"{SPARSE} --epochs 3 --batch-size 8 {flags}"
    run, _ = check(job, "")
    rows = json.loads(tally(f"bench predict {job} --comm sim:ranks=1 --ranks 4 --net sim:{FAST} --bare --matmul 1 "
                            "--memory 1 --json").stdout)["rows"]
    sent = run["bytes_sent_per_rank_per_step"]
    near(next(row for row in rows if row["exchange"] == "allreduce")["bytes_per_step"], sent, "bytes of bench predict")
    assert (sent < 20000 * 8) == sends_rows, (flags, sent)

# All three forecast the layout that --strategy async chooses.
job, link = "--data digits --model mlp:hidden=16 --epochs 10 --trainer.flops 1e7", "alpha=50e-6,beta=4e-6"
run, _ = check(job, "--strategy async", link, 8)
plan = json.loads(tally(f"bench predict {job} --strategy async --comm sim:ranks=1 --ranks 8 --net sim:{link} --bare "
                        "--json").stdout)["plans"][0]["auto"]
assert "--compression" in plan["flags"] and plan["flags"] == run["auto"]["flags"], (plan, run["auto"])
near(plan["expected_seconds"], run["time"]["total"], "time of bench predict")

# Where validation chooses the length, the forecast is a range.
run = train(SPARSE, 4)
said = run["forecast"]
assert 3 * said["expected_seconds"] < said["max_seconds"], said
assert abs(said["one_host_seconds"] / said["expected_seconds"] / said["speedup"] - 1) < 1e-6, said
assert said["expected_seconds"] / 1.5 < run["time"]["total"] < said["max_seconds"], (said, run["time"])
for text in run["said"], dry_run(SPARSE, 4, FAST):
    near(re.search(r"expected time: (\S+) to \S+ s", text)[1], said["expected_seconds"], "the earliest end")

# A model that is too large to build gets a time too.
for job in ("--data digits --model mlp:hidden=8192x8192x8192x8192 --pipeline 4",
            "--data rows.svm --model mlp:hidden=8192 --epochs 1"):
    dry = dry_run(job, 4, FAST)
    assert "was not built" in dry and re.search(r"expected time: .* on one host", dry), dry

# The steps of ADMM are the iterations of its growth stages, whether or not the model is built.
for method, steps in ("pdadmm", 40), ("pdadmm --recipe fixed", 150), ("dladmm --trainer.iterations 7", 7):
    job = f"--data digits --model mlp:hidden=16384x16384 --strategy {method}"
    said = [dry_run(f"{job} {flags}", 2, FAST) for flags in ("", f"--steps {steps}")]
    assert "was not built" in said[0] and len({re.search(r"expected time: \S+ s", text)[0] for text in said}) == 1, said

# A run that is slower than one host warns, unless it takes a few seconds.
for text in check(f"{DEEP} --epochs 2", "--pipeline 4", "alpha=0.02,beta=8e-6"):
    assert "warning: the expected speedup" in (text if isinstance(text, str) else text["said"]), text
run, dry = check(MLP, "", "alpha=5e-3,beta=8e-8")
assert run["forecast"]["speedup"] < 1 and run["time"]["total"] < 5, run["forecast"]
assert not re.search("warning|--strategy auto", run["said"] + dry), run["said"] + dry
PYTHON
finish
