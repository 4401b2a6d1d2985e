"""Small programs that users of every release may have written, and what they observe.

Each function of PROGRAMS runs in an empty folder, and returns an object.  compare.py gives a meaning to these names:

    keys      a list that may grow: the paths and types of JSON values, and the names of metrics
    scores    numbers up to 1 that may rise, or fall by a tolerance

All other values must stay equal.  A recorded program is never changed; add another one.
"""

import csv
import io
import json
import math
import os
import random
import subprocess
from pathlib import Path

import numpy as np
import onnxruntime
import pandas

import tally

ROWS, TEST_ROWS = 1000, 600
SEED = int(os.environ.get("RELEASE_SEED", "1"))  # of the training; others show how far a score varies
OPTIONS = {"model": "mlp:hidden=32", "threads": 1, "seed": SEED, "quiet": True}
FLAGS = f"--model mlp:hidden=32 --threads 1 --seed {SEED}"
LEVELS = [3, 8, 1, 6, 0, 9, 4, 11, 2, 7, 10, 5]


# ---- data ----

def table(kind, count=ROWS + TEST_ROWS):
    """The column `value` is of that kind, and is needed to predict y."""
    r = random.Random(1)
    rows = []
    for i in range(count):
        level, x = r.randrange(len(LEVELS)), round(r.gauss(0, 1), 3)
        value, effect = KINDS[kind](level, r)
        rows.append({"id": i, "x": x, "value": value, "y": "yes" if effect + x > 0 else "no"})
    return pandas.DataFrame(rows)


def rising(level):
    return level - 5.5


def unordered(level):
    return rising(LEVELS[level])


KINDS = {
    "real": lambda level, r: (round(level + r.random() / 10, 3), rising(level)),
    "quantity": lambda level, r: (20 + 5 * level + r.randrange(5), rising(level)),
    "integer-codes": lambda level, r: (5 * level, unordered(level)),
    "padded-codes": lambda level, r: (f"0{2130 + level}", unordered(level)),
    "categories": lambda level, r: ("abcdefghijkl"[level], unordered(level)),
    "booleans": lambda level, r: (level > 5, 3 if level > 5 else -3),
    "many-categories": lambda level, r: (f"user{level}x{r.randrange(10)}", unordered(level)),
    "dates": lambda level, r: (f"2024-{level + 1:02}-{r.randrange(28) + 1:02}", rising(level)),
    "missing": lambda level, r: (None, 4) if level < 4 else (round(r.gauss(0, 1), 3), -2),
    "mostly-empty": lambda level, r: (round(r.gauss(0, 1), 3), 4) if level < 3 else (None, -2),
}


def quantities(label):
    """The test rows have none of the rare values, which training might lack."""
    r = random.Random(1)
    points = [(round(r.gauss(0, 1) if i < ROWS else r.uniform(-2, 2), 3), round(r.gauss(0, 1), 3))
              for i in range(ROWS + TEST_ROWS)]
    return pandas.DataFrame([{"a": a, "b": b, "y": label(a)} for a, b in points])


def write_split(frame, extension="csv"):
    for name, part in ("train", frame[:-TEST_ROWS]), ("test", frame[-TEST_ROWS:]):
        getattr(part, f"to_{extension}")(f"{name}.{extension}", index=False)
    return f"--data train.{extension} --test-data test.{extension}"


# ---- observations ----

def run(words):
    return subprocess.run([os.environ["TALLY"], *words.split()], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=300, check=True).stdout


def train(words):
    return json.loads(run(f"train {words} --quiet --json"))


def keys(value, path=""):
    if isinstance(value, dict):
        return {key for name, item in value.items() for key in keys(item, f"{path}.{name}")}
    if isinstance(value, list):
        return {path} | {key for item in value for key in keys(item, f"{path}[]")}
    kind = "number" if type(value) in (int, float) else type(value).__name__
    return {path} if value is None else {path, f"{path}: {kind}"}


