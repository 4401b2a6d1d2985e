#!/usr/bin/env python3
"""Trains with one fault of tests/support/file_faults.c at a file operation, and checks what becomes of the run.

    file_faults.py saves        short writes in each job, a failure of each step of one save, and OTHER_FAULTS
    file_faults.py sample       a fixed sample of all faults; with TALLY_TEST_FULL, every one
    file_faults.py JOB          every fault of a job
    file_faults.py JOB FAULT    one fault, such as eio@40 or full@12+

A run ends with the right result or a clear error, and a resume then gives the undisturbed result: the last
checkpoint, best/ and the losses in the metrics.  In every run, a file is synced before it gets its name, its directory
afterwards, and the metrics before a checkpoint.
"""
import collections
import functools
import hashlib
import json
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

TALLY, LIBRARY = os.environ["TALLY"], os.environ["FILE_FAULTS"]
TIMEOUT = 120
SAMPLE = 12  # faults of each job
FILE_ERROR = 3

# The rates are so high that the last epoch is not the best.
TINY = "--data digits --model mlp:hidden=8x8 --validate 1300 --keep 2"
STEPS = f"{TINY} --batch-size 16 --schedule constant"
ALLREDUCE = f"{STEPS} --epochs 3 --checkpoint-every 3 --optimizer adam --lr 0.2"
JOBS = {
    "allreduce": ALLREDUCE,
    "vote": f"{STEPS} --epochs 2 --checkpoint-every 2 --strategy vote --lr 0.1",
    "async": f"{STEPS} --epochs 2 --checkpoint-every 4 --strategy async --optimizer adam --lr 0.2",
    # Only ranks that are not simulated save in a thread.
    "servers": f"{STEPS} --epochs 2 --checkpoint-every 3 --optimizer adam --lr 0.2 --trainer server:servers=2 "
               "--consistency bsp",
    "pdadmm": f"{TINY} --strategy pdadmm --steps 4 --trainer.every 2 --checkpoint-every 2",
    "resume": f"{ALLREDUCE} --compression topk",  # after a kill within the last save
    "resume-zero": f"{ALLREDUCE} --zero",
    "early": f"{STEPS} --epochs 9 --checkpoint-every 8 --optimizer adam --lr 0.5 --early-stop 2",
    "back": ALLREDUCE,  # to best/, from the finished run
    "fork": ALLREDUCE,  # the same into a new folder
    "csv": "--data rows.csv --label y --model softmax --validate 50 --recipe manual --precision float --batch-size 50 --epochs 1",
}

# A fault at every such call of a job, in the selection "saves": (fault, call, path).
OTHER_FAULTS = {
    "back": ("eio", "stat", "run/best"),  # its message must outlast the steps of going back
    "csv": ("full", "fsync", ""),  # evicting the cache makes a retry possible
}

Call = collections.namedtuple("Call", "number name ok path target")
Outcome = collections.namedtuple("Outcome", "code output errors calls")

CHANGES = {"create", "write", "flush", "mkdir", "rename", "exchange", "link", "remove"}
NEEDS_SPACE = CHANGES - {"remove"} | {"fsync", "close"}
CHECKPOINT = re.compile(r"run/checkpoints/step-\d+")
# The names that must survive a power failure.  The cache has checksums instead.
DURABLE = re.compile(r"run(/manifest\.json|/metrics\.jsonl|/best|/checkpoints(/step-\d+)?)?")
METRICS = "run/metrics.jsonl"


class Violation(Exception):
    pass


def require(condition, message):
    if not condition:
        raise Violation(message)


def check_order(outcome):
    """Follows what a power failure would lose: the contents of files, and the entries of directories."""
    unsynced, new_names = set(), set()
    final_best = max((os.path.dirname(call.path) for call in outcome.calls if call.name == "link"), default=None)
    has_failed = any(not call.ok and call.path == METRICS and call.name in NEEDS_SPACE for call in outcome.calls)
    for call in outcome.calls:
        parent = os.path.dirname(call.path)
        if call.name == "write" or (call.name == "close" and not call.ok):
            unsynced.add(call.path)
        elif not call.ok:
            continue
        elif call.name == "fsync":
            unsynced.discard(call.path)
            new_names = {name for name in new_names if os.path.dirname(name) != call.path}
        elif call.name in ("create", "mkdir"):
            unsynced.add(parent)
            new_names |= {call.path} if DURABLE.fullmatch(call.path) else set()
        elif call.name == "remove":
            unsynced.discard(call.path)
            is_finished = CHECKPOINT.fullmatch(parent) and parent not in new_names  # otherwise its save is undone
            require(not is_finished, f"{call.path} is removed from a checkpoint that has its name")
        elif call.name in ("rename", "exchange"):
            moved = {path for path in unsynced if f"{path}/".startswith(f"{call.path}/")}
            if DURABLE.fullmatch(call.target):
                require(not moved, f"{call.target} gets its name before the fsync of {sorted(moved)}")
                require(METRICS not in unsynced or has_failed or not CHECKPOINT.fullmatch(call.target),
                        f"{call.target} gets its name before the fsync of the metrics")
                new_names.add(call.target)
            elif CHECKPOINT.fullmatch(call.path):
                others = {"run/best"} if call.path != final_best else set()  # a resume rebuilds it from that one
                require(new_names - others <= {call.path},
                        f"{call.path} is pruned before the fsync of {sorted(new_names)}")
            unsynced = unsynced - moved | {call.target + path[len(call.path):] for path in moved} | {parent}
            new_names.discard(call.path)
    require(outcome.code != 0 or not new_names, f"the run ends without an fsync of the names {sorted(new_names)}")


