"""table_features.py TALLY [CHECK...]: dates and embedded columns, from training to every kind of prediction."""

import io
import json
import os
import subprocess
import sys
import warnings

import numpy as np
import onnx
import onnxruntime
import pandas
import tally
import xxhash

IN_UNITS = {"TALLY_CACHE_MIN": "0", "TALLY_CACHE": os.path.abspath("cache")}


def run(words, environment=()):
    done = subprocess.run([sys.argv[1], *words.split()], capture_output=True, text=True,
                          env={**os.environ, **dict(environment)})
    assert done.returncode == 0, (words, done.stderr)
    return done


def train(table, flags, environment=(), data="train.csv"):
    (table[300:].to_csv if data.endswith("csv") else table[300:].to_parquet)(data, index=False)
    table[:300].to_csv("test.csv", index=False)
    done = run(f"train --data {data} --test-data test.csv --target y --threads 1 --json {flags}", environment)
    return json.loads(done.stdout), done.stderr


def encode(column, cell, takes_nan):
    """As the manual describes the input of an ONNX file; in release 0.7, without NaN."""
    if pandas.isna(cell):
        return np.nan if takes_nan and "indicator" in column else column.get("empty", -1)
    if "date" in column:
        return (cell - pandas.Timestamp(0)) // pandas.Timedelta(hours=1)
    if column.get("buckets", 0) > 1:
        return xxhash.xxh3_64_intdigest(str(cell).removesuffix(".0").encode()) % 0x3f800000 % column["buckets"]
    if "words" in column:
        words, text = [str(word).removesuffix(".0") for word in column["words"]], str(cell).removesuffix(".0")
        return words.index(text) if text in words else -1
    return cell


def compare_predictions(folder, table, result, needing_nan=()):
    """Returns the columns in use."""
    test = table[:300]
    expected = pandas.read_csv(io.StringIO(run(f"predict {folder} test.csv").stdout)).predicted_y
    np.testing.assert_allclose(np.sqrt(((expected - test.y) ** 2).mean()), result["test_rmse"], rtol=1e-2)
    with warnings.catch_warnings():
        warnings.simplefilter("error", UserWarning)
        warnings.filterwarnings("ignore", ".*did not see")
        for samples in test, {name: test[name].to_numpy() for name in test}:
            np.testing.assert_allclose(tally.load(folder).predict(samples)[:, 0], expected, atol=1e-4)
    said = run(f"export {folder} -o model.onnx").stderr
    assert (f"in column {', '.join(needing_nan)}," in said) if needing_nan else "warning" not in said, said
    onnx.checker.check_model("model.onnx", full_check=True)
    session = onnxruntime.InferenceSession("model.onnx")
    schema = json.loads(session.get_modelmeta().custom_metadata_map["schema"])
    used = {c["name"]: c for c in schema["columns"] if "ignored" not in c}
    for with_nan in used, needing_nan:
        x = np.float32([[encode(c, cell, name in with_nan) for cell in test[name]] for name, c in used.items()])
        np.testing.assert_allclose(session.run(None, {"columns": x.T})[0][:, 0], expected, atol=1e-3)
    return used


def check_dates(rng):
    """Half of the test rows lie after all training rows."""
    seconds = rng.integers(0, 730 * 86400, 3000) + (np.arange(3000) < 150) * 730 * 86400
    when = pandas.Series(pandas.Timestamp("1969-03-01") + pandas.to_timedelta(seconds, "s"))
    when[::40] = None
    y = np.sin(when.dt.day_of_year / 58.1) + (when.dt.day_of_week == 5) + (when.dt.hour == 13) * 2
    table = pandas.DataFrame({"x": rng.normal(size=3000), "when": when, "y": y.fillna(3)})
    for i, (environment, data) in enumerate([({}, "train.csv"), (IN_UNITS, "train.parquet")]):
        result, said = train(table, f"--epochs 8 --output dates{i}", environment, data)
        assert result["test_r2"] > 0.95 and "2700 rows" in said and "when (date)" in said, said
        compare_predictions(f"dates{i}", table, result)
    assert "when (missing or not)" in train(table, "--steps 1 --data.dates false")[1]