def metric_names():
    """Without those that only a slow run logs."""
    names = {json.loads(line)["name"] for line in Path("run/metrics.jsonl").read_text().splitlines()}
    return {name for name in names if "/subset_" not in name}


def score(result, prefix="test_"):
    name = "r2" if result[f"{prefix}accuracy"] is None else "accuracy"
    return {"task": "regression" if name == "r2" else "classification", "scores": {"test": result[prefix + name]}}


def header(words):
    return next(csv.reader(io.StringIO(run(f"predict run {words}"))))


def interface(model):
    return {"inputs": model.columns, "input shape": list(model.input_shape), "output": model.output_name,
            "output shape": list(model.output_shape),
            "categorical inputs": [name for name, words in zip(model.columns, model.categories) if words]}


def export():
    run("export run -o model.onnx")
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession("model.onnx", options)
    return session, {side: [f"{tensor.name}: {tensor.type} {tensor.shape[1:]}" for tensor in tensors]
                     for side, tensors in (("inputs", session.get_inputs()), ("outputs", session.get_outputs()))}


def encode(column, text):
    """As the manual's client does."""
    if not text:
        return math.nan if "indicator" in column else column.get("empty", -1)
    if "date" in column:
        return pandas.Timestamp(text).timestamp() // 3600
    if "words" not in column:
        return float({"True": 1, "False": 0}.get(text, text))
    words = [str(word).removesuffix(".0") for word in column["words"]]
    return words.index(text) if text in words else -1


def client_scores(session):
    schema = json.loads(session.get_modelmeta().custom_metadata_map["schema"])
    used = [column for column in schema["columns"] if "ignored" not in column]
    with open("test.csv") as file:
        rows = list(csv.DictReader(file))
    x = np.array([[encode(column, row[column["name"]]) for column in used] for row in rows], np.float32)
    predicted = session.run(None, {"columns": x})[0].argmax(1)
    return {"client": float(np.mean([schema["label"]["words"][k] == row["y"] for k, row in zip(predicted, rows)]))}


def documents(result):
    """What the commands print for programs about the folder `run`."""
    evaluated = json.loads(run("eval run --json"))
    return {"train": {**score(result), "keys": keys(result) | metric_names()},
            "eval": {**score(evaluated, ""), "keys": keys(evaluated), "samples": evaluated["samples"]}}


# ---- programs ----

def column(kind):
    result = train(f"{write_split(table(kind))} --label y {FLAGS} --output run")
    session, tensors = export()
    return {**score(result), **interface(tally.load("run")), "predict": header("test.csv"),
            "onnx": {**tensors, "scores": client_scores(session)}}


def label(flag, function):
    result = train(f"{write_split(quantities(function))} {flag} y {FLAGS} --output run")
    first = json.loads(run("predict run test.csv --format jsonl").splitlines()[0])
    return {**documents(result), "predict": header("test.csv"), "predict as JSON": {"keys": keys(first)},
            "onnx": export()[1]}


def typed_table(extension, spell=str):
    """Numbers in a column of strings, beside a declared category and a timestamp."""
    frame = quantities(lambda a: 3 * a)
    frame = frame.assign(a=frame.a.map(spell), b=pandas.Categorical(frame.b > 0),
                         day=pandas.to_datetime(table("dates").value))
    if extension:
        result = train(f"{write_split(frame, extension)} --target y {FLAGS} --output run")
    else:
        result = tally.train(frame[:ROWS], target="y", test_data=frame[ROWS:], output="run", **OPTIONS).metrics
    return {**score(result), **interface(tally.load("run"))}


def small_table():
    return documents(train(f"{write_split(table('categories', 200 + TEST_ROWS))} --label y {FLAGS} --output run"))


def sparse_table():
    frame = table("real")
    for name, part in ("train", frame[:ROWS]), ("test", frame[ROWS:]):
        Path(f"{name}.svm").write_text("".join(f"{int(row.y == 'yes')} 1:{row.x} 2:{row.value - 5.5:.3f}\n"
                                               for row in part.itertuples()))
    result = train(f"--data train.svm --test-data test.svm {FLAGS} --output run")
    return {**score(result), "predict": header("test.svm --probabilities"), "onnx": export()[1]}


