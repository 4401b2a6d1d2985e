"""Checks that ordinary GPU programs are right under Tally.  All ranks may share one GPU; without one they use the CPU.

A job named 2x1 has 2 groups of 1 rank.  control-without-tally is plain NCCL: a check that also fails there shows a
fault of the machine or of that check.  If a job dies, a new one takes its remaining checks.  After an error on all ranks
the job goes on, so confirm its later failures with --only JOB/CHECK.  A check that hangs leaves the stacks of all
threads in its log.  NOT RUN means that the deadline or the job's third failure came first.

summary.txt has a line for each check, with these figures:

    gap             the distance from one process with the same global batch, relative to the distance trained.  For
                    exact methods it must be below 0.001; with autocast 0.03, and with bf16 parameters 0.1
    progress        the share of that process's decrease in loss.  For other methods it must be above 0.6
    gap to plain    side streams, late kernels, bucket views and a default device must not change a result
    gap to the CPU  the same method on CPU tensors: below 0.01, and for signs and top-k below 0.15

Each check that trains also compares the ranks' SHA-256 of the weights.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import fnmatch
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
SEVERITY = "ok", "skip", "started", "WRONG", "ERROR"
ERROR_LINE = re.compile(r"Error\b|Exception\b|NCCL WARN|Segmentation|signal \d|Timeout \(")
ATTEMPTS, START_SECONDS, SHOWN_FAILURES = 3, 15, 30
ENVIRONMENT = {
    "OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1", "OMPI_MCA_mpi_yield_when_idle": "1", "PYTHONUNBUFFERED": "1",
    "MASTER_ADDR": "127.0.0.1", "NVIDIA_TF32_OVERRIDE": "0", "CUBLAS_WORKSPACE_CONFIG": ":4096:8",
    "TORCHINDUCTOR_COMPILE_THREADS": "1", "HF_HUB_OFFLINE": "1", "NCCL_MAX_NCHANNELS": "2",
}


class Job(NamedTuple):
    ranks: int
    arguments: str  # of Python
    only: tuple = ("*",)  # patterns of its checks
    without: tuple = ()


def under_runner(program, method, groups, size, **checks):
    steps = f"--steps {20 if program == 'frameworks' else 12}"
    flags = {"diloco": f"{steps} --mix.every 5", "sparseloco": steps, "auto": steps}.get(method, "")
    arguments = {"ddp": method, "fsdp": f"{method} {size}"}.get(program, "")
    command = f"-m tally.torch --strategy {method} --group-size {size} {flags} {program}.py {arguments}"
    return {f"{program}-{method}-{groups}x{size}": Job(groups * size, command, **checks)}


FEW = "plain", "late*", "fp16_scaler", "bf16_parameters", "embedding", "resume_to_device", "plain_like_cpu"
RARE = "*_fused", "accumulate_synced", "static_graph", "default_device", "steady_memory", "resume_to_cpu", "compile"
JOBS = {  # in the order of their start; 2x1 is 2 groups of 1 rank
    **under_runner("ddp", "allreduce", 2, 1),
    **under_runner("ddp", "vote", 2, 1),
    **under_runner("ddp", "diloco", 2, 1),
    **under_runner("frameworks", "vote", 2, 1),
    **under_runner("frameworks", "diloco", 2, 1),
    "wrappers": Job(2, "wrappers.py"),
    "backend-runner": Job(2, "-m tally.torch backend.py", without=("subgroup_on_nccl",)),
    **under_runner("ddp", "powersgd", 2, 1),
    **under_runner("ddp", "sparseloco", 2, 1),
    "backend-named": Job(3, "backend.py tally", without=("ddp_*16*", "ddp_acc*", "ddp_wide*")),
    **under_runner("frameworks", "vote", 1, 1, only=("accelerate*", "trainer", "lightning*")),
    **under_runner("ddp", "auto", 2, 1, only=("plain", "bf16_autocast")),
    # From here on NCCL's kernels wait for each other in time slices, which slows down every process on the GPU.
    **under_runner("ddp", "allreduce", 2, 2, without=RARE),
    **under_runner("ddp", "vote", 2, 2, without=RARE),
    **under_runner("ddp", "diloco", 2, 2, without=RARE),
    "control-without-tally": Job(2, "ddp.py allreduce control", only=(*FEW, "sync_batch_norm", "channels_last")),
    **under_runner("fsdp", "allreduce", 2, 2, without=("merge*",)),
    **under_runner("fsdp", "vote", 2, 2, without=("merge*", "wide_late")),
    **under_runner("fsdp", "diloco", 2, 2, without=("accumulate*", "wide_late")),
    "hook-vote": Job(2, "ddp.py vote hook", only=(*FEW, "bucket_view", "channels_last")),
    **under_runner("ddp", "powersgd", 2, 2, only=FEW),
    **under_runner("ddp", "sparseloco", 2, 2, only=FEW),
    **under_runner("ddp", "auto", 2, 2, only=("plain",)),
    **under_runner("fsdp", "allreduce", 2, 1, only=("plain", "late*", "bf16_policy", "cpu_offload")),
    "backend-vote": Job(2, "-m tally.torch --exchange vote ddp.py vote flags", only=FEW),
}


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def launch(tally, job, plan, log):
    """Returns the exit code, or None if the job had to be ended."""
    command = [tally, "launch", "-n", str(job.ranks), "--bind-to", "none", "sh", "../rank.sh", sys.executable,
               *job.arguments.split()]
    environment = {**ENVIRONMENT, **os.environ, "MASTER_PORT": str(free_port()), "CHECK_PLAN": json.dumps(plan)}
    with open(log, "w") as output:
        process = subprocess.Popen(command, cwd=HERE, env=environment, stdin=subprocess.DEVNULL, stdout=output,
                                   stderr=subprocess.STDOUT, start_new_session=True)
    with contextlib.suppress(subprocess.TimeoutExpired):
        return process.wait(plan["end"] + 2 - time.time())
    for number in signal.SIGTERM, signal.SIGKILL:  # mpirun passes the first on to its ranks
        with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, number)
            process.wait(3)
    return None


def last_error(text):
    lines = [line.strip() for line in text.splitlines() if line.strip(" -\t")]
    return (list(filter(ERROR_LINE.search, lines)) or lines or [""])[-1][:240]


def read_records(folder):
    """Returns the planned checks, and for each that has started the last record of every rank."""
    planned, records = [], collections.defaultdict(dict)
    for path in sorted(folder.glob("rank-*.jsonl")):
        for record in map(json.loads, path.read_text().splitlines()):
            if "planned" in record:
                planned = record["planned"]
            else:
                records[record["name"]][path.stem] = record
        path.unlink()
    return planned, records


def combine(records, ranks, death):
    """Returns the status and the figure of one check.  ``death`` is those of its job, if that has failed."""
    worst = max(records.values(), key=lambda record: SEVERITY.index(record["status"]))
    if worst["status"] in ("WRONG", "ERROR"):
        return worst["status"], worst["figure"]
    if worst["status"] == "started" or len(records) < ranks:
        return death or ("ERROR", "a rank has no verdict")
    digests = {(record["shard"], record["digest"]) for record in records.values()}
    if len(digests) > len({shard for shard, _ in digests}):
        return "WRONG", f"THE REPLICAS DIFFER; {worst['figure']}"
    return worst["status"], worst["figure"]


def run_job(name, job, flags, deadline):
    """Returns the status and the figure of each check."""
    results, planned, folder = {}, ["*"], flags.logs / name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    for attempt in range(ATTEMPTS):
        if (start := time.time()) > deadline - START_SECONDS:
            break
        log = flags.logs / f"{name}{f'.{attempt + 1}' if attempt else ''}.log"
        plan = {"folder": str(folder), "only": job.only, "without": [*job.without, *results], "start": start,
                "limit": flags.timeout / 2, "end": min(start + flags.timeout, deadline) - 2}
        code, text = launch(flags.tally, job, plan, log), log.read_text(errors="replace")
        death = None if code == 0 else ("TIMEOUT" if code is None or "Timeout (" in text else "ERROR", last_error(text))
        planned, records = read_records(folder)
        verdicts = {check: combine(records[check], job.ranks, death) for check in planned if check in records}
        if time.time() > plan["end"] and len(verdicts) > 1:  # the job's time has run out, not that of its last check
            verdicts = {check: verdict for check, verdict in verdicts.items() if verdict[0] != "TIMEOUT"}
        results.update(verdicts)
        is_complete = len(verdicts) == len(planned)
        if death and (not verdicts or is_complete and list(verdicts.values())[-1][0] not in ("ERROR", "TIMEOUT")):
            results["(exit)" if verdicts else "(start)"] = death
        if is_complete or not verdicts:
            break
    return {**results, **{check: ("NOT RUN", "") for check in planned if check not in results}}


def select(patterns):
    """Returns the jobs that match a pattern JOB or JOB/CHECK."""
    jobs = {}
    for name, job in JOBS.items():
        parts = [pattern.partition("/") for pattern in patterns]
        if checks := [check for jobs_pattern, _, check in parts if fnmatch.fnmatch(name, jobs_pattern)]:
            jobs[name] = job._replace(only=tuple(checks)) if all(checks) else job
    return jobs


def main():
    parser = argparse.ArgumentParser(description=__doc__, epilog="\n    ".join(["The jobs:", *JOBS]),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--tally", default="tally", help="its absolute path, unless it is on the PATH")
    add("--only", nargs="+", default=["*"], metavar="NAME", help="JOB or JOB/CHECK; * and ? match")
    add("--parallel", type=int, default=5, metavar="N", help="jobs at a time (5)")
    add("--logs", type=pathlib.Path, metavar="DIR", help="for the logs and summary.txt (a temporary folder)")
    add("--timeout", type=float, default=240, metavar="SECONDS", help="of a job; one check gets half of it (240)")
    add("--deadline", type=float, default=3600, metavar="SECONDS", help="of the whole suite (3600)")
    flags, begin = parser.parse_args(), time.time()
    flags.logs = (flags.logs or pathlib.Path(tempfile.mkdtemp(prefix="gpu-checks-"))).resolve()
    flags.logs.mkdir(parents=True, exist_ok=True)
    if not (jobs := select(flags.only)):
        parser.error("--only matches no job")
    failures, summary = [], []
    print("| job | results | seconds |", "| --- | --- | --- |", sep="\n")

    def timed_job(name):
        start = time.time()
        return run_job(name, jobs[name], flags, begin + flags.deadline), time.time() - start

    with concurrent.futures.ThreadPoolExecutor(flags.parallel) as pool:
        for name, (results, seconds) in zip(jobs, pool.map(timed_job, jobs)):
            for check, (status, figure) in results.items():
                summary.append(f"{name + '/' + check:<52} {status:<8} {figure}\n")
                if status not in ("ok", "skip"):
                    failures.append(f"{name}/{check}: {status} {figure}")
            (flags.logs / "summary.txt").write_text("".join(summary))
            counts = collections.Counter(status for status, _ in results.values())
            print(f"| {name} | {', '.join(f'{n} {status}' for status, n in counts.items())} | {seconds:.0f} |", flush=True)
    if not summary:
        failures.append("--only matches no check")
    if failures:
        print("", *failures[:SHOWN_FAILURES], f"{len(failures)} of {len(summary)} checks have not passed.", sep="\n")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
