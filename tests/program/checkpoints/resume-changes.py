"""A resume that changes its method, its problem or its directory."""

import itertools
import json
import os
import shlex
import shutil
import statistics
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Dict, Tuple

TALLY = os.environ["TALLY"]
MPIEXEC = os.environ.get("MPIEXEC", "")
DIGITS = "--data digits --model.hidden 32x32"
HOSTS = "--hosts 4 --link 1gbit,50us"
STRATEGIES = ("allreduce", "vote", "async")
Result = Dict[str, Any]


def call(words: str, code: int = 0, launcher: str = "", cwd: str = ".") -> Tuple[str, str]:
    done = subprocess.run([*shlex.split(launcher), TALLY, *shlex.split(words), "--threads", "1"],
                          capture_output=True, text=True, cwd=cwd, timeout=300, check=False)
    assert done.returncode == code, (words, done.returncode, done.stderr)
    return done.stdout, done.stderr


def train(words: str, launcher: str = "", cwd: str = ".") -> Result:
    out, err = call(f"train {words} --json", launcher=launcher, cwd=cwd)
    return {**json.loads(out), "said": err}


def cut(run: str, step: int) -> None:
    """As if the run had been killed after that checkpoint."""
    for checkpoint in Path(run, "checkpoints").iterdir():
        if int(checkpoint.name[5:]) > step:
            shutil.rmtree(checkpoint)
    Path(run, "metrics.jsonl").unlink()