def grown_folder():
    frame = table("real")
    for name, part in ("train/a", frame[:ROWS]), ("test/a", frame[ROWS:-100]), ("test/b", frame[-100:]):
        if name == "test/b":
            train(f"--data parts --label y {FLAGS} --steps 20 --output run")
        Path("parts", name).parent.mkdir(parents=True, exist_ok=True)
        part.to_csv(f"parts/{name}.csv", index=False)
    return {"samples": json.loads(run("eval run --json"))["samples"]}


def graph(has_features):
    """Three communities, in which a node's own features say little."""
    r, count = random.Random(1), 1500
    edges = [(i, (i + 3 * r.randrange(count) + (r.random() < 0.05)) % count) for i in range(count) for _ in range(5)]
    features = [[round(r.gauss(k == i % 3, 1), 3) for k in range(3)] for i in range(count)]
    nodes = pandas.DataFrame({"id": range(count), "y": ["abc"[i % 3] for i in range(count)],
                              "split": [("train", "train", "valid", "test", "test")[i % 5] for i in range(count)]})
    if has_features:
        nodes[["f1", "f2", "f3"]] = features
    nodes.to_csv("nodes.csv", index=False)
    pandas.DataFrame(edges, columns=["source", "target"]).to_csv("edges.csv", index=False)
    result = train(f"--data nodes.csv --edges edges.csv --label y {FLAGS} --output run")
    return {**documents(result), "predict": header("nodes.csv"),
            "predict --data": header("--data graph:file=nodes.csv,edges=edges.csv,label=y --probabilities")}


def strategy(name):
    result = train(f"--data digits --strategy {name} --comm sim:ranks=3 {FLAGS} --output run")
    return {**documents(result), "predict": header("--data digits"), "onnx": export()[1]}


def resumed():
    command = f"--data digits {FLAGS} --epochs 2 --batch-size 32"
    train(f"{command} --steps 10 --output run")
    return {name: train(f"{flags} --resume run")["steps"] for name, flags in
            (("steps of the same command", f"{command} --steps 10"), ("steps without --steps", command),
             ("steps of more epochs", "--epochs 3"))}


def package(x, y):
    model = tally.train(x[:ROWS], y[:ROWS], test_data=(x[ROWS:], y[ROWS:]), **OPTIONS)
    return {**score(model.metrics), **interface(model), "type of labels": model.predict_labels(x[:2]).dtype.kind,
            "keys": keys(model.metrics) | {name for name in dir(model) if not name.startswith("_")}}


def package_on(frame, as_array=False):
    x = frame.drop(columns="y")
    return package(x.to_numpy(), frame.y.to_numpy()) if as_array else package(x, frame.y)


def size(a):
    return round(38 + 4 * a)


PROGRAMS = {
    **{f"column-{kind}": (column, kind) for kind in KINDS},
    "label-of-few-integers": (label, "--label", lambda a: round(a)),
    "label-of-sizes": (label, "--label", size),
    "label-of-counts": (label, "--label", lambda a: round(math.exp(5 + 0.6 * a))),
    "target": (label, "--target", size),
    "parquet": (typed_table, "parquet"),
    "parquet-digits": (typed_table, "parquet", lambda a: str(round(1000 + 200 * a))),
    "small-table": (small_table,),
    "sparse-table": (sparse_table,),
    "grown-folder": (grown_folder,),
    "graph": (graph, True),
    "graph-without-features": (graph, False),
    **{f"strategy-{name}": (strategy, name) for name in ("allreduce", "vote", "async", "pdadmm")},
    "resume": (resumed,),
    "python-names": (lambda: {"keys": set(tally.__all__)},),
    "python-typed-frame": (typed_table, None),
    "python-frame": (lambda: package_on(table("categories")),),
    "python-floats": (lambda: package_on(quantities(lambda a: 3 * a), as_array=True),),
    "python-sizes": (lambda: package_on(quantities(size), as_array=True),),
}