def check_error(outcome):
    lines = [line for line in outcome.errors.splitlines() if line.startswith("tally")]
    require(outcome.code == FILE_ERROR and lines and re.search("Input/output error|No space left", " ".join(lines)),
            f"exit code {outcome.code} without a clear error: {outcome.errors[-500:]}")


def faults_at(call):
    """A kill before a call that changes nothing leaves what a kill before the next one does."""
    faults = ["eio@{}", "eio@{}+"]
    faults += ["kill@{}"] if call.name in CHANGES else []
    faults += ["full@{}", "full@{}+"] if call.name in NEEDS_SPACE else []
    faults += ["short@{}"] if call.name == "write" else []
    return [fault.format(call.number) for fault in faults]


class Job:
    def __init__(self, name, scratch):
        self.name = name
        self.disk, self.start, self.log = (Path(scratch, name, part) for part in ("disk", "start", "log"))
        self.fresh = self.words = [*JOBS[name].split(), "--output", "run"]
        self.start.mkdir(parents=True)
        rows = (f"{i % 17},{i % 29},{int(i % 17 > 8)}\n" for i in range(400))
        (self.start / "rows.csv").write_text("a,b,y\n" + "".join(rows))
        whole = self.undisturbed()
        self.expected, self.calls = self.result(whole), whole.calls
        require(self.saves(), "the log has no checkpoint")
        if name.startswith("resume"):
            self.reset()
            self.train(self.fresh, f"kill@{self.saves()[-1].number}")
            shutil.copytree(self.disk / "run", self.start / "run")
            self.words = ["--resume", "run"]
            self.calls = self.undisturbed().calls
        elif name in ("back", "fork"):
            source = "run" if name == "back" else "source"
            shutil.copytree(self.disk / "run", self.start / source)
            self.words = ["--resume", f"{source}/best", "--output", "run", "--lr", "2"]
            whole = self.undisturbed()
            self.expected, self.calls = self.result(whole), whole.calls

    def saves(self):
        return [call for call in self.calls if call.name == "rename" and CHECKPOINT.fullmatch(call.target)]

    def reset(self):
        shutil.rmtree(self.disk, ignore_errors=True)
        shutil.copytree(self.start, self.disk)

    def train(self, words, fault=None):
        settings = {"LD_PRELOAD": LIBRARY, "FAULT_DIR": str(self.disk), "FAULT_LOG": str(self.log),
                    "TALLY_CACHE": str(self.disk / "cache"), "TALLY_CACHE_MIN": "0"}
        ranks = ["--ranks", "4"] if self.name == "servers" else ["--comm", "sim:ranks=3,node=2"]
        command = [TALLY, "train", *words, "--threads", "1", "--json", *ranks]
        self.log.write_text("")
        try:
            done = subprocess.run(command, env=os.environ | settings | ({"FAULT": fault} if fault else {}),
                                  cwd=self.disk, capture_output=True, text=True, errors="replace", timeout=TIMEOUT)
        except subprocess.TimeoutExpired:
            raise Violation(f"{shlex.join(words)} hangs") from None
        log = re.sub(re.escape(str(self.disk)) + "/?", "", self.log.read_text())
        fields = (line.split("\t") for line in log.splitlines())
        calls = [Call(int(k), name, ok == "ok", *paths) for k, name, ok, *paths in fields]
        outcome = Outcome(done.returncode, done.stdout, done.stderr, calls)
        check_order(outcome)
        return outcome

    def undisturbed(self):
        self.reset()
        return self.succeed(self.words)

    def succeed(self, words):
        outcome = self.train(words)
        require(outcome.code == 0, f"{shlex.join(words)} fails afterwards: {outcome.errors[-500:]}")
        require(not self.partial(), "a partial checkpoint is left")
        return outcome

    def partial(self):
        return list(self.disk.glob("run/checkpoints/*.partial"))

    def newest(self):
        return max((path.name for path in self.disk.glob("run/checkpoints/step-*[0-9]")), default="")

    def result(self, outcome):
        """What a fault must not change."""
        last = self.newest()
        printed = json.loads(outcome.output)
        result = {"checkpoint": last, "steps": printed["steps"], "weights": printed["final_weights_xxh3"]}
        for folder in f"checkpoints/{last}", "best":
            for path in [*self.disk.glob(f"run/{folder}/*.safetensors"), *self.disk.glob(f"run/{folder}/score.json")]:
                result[f"{folder}/{path.name}"] = hashlib.sha256(path.read_bytes()).hexdigest()[:16]
        lines = [json.loads(line) for line in (self.disk / METRICS).read_text().splitlines()]
        for name in "train/loss", "validate/loss":
            result[name] = tuple((line["step"], line["value"]) for line in lines if line["name"] == name)
        step, loss = min(result["validate/loss"], key=lambda point: point[1])
        score = self.disk / "run/best/score.json"
        require(score.exists() and json.loads(score.read_text()).items() >= {("step", step), ("validate_loss", loss)},
                f"best/ is not the model of step {step}")
        return result

    @functools.cache
    def expected_from(self, checkpoint):
        """An asynchronous resume changes the order of arrival, so its reference is a resume from the same step."""
        if self.name != "async" or checkpoint in ("", self.expected["checkpoint"]):
            return self.expected
        save = next(call for call in self.saves() if call.target.endswith(checkpoint))
        following = next(call for call in self.calls[save.number:] if call.name == "mkdir" and "step-" in call.path)
        self.reset()
        self.train(self.fresh, f"kill@{following.number}")
        return self.result(self.succeed(["--resume", "run"]))

    def check(self, fault):
        self.reset()
        outcome, checkpoint = self.train(self.words, fault), ""
        if outcome.code != 0:
            require(not fault.startswith("short"), f"a short write ends the run: {outcome.errors[-500:]}")
            if not (fault.startswith("kill") and outcome.code == -signal.SIGKILL):
                check_error(outcome)
                require(fault.endswith("+") or self.words != self.fresh or not self.partial(), "a failed save is left")
            checkpoint = self.newest()
            saved = [call.target for call in outcome.calls if call.ok and CHECKPOINT.fullmatch(call.target)]
            required = saved if fault.startswith("kill") else saved[:-1]  # a save that fails is undone
            require(all(checkpoint >= os.path.basename(path) for path in required), "a checkpoint is lost")
            has_begun = self.words == self.fresh and (self.disk / "run/manifest.json").exists()
            outcome = self.succeed(["--resume", "run"] if has_begun else self.words)
        result, expected = self.result(outcome), self.expected_from(checkpoint)
        require(result == expected, f"the result differs: {sorted(result.items() ^ expected.items())}")

    def faults(self, selection):
        if selection == "saves":
            end = self.saves()[-1].number + 2  # with the fsync of the directory
            begin = max(call.number for call in self.calls[:end] if call.name == "mkdir")
            steps = {(call.name, call.path.endswith("safetensors"), call.path.endswith(".partial")): call.number
                     for call in self.calls[begin - 1:end] if call.name in NEEDS_SPACE}
            failures = [f"eio@{k}" for k in steps.values()] + [f"kill@{end}", f"full@{begin + 5}+"]
            kind, *place = OTHER_FAULTS.get(self.name, [None])
            others = [f"{kind}@{call.number}" for call in self.calls if [call.name, call.path] == place]
            require(others or not kind, f"the job has no call {place}")
            return ["short@1+", *(failures if self.name in ("vote", "servers") else []), *others]
        faults = [fault for call in self.calls for fault in faults_at(call)]
        return random.Random(self.name).sample(faults, SAMPLE) if selection == "sample" else faults


