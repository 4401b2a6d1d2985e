"""The learning curves in a run folder."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np

_SCORES = "train/loss", "validate/", "test/", "initial/"


def read(run: Path) -> dict[str, np.ndarray]:
    """A column for each metric without an index, and a row for each step that has a score.

    Other steps, such as most iterations of ADMM, would leave gaps across which a plot draws no line.
    """
    if not (path := run / "metrics.jsonl").is_file():
        return {}
    curves: dict[str, dict[int, float]] = {}
    with path.open("rb") as file:
        for line in file:
            try:
                entry = json.loads(line)
                name, step, value = str(entry["name"]), int(entry["step"]), float(entry["value"])
            except (ValueError, KeyError, TypeError):  # a run that is in progress or was killed may end within a line
                continue
            if not name.rpartition("/")[2].isdigit():
                curves.setdefault(name, {})[step] = value
    scores = [curve for name, curve in curves.items() if name.startswith(_SCORES)]
    steps = sorted(set().union(*(scores or curves.values())))
    return {"step": np.array(steps, np.int64),
            **{name: np.array([curve.get(step, np.nan) for step in steps]) for name, curve in curves.items()}}
