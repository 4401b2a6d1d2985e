"""The parts of bench/gpu that run on two emulated hosts: step times, and the time to all-reduce's final loss."""
from __future__ import annotations

import argparse
import contextlib
import math
import os
import shlex
import subprocess
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import study
from gpu_parts.part import CORES, HERE, MODELS, Part


class Method(NamedTuple):
    title: str  # {} is PyTorch's backend
    flags: str = ""  # of the runner, if the method needs it


PEERS = {"ddp": Method("{}"), "ddp-bf16": Method("{}, bf16 hook"), "ddp-powersgd": Method("{}, PowerSGD hook, rank 4"),
         "ddp-local": Method("{}, local SGD")}
COMPRESSORS = {"bf16": "bf16", "int8": "qsgd:levels=127,norm=inf", "topk": "topk:k=0.01"}
METHODS = {
    "local": Method("no communication"), **PEERS,
    "hook": Method("Tally's Hook, vote"), "async": Method("Tally's wrapper, async"),
    **{name: Method(f"Tally's runner, {codec}", f"--strategy allreduce --compression {codec}") for name, codec in COMPRESSORS.items()},
    **{name: Method(f"Tally's runner, {name}", f"--strategy {name}")
       for name in ("allreduce", "vote", "powersgd", "diloco", "sparseloco", "auto")}}
WITH_LENGTH = "diloco", "sparseloco", "auto"  # they take the runner's --steps
JOBS = {"gpt": "GPT", "resnet": "ResNet"}
RATES = {"10gbit": 1e10, "1gbit": 1e9, "100mbit": 1e8}
LONG_RUN = 10_000  # steps, for which `steps` has the runner plan its rounds
LENGTHS, TOLERANCE = (1, 1.5, 2.25), 1.005  # of the runs of `quality`, and on the loss that they must reach


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("steps and quality").add_argument
    add("--methods", nargs="+", choices=[*METHODS, "all"], metavar="METHOD",
        help=f"of {', '.join(METHODS)}; or all (those that the targets need)")
    add("--rates", nargs="+", choices=RATES, help="(steps: 10gbit and 1gbit; quality: 1gbit)")
    add("--seconds", type=float, default=1.5, help="of each measurement, which has at least one round (1.5)")
    add("--local-steps", type=int, default=16, metavar="N", help="of a round of PyTorch's local SGD (16)")
    add("--jobs", nargs="+", choices=JOBS, default=list(JOBS), help="of `quality`")
    add("--steps", type=int, default=400, metavar="N", help="of all-reduce in `quality` (400)")


def choose_methods(a: argparse.Namespace, default: Sequence[str]) -> list[str]:
    chosen = a.methods or default
    return [name for name in METHODS if (name in chosen or "all" in chosen) and (a.gpu or name != "ddp-bf16")]


def title(a: argparse.Namespace, result: dict) -> str:
    name = METHODS[result["method"]].title.format("NCCL" if a.gpu else "gloo")
    return f"{name}: {result['choice']}" if result.get("choice") else name


def can_emulate(part: Part) -> bool:
    can = subprocess.run([study.CLUSTER, "can"], capture_output=True, text=True, check=False)
    if can.returncode:
        part.note(f"Not run: {can.stderr.strip()}")
    return not can.returncode


class Hosts:
    """Runs a program of this folder with one rank on each host."""

    def __init__(self, part: Part) -> None:
        self.part, self.port = part, 29500

    def run(self, program: str, model: str, methods: Sequence[str], rates: Sequence[str], length: int, *more: object) -> list[dict]:
        """A method of the runner needs a job of its own.  `auto` chooses once, so it gets only one rate, from its start."""
        a, first = self.part.options, methods[0]
        flags = METHODS[first].flags.split() + ["--steps", str(length), "--merge", "end"] * (first in WITH_LENGTH)
        set_rate = shlex.join(["nsenter", "-t", str(os.getpid()), "-m", "-n", "-u", study.CLUSTER, "rate"])
        self.port += 1
        variables = ["NCCL_SOCKET_IFNAME=eth0", "GLOO_SOCKET_IFNAME=eth0", "NCCL_IB_DISABLE=1", "NCCL_SOCKET_NTHREADS=2",
                     "NCCL_NSOCKS_PERTHREAD=2", "MASTER_ADDR=10.77.0.1", f"MASTER_PORT={self.port}",
                     f"OMP_NUM_THREADS={max(1, CORES // 4)}"]
        as_torchrun = 'RANK=$OMPI_COMM_WORLD_RANK WORLD_SIZE=2 NCCL_HOSTID=$(hostname) exec "$@"'
        study.cluster("rate", rates[0] if first == "auto" else "none")
        return self.part.run(
            "-".join([model, first, *rates, str(length)]), "env", f"OMPI_MCA_mpi_yield_when_idle={int(CORES < 8)}",
            study.CLUSTER, "mpirun", "-n", 2, "env", *variables, "sh", "-c", as_torchrun, "sh", a.python,
            *(["-m", "tally.torch", *flags] if flags else []), HERE / program, size_of(a), model, "--methods", *methods,
            "--rates", *rates, "--seconds", study.size(a.seconds, 0), "--local-steps", study.size(a.local_steps, 2),
            "--set-rate", set_rate, *more)[0]


