"""The validation set chooses the length of a table's run, and wide columns leave the regularization alone."""
import datetime
import json
import math
import os
import pathlib
import random
import re
import shlex
import subprocess

TALLY, MPIEXEC = os.environ["TALLY"], shlex.split(os.environ.get("MPIEXEC", ""))


def call(*words, ranks=1, simulated=False, node=1):
    launcher = [*MPIEXEC, "-n", str(ranks)] if ranks > 1 and MPIEXEC and not simulated else []
    comm = ["--comm", f"sim:ranks={ranks},node={node}"] if ranks > 1 and not launcher else []
    done = subprocess.run([*launcher, TALLY, *map(str, words), *comm, "--threads", "1"], capture_output=True,
                          text=True, timeout=300)
    assert done.returncode == 0, (words, done.stderr)
    return done


def run(*words, **how):
    done = call(*words, "--json", **how)
    chosen = re.search(r"validation chose .*step (\d+)", done.stderr)
    return {**json.loads(done.stdout.splitlines()[-1]), "chosen": chosen and int(chosen[1])}


def write(name, header, rows, training):
    for split, part in ("train", rows[:training]), ("test", rows[training:]):
        pathlib.Path(f"{name}-{split}.csv").write_text("\n".join([header, *(",".join(map(str, r)) for r in part)]))
    return ["--data", f"{name}-train.csv", "--test-data", f"{name}-test.csv"]


def categories(name, sizes, effect, offset, training, test):
    r = random.Random(1)
    effects = [[r.gauss(0, effect) for _ in range(size)] for size in sizes]
    rows = []
    for _ in range(training + test):
        codes = [r.randrange(size) for size in sizes]
        logit = offset + sum(e[code] for e, code in zip(effects, codes))
        rows.append([f"k{code}" for code in codes] + [int(r.random() < 1 / (1 + math.exp(-logit)))])
    return [*write(name, ",".join(f"c{i}" for i in range(len(sizes))) + ",y", rows, training), "--label", "y"]


def close(a, b):
    return abs(a - b) < 1e-5


def test_lengths(sparse, dense):
    default = run("train", *sparse)
    fixed = [run("train", *sparse, "--epochs", epochs, "--validate", 0.1) for epochs in (1, 4)]
    assert default["test_auc"] > max(f["test_auc"] for f in fixed) - 0.015, default["test_auc"]
    assert default["chosen"] > fixed[0]["steps"] and not fixed[0]["chosen"]
    assert fixed[1]["steps"] == 4 * fixed[0]["steps"]
    for given in ["--validate", 0], ["--steps", 100], ["--early-stop", 2], ["--recipe", "fixed"]:
        assert "restart=" not in call("train", *sparse, *given, "--dry-run").stdout, given
    default = run("train", *dense)
    assert default["chosen"] < default["steps"] / 4, default
    assert default["test_loss"] < run("train", *dense, "--epochs", 60)["test_loss"] - 0.02
    pathlib.Path("run.ini").write_text(call("train", *dense, "--dry-run").stdout)
    assert run("train", "run.ini")["final_weights_xxh3"] == default["final_weights_xxh3"]


def test_strategy(name, table, options, ranks, exact, simulated=False, every=400, node=1):
    """The run ends with an earlier cycle's weights, also if it is resumed after that cycle."""
    how = {"ranks": ranks, "simulated": simulated, "node": node}
    whole = run("train", *table, *options, "--output", name, "--checkpoint-every", every, "--keep", 50, **how)
    assert 0 < whole["chosen"] < whole["steps"] and whole["test_auc"] > 0.7, (name, whole)
    scored = run("eval", name)
    assert close(scored["loss"], whole["test_loss"]) and scored["step"] == whole["chosen"], (name, scored)
    if exact:
        metrics = map(json.loads, pathlib.Path(name, "metrics.jsonl").read_text().splitlines())
        losses = {m["step"]: m["value"] for m in metrics if m["name"] == "validate/loss"}
        assert close(losses[whole["chosen"]], whole["validate_loss"]), name
    again = run("train", "--resume", name, **how)
    assert again["steps"] == whole["steps"] and close(again["test_loss"], whole["test_loss"]), name
    last = sorted(pathlib.Path(name, "checkpoints").iterdir())[-2]
    assert int(re.search(r"\d+", last.name)[0]) >= whole["chosen"], (name, last)
    resumed = run("train", "--resume", last, "--output", f"{name}-resumed", **how)
    if exact:
        assert resumed["final_weights_xxh3"] == whole["final_weights_xxh3"] and resumed["steps"] == whole["steps"], name
    if exact or resumed["chosen"] == whole["chosen"]:
        assert close(resumed["test_loss"], whole["test_loss"]), name
    return whole, last


def test_continuation(whole, last):
    """One rank ends with the same model, and then trains for as long as it is told to."""
    fewer = f"{last.parts[0]}-fewer"
    assert close(run("train", "--resume", last, "--output", fewer, "--comm", "auto")["test_loss"], whole["test_loss"])
    longer = whole["steps"] + 50
    assert run("train", "--resume", fewer, "--steps", longer)["steps"] == longer
    assert run("train", "--resume", fewer)["steps"] == longer
    assert run("train", "--resume", fewer, "--steps", longer + 5, "--schedule", "constant")["steps"] == longer + 5


def test_date():
    r = random.Random(2)
    rows, weather = [], [r.gauss(0, 0.2) for _ in range(360)]
    for i in range(7000):
        x, z = r.uniform(-2, 2), r.uniform(-2, 2)
        rows.append([datetime.date(2023, 1, 1) + datetime.timedelta(i % 360), round(x, 3), round(z, 3),
                     round(math.sin(2 * x) * z + weather[i % 360] + r.gauss(0, 0.3), 3)])
    table = [*write("dated", "day,x,z,y", rows, 6000), "--target", "y"]
    dated, plain = run("train", *table), run("train", *table, "--data.ignore", "day")
    assert dated["parameters"] > 3 * plain["parameters"] and dated["options"]["rate"] == plain["options"]["rate"]
    assert run("train", *table, "--recipe", "fixed", "--steps", 1)["options"]["rate"] != plain["options"]["rate"]
    assert dated["test_r2"] > plain["test_r2"] - 0.01, (dated["test_r2"], plain["test_r2"])


SPARSE = categories("sparse", [700, 500, 150], 1.3, -2.5, 9000, 3000)
test_lengths(SPARSE, [*categories("dense", [30] * 12, 0.3, 0, 1000, 2000), "--model.hidden", "128"])
test_date()
test_continuation(*test_strategy("allreduce", SPARSE, [], 2, True))
test_strategy("vote", SPARSE, ["--strategy", "vote"], 3, True, simulated=True)
test_strategy("diloco", SPARSE, ["--strategy", "diloco"], 2, True, simulated=True)
# The order of the messages decides which cycle is best, so every cycle needs a checkpoint.
test_continuation(*test_strategy("rows", SPARSE, ["--strategy", "async"], 2, False, simulated=True, every=100, node=2))
test_strategy("server", SPARSE, ["--trainer", "server", "--trainer.servers", 2], 4, False, simulated=True, every=100)
