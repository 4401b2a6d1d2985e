"""Two real ranks: the collectives of bench/all-reduce, and the steps of bench/pytorch-step."""

import argparse
import atexit
import contextlib
import functools
import importlib.machinery
import importlib.util
import pathlib
import shutil
import statistics
import sys
from collections.abc import Iterator
from typing import Any

import study

from width_rows import timing
from width_rows.timing import Pair, Row, Timer

BYTES = {"small": 1 << 10, "large": 16 << 20}
# Tally's contender in bench/all-reduce, its peer, and the operations.
INTERFACES = {"c": ("Tally", "MPI", "sum max broadcast barrier all-gather"),
              "numpy": ("NumPy on Tally", "MPI", "sum max broadcast barrier"),
              "process-group": ("PyTorch on Tally", "PyTorch on gloo",
                                "sum max broadcast barrier all-gather reduce-scatter")}


@functools.cache
def script(name: str) -> Any:
    loader = importlib.machinery.SourceFileLoader(name, f"{study.TOP}/bench/{name}")
    spec = importlib.util.spec_from_loader(name, loader)
    assert spec
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    loader.exec_module(module)
    return module


@functools.cache
def contenders(python: bool) -> dict[str, Any]:
    """The jobs sleep between their rows, and end with this process."""
    bench, stack = script("all-reduce"), contextlib.ExitStack()
    atexit.register(stack.close)
    options = argparse.Namespace(tally=timing.settings.tally, ranks=2, messages=False, before=None, open_mpi=None,
                                 intel=None, no_python=not python)
    found = {each.name: each for each in bench.start_contenders(stack, options)}
    program = bench.compiled(pathlib.Path(options.tally).parent, "mpi", ["mpicxx"])
    found["MPI"] = bench.Contender("MPI", bench.Job(stack, 2, [*found["Tally"].job.command[:-1], program]), [])
    for each in found.values():  # all jobs have started before any is timed
        each.cost("sum", 4, 1)
    return found


def collective(interface: str, operation: str, size: int) -> Pair:
    timing.require_wall_clock()
    if not shutil.which("mpicxx"):
        raise timing.Unavailable("mpicxx is missing")
    if interface != "c":
        importlib.import_module("torch")

    def batch(name: str) -> Timer:
        contender = contenders(interface != "c")[name]
        calls = contender.calls_per_batch(operation, size)
        return lambda: contender.cost(operation, size, calls)[0]

    return batch(INTERFACES[interface][0]), batch(INTERFACES[interface][1])


@functools.cache
def step_times() -> dict[tuple[str, int], list[float]]:
    return script("pytorch-step").measure(timing.settings.tally, timing.settings.rounds)


def vote(kind: str, tensors: int) -> Pair:
    timing.require_wall_clock()
    importlib.import_module("torch")
    ours, theirs = (statistics.median(step_times()[each, tensors]) for each in (kind, "gloo"))
    return lambda: ours, lambda: theirs


def rows() -> Iterator[Row]:
    for interface, (_, peer, operations) in INTERFACES.items():
        for operation in operations.split():
            for size in ["small"] if operation == "barrier" else BYTES:
                name = f"{interface}/collective/{operation}/{size}"
                yield Row(name, peer, collective, interface, operation, BYTES[size])
    for kind in "wrapper", "runner":
        for size, tensors in ("large", 4), ("many", 840):
            yield Row(f"{kind}/vote-two-ranks/{size}", "DDP on gloo", vote, kind, tensors)
