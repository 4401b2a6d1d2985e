"""step_profile — runs bench/critical_path.c, and reads the profile that it writes."""
from __future__ import annotations

import collections
import os
import tempfile
from collections.abc import Sequence
from typing import Any, NamedTuple

from studies import study


class Cost(NamedTuple):
    """Of one operation in a step; times are seconds.  For TCP, `regions` counts the messages."""
    path: float = 0
    serial: float = 0
    work: float = 0
    regions: float = 0
    bytes: float = 0


class Step(NamedTuple):
    """A step of one rank, or a push that a server takes."""
    number: int
    seconds: float
    costs: dict[str, Cost]


def total(costs: dict[str, Cost]) -> Cost:
    return Cost(*map(sum, zip(*costs.values())))


def build(tally: str, target: str) -> str:
    """Builds a program of bench/ beside `tally`, and returns its path."""
    study.output(["cmake", "--build", os.path.dirname(tally), "--target", target])
    return os.path.join(os.path.dirname(tally), "bench", target)


def record(command: Sequence[object], **settings: float) -> tuple[dict[str, Any], list[Step]]:
    """The result and the steps of a run.  A setting `gradient` becomes TALLY_PROFILE_GRADIENT."""
    steps: list[Step] = []
    with tempfile.NamedTemporaryFile("r", encoding="utf-8") as file:
        variables = {f"TALLY_PROFILE_{name.upper()}": str(value) for name, value in settings.items()}
        result = study.result(command, env=dict(os.environ, TALLY_PROFILE_FILE=file.name, **variables))
        for kind, *fields in (line.rstrip().split(" ", 6) for line in file):
            if kind == "-":
                steps[-1].costs[fields[-1]] = Cost(*map(float, fields[:-1]))
            else:
                steps.append(Step(int(fields[0]), float(fields[1]), collections.defaultdict(Cost)))
    return result, steps
