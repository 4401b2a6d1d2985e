"""parts.py TALLY [CHECK...]: folders of parts as Spark, pyarrow and table formats write them."""

import datetime
import decimal
import gzip
import importlib.util
import json
import subprocess
import sys
from pathlib import Path

import numpy as np
import pandas
import pyarrow as pa
import pyarrow.feather
import pyarrow.parquet as pq

PROGRAM = sys.argv[1]
rng = np.random.default_rng(0)


def run(*words, fails=False):
    done = subprocess.run([PROGRAM, *words], capture_output=True, text=True)
    assert 0 < done.returncode < 128 if fails else done.returncode == 0, (words, done.stderr)
    return done


def train(data, *words, label="label", fails=False):
    done = run("train", "--data", data, "--label", label, "--epochs", "1", "--validate", "0", "--threads", "1",
               "--model", "softmax", "--json", *words, fails=fails)
    return done.stderr if fails else json.loads(done.stdout)


def weights(*words, **options):
    return train(*words, **options)["final_weights_xxh3"]


def table(rows=40):
    a, b = rng.integers(-999, 999, (2, rows)) / 64
    return pandas.DataFrame({"a": a, "b": b, "label": np.arange(rows) % 2})


def write(path, frame, header=True):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    if ".csv" in path:
        frame.to_csv(path, index=False, header=header)
    elif ".json.gz" in path and frame.empty:
        Path(path).write_bytes(gzip.compress(b""))
    elif ".json" in path:
        frame.to_json(path, orient="records", lines=True)
    else:
        frame.to_parquet(path, index=False, row_group_size=16)
    return path


def check_partitions():
    values = {"__HIVE_DEFAULT_PARTITION__": None, "bus%2Fcar": "bus/car", "test": "test", "train": "train"}
    parts = [(mode, day, table()) for mode in values for day in (2, 10)]
    whole = write("whole.csv", pandas.concat([part.assign(mode=values[mode], day=day) for mode, day, part in parts]))
    for kind in "snappy.parquet", "csv", "json.gz", "bare.csv":
        folder = f"lr=1/{kind}"  # a folder above the named one is no column
        for mode, day, part in parts:
            write(f"{folder}/mode={mode}/day={day}/part-00000.{kind}", part, kind != "bare.csv")
        Path(folder, "mode=test/day=2/_SUCCESS").touch()
        assert weights(folder, label="3") == weights(whole), kind
        assert weights(folder, label="day") == weights(whole, label="day"), kind
    assert weights("csv:train=lr=1/csv/*/*/*") == weights(whole)


def check_splits():
    for folder, prefix in ("named", ""), ("keyed", "split="):
        for split in "train", "test":
            for day in "ab":
                write(f"{folder}/{prefix}{split}/day={day}/{day * 32}-0.csv", table())
        result = train(folder)
        assert result["samples"] == 80 and result["test_accuracy"] is not None, result


def check_leftovers():
    write("spark/_temporary/0/attempt_1/part-00000.parquet", table())
    assert "only uncommitted parts" in train("spark", fails=True)
    frame = table().assign(color=["red", "red", "blue", "blue"] * 10)
    wanted = weights(write("one.csv", frame))
    for folder, kind in ("spark", ".parquet"), ("hive", ""), ("plain", ".csv"), ("packed", ".json.gz"):
        for i, part in enumerate([frame[:0], frame[:24], frame[:0], frame[24:]]):
            write(f"{folder}/part-0000{i}{kind}", part)
        assert weights(folder) == wanted, folder


def check_logs():
    for name, log in {"Iceberg": "metadata/v1.metadata.json", "Hudi": ".hoodie/hoodie.properties",
                      "Spark stream": "_spark_metadata/0", "Delta": "_delta_log/damaged"}.items():
        folder = f"logs/{name[0]}/train"
        write(f"{folder}/data/day=1/0.parquet", table())
        write(f"{folder}/{log}", table())
        for path in f"logs/{name[0]}", folder, f"{folder}/data/day=1":
            assert name in train(path, fails=True), path


def check_delta():
    if not importlib.util.find_spec("deltalake"):
        return print("SKIPPED: reading a Delta table needs the package deltalake")
    import deltalake

    for rows in 100, 60:
        deltalake.write_deltalake("delta", table(rows).assign(town=["a b"] * 20 + ["c"] * (rows - 20)),
                                  mode="overwrite", partition_by=["town"])
    assert train("delta", label="town")["samples"] == 60
    assert train("delta/town=c")["samples"] == 40
    deltalake.write_deltalake("marked", table(), configuration={"delta.enableDeletionVectors": "true"})
    assert "deletionVectors" in train("marked", fails=True)


