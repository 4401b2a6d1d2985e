"""properties.py SEED COUNT: over random data, strategies and ranks,

restating any one resolved value or key changes nothing, and what a run prints gives the same plan.
"""

import os
import random
import shlex
import sys
from pathlib import Path

from dry_runs import dry_run, inputs, options_of, plan

JOBS = [
    "--data digits --model mlp:hidden=16x16",
    "--data table.csv --label kind",
    "--data table.csv --target price",
    "--data photos",
    "--data book.txt --model transformer:layers=2,heads=1,width=8,block=8",
    "--data chats.jsonl --model llama --adapter lora",
    "--data reviews.csv --label kind --model bert",
    "--data synthetic:train=10000 --model mlp:hidden=8",
]
SPARSE_AND_LARGE_JOBS = ["--data rows.svm --model mlp:hidden=8", "--data large.csv --label kind"]
STRATEGIES = ["allreduce", "vote", "powersgd", "diloco", "sparseloco", "async", "async --consistency local_sgd",
              "async --trainer.servers all", "pdadmm"]
METHODS = [*(f"--strategy {name}" for name in STRATEGIES), "--compression bf16", "--pipeline 2"]
GIVEN = ["", "", "", "--epochs 40", "--batch-size 16", "--steps 700", "--accumulate 2", "--weight-decay 0.2"]
PLANNED = "model rule rate schedule warmup clip batch accumulate epochs trainer consistency mix outer exchange codec".split()


def restatements(options, rng):
    """Each option that the plan decides, and a sample of the other options and of all keys."""
    if options["pipeline"] != "1":  # without --accumulate, --batch-size is that of all micro-batches together
        options = {name: value for name, value in options.items() if name != "batch"}
    if "restart=" in options.get("schedule", ""):  # its epochs are a limit, and given ones are the length
        options = {name: value for name, value in options.items() if name != "epochs"}
    keys = [(f"{name}.{pair.split('=')[0]}", pair.split("=")[1])
            for name in PLANNED if ":" in options.get(name, "") for pair in options[name].split(":", 1)[1].split(",")]
    yield from ((name, options[name]) for name in PLANNED if name in options)
    if "rule" in options:
        yield "rule", options["rule"].split(":")[0]
    # A given loss also says that a label is no count.
    yield from rng.sample([item for item in options.items() if item[0] not in (*PLANNED, "loss")], 2)
    if dict(keys).get("trainer.groups", "0") != "0" or dict(keys).get("trainer.bits") == "2":
        keys = [key for key in keys if key[0] != "trainer.quantize"]  # a given one keeps the layout and bits of 0.7
    yield from rng.sample([key for key in keys if key[0] != "model.sync"], 5)  # which stands for --batch-norm


def flags_of(name, value, options):
    """Two values select another method if they are named alone, so they are restated with the rest of their method."""
    flag = f"--{name}={shlex.quote(value)}"
    if name == "rule" and value.startswith("signum") and "feedback=" in options["exchange"]:
        return f"{flag} --exchange={options['exchange']}"  # alone: the paper's vote (docs/strategies.md)
    if name == "consistency" and options["trainer"].startswith("row_server"):
        return f"{flag} --trainer=row_server"  # alone: the ordinary server (docs/large-jobs.md)
    return flag


def check(command, done, rng):
    options = options_of(done)
    Path("run.ini").write_text(done.stdout, encoding="utf-8")
    variants = [f"{command} {flags_of(name, value, options)}" for name, value in restatements(options, rng)
                if not ("async" in command and name.startswith("codec."))]  # its search chooses the compressor that has the key
    printed = [line.split(" = ", 1) for line in done.stdout.splitlines() if not line.startswith("#")]
    if "the others stay idle" in done.stderr:  # no option says so, and the printed batch is that of fewer ranks
        variants = [variant for variant in variants if not variant[len(command):].startswith((" --batch=", " --accumulate="))]
    else:
        variants.append(shlex.join(f"--{name}={value}" for name, value in printed))
    for variant in [*variants, "run.ini"]:
        changed = dict(plan(variant).items() - options.items())
        if changed:
            yield f"{variant}\n    changes {command} to {changed}"


def write_sparse_and_large_inputs():
    """Only large.csv is above the lowered threshold of block order."""
    Path("rows.svm").write_text("".join(f"{i % 2} {1 + i % 20}:1 {21 + 31 * i}:1\n" for i in range(600)), encoding="utf-8")
    Path("large.csv").write_text("a,b,kind\n" + "".join(f"{i % 97}.5,{i % 89}.5,{'ab'[i % 2]}\n" for i in range(51000)), encoding="utf-8")
    os.environ["TALLY_LARGE_DATA_BYTES"] = "200000"
    assert "sparse=true" in plan("--data rows.svm --model mlp:hidden=8")["model"]
    assert plan("--data large.csv --label kind")["shards"].startswith("blocks")


def main(jobs, seed, count):
    rng, failures, checked = random.Random(seed), [], 0
    for _ in range(50 * count):
        command = (f"{rng.choice(jobs)} {METHODS[checked % len(METHODS)]} {rng.choice(GIVEN)} "
                   f"--comm sim:ranks={rng.choice([1, 2, 3, 4, 6, 12])}")
        done = dry_run(command)
        if done.returncode in (2, 10):  # the method does not suit the model or the ranks
            continue
        assert done.returncode == 0, (command, done.stderr)
        failures += check(command, done, rng)
        checked += 1
        if checked == count:
            return "\n".join(failures) or None
    return f"only {checked} commands were accepted"


with inputs():
    write_sparse_and_large_inputs()
    SEED, COUNT = map(int, sys.argv[1:])
    sys.exit(main(SPARSE_AND_LARGE_JOBS, SEED, COUNT // 4 + 1) or main(JOBS, SEED, COUNT))