def purchases(rng, rows, users):
    user = np.where(rng.random(rows) < 0.3, rng.integers(0, 200, rows), rng.integers(0, users, rows))
    table = pandas.DataFrame({"order_id": rng.permutation(rows), "user_id": pandas.array(user, "Int64"),
                              "color": rng.choice(["red", "blue"], rows), "x": rng.normal(size=rows),
                              "y": rng.normal(size=users)[user] * (user < 200)})
    table.loc[::97, ["user_id", "y"]] = np.nan, 0
    table.loc[5, ["user_id", "color", "y"]] = 10 ** 7, "green", 0
    return table


def check_vocabulary(rng):
    for i, (rows, users, environment) in enumerate([(6000, 800, {}), (20000, 3000, {}), (20000, 3000, IN_UNITS)]):
        table = purchases(rng, rows, users)
        result, said = train(table, f"--epochs 5 --output words{i}", environment)
        assert result["test_r2"] > 0.85 and "dropped: missing" not in said, said
        used = compare_predictions(f"words{i}", table, result)
        counts = table.user_id[300:].value_counts()
        assert list(used) == ["user_id", "color", "x"]
        frequent = sorted(counts.index[counts >= 2])  # the users have an effect
        assert list(map(float, used["user_id"]["words"])) in (frequent, 2 * frequent)  # numbers, then their strings
        resumed = json.loads(run(f"train --resume words{i} --json", environment).stdout)
        assert resumed["validate_loss"] == result["validate_loss"]
    table = purchases(rng, 1000, 200)
    noise = table.assign(y=table.x)
    assert "frequent values" in train(noise, "--steps 1 --data.embed true")[1]
    assert "features: user_id color" in train(noise, "--steps 1 --output noise")[1]
    noise.drop(columns="user_id").to_csv("test.csv", index=False)
    assert "no column user_id" in run("predict noise test.csv").stderr
    table["user_id"] = "u" + table.user_id.astype("string")
    for flag in "--data.embed false", "--data.words_most 50":
        assert "user_id (more than" in train(table, f"--steps 1 {flag}")[1]
    table["y"] = table.x
    assert "user_id (no effect" in train(table, "--steps 1")[1]
    assert "frequent values" in train(table, "--steps 1 --data.embed true")[1]


def check_missing(rng):
    """Only the absence of each value explains the target."""
    lacks = rng.random((4, 4000)) < np.array([[0.7], [0.05], [0.2], [0.5]])
    table = pandas.DataFrame({"x": rng.normal(size=4000), "color": rng.choice(["red", "blue"], 4000),
                              "shop": [f"s{int(x)}" for x in 1 / (rng.random(4000) ** 2 + 0.001)],
                              "remark": [f"r{i}" for i in range(4000)]}).mask(lacks.T).assign(y=lacks.sum(0))
    result, said = train(table, "--epochs 8 --output missing")
    assert result["test_r2"] > 0.97 and "3700 rows" in said, said
    used = compare_predictions("missing", table, result, needing_nan=["shop", "remark"])
    assert all(column["indicator"] for column in used.values())


def check_sizes(rng):
    """Integers with effects of their own and a trend.  New values follow the trend, also in ONNX."""
    for rows, count, share, end, unit in (4000, 200, 0.7, 20000, 50001), (60000, 1500, 0.55, 32000, 1):
        is_hashed = rows > 4000
        lots, effects = rng.integers(2000, end, count), rng.normal(0, 2, count)
        pick, is_common, floor = rng.integers(0, count, rows), rng.random(rows) < share, rng.integers(-3, 9, rows)
        lot = np.where(is_common, lots[pick], rng.integers(2000, end, rows))
        y = 2 * lot / end + effects[pick] * is_common + floor % 2
        table = pandas.DataFrame({"lot": lot * unit, "floor": floor, "y": y})
        table.loc[::50, "lot"] = np.nan
        table.loc[1, "floor"] = 12
        result, said = train(table, f"--steps 700 --output sizes{rows}", IN_UNITS if is_hashed else {})
        levels = compare_predictions(f"sizes{rows}", table, result)["lot"]["levels"]
        assert result["test_r2"] > 0.85 and (levels["buckets"] > 1) == is_hashed, said
        model, new = tally.load(f"sizes{rows}"), np.setdiff1d(np.arange(2000, end), lot)
        small, large = (model.predict({"lot": x * unit, "floor": [4] * 500}).mean() for x in (new[:500], new[-500:]))
        assert abs(large - small - 2 * (new[-250] - new[250]) / end) < 0.5, (small, large)
        assert np.ptp(model.predict(np.array([[5000, 3], [5000, 3.001]]))) < 0.01
    for step in 1, 10**7:  # a float cannot tell these codes apart, or they are too large
        code = rng.integers(0, 40, 1000)
        said = train(pandas.DataFrame({"code": 2 * 10**9 + step * code, "y": code % 2}), "--steps 1")[1]
        assert "code (40 values)" in said and "its size" not in said, said