def begin(flags: str, steps: int = 40, launcher: str = "") -> Result:
    """Leaves the first half of the run in `half`."""
    shutil.rmtree("half", ignore_errors=True)
    whole = train(f"{DIGITS} {flags} --steps {steps} --checkpoint-every {steps // 4} --keep 9 --output half", launcher)
    cut("half", steps // 2)
    return whole


def copy() -> str:
    shutil.rmtree("run", ignore_errors=True)
    shutil.copytree("half", "run")
    return "--resume run"


def check_switches() -> None:
    """As a mean of three seeds, each ends within a point of the worse of the two unswitched runs."""
    scores: Dict[Tuple[str, str], list] = {pair: [] for pair in itertools.product(STRATEGIES, repeat=2)}
    for old, seed in itertools.product(STRATEGIES, (1, 2, 3)):
        scores[old, old].append(begin(f"{HOSTS} --strategy {old} --seed {seed}", 200)["test_accuracy"])
        for new in set(STRATEGIES) - {old}:
            scores[old, new].append(train(f"{copy()} {HOSTS} --strategy {new}")["test_accuracy"])
    mean = {pair: 100 * statistics.mean(values) for pair, values in scores.items()}
    for (old, new), score in mean.items():
        print(f"{old} to {new}: {score:.2f}")
    for (old, new), score in mean.items():
        assert score >= min(mean[old, old], mean[new, new]) - 1, (old, new)


def check_continuation(first: str, change: str, before: str = "", after: str = "") -> None:
    """A switched run continues bit for bit, from a checkpoint before the switch too."""
    begin(first, launcher=before)
    ranks = "" if after else HOSTS
    switched = train(f"{copy()} {ranks} {change}", after)
    assert switched["said"].count("this resume changes") == 1, switched["said"]
    assert switched["test_accuracy"] > 0.6, (first, change, switched["test_accuracy"])
    for step, flags in (30, change), (30, ""), (20, change):
        cut("run", step)
        again = train(f"--resume run {ranks} {flags}", after)
        assert ("this resume changes" in again["said"]) == (step == 20), again["said"]
        assert again["options"] == switched["options"], (first, change, step, again["options"], switched["options"])
        if "server" not in switched["options"]["trainer"]:
            assert again["final_weights_xxh3"] == switched["final_weights_xxh3"], (first, change, step)


def check_step_count() -> None:
    """A new optimizer takes the steps of a new run from the same weights."""
    constant = "--schedule constant --warmup 0 --accumulate 0 --precision fp32"
    begin(f"{constant} --optimizer sgd --lr 0.1", 8)
    for optimizer in "adam", "momentum:form=heavyball", "madam":
        flags = f"{constant} --optimizer {optimizer} --lr 0.01"
        resumed, new = train(f"{copy()} {flags}"), train(f"--data digits --init-from half --steps 4 {flags}")
        assert abs(resumed["test_loss"] / new["test_loss"] - 1) < 1e-3, (optimizer, resumed["test_loss"], new["test_loss"])


def check_given_values() -> None:
    derived = float(begin(f"{HOSTS} --optimizer momentum --schedule constant")["options"]["rate"])
    whole = begin(f"{HOSTS} --optimizer adam --lr 0.003")
    same = train(f"{copy()} {HOSTS} --optimizer adamw:decay=0")
    assert same["final_weights_xxh3"] == whole["final_weights_xxh3"] and "so does all state" in same["said"]
    for change, rule, rate in (("--optimizer lion", "lion", 0.003), ("--strategy async", "adam", 0.003),
                               ("--optimizer momentum", "momentum", derived), ("--optimizer sgd --lr 0.003", "sgd", 0.003)):
        options = train(f"{copy()} {HOSTS} {change}")["options"]
        assert (options["rule"].split(":")[0], float(options["rate"])) == (rule, rate), (change, options)


def check_derived_values() -> None:
    """Gossip corrects the optimizer of all-reduce, also in a run that began without it."""
    new = begin(f"{HOSTS} --mix gossip")["options"]
    old = begin(HOSTS)["options"]
    switched = train(f"{copy()} {HOSTS} --mix gossip")["options"]
    for name in "rule", "rate":
        assert old[name] != new[name] == switched[name], (old[name], new[name], switched[name])


def check_messages() -> None:
    begin(f"{HOSTS} --strategy async")
    assert "--consistency" not in train(f"{copy()} {HOSTS} --strategy allreduce")["said"]
    begin("--warmup 0")
    assert "learn almost nothing" not in train(f"{copy()} --optimizer lion --steps 41 --lr 1e-4")["said"]
    for old, new, keeps_state in (("adam", "adamw", True), ("momentum", "lion", False), ("muon", "adam", False)):
        begin(f"--optimizer {old}")
        said = train(f"{copy()} --optimizer {new}")["said"]
        assert ("and so does all state" in said) == keeps_state, said


def check_problems() -> None:
    begin("")
    for change, words in (("--model.hidden 8", "--model.hidden from 32x32 to 8"), ("--validate 9", "--validate from 0 to 9"),
                          ("--data mnist1k", "--data from digits to mnist1k"), ("--strategy pdadmm", "from lockstep to admm")):
        for dry in "", "--dry-run":
            said = call(f"train {copy()} {change} {dry}", 8)[1]
            assert words in said and "tally train --init-from run" in said, said
    call(said.split("with tally ")[1].replace("--output DIR", "--steps 2"))
    for change, words in ("--loss mse", "warning: this resume changes --loss"), ("--optimizer lion", "new state for: optimizer"):
        for dry in "", "--dry-run":
            said = call(f"train {copy()} {change} {dry}")[1]
            assert words in said, (dry, said)
    assert "this resume" not in train(f"{copy()} --model.dropout 0.1 --precision fp16")["said"]
    begin(f"{HOSTS} --zero --optimizer madam", 8)
    said = train(f"{copy()} {HOSTS} --loss mse")["said"]
    assert "this resume changes --loss" in said and "starts anew" not in said, said


def check_best() -> None:
    """The squared error is lower than the cross-entropy, even of a worse model."""
    train(f"{DIGITS} --validate 0.2 --epochs 1 --output scored")
    before = Path("scored/best/score.json").read_text()
    for epochs in 2, 3:
        assert "best/ keeps step" in train(f"--resume scored --loss mse --epochs {epochs} --lr 0.5")["said"]
        assert Path("scored/best/score.json").read_text() == before
    train(f"{DIGITS} --validate 0.2 --steps 2 --output early")
    train("--resume early --loss mse --epochs 10 --lr 0.01")
    assert json.loads(Path("early/best/score.json").read_text())["step"] > 2


def check_admm() -> None:
    whole = begin("--strategy pdadmm", 8)
    kept = train(f"{copy()} --seed 2")
    assert kept["final_weights_xxh3"] == whole["final_weights_xxh3"] and "--seed 2 has no effect" in kept["said"]
    for key in "rho", "nu":
        assert train(f"{copy()} --trainer.{key} 0.5")["final_weights_xxh3"] != whole["final_weights_xxh3"], key
    for change in "--strategy vote", "--strategy dladmm", "--validate 0.2":
        assert "--init-from run" in call(f"train {copy()} {change}", 8)[1]


def check_directory() -> None:
    os.mkdir("elsewhere")
    Path("rows.csv").write_text("a,y\n" + "".join(f"{i},{'ab'[i % 2]}\n" for i in range(60)))
    flags = "--data rows.csv --label y --schedule constant --lr 0.01 --warmup 0"
    train(f"{flags} --steps 2 --output table")
    subprocess.run([TALLY, "report", "table", "-o", "table.html"], capture_output=True, check=True)
    assert os.getcwd() not in Path("table.html").read_text()
    shutil.copytree("table", "twin")
    expected = train("--resume twin --steps 4")["final_weights_xxh3"]
    assert train(f"{flags} --resume ../table --steps 4", cwd="elsewhere")["final_weights_xxh3"] == expected
    train("--resume table --steps 6")
    Path("chats.jsonl").write_text("".join(f'{{"prompt": "After {i}?", "completion": "{i + 1}"}}\n' for i in range(24)))
    train("--data chats.jsonl --data.template roles --data.vocabulary 270 --model transformer:layers=1,width=16,block=32 "
          "--batch-size 2 --steps 1 --output roles")
    assert "template=roles" in train("--resume ../roles --steps 2", cwd="elsewhere")["options"]["data"]
    os.remove("rows.csv")
    assert "rows.csv is missing" in call("train --resume table --steps 8", 8)[1]


def main() -> None:
    check_switches()
    for first, change in (("", "--strategy vote"), ("", "--strategy diloco"), ("", "--strategy sparseloco"),
                          ("--strategy vote", "--strategy async"), ("--strategy diloco", "--strategy allreduce"),
                          ("--strategy async", "--optimizer lion"), ("--compression topk", "--compression sign"),
                          ("--optimizer muon --weight-decay 0.1", "--optimizer adamw"), ("--zero", "--optimizer lion"),
                          ("--pipeline 2", "--optimizer momentum"), ("--compression powersgd", "--compression none"),
                          ("--strategy powersgd", "--compression none"), ("--strategy powersgd", "--compression bf16")):
        check_continuation(f"{HOSTS} {first}", change)
    if MPIEXEC:
        for first, change in (("--strategy vote", "--strategy allreduce"), ("--zero", "--zero=false --strategy vote"),
                              ("--strategy async", "--compression bf16 --strategy allreduce")):
            check_continuation(first, change, f"{MPIEXEC} -n 2", f"{MPIEXEC} -n 4")
    check_step_count()
    check_given_values()
    check_derived_values()
    check_messages()
    check_problems()
    check_best()
    check_admm()
    check_directory()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        os.environ["TALLY_CACHE"] = f"{work}/cache"
        main()