def size_of(a: argparse.Namespace) -> str:
    return "full" if a.gpu and not a.smallest else "small"


@contextlib.contextmanager
def two_hosts(part: Part) -> Iterator[Hosts]:
    with study.hosts("gpu", 2):
        yield Hosts(part)


def rates_of_jobs(method: str, rates: Sequence[str]) -> list[Sequence[str]]:
    return [[rate] for rate in rates] if method == "auto" else [rates]


# ---- steps ----

def time_steps(hosts: Hosts, model: str, methods: Sequence[str], rates: Sequence[str]) -> Iterator[dict]:
    plain = [method for method in methods if not METHODS[method].flags]
    for chosen in filter(None, [plain, *([method] for method in methods if method not in plain)]):
        for some in rates_of_jobs(chosen[0], rates):
            yield from hosts.run("steps.py", model, chosen, some, LONG_RUN, "--first-steps", study.size(12, 3))


def check_steps(part: Part, name: str, found: dict[tuple[str, str], dict]) -> None:
    seconds = {key: result["seconds"] for key, result in found.items()}
    local = seconds.get(("none", "local"))
    if local and (vote := seconds.get(("10gbit", "vote"))):
        part.target(f"{name} at 10 Gbit/s, the vote over no communication", vote / local, 1.1)
    if local and (ours := seconds.get(("10gbit", "powersgd"))) and (hook := seconds.get(("10gbit", "ddp-powersgd"))):
        part.target(f"{name} at 10 Gbit/s, what PowerSGD adds to a step over what PyTorch's hook adds",
                    (ours - local) / (hook - local) if hook > local else math.inf, 0.5)
    if (vote := seconds.get(("1gbit", "vote"))) and (bf16 := found.get(("1gbit", "ddp-bf16"))):
        part.target(f"{name} at 1 Gbit/s, the vote over NCCL with bf16", vote / bf16["seconds"], 0.5)
        part.note(f"    over the calculated time of NCCL's bytes: {vote / bf16['link']:.3f}")


def steps(part: Part, a: argparse.Namespace) -> None:
    if not can_emulate(part):
        return
    methods, rates = choose_methods(a, ["local", "ddp", "ddp-bf16", "ddp-powersgd", "vote", "powersgd"]), a.rates or ["10gbit", "1gbit"]
    with two_hosts(part) as hosts:
        found = {model: {(r["rate"], r["method"]): r for r in time_steps(hosts, model, methods, rates)} for model in a.models}
    part.header("model", "link", "method", "step, ms", "over no communication", "sent, MB", "link, ms (calculated)",
                "timed steps", "loss")
    for model, results in found.items():
        local = results.get(("none", "local"))
        for r in filter(None, (results.get((rate, method)) for rate in ("none", *rates) for method in methods)):
            r["link"] = 8 * r["bytes"] / RATES.get(r["rate"], math.inf)
            part.row(MODELS[model], r["rate"], title(a, r), f"{1e3 * r['seconds']:.1f}",
                     f"{r['seconds'] / local['seconds']:.2f}" if local else "", f"{r['bytes'] / 1e6:.1f}",
                     f"{1e3 * r['link']:.1f}", r["steps"], f"{r['loss']:.3f}")
    part.note(f"The loss is rank 0's in step {study.size(12, 3)}, on its one batch of random data.  NCCL's waiting kernels "
              "delay a rank that\nshares their GPU, so the calculated time of the sent bytes on the link is given as a "
              "lower bound." if a.gpu else "These are small models on the CPU.  Not run: NCCL and its bf16 hook.")
    for model in a.models if a.gpu else ():
        check_steps(part, MODELS[model], found[model])


# ---- quality ----