def check_date_orders(rng):
    day = pandas.Series(pandas.Timestamp("2023-01-01") + pandas.to_timedelta(rng.integers(0, 700, 1500), "D"))
    table = pandas.DataFrame({"day": day, "y": np.sin(day.dt.day_of_year / 58.1)})
    unclear = table[day.dt.day <= 12]
    iso, dmy, mdy = "%Y-%m-%d", "%d.%m.%Y", "%m/%d/%Y"

    def spell(rows, form, path="new.csv"):
        rows = rows.assign(day=rows.day.dt.strftime(form))
        rows.to_csv(path, index=False)
        return rows

    def predict(words):
        return pandas.read_csv(io.StringIO(run(f"predict {words} --quiet").stdout)).predicted_y

    def refuses(words, advice):
        done = subprocess.run([sys.argv[1], *words.split()], capture_output=True, text=True)
        assert done.returncode == 4 and "column day" in done.stderr and advice in done.stderr, done.stderr

    for name, form in ("iso", iso), ("dmy", dmy):
        result = train(spell(table, form), f"--steps 100 --output {name}")[0]
        model = tally.load(name)
        wanted = model.predict(table)[:, 0]
        other = spell(table[:300], mdy)
        other.to_json("new.jsonl", orient="records", lines=True)
        for found in predict(f"{name} new.csv"), predict(f"{name} new.jsonl"), model.predict(other)[:, 0]:
            np.testing.assert_allclose(found, wanted[:300], atol=1e-5)
        score = json.loads(run(f"eval {name} --test-data new.csv --json").stdout)["rmse"]
        np.testing.assert_allclose(score, result["test_rmse"], rtol=1e-5)
        spell(unclear, mdy)
        np.testing.assert_allclose(predict(f"{name} new.csv --data.date_order mdy"), wanted[unclear.index], atol=1e-5)
    refuses("predict iso new.csv", "--data.date_order")
    refuses("eval iso --test-data new.csv", "--data.date_order")
    with np.testing.assert_raises_regex(tally.TallyError, "column day .* pass them as datetime values"):
        tally.load("iso").predict(spell(unclear, mdy))
    spell(unclear, dmy)
    np.testing.assert_allclose(predict("dmy new.csv"), wanted[unclear.index], atol=1e-5)
    spell(pandas.concat([unclear] * 2 + [table]), mdy)  # the order shows after 1,000 rows
    refuses("predict dmy new.csv", "--data.date_order")
    for form in "%d %b %Y", "%Y-%b-%d", "%y/%m/%d":
        spell(table, form)
        np.testing.assert_allclose(predict("dmy new.csv"), wanted, atol=1e-5)
    for form in "%Y-W%W-%w", "%d maj %Y":
        spell(table, form)
        refuses("predict dmy new.csv", "no known format")
    spell(table[:1], "%d maj %Y")
    assert "column day has values that are no dates" in run("predict dmy new.csv --quiet").stderr

    os.mkdir("parts")
    spell(table[300:900], dmy, "parts/0.csv")
    spell(table[900:], mdy, "parts/1.csv")
    run("train --data parts --test-data test.csv --target y --threads 1 --steps 100 --output both")
    np.testing.assert_allclose(tally.load("both").predict(table)[:, 0], wanted, atol=1e-5)

    spell(table.assign(x=table.y), iso, "parts/0.csv")
    spell(unclear.assign(x=unclear.y)[:200], mdy, "parts/1.csv")
    for data in "parts", "parts/1.csv":
        words = f"train --data {data} --target y --threads 1 --steps 1"
        assert "--data.date_order" in run(f"{words} --quiet").stderr
        said = run(f"{words} --data.date_order mdy").stderr
        assert "day (date)" in said and "missing" not in said and "--data.date_order" not in said, said


