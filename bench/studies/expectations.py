"""expectations — the stored state, scores and quality floor of each cell of bench/quality, as a line of JSON each."""
import dataclasses
import json
import math
import os
import pathlib
import statistics
from typing import NamedTuple

import study
import tolerances

DEVIATIONS = 4
MIN_MARGIN = {"test_accuracy": 0.01, "test_loss": 0.03}  # those of the loss are in its logarithm
MAX_MARGIN = {"test_accuracy": 0.2, "test_loss": 1}


class Cell(NamedTuple):
    problem: str
    method: str
    condition: str
    ranks: int

    def __str__(self) -> str:
        return " ".join(map(str, self))

    def on_one_rank(self) -> "Cell":
        return Cell(self.problem, "allreduce", "one-host", 1)


@dataclasses.dataclass
class Outcome:
    state: str  # trains, warns or refused
    floor: float | None = None  # the lowest accuracy or the highest loss that passes
    scores: list[float] = dataclasses.field(default_factory=list)  # one for each seed
    plan: str = ""  # a hash of the resolved options
    reasons: list[str] = dataclasses.field(default_factory=list)  # of the warnings or the refusal

    def describe(self) -> str:
        return self.state + "".join(f" ({reason})" for reason in self.reasons)

    def mean(self) -> float:
        return statistics.mean(self.scores)


def load(path: str) -> dict[Cell, Outcome]:
    stored = {}
    for number, line in enumerate(pathlib.Path(path).read_text().splitlines() if os.path.exists(path) else [], 1):
        try:
            entry = json.loads(line)
            cell = Cell(*entry.pop("cell"))
            stored[cell] = Outcome(**entry)
        except (ValueError, KeyError, TypeError, AttributeError):
            study.fail(f"{path}:{number}: not the record of a cell")
    return stored


def save(path: str, stored: dict[Cell, Outcome]) -> None:
    partial = pathlib.Path(f"{path}.partial")
    partial.write_text("".join(json.dumps({"cell": cell, **dataclasses.asdict(stored[cell])}) + "\n" for cell in sorted(stored)))
    partial.replace(path)


def reaches(key: str, score: float, floor: float | None) -> bool:
    return floor is not None and (score <= floor if key == "test_loss" else score >= floor)


def find_difference(key: str, found: Outcome, expected: Outcome | None) -> str:
    """Why the cell fails; empty if it passes."""
    if not expected:
        return "nothing is stored for it"
    if found.describe() != expected.describe():
        return f"{found.describe()}, but expected: {expected.describe()}"
    if found.scores and not reaches(key, found.mean(), expected.floor):
        return f"{tolerances.show(key, found.mean())} is worse than the floor of {tolerances.show(key, expected.floor or 0)}"
    return ""


def derive_floor(key: str, cell: Cell, stored: dict[Cell, Outcome]) -> float:
    """The cell's mean, less a margin for the rounding of other CPUs.  The variance between seeds is the mean of all conditions.
    Without a warning the margin ends at the tolerance to one rank, unless that leaves less than MIN_MARGIN."""
    def merit(score: float) -> float:
        return -math.log(score) if key == "test_loss" else score

    variances = [statistics.pvariance(map(merit, outcome.scores)) for other, outcome in stored.items()
                 if other._replace(condition=cell.condition) == cell and outcome.scores]
    mean, margin = merit(stored[cell].mean()), DEVIATIONS * math.sqrt(statistics.mean(variances))
    if stored[cell].state == "trains":
        margin = min(margin, mean - merit(tolerances.limit(key, cell.method, cell.ranks, stored[cell.on_one_rank()].mean())))
    floor = mean - min(max(margin, MIN_MARGIN[key]), MAX_MARGIN[key])
    return round(math.exp(-floor) if key == "test_loss" else floor, 3)