def sweep(name, selection, scratch):
    """Returns the number of violations."""
    repeat = shlex.join([f"TALLY={TALLY}", f"FILE_FAULTS={LIBRARY}", "python3", os.path.abspath(__file__), name])
    try:
        job = Job(name, scratch)
    except Violation as violation:
        print(f"FAIL: {name} without a fault: {violation}\n    {repeat}")
        return 1
    faults, failures = [selection] if "@" in selection else job.faults(selection), 0
    for fault in faults:
        try:
            job.check(fault)
        except Violation as violation:
            call = job.calls[int(re.search(r"\d+", fault)[0]) - 1]
            print(f"FAIL: {name}, {fault} ({call.name} {call.path}): {violation}\n    {repeat} {fault}", flush=True)
            failures += 1
    print(f"{name}: {len(job.calls)} calls, {len(faults)} faults, {failures} failed", flush=True)
    return failures


def main(first, fault="all"):
    names, selection = ([first], fault) if first in JOBS else (JOBS, first)
    if selection == "sample" and os.environ.get("TALLY_TEST_FULL"):
        selection = "all"
    with tempfile.TemporaryDirectory(dir="/dev/shm" if os.access("/dev/shm", os.W_OK) else None) as scratch:
        return 1 if sum(sweep(name, selection, os.path.realpath(scratch)) for name in names) else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if sys.argv[1:2] and sys.argv[1] in (*JOBS, "saves", "sample") else __doc__)
