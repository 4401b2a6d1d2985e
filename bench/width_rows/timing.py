"""Rows and their timers."""

import contextlib
import functools
import resource
import shlex
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import study

Timer = Callable[[], float]  # does the work, and returns its seconds
Pair = tuple[Timer, Timer]  # of Tally and of the peer
SIZES = ("small", "large")
BATCH_SECONDS = study.size(0.005, 0)


class Settings(NamedTuple):
    tally: str = "tally"
    cpu: bool = False
    rounds: int = 1


settings = Settings()
cleanup = contextlib.ExitStack()  # of the current row


class Unavailable(Exception):
    """The reason why a row is skipped."""


class Row:
    """prepare(*arguments) makes the inputs and imports the peer, so a row that is not selected costs nothing."""

    def __init__(self, name: str, peer: str, prepare: Callable[..., Pair], *arguments: Any) -> None:
        self.name, self.peer, self.prepare = name, peer, functools.partial(prepare, *arguments)


def now() -> float:
    if settings.cpu:
        return time.process_time() + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    return time.perf_counter()


def seconds(work: Callable[[], object], calls: int = 1) -> float:
    start = now()
    for _ in range(calls):
        work()
    return (now() - start) / calls


def timer(work: Callable[[], object], warm_up: int = 1) -> Timer:
    """Short work is repeated to fill a batch."""
    once = min(seconds(work) for _ in range(warm_up))
    calls = max(1, int(BATCH_SECONDS / once))
    return lambda: seconds(work, calls)


def run(line: str) -> str:
    return study.output([settings.tally, *shlex.split(line)], input="")


def command(line: str) -> Timer:
    return lambda: seconds(lambda: run(line))


def require_wall_clock() -> None:
    if settings.cpu:
        raise Unavailable("it has no CPU time")
