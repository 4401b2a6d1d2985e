"""seeded_faults.py [FIRST [COUNT]] — each seed chooses a job, its delays, and a fault at one of its messages.

A run ends with the right result or a clear error, and never hangs.  A resume then completes it.  A synchronous job ends
with the weights of the undisturbed run.  The same seed gives the same run.

By default each job has two seeds.  TALLY_TEST_FULL runs 1,000, from TALLY_TEST_FIRST_SEED on.
"""

import collections
import functools
import json
import os
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

TALLY = os.path.abspath(os.environ["TALLY"])
NETWORK, STOPPED = 6, 75
STALL_TIMEOUT, SAVE_EVERY = 5, 4
DATA = f"--data digits --model mlp:hidden=8x8 --validate 1200 --checkpoint-every {SAVE_EVERY}"
SGD = "--batch-size 8 --epochs 3"
SERVER = f"{SGD} --trainer server --consistency"
ADMM = "--strategy pdadmm --steps 12 --trainer.every 4"

# The ranks from first_optional on are workers without which the run continues.
Job = collections.namedtuple("Job", "flags ranks per_host is_exact first_optional", defaults=[None])
JOBS = [
    Job(SGD, 3, 1, True),
    Job(f"{SGD} --shards blocks", 4, 2, True),
    Job(f"{SGD} --strategy vote", 3, 1, True),
    Job(f"{SGD} --strategy vote", 4, 2, True),
    Job(ADMM, 3, 1, True),
    Job(ADMM, 4, 2, True),
    Job(f"{SERVER} bsp", 4, 2, True, 1),
    Job(f"{SERVER} bsp --trainer.servers 2", 4, 1, True),
    Job(f"{SGD} --strategy async --trainer.servers 1 --ranks 4", 4, 1, False, 1),  # not chosen by the drawn speeds
    Job(f"{SERVER} lookahead --shards blocks", 4, 2, False, 1),
    Job(f"{SERVER} async --compression sign", 4, 1, False, 1),
    Job(f"{SERVER} async --trainer.servers 2", 4, 2, False, 2),
    Job(f"{SERVER} async --trainer.servers all", 4, 2, False),
    Job(f"{SERVER} async --trainer.in_flight 2 --trainer.computes true", 3, 1, False, 1),
    Job(f"{SERVER} ssp --trainer.servers 2", 5, 1, False, 2),
    Job(f"{SERVER} local_sgd:every=2", 4, 2, False, 1),
    Job(f"{SERVER} backup", 4, 1, False, 1),
]
KINDS = ["stop", "kill", "freeze", "delays", "freeze", "kill"]

FOUND_BUGS = [152, 320, 575]  # seeds, as long as the table and the draws stay as they are

Run = collections.namedtuple("Run", "code result said command")


def has_server(job):
    return "server" in job.flags or "async" in job.flags


def execute(command):
    """The limit on CPU time ends a run that loops."""
    done = subprocess.run(["prlimit", "--cpu=30", *command], capture_output=True, text=True, timeout=600)
    return Run(done.returncode, json.loads(done.stdout or "{}"), done.stderr, command)


def train(job, flags, keys):
    return execute([TALLY, "train", *flags.split(), "--comm", f"sim:ranks={job.ranks},node={job.per_host},{keys}",
                    "--threads", "1", "--json", "--quiet"])


def start(job, keys):
    shutil.rmtree("run", ignore_errors=True)
    return train(job, f"{DATA} {job.flags} --output run", keys)


def check(condition, what, run):
    assert condition, f"{what}; exit code {run.code} of\n    {shlex.join(run.command)}\n{run.said[-800:]}"


def validation_losses():
    lines = map(json.loads, Path("run/metrics.jsonl").read_text().splitlines())
    return {line["step"]: line["value"] for line in lines if line["name"] == "validate/loss"}


@functools.cache
def undisturbed(job, rank, flags=""):
    """The result, the validation losses, and the number of messages that this rank sends."""
    run = start(job._replace(flags=f"{job.flags} {flags}"), f"fault=kill@1000000,fault_rank={rank}")
    sent = re.search(r"sent only (\d+) messages", run.said)
    check(run.code == 0 and sent, "the undisturbed run", run)
    return run.result, validation_losses(), int(sent[1])


def is_in_setup(job, rank, message):
    """Whether a run of one step sends that message too."""
    with tempfile.TemporaryDirectory() as folder:
        before = os.getcwd()
        os.chdir(folder)
        try:
            return message <= undisturbed(job, rank, "--steps 1")[2]
        finally:
            os.chdir(before)


