"""typed_columns.py TALLY [CHECK...]: declared types mean the same in every container."""

import datetime
import decimal
import io
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import warnings
from pathlib import Path

import deltalake
import numpy as np
import onnxruntime
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq

import tally
from tally import _columns

ROOT = Path(__file__).resolve().parents[2]
QUICK = {"steps": 30, "threads": 1, "quiet": True, "model": "softmax"}
os.environ["TALLY_CACHE"] = os.path.abspath("cache")
warnings.simplefilter("error", UserWarning)


def run(*words):
    done = subprocess.run([sys.argv[1], *map(str, words)], capture_output=True, text=True)
    assert done.returncode == 0, (words, done.stderr)
    return done


def predict_file(model, path):
    """The output of `tally predict` as text, the probabilities of class 1, and its warnings."""
    done = run("predict", model.path, path, "--probabilities", "--quiet")
    table = pd.read_csv(io.StringIO(done.stdout), dtype=str, keep_default_na=False)
    return table, table["p_1"].astype(float), done.stderr


def columns_of(model):
    schema = json.loads(Path(model.path, "manifest.json").read_text())["schema"]
    return {c["name"]: c for c in schema["columns"] if "ignored" not in c}


def warning_of(function, *arguments):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        result = function(*arguments)
    return result, " ".join(str(w.message) for w in caught)