def check_date_spellings(rng):
    """The first 1,000 rows are of one day, which does not show where the year is."""
    days = np.r_[np.full(1400, 440), rng.integers(0, 700, 600)]
    day = pandas.Series(pandas.Timestamp("2023-01-01") + pandas.to_timedelta(days, "D"))
    table = pandas.DataFrame({"day": day, "x": rng.normal(size=2000), "y": np.sin(days / 58.1)})
    example = os.path.dirname(__file__) + "/../../docs/example/onnx_table.py"

    def fit(texts, flags=""):
        result, said = train(table.assign(day=texts), f"--steps 5 {flags}")
        return result["final_weights_xxh3"], " ".join(said.split())

    wanted = fit(day, "--output wanted")[0]
    predicted = tally.load("wanted").predict(table[:300])[:, 0]
    for i, form in enumerate(["%y/%m/%d", "%y-%m-%d", "%d/%m/%y", "%d-%^b-%y", "%A, %B %-d, %Y"]):
        weights, said = fit(day.dt.strftime(form), f"--output spelled{i}")
        assert weights == wanted and "column day" not in said, (form, said)
        found = tally.load(f"spelled{i}").predict(pandas.read_csv("test.csv"))[:, 0]
        np.testing.assert_allclose(found, predicted, atol=1e-5)
        if i < 2:
            run(f"export spelled{i} -o model.onnx")
            found = subprocess.check_output([sys.executable, example, "model.onnx", "test.csv"]).split()
            np.testing.assert_allclose(np.float32(found), predicted, atol=1e-4)
    table[["x"]].to_csv("new.csv", index=False)
    run("predict spelled4 new.csv")
    for i, form in enumerate(["%b-%y", "%y-%m-%d", "%d-%m-%y", "%d %b %Y", "%d/%m/%y"]):  # 0.9's client misreads three
        fit(day.dt.strftime(form), f"--output client{i}")
        run(f"export client{i} -o model.onnx")
        schema = json.loads(onnxruntime.InferenceSession("model.onnx").get_modelmeta().custom_metadata_map["schema"])
        assert {"date", "ambiguous_date"} & schema["columns"][0].keys() == {"ambiguous_date" if i < 3 else "date"}, form
    assert fit(day.dt.strftime("%b-%y"))[0] == fit(day.dt.strftime("%Y-%m-01"))[0]
    assert fit(day.dt.strftime("%y-%m-15"), "--data.date_order ymd")[0] == fit(day.dt.strftime("%Y-%m-15"))[0]
    for texts, words in [(day.dt.strftime("%y/%m/15"), "read with it last; use --data.date_order"),
                         (day.dt.strftime("%y-%m-15"), "read as text; --data.date_order dmy, mdy or ymd"),
                         (day.dt.strftime("%b %d"), "ambiguous"), (day.dt.strftime("%d août %Y"), "no known format"),
                         (day.dt.strftime("%d %b %Y").str.replace("May", "maj"), "count as missing"),
                         (day.dt.strftime("%Y年%m月%d日"), "no known format"),
                         (day.dt.strftime("%Y%m%dT08Z"), "no known format"), (day.dt.strftime("%Y%m%d"), "read as numbers"),
                         (day.dt.strftime("17.%-m.%y"), "ambiguous"),
                         ([f"{40 + i % 19}-0{1 + i % 7}-1{i % 5}" for i in range(2000)], "read as text"),
                         ([f"17-MAR-{50 + i % 40}" for i in range(2000)], "century")]:
        assert words in fit(texts, "--quiet")[1], words
    said = fit([f"{1 + i % 3}.{i % 10}.{i % 29}" for i in range(2000)])[1]
    assert "day (date)" not in said and "dates of column" not in said, said