def steps_to_reach(target: float, runs: Sequence[dict]) -> float:
    """Interpolates between the last two of ever longer runs, in the logarithm of their lengths."""
    *earlier, last = runs
    if not last["loss"] <= target:
        return math.inf
    if not earlier or not math.isfinite(earlier[-1]["loss"]):
        return last["length"]
    share = (earlier[-1]["loss"] - target) / (earlier[-1]["loss"] - last["loss"])
    return earlier[-1]["length"] * (last["length"] / earlier[-1]["length"]) ** share


def train(hosts: Hosts, job: str, method: str, rates: Sequence[str], data: object, target: float | None) -> list[dict]:
    """Returns a result for each rate, with the steps to the target loss; without one, those of the shortest run."""
    runs: list[list[dict]] = []
    for factor in study.size(LENGTHS, LENGTHS[:2]):
        length = round(factor * study.size(hosts.part.options.steps, 6))
        if not (results := hosts.run("quality.py", job, [method], rates, length, "--data", data, "--steps", length)):
            return []
        runs.append(results)
        if target is None or results[0]["loss"] <= target:
            break
    needed = length if target is None else steps_to_reach(target, [results[0] for results in runs])
    return [{**r, "loss": runs[0][0]["loss"], "needed": needed,
             "total": r["first_seconds"] + (needed - r["first_steps"]) * r["seconds"]} for r in runs[-1]]


def train_all(hosts: Hosts, job: str, methods: Sequence[str], rates: Sequence[str], data: object) -> list[dict]:
    """A run without communication gives only the time of all-reduce's steps."""
    results = train(hosts, job, "ddp", rates, data, None)
    for method in (method for method in methods if method != "ddp" and results):
        for some in rates_of_jobs(method, rates):
            results += train(hosts, job, method, some, data, None if method == "local" else TOLERANCE * results[0]["loss"])
    return results


def check_quality(part: Part, name: str, totals: dict[tuple[str, str], float]) -> None:
    keys = [("1gbit", "auto"), ("none", "local"), *(("1gbit", peer) for peer in PEERS)]
    if not all(key in totals for key in keys):
        part.note(f"{name}: the target needs 1gbit, and the methods {', '.join(method for _, method in keys)}.")
        return
    auto, local, *peers = (totals[key] for key in keys)
    if auto <= 1.15 * local:
        part.target(f"{name} at 1 Gbit/s, auto's time to the loss over that without a network", auto / local, 1.15)
    else:
        part.target(f"{name} at 1 Gbit/s, auto's time to the loss over the best peer's", auto / min(peers), 0.5)


def prepare_data(part: Part, job: str) -> object:
    """Returns the path of the job's data, or None after a failure."""
    a = part.options
    if job == "resnet":
        return os.path.abspath(a.data) if part.has_images() else None
    path = a.logs / f"tokens-{size_of(a)}.pt"
    if not path.exists():
        part.run("tokens", a.python, HERE / "tokens.py", size_of(a), path)
    return path if path.exists() else None


def quality(part: Part, a: argparse.Namespace) -> None:
    if not can_emulate(part):
        return
    methods, rates = choose_methods(a, ["local", *PEERS, "auto"]), a.rates or ["1gbit"]
    with two_hosts(part) as hosts:
        found = {job: train_all(hosts, job, methods, rates, data) for job in a.jobs if (data := prepare_data(part, job))}
    part.header("job", "link", "method", "loss after all-reduce's steps", "steps to the loss", "step, ms",
                "time to the loss, s (calculated)", "of which auto's start, s")
    for job, results in found.items():
        for r in sorted(results, key=lambda r: ["none", *rates].index(r["rate"])):
            is_reached = math.isfinite(r["needed"])
            part.row(JOBS[job], r["rate"], title(a, r), "" if r["method"] == "local" else f"{r['loss']:.4f}",
                     f"{r['needed']:.0f}" if is_reached else f"over {r['length']}", f"{1e3 * r['seconds']:.1f}",
                     f"{r['total']:.1f}" if is_reached else "not reached", f"{r['first_seconds']:.1f}")
    part.note(f"The loss to reach is {100 * (TOLERANCE - 1):.1f} % above all-reduce's test loss, with one seed.  The runs train on an "
              "unlimited link, and then\ntime their steps at each rate.  Under async, a slower link may also change the loss.")
    if not a.gpu:
        part.note("These are small models on the CPU.  Not run: NCCL and its bf16 hook.")
    for job in found if a.gpu else ():
        check_quality(part, JOBS[job], {(r["rate"], r["method"]): r["total"] for r in found[job]})
