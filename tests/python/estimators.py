"""Pickles of models, and the estimators for scikit-learn.  TALLY_TEST_FULL runs all of its estimator checks."""

import copy
import gc
import os
import pickle
import shutil
import subprocess
import sys
import unittest
import warnings
from pathlib import Path

import joblib
import numpy as np
import pandas
import scipy.sparse
from sklearn.base import clone
from sklearn.model_selection import GridSearchCV, cross_val_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from sklearn.utils.estimator_checks import check_dataframe_column_names_consistency, estimator_checks_generator

import tally
from tally.sklearn import TallyClassifier, TallyRegressor

GOLDEN = Path(__file__).resolve().parents[1] / "golden"
QUICK = {"steps": 60, "threads": 1, "quiet": True}
rng = np.random.default_rng(0)
X = rng.normal(size=(240, 3))
IS_HIGH = X[:, 0] > 0
WORDS = np.where(IS_HIGH, "high", "low")
FRAME = pandas.DataFrame({"a": X[:, 0], "b": X[:, 1], "town": pandas.Categorical(rng.choice(["x", "y"], len(X)))})

QUICK_CHECKS = {"check_estimators_pickle", "check_n_features_in_after_fitting", "check_fit2d_1sample", "check_fit1d",
                "check_set_params", "check_no_attributes_set_in_init", "check_estimators_unfitted",
                "check_estimators_empty_data_messages", "check_requires_y_none", "check_supervised_y_no_nan",
                "check_parameters_default_constructible", "check_estimator_cloneable", "check_complex_data",
                "check_methods_subset_invariance"}


class Copies(unittest.TestCase):
    def test_a_pickle_outlives_its_run(self):
        cases = [(X, IS_HIGH), (FRAME, np.where(IS_HIGH, 2.0, 5.0)), (scipy.sparse.csr_matrix(X), WORDS), (X, X[:, 1]),
                 (rng.random((len(X), 4, 4)), WORDS)]
        models = [tally.train(x, y, **{**QUICK, "steps": 5}) for x, y in cases]
        stored = [(m, x, m.predict(x), m.predict_labels(x), m.metrics) for m, (x, _) in zip(models, cases)]
        Path("models.pickle").write_bytes(pickle.dumps(stored))
        folders = [model.path for model in models]
        del models, stored
        gc.collect()
        self.assertFalse(any(map(os.path.exists, folders)))
        subprocess.run([sys.executable, "-c", """if True:
            import pickle, sys, tally
            assert "sklearn" not in sys.modules
            for model, x, output, labels, metrics in pickle.load(open("models.pickle", "rb")):
                assert (model.predict(x) == output).all() and model.metrics == metrics
                assert (model.predict_labels(x) == labels).all() and model.predict_labels(x).dtype == labels.dtype
            """], check=True)
        self.assertEqual(list(Path().glob("tally-*")), [])

    def test_copies_and_exports_keep_the_labels(self):
        for i, (x, y) in enumerate([(X, IS_HIGH), (scipy.sparse.csr_matrix(X), WORDS)]):
            model = tally.train(x, y, output=f"run{i}", **QUICK)
            model.export("export.safetensors")
            model.save("saved")
            subprocess.run([os.environ["TALLY"], "export", f"run{i}/best", "-o", "command.safetensors"], check=True)
            loaded = tally.load(f"run{i}")
            shutil.rmtree(f"run{i}")
            joblib.dump(loaded, "model.joblib")
            tally.load("saved").export("again.safetensors")
            others = [copy.deepcopy(copy.deepcopy(model)), joblib.load("model.joblib"),
                      *map(tally.load, ["export.safetensors", "saved", "again.safetensors"])]
            for other in others:
                np.testing.assert_array_equal(other.predict_labels(x), model.predict_labels(x), strict=True)
            np.testing.assert_array_equal(tally.load("command.safetensors").labels, model.labels, strict=True)
        self.assertGreater((tally.train(x, y, init_from=others[0], **QUICK).predict_labels(x) == y).mean(), 0.9)

    def test_save_warns_of_a_suffix_of_another_format(self):
        model = tally.train(X, IS_HIGH, **QUICK)
        for name, advice in ("m.pt", "load_file"), ("m.PKL", "pickle.dump"), ("m.onnx", "export"), ("m.h5", "export"):
            with self.assertWarnsRegex(UserWarning, f"{name} is a safetensors file.*{advice}") as caught:
                model.save(name)
            self.assertEqual(caught.filename, __file__)
            np.testing.assert_array_equal(tally.load(name).predict(X), model.predict(X))
        with warnings.catch_warnings():
            warnings.simplefilter("error")
            for name in "m.safetensors", "m.v2", "m":
                model.save(name)

    def test_save_keeps_the_training_data(self):
        text = "x,y\n" + "".join(f"{i % 7},{i % 2}\n" for i in range(60))
        Path("input.csv").write_text(text)
        model = tally.train(data="input.csv", label="y", **QUICK)
        self.assertRaisesRegex(FileExistsError, "cannot write input.csv: the run reads", model.save, "input.csv")
        self.assertEqual(Path("input.csv").read_text(), text)

    def test_save_updates_a_saved_model(self):
        first = tally.train(X, IS_HIGH, output="run", **QUICK)
        first.save("m.safetensors")
        tally.load("m.safetensors").save("m.safetensors")
        model = tally.train(X, IS_HIGH, init_from="m.safetensors", **QUICK)
        model.save("m.safetensors")
        np.testing.assert_array_equal(tally.load("m.safetensors").predict(X), model.predict(X))
        for path in Path("run/checkpoints").glob("*/*.safetensors"):
            self.assertRaises(FileExistsError, first.save, path)

    def test_a_pickle_needs_no_particular_numpy(self):
        fitted = TallyClassifier(**QUICK).fit(FRAME, WORDS)
        stored = pickle.dumps(fitted)
        self.assertNotIn(b"multiarray", stored)  # NumPy 2 has moved that module
        for other in pickle.loads(stored), copy.copy(fitted):
            np.testing.assert_array_equal(other.classes_, fitted.classes_, strict=True)
            np.testing.assert_array_equal(other.feature_names_in_, fitted.feature_names_in_, strict=True)
            np.testing.assert_array_equal(other.model_.history["step"], fitted.model_.history["step"], strict=True)

    def test_a_stored_pickle(self):
        model = pickle.loads((GOLDEN.parent / "compat/8/model.pickle").read_bytes())
        labels = model.predict_labels({"a": [-3.0, 3.0], "b": [0.0, 0.0], "town": ["x", "y"]})
        np.testing.assert_array_equal(labels, np.array([False, True]), strict=True)

    def test_pretrained_models(self):
        texts, labels = ["a good film", "a bad film"] * 10, [True, False] * 10
        base = shutil.copytree(GOLDEN / "classifiers/bert", "base")
        tuned = tally.train(texts, labels, model=base, **{**QUICK, "steps": 2})
        adapted = tally.train(texts, labels, model=GOLDEN / "classifiers/bert", adapter="lora", **{**QUICK, "steps": 2})
        for model in tuned, adapted:
            output, stored = model.predict(texts), pickle.dumps(model)
            shutil.rmtree(model.path)
            shutil.rmtree(base, ignore_errors=True)
            other = copy.deepcopy(pickle.loads(stored))
            np.testing.assert_array_equal(other.predict(texts), output)
            self.assertEqual(other.labels.tolist(), [False, True])
            self.assertRaisesRegex(FileNotFoundError, "no longer has them", pickle.dumps, model)