def all_types(rng, n=2400):
    """Most columns are null in the first 1,100 rows."""
    pick, seconds, late = rng.integers(0, 3, n), rng.integers(0, 400 * 86400, n), np.arange(n) < 1100
    cents = [decimal.Decimal(int(c)).scaleb(-2) for c in rng.integers(-9999, 9999, n)]
    return pa.table({
        "x": rng.normal(size=n).astype("f4"),
        "zoned": pa.array((seconds + 1700000000) * 10 ** 9 + 7, pa.timestamp("ns", "Europe/Berlin"), mask=late),
        "naive": pa.array(seconds[::-1] * 1000 - 10 ** 10, pa.timestamp("ms")),
        "day": pa.array((seconds // 86400).astype("i4"), pa.date32(), mask=late),
        "time": pa.array(seconds % 86400 * 10 ** 6 + 250000, pa.time64("us")),
        "wait": pa.array((seconds - 10 ** 6) * 1000 + 500, pa.duration("ms"), mask=late),
        "price": pa.array(cents, pa.decimal128(10, 2), mask=late),
        "flag": pa.array(pick > 0, mask=late),
        "code": pa.array(np.array(["250", "401", "007"])[pick], mask=late),
        "region": np.array(["NA", "EU", "é"])[rng.integers(0, 3, n)],
        "raw": pa.array([(b"DE", b"FR", b"\0\xff")[i] for i in pick], pa.binary(2)),
        "level": pa.array(10 * rng.integers(0, 3, n)).dictionary_encode(),
        "color": pa.DictionaryArray.from_arrays(pick.astype("i4"), pa.array(["red", "green", "blue"])),
        "shop_id": pa.array(2 ** 60 + pick, mask=pick == 2),
        "hash_id": pa.array(np.uint64(2 ** 63) + pick.astype("u8"), mask=pick == 0),
        "y": (pick + (rng.random(n) < 0.2)) % 2})


def check_containers(rng):
    table = all_types(rng)
    nullable = {pa.int64(): pd.Int64Dtype(), pa.uint64(): pd.UInt64Dtype(), pa.bool_(): pd.BooleanDtype()}
    frame = table.to_pandas(types_mapper=nullable.get)
    level = pl.Series(table["level"].cast(pa.int64())).cast(pl.String).cast(pl.Categorical)
    frames = {"arrow": pa.concat_tables([table[:1001], table[1001:]]), "pandas": frame,
              "pandas on arrow": table.to_pandas(types_mapper=pd.ArrowDtype),
              "polars": pl.from_arrow(table).with_columns(level=level)}
    pq.write_table(table, "t.parquet", row_group_size=700)
    frames["polars"].write_ipc("t.arrow")  # with dictionaries of string views
    models = {name: tally.train(x, "y", **QUICK) for name, x in {**frames, "t.parquet": "t.parquet",
                                                                 "t.arrow": "t.arrow"}.items()}
    model = models["t.parquet"]
    columns, wanted = columns_of(model), model.predict(table)
    assert list(columns) == table.column_names[:-1], columns
    assert [name for name, c in columns.items() if "date" in c] == ["zoned", "naive", "day"]
    assert columns["zoned"]["date"]["zone"] == "Europe/Berlin" and columns["zoned"]["date"]["hour"]
    assert {name: c for name, c in zip(model.columns, model.categories) if c} == {
        "flag": ["false", "true"], "code": ["250", "401", "007"], "region": ["EU", "NA", "é"],
        "raw": ["00ff", "DE", "FR"], "level": ["0", "10", "20"], "color": ["blue", "green", "red"],
        "shop_id": [str(2 ** 60), str(2 ** 60 + 1)], "hash_id": [str(2 ** 63 + 1), str(2 ** 63 + 2)]}, model.categories
    assert abs(columns["wait"]["empty"] - frame.wait.dt.total_seconds().mean()) < 10
    for name, other in models.items():
        assert other.columns == model.columns, (name, other.columns)
        np.testing.assert_allclose(other.predict(table), wanted, atol=1e-5, err_msg=name)
    objects = {name: [None if pd.isna(cell) else cell for cell in frame[name]] for name in frame}
    for name, x in {**frames, "objects": objects}.items():
        np.testing.assert_allclose(model.predict(x), wanted, atol=1e-6, err_msg=name)
    frame.assign(raw=frame.raw.map({b"DE": "DE", b"FR": "FR", b"\0\xff": "00ff"})).to_csv("t.csv", index=False)
    for path in "t.csv", "t.arrow", "t.parquet":
        shown, p, said = predict_file(model, path)
        np.testing.assert_allclose(p, wanted[:, 1], atol=1e-5, err_msg=path)
        assert not said, said
    for name in "zoned", "naive", "day", "time", "price", "shop_id", "hash_id":
        assert list(shown[name]) == ["" if cell is None else str(cell) for cell in objects[name]], name
    assert shown.wait.iloc[-1] == str(frame.wait.iloc[-1].to_pytimedelta())
    assert model.predict(table[:0]).shape == (0, 2)
    part = table.select(["x", "day", "price", "code", "y"])
    deltalake.write_deltalake("delta", part)
    assert columns_of(tally.train("delta", "y", **QUICK)) == {name: columns[name] for name in part.column_names[:-1]}


def check_time_zones(rng):
    hours = np.sort(rng.integers(0, 300 * 24, 4000))  # the first 1,000 rows are in winter
    when = pd.Series(pd.Timestamp("2024-01-01 00:40", tz="Europe/Berlin") + pd.to_timedelta(hours, "h"))
    frame = pd.DataFrame({"when": when, "y": (when.dt.hour % 2).astype(int)})
    options = {**QUICK, "steps": 300}
    model = tally.train(frame, "y", **options)
    wanted = model.predict(frame)
    assert (wanted.argmax(1) == frame.y).all()
    for zone in "UTC", "Asia/Kolkata", datetime.timezone(-datetime.timedelta(hours=3, minutes=30)):
        moved = frame.assign(when=when.dt.tz_convert(zone))
        for x in moved, pa.table(moved), moved.astype({"when": str}), moved.astype({"when": object}):
            np.testing.assert_array_equal(model.predict(x), wanted)
    moved.to_csv("moved.csv", index=False)
    np.testing.assert_allclose(predict_file(model, "moved.csv")[1], wanted[:, 1], atol=1e-5)
    assert columns_of(tally.train(frame, "y", ranks=2, **QUICK)) == columns_of(model)

    naive = frame.assign(when=when.dt.tz_localize(None))
    p, said = warning_of(model.predict, naive)
    assert "without a time zone" in said and "Europe/Berlin" in said and (p == wanted).all(), said
    naive.to_csv("naive.csv", index=False)
    assert "warning: column when has times without a time zone" in predict_file(model, "naive.csv")[2]
    assert "naive.csv: column when has times without" in run("eval", model.path, "--test-data", "naive.csv").stderr
    p, said = warning_of(tally.train(naive, "y", **options).predict, frame)
    assert "with a time zone" in said and (p == wanted).all(), said

    # Text has only offsets.
    frame.to_csv("berlin.csv", index=False)
    model = tally.train("berlin.csv", "y", **options)
    assert columns_of(model)["when"]["date"]["offsets"] == [3600, 7200]
    np.testing.assert_array_equal(model.predict(frame), wanted)
    assert "UTC offset" in warning_of(model.predict, moved)[1]
    model = tally.train("moved.csv", "y", **QUICK)
    np.testing.assert_array_equal(model.predict(frame), model.predict(moved))


def check_frames(rng):
    frame = pd.DataFrame({"a": rng.normal(size=300).round(), "on": rng.random(300) < 0.5, "b": rng.normal(size=300)})
    y = frame.on.to_numpy() * 1
    model = tally.train(frame, y, data__words=[1], data__missing="-999.0", **QUICK)
    assert [bool(c) for c in model.categories] == [True, True, False]
    for numbers in frame.on * 1, frame.on * 1.0:
        np.testing.assert_array_equal(model.predict(frame.assign(on=numbers)), model.predict(frame))
    np.testing.assert_array_equal(model.predict(frame.assign(b=frame.on)), model.predict(frame.assign(b=y)))
    np.testing.assert_array_equal(model.predict(frame.assign(b=-999.0)), model.predict(frame.assign(b=None)))
    model = tally.train(frame[["b"]].to_numpy(), y, data__missing="-999.0", **QUICK)
    np.testing.assert_array_equal(model.predict(np.array([[-999.0]])), model.predict(np.array([[np.nan]])))
    assert tally.train(frame[["b", "on", "a"]], "on", data__ignore=[3], **QUICK).columns == ["b"]
    np.testing.assert_array_equal(model.predict(np.array([[np.inf]])), model.predict(np.array([[np.nan]])))
    frame.loc[7, "b"] = 1e300
    with np.testing.assert_raises_regex(tally.TallyError, r'^X: row 7: "1e\+300" is not a number, but column b'):
        tally.train(frame, y, **QUICK)


def check_other_types(rng):
    pick = rng.integers(0, 3, 300)
    table = pa.table({"uuid": pa.array([bytes([i] * 16) for i in pick.tolist()], pa.uuid()),
                      "tags": [["a", str(i)] for i in pick], "point": [{"x": f"p{i}"} for i in pick],
                      "view": pa.array([f"v{i}" for i in pick], pa.string_view()), "y": pick % 2})
    pq.write_table(table, "other.parquet")
    model = tally.train("other.parquet", "y", **QUICK)
    assert list(map(len, model.categories)) == [3] * 4
    for x in table, pl.from_arrow(table), table.to_pandas():
        np.testing.assert_allclose(model.predict(x)[:, 1], predict_file(model, "other.parquet")[1], atol=1e-5)
    frame = pd.DataFrame({"bin": pd.cut(pick, 3), "quarter": pd.period_range("2024", periods=3, freq="Q")[pick]})
    model = tally.train(frame, pick % 2, **QUICK)
    np.testing.assert_array_equal(model.predict(pa.table(frame)), model.predict(frame))


def check_float_categories(rng):
    codes = rng.integers(-1, 3, 200)
    frame = pd.DataFrame({"dose": pd.Categorical.from_codes(codes, np.float32([0.1, 0.2, 0.7]))})
    model = tally.train(frame, codes % 2, **QUICK)
    assert model.categories == [["0.1", "0.2", "0.7"]], model.categories
    np.testing.assert_array_equal(model.predict(pa.table(frame)), model.predict(frame))


def check_vectors(rng):
    x, pick, is_null = rng.normal(size=(300, 2)), rng.integers(0, 3, 300), np.arange(300) % 9 == 0
    table = pa.table({"v": pa.array(x.tolist(), mask=is_null), "y": (x[:, 1] > 0) * 1,
                      "fixed": pa.array(rng.integers(0, 99, (300, 2)).tolist(), pa.list_(pa.int32(), 2)),
                      "map": pa.array([{"a": i} for i in pick.tolist()], pa.map_(pa.string(), pa.int64()))})
    pq.write_table(table, "vectors.parquet")
    model = tally.train("vectors.parquet", "y", **QUICK)
    assert model.columns == ["v[0]", "v[1]", "fixed[0]", "fixed[1]", "map.a"]
    wanted = predict_file(model, "vectors.parquet")[1]
    other = tally.train(table, "y", test_data=table[:50], output="vectors", **QUICK)
    assert columns_of(other) == columns_of(model)
    assert tally.train(table, "y", test_data=table[:50], resume="vectors", steps=40, quiet=True).step == 40
    frame = table.to_pandas(maps_as_pydicts="strict")
    for given in table, frame, frame[:1], pl.from_arrow(table).with_columns(map=pl.Series(frame["map"].tolist())):
        np.testing.assert_allclose(model.predict(given)[:, 1], wanted[:len(given)], atol=1e-5)
    for width in 1, 3:
        with np.testing.assert_raises_regex(ValueError, "lists of 2"):
            model.predict(frame.assign(v=[[0.5] * width] * 300))
    assert tally.train(table, "y", data__ignore=["v", "map"], **QUICK).columns == ["fixed[0]", "fixed[1]"]
    assert tally.train(table, "y", data__ignore=[3], **QUICK).columns == ["v[0]", "v[1]", "map.a"]


def check_kinds_and_missing_values(rng):
    pick = rng.integers(0, 3, 1500)
    codes = [f"{code / 100:.2f}" for code in rng.integers(0, 90000, 1000)] + ["250.01"] * 499 + ["V58.61"]
    frame = pd.DataFrame({"code": codes, "wait": pd.to_timedelta(pick, "h"), "x": np.where(pick, pick / 4, np.nan)})
    model = tally.train(frame, pick % 2, **QUICK)
    assert "from" not in columns_of(model).get("code", {}) and "from" in columns_of(model)["wait"]
    os.mkdir("parts")
    frame.assign(y=pick % 2)[:100].drop(columns="wait").to_parquet("parts/0.parquet")
    frame.assign(y=pick % 2)[100:].to_parquet("parts/1.parquet")
    assert "from" in columns_of(tally.train("parts", "y", **QUICK))["wait"]
    frame = frame[-9:-1]
    wanted = model.predict(frame.assign(x=np.nan))
    for x in np.ma.masked_array(np.ones(8), True), [decimal.Decimal("NaN")] * 8:
        np.testing.assert_array_equal(model.predict({**frame, "x": x}), wanted)
    p, said = warning_of(model.predict, frame.drop(columns="x"))
    assert "lack the columns ['x']" in said and (p == wanted).all(), said


def check_numbers_in_strings(rng):
    """They train the model of the same table in CSV, unless one is a word or has a leading zero."""
    area, late = rng.integers(30, 900, 1500), np.arange(1500) >= 1100
    frame = pd.DataFrame({"area": area.astype(str), "rate": (area % 8 / 4).astype(str), "y": (area > 400) * 1,
                          "late": np.where(late, area.astype(str), None),
                          "comma": [f"{x % 7},5" if x % 50 else " " for x in area]})
    frame.to_csv("strings.csv", index=False)
    frame.to_parquet("strings.parquet")
    wanted = tally.train("strings.csv", "y", **QUICK).predict(frame)
    for data in frame, "strings.parquet":
        model = tally.train(data, "y", **QUICK)
        assert model.categories == [[]] * 4
        np.testing.assert_allclose(model.predict(frame), wanted, atol=1e-5)
    p, said = warning_of(model.predict, frame.assign(area="V58"))
    assert "V58" in said and (p == model.predict(frame.assign(area=None))).all(), said
    codes = {"month": np.where(late, "07", "11"), "word": np.where(late & (area < 40), "V5", (area % 3).astype(str))}
    assert all(tally.train(codes, frame.y, **QUICK).categories)
    frame.assign(area=frame.area.mask(late & (area < 40), "unknown")).to_parquet("strings.parquet")
    words = "train", "--data", "strings.parquet", "--label", "y", "--steps", 1
    assert "--data.missing unknown" in run(*words, "--quiet").stderr
    assert "4 features: area rate" in run(*words, "--data.missing", "unknown").stderr


def check_onnx_words(rng):
    """Programs look up the text of a cell or, as those of release 0.7 had to, its number."""
    frame = pd.DataFrame({"x": 50 * rng.normal(size=300), "shop": 7 * rng.integers(0, 5, 300)})
    frame["flag"] = rng.choice(["a", "b", "", "", "", ""], 300)
    model = tally.train(frame, frame.shop % 2, data__words="shop", **QUICK)
    model.export("words.onnx")
    session = onnxruntime.InferenceSession("words.onnx")
    columns = json.loads(session.get_modelmeta().custom_metadata_map["schema"])["columns"]
    words, flags = columns[1]["words"], list(map(columns[2]["words"].index, frame.flag))
    for kind in int, str:
        x = np.array([frame.x, [words.index(kind(shop)) for shop in frame.shop], flags], "float32").T
        np.testing.assert_allclose(session.run(None, {"columns": x})[0], model.predict(frame), atol=1e-5)


def check_onnx_recipes(rng):
    n = 40000
    when = pd.Series(pd.Timestamp("2024-01-01", tz="Europe/Berlin") + pd.to_timedelta(rng.integers(0, 9000, n), "h"))
    user = np.where(rng.random(n) < 0.3, rng.integers(0, 200, n), rng.integers(0, 19000, n) + 2 ** 40)
    user[:19000] = np.arange(19000) + 2 ** 40
    frame = pd.DataFrame({"shop_id": rng.integers(0, 20, n), "user_id": user, "item_id": rng.integers(0, 300, n),
                          "when": when, "day": when.dt.date, "x": rng.normal(size=n), "y": rng.integers(0, 2, n)})
    frame = frame.astype({name: "Int64" for name in ("shop_id", "user_id", "item_id")})
    frame = pd.concat([frame, frame[:9000]]).sample(frac=1, random_state=0).reset_index(drop=True)
    for name in frame.columns[:-1]:
        frame.loc[rng.random(len(frame)) < 0.15, name] = None
    page = (ROOT / "docs/export.md").read_text()
    recipe, = (code for code in re.findall(r"```python\n(.*?)```", page, re.S) if '"columns"' in code)
    for i, columns in enumerate([list(frame), ["shop_id", "x", "y"]]):
        shutil.rmtree("runs", ignore_errors=True)
        model = tally.train(frame[columns], "y", output="runs/a", data__embed=True,
                            data__words=[name for name in columns if name.endswith("_id")], **QUICK)
        assert i or columns_of(model)["user_id"]["buckets"] > 1
        model.export("model.onnx")
        new = frame[:300].assign(when=frame.when.dt.tz_convert("Asia/Tokyo"))
        new.loc[0, ["shop_id", "item_id"]] = 777
        new.to_csv("new.csv", index=False)
        wanted = predict_file(model, "new.csv")[1]
        names = {"frame": new}
        warning_of(exec, recipe, names)
        np.testing.assert_allclose(names["probabilities"][:, 1], wanted, atol=1e-5)
        example = ROOT / "docs/example/onnx_table.py"
        printed = subprocess.check_output([sys.executable, example, "model.onnx", "new.csv"])
        np.testing.assert_allclose(np.loadtxt(io.BytesIO(printed), delimiter=",")[:, 1], wanted, atol=1e-5)


def check_stored_runs(_):
    """Release 0.7 has written these runs, with stored_tables/write.py."""
    stored = Path(shutil.copytree(ROOT / "tests/python/stored_tables", "stored"))
    os.chdir(stored)
    recorded = json.loads(Path("recorded.json").read_text())
    table = pq.read_table("table.parquet")
    for name in "parquet", "units", "frame":
        given = (table.to_pandas(), "y") if name == "frame" else ()
        model = tally.load(name)
        before = columns_of(model)
        p = model.predict(given[0])[:, 1] if given else predict_file(model, "table.parquet")[1]
        np.testing.assert_allclose(p[:40], recorded[name]["p"], atol=1e-6, err_msg=name)
        resumed = tally.train(*given, resume=name, steps=40, quiet=True)
        assert columns_of(resumed) == before
        np.testing.assert_allclose(resumed.metrics["validate_loss"], recorded[name]["resumed_loss"], 1e-4, err_msg=name)
    model = tally.train("table.parquet", "y", **QUICK)
    np.testing.assert_allclose(predict_file(model, "format-1.columns")[1], model.predict(table[:40])[:, 1], atol=1e-5)
    os.chdir("..")


def check_single_rows(rng):
    """One row gives the values, warnings and errors of a table that has it twice, whatever was predicted before."""
    n, now = 200, pd.Timestamp("2024-03-04 05:06:07.123456789")
    days = pd.Timestamp("2024-01-01") + pd.to_timedelta(rng.integers(0, 9000, n), "h")
    frame = pd.DataFrame({"y": rng.integers(0, 2, n), "x": rng.normal(size=n), "word": rng.choice(["NA", "é"], n),
                          "level": pd.Categorical(rng.choice([0.1, 2], n)), "text": days.strftime("%d/%m/%Y"),
                          "share": rng.choice(["1,5%", "20,25%", "3%"], n), "flag": rng.random(n) < 0.5,
                          "zoned": days.tz_localize("UTC").tz_convert("Europe/Berlin")})
    model = tally.train(frame, "y", data__missing="0.3+1900-01-01", **QUICK)

    def outcome(table):
        try:
            x, warning = warning_of(model._encode_table, table)
        except (TypeError, tally.TallyError) as error:
            return repr(error)
        return str(x[0].tolist()), warning.replace("has 2 values", "has 1 value")

    row = {**frame[:1].to_dict("list"), "level": [2], "zoned": [days[0].to_pydatetime()]}
    base = frame[:1].assign(level=2, zoned=days[:1])
    assert _columns.pack_row(row, model.columns) and _columns.pack_row(base, model.columns)
    cells = [0.1, 0.3, 2, 2 ** 63, 1e300, np.inf, np.nan, None, pd.NA, pd.NaT, True, np.float32(0.1), "NA", "é", "",
             "1.5", "1,5", "13/01/2024", "01/13/2024", "03/04/2024", b"NA", now.date(), now]
    columns = [pd.Series([x], dtype=t) for x in (0.1, 0.3, None) for t in ("f4", "f8", "float[pyarrow]", "O")]
    columns += [pd.Series([x], dtype=t) for x in (1, None) for t in ("Int64", "boolean", "string", "m8[s]", "M8[s]")]
    columns += [pd.Series([x]) for x in (now, pd.Timestamp("1900-01-01"), now.tz_localize("Asia/Tokyo"), "é", True)]
    columns += [column.astype("category") for column in columns[:2] + columns[-5:]]
    for name in model.columns:
        for cell in cells:
            one = {**row, name: [cell]}
            wanted = outcome({key: 2 * column for key, column in one.items()})
            assert outcome(one) == wanted == outcome([{key: x for key, (x,) in one.items()}]), (name, cell)
        for column in columns:
            one = base.assign(**{name: column}).iloc[:, ::-1]
            assert outcome(one) == outcome(one.iloc[[0, 0]]), (name, column)
    day_first, month_first = ({**row, "text": [text]} for text in ("13/01/2024", "01/13/2024"))
    assert outcome(day_first) == outcome(month_first) == outcome({**row, "text": ["2024-01-13"]})
    records = frame[:2].to_dict("records")
    del records[0]["x"]
    np.testing.assert_array_equal(model.predict(records), model.predict(pd.DataFrame(records)))


def check_plain_numbers(_):
    """Lists of floats or of integers are converted at once, and give the file that other lists of numbers give."""
    def written(cells):
        _columns.write(file := io.BytesIO(), ["x"], [_columns.convert("x", cells)], len(cells))
        return file.getvalue()

    subclass = {float: type("Real", (float,), {}), int: type("Integer", (int,), {})}
    values = [0.0, -0.0, 0.1, np.nan, np.inf, None, 1, -2 ** 63, 2 ** 53 + 1, 2 ** 63, True, "1"]
    for cells in itertools.product(values, repeat=2):
        others = [subclass[type(x)](x) if type(x) in subclass else x for x in cells]
        assert written(list(cells)) == written(others), cells


def check_stored_encodings(_):
    """Each release has written its run with stored_encodings/write.py."""
    os.chdir(shutil.copytree(ROOT / "tests/python/stored_encodings", "encodings"))
    for name, new, has_categories in [("release-8", "new.csv", [True, True, True]),
                                      ("release-9", "new.csv", [False, False, True]),
                                      ("schema-3-dates", "dates.csv", [False, True, False])]:
        recorded, model = json.loads(Path(f"{name}.json").read_text()), tally.load(name)
        assert list(map(bool, model.categories)) == has_categories
        np.testing.assert_allclose(predict_file(model, new)[1], recorded["p"], atol=1e-6, err_msg=name)
        x = warning_of(model.encode, pd.read_csv(new))[0]
        warning_of(model.export, "model.onnx")
        p = onnxruntime.InferenceSession("model.onnx").run(None, {"columns": x})[0][:, 1]
        np.testing.assert_allclose(p, recorded["p"], atol=1e-5, err_msg=name)
        loss = json.loads(run("train", "--resume", name, "--steps", 40, "--json").stdout)["validate_loss"]
        np.testing.assert_allclose(loss, recorded["resumed_loss"], 1e-5, err_msg=name)
    os.chdir("..")


for check in sys.argv[2:] or [key[6:] for key in list(globals()) if key.startswith("check_")]:
    globals()["check_" + check](np.random.default_rng(0))
