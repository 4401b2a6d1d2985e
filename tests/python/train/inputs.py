"""The model predicts from what it was trained on, and returns the caller's labels."""

import os
import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import scipy.sparse

import tally
from common import X, Y, Case, train


class Labels(Case):
    def test_keep_their_values_and_types(self):
        for pair in [(-7, 30), (False, True), (-1.0, 1.0), ("NA", "?"), ("é", "É"), ('#a,"b"', "#a"), ("1", "1.0"),
                     ("", " x\ny"), (2**60, 2**60 + 1), ("1", 1)]:
            y = [pair[i] for i in Y]
            for x in (X, pd.DataFrame(X), scipy.sparse.coo_array(X), X.reshape(-1, 1, 3)):
                with self.subTest(pair=pair, x=type(x), shape=x.shape):
                    model = train(x, y, model="softmax", lr=0.1)
                    self.assertEqual(repr(model.predict_labels(x).tolist()), repr(y))
                    self.assertEqual(sorted(model.classes), sorted(map(str, pair)))

    def test_are_stored_in_the_run(self):
        train(scipy.sparse.csr_matrix(X), np.array(["no", "yes"])[Y], output="run")
        for path in ("run", "run/best", max(Path("run/checkpoints").iterdir())):
            self.assertEqual(tally.load(path).labels.tolist(), ["no", "yes"])

    def test_one_hot(self):
        self.assert_learned(train(X, np.eye(2)[Y]), X, Y)
        self.assert_learned(train(X, pd.get_dummies(Y + 5)), X, Y + 5)

    def test_regression(self):
        y = 1000 + 50 * X[:, 1]
        for x in (X, X[:, 1], pd.DataFrame(X), scipy.sparse.csc_matrix(X), X.reshape(-1, 1, 3)):
            model = train(x, y[:, None], model="mlp:hidden=16", steps=300, lr=0.02, test_data=(x, y))
            error = np.sqrt(np.mean((model.predict_labels(x) - y) ** 2))
            self.assertLess(error, 10)
            self.assertAlmostEqual(error, model.metrics["test_rmse"], 2)
        self.assertEqual(train(X, Y, regression=True).classes, [])


class Features(Case):
    def assert_same_loss(self, model, x, y):
        """The command has read files, and predict reads memory."""
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            p = model.predict(x)[np.arange(len(y)), y]
        self.assertAlmostEqual(-np.log(p).mean(), model.metrics["test_loss"], 5)

    def test_frame(self):
        pick = np.random.default_rng(1).integers(0, 3, len(X))
        days = pd.to_timedelta(X[:, 2] * 100, "D")
        frame = pd.DataFrame({
            "#a, b\n": X[:, 0], 3: pd.Categorical(pick * 10), ("t", 1): pick > 0, "": X[:, 1].astype("f4"),
            "y": pd.array([1, None, 5], "Int64")[pick], "Y": np.array(['a,"b"\nc', " e\u0301 ", "NA"])[pick],
            "day": (pd.Timestamp("2024-01-01", tz="UTC") + days).where(pick > 0), "wait": days,
            "bin": pd.cut(X[:, 1], 3), "price": [f"${1000 + 7 * i:,}" for i in range(len(X))], "id": range(len(X)),
            "flag": pd.array([True, None, False], "boolean")[pick], "kind": Y}).sample(frac=1, random_state=0)
        model = train(frame, "kind", test_data=frame[frame.columns[::-1]], steps=5)
        self.assertEqual(model.columns, ["#a, b", "3", "('t', 1)", "unnamed", "y", "Y", "day", "wait", "bin", "price",
                                         "flag"])
        self.assertEqual([len(c) for c in model.categories], [0, 3, 2, 0, 0, 3, 0, 0, 3, 0, 2])
        self.assert_same_loss(model, frame, frame["kind"])

    def test_arrays_with_missing_values_and_dropped_columns(self):
        x = np.c_[np.full(len(X), np.nan), X]
        x[::3, 2] = np.nan
        for rows in (x, np.asfortranarray(x, "f2"), [[*row, "ab"[i % 2]] for i, row in enumerate(x)]):
            self.assert_same_loss(train(rows, Y, test_data=(rows, Y), steps=5), rows, Y)

    def test_sparse_with_empty_rows_and_columns(self):
        for width in (9, 5000, 200000):
            x = scipy.sparse.csr_matrix(X * (X > 0))
            x.resize(len(X), width)
            model = train(x, Y, test_data=(x, Y), steps=5, model="softmax")
            self.assertEqual(model.input_shape, (width,))
            self.assert_same_loss(model, x, Y)
            np.testing.assert_allclose(model.predict(x[:3].toarray()), model.predict(x[:3]), atol=1e-6)

    def test_texts(self):
        texts = [("a bad,\nbook", 'a "good" film')[i] for i in Y]
        for x in (texts, pd.DataFrame({"review": texts})):
            model = train(x, Y, test_data=(x, Y), model=Path(__file__).parents[2] / "golden/classifiers/bert", steps=2)
            self.assert_same_loss(model, x, Y)

    def test_file_with_integer_column_names(self):
        pd.DataFrame(X).assign(kind=Y).to_csv("a.csv", index=False)
        self.assert_learned(train(Path("a.csv"), label="kind"), pd.DataFrame(X), Y)

    def test_mistakes_leave_no_files(self):
        frame = pd.DataFrame(X).assign(kind=Y)
        for error, message, data, options in [
                (ValueError, "200 samples in X and 199 labels", (X, Y[1:]), {}),
                (ValueError, "missing value at position 199", (X, [*Y[1:], None]), {}),
                (ValueError, "one-hot", (X, X), {}),
                (ValueError, "regression=True", (X, range(200)), {}),
                (ValueError, "empty", (X[:0], Y[:0]), {}),
                (ValueError, "no column 'kin'", (frame, "kin"), {}),
                (ValueError, "contains the labels", (frame, frame["kind"]), {}),
                (ValueError, "several columns named '0'", (frame[[0, 0]], Y), {}),
                (ValueError, "label 2 is not among", (X, Y), {"test_data": (X, Y + 1)}),
                (ValueError, "does not match", (X, Y), {"test_data": (X[:, 1:], Y)}),
                (TypeError, "labels are missing", (X,), {}),
                (TypeError, "type dict", (frame.to_dict("records"), Y), {}),
                (TypeError, "complex", (X + 0j, Y), {}),
                (TypeError, "in memory", ("digits", Y), {}),
                (TypeError, "model is of type dict", (X, Y), {"model": {}}),
                (tally.TallyError, "did you mean --epochs", (X, Y), {"epocs": 3})]:
            with self.subTest(message):
                self.assertRaisesRegex(error, message, train, *data, output="runs/a", **options)
                self.assertEqual(os.listdir(), [])