class Estimators(unittest.TestCase):
    def test_pipelines_and_cross_validation(self):
        pipeline = make_pipeline(StandardScaler(), TallyClassifier(**QUICK))
        self.assertGreater(cross_val_score(pipeline, X, WORDS, cv=2, scoring="roc_auc").min(), 0.95)
        for x in FRAME, scipy.sparse.csc_matrix(X):
            self.assertGreater(cross_val_score(TallyRegressor(**QUICK), x, 3 * X[:, 0] + 7, cv=2).min(), 0.8)

    def test_a_parallel_search_over_any_option(self):
        pipeline = make_pipeline(TallyClassifier(optimizer="adamw", **QUICK))
        grid = {"tallyclassifier__lr": [1e-9, 0.01], "tallyclassifier__optimizer__beta2": [0.99]}
        search = GridSearchCV(pipeline, grid, cv=2, n_jobs=2, error_score="raise").fit(FRAME, IS_HIGH)
        self.assertEqual(search.best_params_["tallyclassifier__lr"], 0.01)
        self.assertIn("beta2=0.99,", Path(search.best_estimator_[0].model_.path, "manifest.json").read_text())
        self.assertGreater(pickle.loads(pickle.dumps(search)).score(FRAME, IS_HIGH), 0.9)

    def test_probabilities_follow_the_sorted_classes(self):
        y = np.array(["10", "9", "B"])[np.digitize(X[:, 0], [-0.5, 0.5])]
        fitted = TallyClassifier(**QUICK).fit(X, y)
        self.assertEqual(fitted.classes_.tolist(), ["10", "9", "B"])
        self.assertGreater((fitted.classes_[fitted.predict_proba(X).argmax(1)] == y).mean(), 0.8)
        self.assertRaisesRegex(tally.TallyError, "epocs", clone(fitted).set_params(epocs=1).fit, X, y)

    def test_estimator_checks(self):
        is_full = bool(os.environ.get("TALLY_TEST_FULL"))
        for estimator in TallyClassifier(**QUICK), TallyRegressor(**QUICK):
            if is_full:
                check_dataframe_column_names_consistency(type(estimator).__name__, estimator)
            for instance, check in estimator_checks_generator(estimator):
                name = check.func.__name__
                if name in QUICK_CHECKS or is_full:
                    with self.subTest(name, estimator=type(estimator).__name__):
                        check(instance)


if __name__ == "__main__":
    unittest.main()