def check_delta_history():
    """A run keeps the files of its version through an append, a delete and a compaction."""
    if not importlib.util.find_spec("deltalake"):
        return print("SKIPPED: reading a Delta table needs the package deltalake")
    import deltalake

    deltalake.write_deltalake("log", table(100))
    common = ["train", "--data", "log", "--label", "label", "--model", "softmax", "--threads", "1", "--recipe", "manual", "--precision", "float",
              "--schedule", "constant", "--json"]
    wanted = json.loads(run(*common, "--steps", "6").stdout)["final_weights_xxh3"]
    run(*common, "--steps", "2", "--output", "logged")
    first = next(Path("log").glob("*.parquet"))
    deltalake.write_deltalake("log", table(60), mode="append")
    assert "ignores 1 new file" in run("train", "--resume", "logged", "--steps", "4").stderr
    deltalake.DeltaTable("log").delete("a > 0")
    deltalake.DeltaTable("log").optimize.compact()
    assert json.loads(run("train", "--resume", "logged", "--steps", "6", "--json").stdout)["final_weights_xxh3"] == wanted
    deltalake.DeltaTable("log").vacuum(0, dry_run=False, enforce_retention_duration=False)
    assert f"{first} is missing" in run("train", "--resume", "logged", "--steps", "8", fails=True).stderr


def check_extensions():
    for name in "de.parquet", "en.parquet.gzip", "es.parq", "fr.parquet.snappy":
        write(f"languages/train/{name}", table())
    assert train("languages")["samples"] == 160
    whole = Path("languages/train/de.parquet").read_bytes()
    for size in 3, len(whole) // 2:
        Path("languages/train/it.parquet").write_bytes(whole[:size])
        assert "it.parquet" in train("languages", fails=True), size


def check_vectors():
    frame = table()
    frame.loc[::3, "a"] = 0
    rows, wanted = frame[["a", "b"]].values.tolist(), weights(write("flat.csv", frame))
    spark = [dict(type=1, size=None, indices=None, values=row) if row[0]
             else dict(type=0, size=2, indices=[1], values=row[1:]) for row in rows]
    for vectors in spark, pa.array(rows, pa.list_(pa.float32(), 2)), rows:
        pq.write_table(pa.table({"v": vectors, "label": frame.label}), "v0.parquet")
        assert weights("v0.parquet") == wanted
    write("v1.parquet", pandas.DataFrame({"v": [[1.0, 2.0, 3.0]], "label": 1}))
    assert "a list of 3 values, expected 2" in train("csv:train=v?.parquet", fails=True)
    write("both.parquet", frame.assign(v=rows)[["v", "a", "b", "label"]])
    assert weights("both.parquet", "--data.ignore", "v") == wanted
    assert weights("both.parquet", label="4") == weights("both.parquet") != wanted


def check_types():
    """Predictions repeat each value, also from the second batch of a file."""
    values = [(-3, pa.int8()), (7, pa.uint64()), (0.5, pa.float32()), (True, None), ("é\n", pa.large_string()),
              ("x", pa.dictionary(pa.int8(), pa.string())), (datetime.date(2020, 1, 2), None), (None, None),
              (decimal.Decimal("1.50"), None), ([1, 2], None), ({"k": "v"}, None)]
    frame = table(16500)
    columns = {f"c{i}": pa.array([x, None, x] * 5500, kind) for i, (x, kind) in enumerate(values)}
    data = pa.table({**frame, **columns})
    pq.write_table(data, "types.parquet", row_group_size=700)
    pyarrow.feather.write_feather(data, "types.arrow")
    train(write("few.csv", table()), "--output", "few")
    wanted = json.loads(json.dumps(data.to_pylist(), default=str))
    for file in "types.parquet", "types.arrow":
        rows = map(json.loads, run("predict", "few", file, "--format", "jsonl").stdout.splitlines())
        assert [{key: row[key] for key in wanted[0]} for row in rows] == wanted, file


for name in sys.argv[2:] or [name[6:] for name in dir() if name.startswith("check_")]:
    globals()["check_" + name]()