def check_outcome(job, run, kind, rank, message, seconds):
    """Only a rank that the job needs may end it.  Its setup needs all."""
    is_optional = job.first_optional is not None and rank >= job.first_optional
    check(run.code == NETWORK or "repeats the failure" not in run.said, "it reports a failure", run)
    if run.code == 0:
        return
    if kind == "stop":
        check(run.code == STOPPED and "continue with --resume" in run.said, "no orderly stop", run)
        return
    if kind == "kill":
        may_fail = not is_optional or is_in_setup(job, rank, message)
    else:
        may_fail = kind == "freeze" and not is_optional and seconds >= STALL_TIMEOUT
    check(may_fail, "the run should have continued", run)
    check(run.code == NETWORK and re.search(rf"rank {rank} (was killed|has been silent)", run.said), "no clear error", run)
    check(shlex.split(run.said.splitlines()[-1]) == run.command, "no command that repeats the failure", run)


def check_repetition(run):
    def facts(r):
        return r.code, r.said, *map(r.result.get, ["final_model_xxh3", "seconds", "validate_loss", "workers"])

    shutil.rmtree("run", ignore_errors=True)
    check(facts(execute(run.command)) == facts(run), "the same seed gives another run", run)


def check_result(job, run, expected, expected_losses, interruption):
    """interruption: the exit code of the run that this one has completed, or 0."""
    result, losses = run.result, validation_losses()
    check(run.code == 0 and result["steps"] == expected["steps"], "the run is not complete", run)
    # A server has moved on when a stop ends its validation, which it can repeat only from a checkpoint of that step.
    missing = set(expected_losses) - set(losses)
    may_miss = interruption == STOPPED and has_server(job) and len(missing) == 1 and min(missing) % SAVE_EVERY
    check(set(losses) <= set(expected_losses) and (not missing or may_miss), f"it has validated the steps {list(losses)}", run)
    best = json.loads(Path("run/best/score.json").read_text())["validate_loss"]
    check(best == min(losses.values()), f"the best loss is {best}, of {losses}", run)
    if job.is_exact:
        check(result["final_model_xxh3"] == expected["final_model_xxh3"], "other weights than undisturbed", run)
        return
    # At least a quarter of what the undisturbed run has learned, from the loss of ln 10 at the start.
    check(result["test_loss"] < 2.3 - (2.3 - expected["test_loss"]) / 4, f"the loss is {result['test_loss']}", run)
    if not interruption and "backup" not in job.flags:  # it drops the samples of the slowest
        check(result["samples"] == expected["samples"], f"{result['samples']} samples", run)


def check_seed(seed):
    """Returns what has happened."""
    draw = random.Random(seed)
    job, kind = JOBS[seed % len(JOBS)], KINDS[seed % len(KINDS)]
    rank = draw.choice([0, 1, job.ranks - 1, job.ranks - 1])
    expected, losses, messages = undisturbed(job, rank)
    seconds = draw.choice([0.5, 6.5, 8, 12, 30, 1000])
    schedule = f"seed={seed},rendezvous={draw.choice(['true', 'false'])}"
    if has_server(job):
        # A frozen worker returns in mid-run only if the run is slow, and helps only with a long evaluation.
        schedule += draw.choice(["", ",speeds=1e-6", ",speeds=1e-6", ",eval_seconds=0.01", ",save_seconds=3"])
    first = 1 if draw.random() < 0.2 else messages // 2  # the setup sends up to half of the messages
    message = draw.randint(first, messages)
    fault = f",fault={kind}@{message},fault_rank={rank}" * (kind != "delays")
    run = start(job, schedule + fault + f",fault_seconds={seconds}" * (kind == "freeze"))
    events = [kind if "simulated fault" in run.said else "delays",
              *(name for name, words in (("lost", "it counts as lost"), ("returned", "rejoins")) if words in run.said)]
    check_outcome(job, run, kind, rank, message, seconds)
    if seed % 5 == 0:
        check_repetition(run)
    last = run
    if run.code and Path("run/manifest.json").exists():
        events.append("resumed")
        last = train(job, "--resume run", f"seed={seed}")
    elif run.code:
        events.append("restarted")
        last = train(job, f"{DATA} {job.flags} --output run", f"seed={seed}")
    try:
        check_result(job, last, expected, losses, run.code)
    except AssertionError as error:
        raise AssertionError(f"{error}\nafter\n    {shlex.join(run.command)}" if last is not run else error) from None
    return " ".join(events)


def main():
    is_full = os.environ.get("TALLY_TEST_FULL")
    first, count = (int(os.environ.get("TALLY_TEST_FIRST_SEED") or 1), 1000) if is_full else (1, 2 * len(JOBS))
    if sys.argv[1:]:
        first, count = int(sys.argv[1]), int(sys.argv[2]) if sys.argv[2:] else 1
    seeds = [*range(first, first + count), *([] if is_full or sys.argv[1:] else FOUND_BUGS)]
    outcomes = collections.Counter()
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for seed in seeds:
            try:
                outcomes[check_seed(seed)] += 1
            except (AssertionError, subprocess.TimeoutExpired) as error:
                outcomes["failed"] += 1
                print(f"FAIL: tests/program/faults/seeded-faults.sh {seed}: {error}", flush=True)
    print(f"{len(seeds)} seeds from {first} on:", ", ".join(f"{n} {name}" for name, n in sorted(outcomes.items())))
    return 1 if outcomes["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
