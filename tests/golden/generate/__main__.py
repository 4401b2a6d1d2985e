"""python tests/golden/generate [--write]: recomputes the reference values, in float64 with NumPy and PyTorch.

A file holds its own inputs: hyperparameters, starting points and random draws.  Without --write, the results are
compared with the stored ones.  Nothing here uses Tally.
"""

import json
import sys
from pathlib import Path

import admm
import constraints
import estimators
import exchanges
import games
import layers
import numpy as np
import optimizers
import others
import slow_links

GOLDEN = Path(__file__).resolve().parents[1]
WRITE = sys.argv[1:] == ["--write"]
TOLERANCE = 1e-8  # finite differences amplify rounding
GENERATORS = {name: function
              for module in (constraints, estimators, exchanges, games, layers, optimizers, others, slow_links)
              for name, function in module.GENERATORS.items()}


def with_arrays(value):
    if isinstance(value, dict):
        return {key: item if key == "hyper" else with_arrays(item) for key, item in value.items()}
    return np.array(value) if isinstance(value, list) else value


def update(stored, results, where):
    """Replaces the stored results, and returns the names of those that differ."""
    different = []
    for key, value in results.items():
        if isinstance(value, dict):
            different += update(stored.setdefault(key, {}), value, f"{where}.{key}")
            continue
        value, old = np.asarray(value), np.asarray(stored.get(key, np.nan))
        if value.shape != old.shape or not np.allclose(value, old, TOLERANCE, TOLERANCE):
            different.append(f"{where}.{key}")
        stored[key] = value.tolist()
    return different


def generate_cases(path):
    cases, different = json.loads(path.read_text()), []
    for name, case in cases.items():
        different += update(case, GENERATORS[path.stem](with_arrays(case)), f"{path.stem}.{name}")
    if WRITE:
        lines = [f'"{name}":{json.dumps(case, separators=(",", ":"))}' for name, case in cases.items()]
        path.write_text("{\n" + ",\n".join(lines) + "\n}\n")
    return different


def generate_admm(path):
    arrays = admm.read(path)
    different = update(arrays, admm.GENERATORS[path.stem](admm.read(path)), f"admm/{path.stem}")
    if WRITE:
        admm.write(path, arrays)
    return different


def main():
    cases = [path for path in GOLDEN.glob("*/*.json") if path.parent.name != "lm" and path.stem != "problems"]
    texts = [path for path in GOLDEN.glob("admm/*.txt") if path.stem != "inputs"]
    different = sum([*map(generate_cases, sorted(cases)), *map(generate_admm, sorted(texts))], [])
    print(*different, f"{len(different)} results differ in {len(cases + texts)} files", sep="\n")
    return 1 if different and not WRITE else 0


sys.exit(main())
