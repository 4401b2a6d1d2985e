"""optional_columns.py TALLY: parts that lack a column are read like one file with empty cells."""

import csv
import io
import json
import os
import random
import subprocess
import sys
from pathlib import Path

import deltalake
import pyarrow as pa
import pyarrow.feather
import pyarrow.parquet

os.environ["TALLY_CACHE"] = os.path.abspath("cache")
MPIEXEC = os.environ.pop("MPIEXEC", "mpiexec --oversubscribe").split()
rng = random.Random(1)


def make_rows(count, names):
    values = {"a": lambda: rng.randrange(999) / 8, "b": lambda: rng.randrange(99) / 4, "y": lambda: rng.choice("pq"),
              "c": lambda: rng.randrange(999) / 2, "d": lambda: rng.choice(["red", "green"])}
    return [{name: values[name]() for name in names} for _ in range(count)]


PARTS = [make_rows(1100, "aby"), make_rows(1700, "dcyba"), make_rows(3, "ay"), make_rows(900, "abycd")]
ROWS = [row for part in PARTS for row in part]


def write(path, rows, names=None):
    path = Path(path)
    path.parent.mkdir(exist_ok=True)
    if path.suffix == ".jsonl":
        path.write_text("".join(json.dumps(row) + "\n" for row in rows))
    elif path.suffix == ".csv":
        with path.open("w") as file:
            writer = csv.DictWriter(file, names or rows[0])
            writer.writeheader()
            writer.writerows(rows)
    elif path.suffix == ".parquet":
        pyarrow.parquet.write_table(pa.Table.from_pylist(rows), path)
    else:
        pyarrow.feather.write_feather(pa.Table.from_pylist(rows), path)


def tally(*words, code=0, launch=(), **environment):
    done = subprocess.run([*launch, sys.argv[1], *words], capture_output=True, text=True, timeout=120,
                          env={**os.environ, **environment})
    assert done.returncode == code, (words, done.stderr)
    return done


def train(data, *words, **how):
    return tally("train", "--data", data, "--label", "y", "--steps", "3", "--threads", "1", "--validate", "0",
                 "--model", "softmax", *words, **how)


def columns(run):
    schema = json.loads(next(Path(run).rglob("manifest.json")).read_text())["schema"]
    return [(c["name"], c.get("words"), "ignored" in c, round(c.get("from", 0), 3)) for c in schema["columns"]]


def predict(*data):
    rows = list(csv.DictReader(io.StringIO(tally("predict", "whole", *data).stdout)))
    return [row["probability"] for row in rows], set(rows[0])


def loss(data):
    return json.loads(tally("eval", "whole", "--test-data", data, "--json").stdout)["loss"]


write("whole.csv", ROWS, "dcyba")
write("late.jsonl", ROWS)
for i, part in enumerate(PARTS):
    for suffix in "csv", "jsonl", "parquet", "arrow":
        write(f"{suffix}_parts/part-{i}.{suffix}", part)
train("whole.csv", "--output", "whole")
expected, predicted, whole_loss = columns("whole"), predict("whole.csv"), loss("whole.csv")
assert [name for name, _, is_ignored, _ in expected if not is_ignored] == list("dcba"), expected
for data in "late.jsonl", "csv_parts", "jsonl_parts", "parquet_parts", "arrow_parts":
    train(data, "--output", f"{data}.run")
    assert columns(f"{data}.run") == expected, (data, columns(f"{data}.run"))
    assert predict(data) == predicted, data
    assert abs(loss(data) - whole_loss) < 1e-6, data

# In units, on several ranks, and after a resume.
for data in "late.jsonl", "csv_parts", "parquet_parts":
    large = {"TALLY_CACHE_MIN": "0", "TALLY_BLOCK_BYTES": "1024"}
    train(data, "--output", f"{data}.large", "--test-data", data + "/." * Path(data).is_dir(),
          launch=[*MPIEXEC, "-n", "2"], **large)
    tally("train", "--resume", f"{data}.large", "--steps", "5", **large)
    assert columns(f"{data}.large") == expected, (data, columns(f"{data}.large"))

deltalake.write_deltalake("delta", pa.Table.from_pylist(PARTS[0]))
deltalake.write_deltalake("delta", pa.Table.from_pylist(PARTS[1]), mode="append", schema_mode="merge")
assert "2800 rows" in train("delta", "--output", "delta.run").stderr
assert {name for name, _, is_ignored, _ in columns("delta.run") if not is_ignored} == set("abcd")

# A declared type holds although the first part lacks the column: these strings are no numbers.
write("typed/part-0.parquet", PARTS[2])
write("typed/part-1.parquet", [{**row, "code": f"0{i % 3}"} for i, row in enumerate(PARTS[0])])
assert "code (3 values" in train("typed").stderr

# An option may name a column that the first part lacks.
assert "c (listed in ignore)" in train("csv_parts", "--data.ignore", "c").stderr

# A column that no part has is reported, also with --quiet.
write("old/part-0.csv", PARTS[0])
write("old/part-1.csv", PARTS[2])
for data in "old", "jsonl_parts/part-0.jsonl":
    assert "warning: the input has no column d, c," in tally("predict", "whole", data, "--quiet").stderr
    assert "has no value for d, c," in tally("eval", "whole", "--test-data", data, "--json").stderr
assert "warning" not in tally("predict", "whole", "late.jsonl").stderr

# A single CSV file may lack only the columns that had missing values in training.
assert "warning: the input has no column d, c," in tally("predict", "whole", "old/part-0.csv").stderr
write("no_a.csv", make_rows(3, "bcd"))
assert "there is no column a" in tally("predict", "whole", "no_a.csv", code=4).stderr

# A stray file is refused, wherever it sorts and whether or not it has the label.
for suffix in "csv", "jsonl":
    for name, row in ("a", {"u": 1, "v": 2, "y": "p"}), ("z", {"u": 1, "v": 2}), ("a", {"u": 1, "v": 2}):
        stray = Path(f"{suffix}_parts/{name}.{suffix}")
        write(stray, [row] * 3)
        assert stray.name in train(f"{suffix}_parts", code=4).stderr
        assert stray.name in tally("predict", "whole", f"{suffix}_parts", code=4).stderr
        stray.unlink()