def check_unix_times(rng):
    """Float32 has steps of 128 seconds there, in a column and in the target."""
    seconds = rng.integers(0, 200, 800)
    table = pandas.DataFrame({"time": 1_700_000_000 + seconds, "kind": rng.choice(["a", "b"], 800),
                              "x": np.where(seconds % 3, rng.normal(size=800), np.nan), "y": 1_600_000_000.5 + seconds})
    example = os.path.dirname(__file__) + "/../../docs/example/onnx_table.py"
    train(table, "--steps 50 --data.numbers time --output times")
    expected = pandas.read_csv(io.StringIO(run("predict times test.csv").stdout)).predicted_y
    run("export times -o model.onnx")
    onnx.checker.check_model("model.onnx", full_check=True)
    found = subprocess.check_output([sys.executable, example, "model.onnx", "test.csv"]).split()
    assert expected.std() > 20
    np.testing.assert_allclose(np.float64(found), expected, rtol=0, atol=1e-2)
    found = onnxruntime.InferenceSession("model.onnx").run(None, {"columns": tally.load("times").encode(table[:300])})[0]
    np.testing.assert_allclose(found[:, 0], expected, rtol=0, atol=1e-2)

    train(table.assign(time=2024 + seconds // 150, y=seconds / 7), "--steps 1 --data.numbers time --output years")
    run("export years -o model.onnx")
    session = onnxruntime.InferenceSession("model.onnx")
    assert session.get_inputs()[0].type == session.get_outputs()[0].type == "tensor(float)"


def check_counts(rng):
    x = rng.normal(size=(3000, 2))
    y = rng.poisson(np.exp(3 + x[:, 0]))
    sizes = np.rint(38 + 4 * x[:, 0]).astype(int)
    for samples in x, pandas.DataFrame(x):
        assert tally.train(samples, sizes, steps=1, threads=1, quiet=True).labels.tolist() == sorted(set(sizes))
    for samples in x, pandas.DataFrame(x):
        model = tally.train(samples[500:], y[500:], test_data=(samples[:500], y[:500]), steps=300, threads=1,
                            quiet=True)
        assert model.metrics["test_r2"] > 0.8 and model.predict(samples[:5]).shape == (5, 1)
    assert len(tally.train(x, y, regression=False, steps=1, threads=1, quiet=True).classes) == len(set(y))
    pandas.DataFrame({"x": x[:, 0], "y": y}).to_csv("counts.csv", index=False)
    for flags, found in (("--quiet", "warning: the labels look like counts"), ("--class-weights balanced", "classes:"),
                         ("--loss mse", "classes:")):
        assert found in run(f"train --data counts.csv --label y --steps 1 --threads 1 {flags}").stderr
    for data in "counts.csv", pandas.read_csv("counts.csv"):
        for regression, classes in (None, 0), (False, len(set(y))):
            model = tally.train(data, label="y", regression=regression, steps=1, threads=1, quiet=True)
            assert len(model.classes) == classes
    with open("counts.svm", "w") as file:
        file.writelines(f"{count} 1:{value:.3f}\n" for count, value in zip(y, x[:, 0]))
    for flags, warns in ("", True), ("--data.regression false", False):
        assert ("if they are counts" in run(f"train --data counts.svm --steps 1 --threads 1 {flags}").stderr) == warns
    np.savez("images.npz", x=rng.integers(0, 256, (40, 8, 8, 1), np.uint8), y=np.arange(40) % 2)
    images = tally.train("image_arrays:train=images.npz", label="y", regression=False, steps=1, threads=1, quiet=True)
    assert len(images.classes) == 2


def check_hashing(rng):
    table = purchases(rng, 60000, 22000)
    for i, (environment, flags) in enumerate([({}, ""), (IN_UNITS, "--data.buckets 30000")]):
        result, said = train(table, f"--output hashed{i} {flags}", environment)
        assert result["test_r2"] > 0.8 and "hashed" in said, said
        used = compare_predictions(f"hashed{i}", table, result)
    assert used["user_id"]["buckets"] == 30000


for check in sys.argv[2:] or [key[6:] for key in list(globals()) if key.startswith("check_")]:
    globals()["check_" + check](np.random.default_rng(0))
