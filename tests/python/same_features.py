"""same_features.py [FIRST_SEED [TABLES]]: a random typed table gives the same features in every format.

pandas, pyarrow and the standard library write each table.  The models of all forms must have the same columns and
the same weights, and one of them must encode each form to the same values.
"""

import ctypes
import datetime
import json
import os
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow.feather

import tally
from tally._library import LIBRARY

Random = np.random.Generator


def numbers(rng: Random, *shape: int) -> Any:
    """They have few digits, which every writer keeps."""
    return (rng.normal(size=shape) * 10.0 ** rng.integers(-1, 4)).round(3)


def not_finite(rng: Random, n: int) -> Any:
    return np.where(rng.random(n) < 0.2, rng.choice([np.nan, np.inf, -np.inf], n), numbers(rng, n))


def words(rng: Random, n: int) -> Any:
    return rng.choice(["red", "dark, blue", "it's", 'a "b"', "é", "{x", "a\\b"], n).tolist()


def tags(rng: Random, n: int) -> Any:
    lists = [["red"], ["red", "it's"], ['a "b"', "é", "dark, blue"], []]
    return [(list if i % 2 else np.array)(lists[i]) for i in rng.integers(0, len(lists), n)]


def times(rng: Random, n: int) -> Any:
    step = rng.choice([250, 1000, 60000, 21600000])
    return [(datetime.datetime.min + datetime.timedelta(milliseconds=int(t // step * step))).time()
            for t in rng.integers(0, 86400000, n)]


def durations(rng: Random, n: int) -> Any:
    unit, low = str(rng.choice(["ms", "s", "min", "D"])), rng.choice([0, -900])
    return pd.to_timedelta(rng.integers(low, 9000, n), unit)


def vectors(rng: Random, n: int) -> Any:
    x = numbers(rng, n, rng.choice([1, 3, 12]))  # NumPy wraps the longest
    x[rng.random(x.shape) < rng.choice([0, 0.05])] = np.nan
    return [x.tolist(), list(x), [list(row) for row in x]][rng.integers(3)]


def objects(rng: Random, n: int) -> Any:
    fields = zip(numbers(rng, n).tolist(), words(rng, n), numbers(rng, n, 2).tolist(), (rng.random(n) < 0.5).tolist())
    return [{"size": x if on else None, "color": word, "at": {"v": v, "on": on}} for x, word, v, on in fields]


KINDS: dict[str, Callable[[Random, int], Any]] = {
    "real": numbers, "not_finite": not_finite, "word": words, "time": times, "duration": durations,
    "vector": vectors, "object": objects, "tags": tags,
    "integer": lambda rng, n: rng.integers(-50, 50, n),
    "integers": lambda rng, n: rng.integers(0, 99, (n, 2)).tolist(),
    "boolean": lambda rng, n: rng.random(n) < 0.4,
    "date": lambda rng, n: pd.Timestamp("2024-01-01") + pd.to_timedelta(rng.integers(0, 9000, n), "h")}


def make_table(rng: Random) -> pd.DataFrame:
    n, columns = int(rng.choice([60, 300, 1200])), {}
    for kind in rng.permutation(list(KINDS))[:rng.integers(7, len(KINDS) + 1)]:
        column = pd.Series(KINDS[kind](rng, n))
        columns[str(kind)] = column.where(rng.random(n) >= rng.choice([0, 0.2]), None)
    frame = pd.DataFrame(columns).infer_objects()
    frame.insert(int(rng.integers(len(columns))), "y", rng.choice(["p", "q"], n))
    return frame


def as_json(value: Any) -> Any:
    if value is pd.NaT or isinstance(value, np.ndarray):
        return None if value is pd.NaT else value.tolist()
    return str(value.to_pytimedelta() if isinstance(value, pd.Timedelta) else value)


def write(frame: pd.DataFrame, rng: Random) -> list[str]:
    frame.to_csv("t.csv", index=False)
    frame.to_csv("t.tsv", index=False, sep="\t")
    frame.to_json("pandas.jsonl", orient="records", lines=True, date_format="iso")
    Path("json.jsonl").write_text("".join(json.dumps(row, default=as_json) + "\n" for row in frame.to_dict("records")))
    if rng.random() < 0.75:
        frame.to_parquet(typed := "t.parquet")
    else:
        pyarrow.feather.write_feather(frame, typed := "t.feather")
    return ["t.csv", "t.tsv", "pandas.jsonl", "json.jsonl", typed]


def encode_file(model: tally.Model, path: str, shape: tuple[int, ...]) -> Any:
    x = np.empty(shape)
    LIBRARY.tally_inference_read_table(model._handle, path.encode(), x.ctypes.data, ctypes.c_size_t(len(x)))
    return x


def check(seed: int) -> None:
    rng = np.random.default_rng(seed)
    frame = make_table(rng)
    paths = write(frame, rng)
    models = {name: tally.train(frame if name == "frame" else name, "y", steps=5, threads=1, quiet=True,
                                model="softmax") for name in ["frame", *paths]}
    first = models["frame"]
    assert {name.replace("[", ".").partition(".")[0] for name in first.columns} == set(frame) - {"y"}, first.columns
    for name, model in models.items():
        assert model.columns == first.columns, (name, model.columns, first.columns)
        np.testing.assert_array_equal(model.predict(frame), first.predict(frame), name)
    model = models[str(rng.choice(list(models)))]
    wanted = model._encode_table(frame)
    np.testing.assert_array_equal(model._encode_table(pd.read_csv("t.csv")), wanted, "strings")
    for path in paths:
        np.testing.assert_array_equal(encode_file(model, path, wanted.shape), wanted, path)


def main(first: int = 0, tables: int = 3) -> None:
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["TALLY_CACHE"] = os.path.abspath("cache")
        for seed in range(first, first + tables):
            print("seed", seed, flush=True)
            check(seed)


main(*map(int, sys.argv[1:]))
