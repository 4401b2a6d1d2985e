"""A classifier and a regressor for scikit-learn 1.6 or later, around `tally.train`.

    from tally.sklearn import TallyClassifier

    search = GridSearchCV(TallyClassifier(epochs=20), {"lr": [0.01, 0.001], "optimizer__beta2": [0.99, 0.999]})
    search.fit(X, y).predict(X_test)

With `n_jobs`, set `threads` so that the fits share the cores.  The estimators take no sample weights, predict one
column, and do not support the array API.  NaN is a missing value, except in a sparse matrix.
"""

from __future__ import annotations

import numbers
from typing import Any, TypeVar

import numpy as np
from sklearn.base import BaseEstimator, ClassifierMixin, RegressorMixin
from sklearn.utils import check_array, check_consistent_length, check_random_state, column_or_1d
from sklearn.utils.multiclass import check_classification_targets
from sklearn.utils.validation import check_is_fitted, validate_data

from tally import _tables
from tally._train import train

__all__ = ["TallyClassifier", "TallyRegressor"]

_Self = TypeVar("_Self", bound="_Estimator")


class _Estimator(BaseEstimator):
    def __init__(self, *, model: str | None = None, epochs: int | None = None, lr: float | None = None,
                 batch_size: int | None = None, ranks: int | str | None = None, random_state: Any = None,
                 quiet: bool = True, **options: Any) -> None:
        self.model = model
        self.epochs = epochs
        self.lr = lr
        self.batch_size = batch_size
        self.ranks = ranks
        self.random_state = random_state
        self.quiet = quiet
        self._options = options

    def get_params(self, deep: bool = True) -> dict[str, Any]:
        """The named parameters, and the other options of `tally.train` that were given."""
        return {**super().get_params(deep=False), **self._options}

    def set_params(self: _Self, **params: Any) -> _Self:
        """Takes any option of `tally.train`; `fit` refuses an unknown one."""
        named = {name: params.pop(name) for name in self._get_param_names() if name in params}
        self._options = {**self._options, **params}
        return super().set_params(**named)

    def __getstate__(self) -> dict[str, Any]:
        """NumPy 1 cannot load the arrays that NumPy 2 has pickled."""
        state = super().__getstate__()
        arrays = {name: (a.tolist(), a.dtype.str) for name in ("classes_", "feature_names_in_") if (a := state.get(name)) is not None}
        return {**state, **dict.fromkeys(arrays), "_arrays": arrays}

    def __setstate__(self, state: dict[str, Any]) -> None:
        arrays = {name: np.array(*stored) for name, stored in state.pop("_arrays", {}).items()}
        super().__setstate__({**state, **arrays})

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.allow_nan = tags.input_tags.sparse = tags.input_tags.string = True
        return tags

    def _samples(self, X: Any, reset: bool) -> Any:
        """A frame keeps the types of its columns."""
        if _tables.keys(X) is None:
            if isinstance(X, (list, tuple)) and np.asarray(X).dtype.kind == "U":
                X = np.asarray(X, object)
            X = check_array(X, accept_sparse="csr", dtype=None, ensure_all_finite=False,
                            ensure_min_samples=1 + reset, estimator=self, input_name="X")
        return validate_data(self, X, reset=reset, skip_check_array=True)

    def _targets(self, y: Any, dtype: Any) -> np.ndarray:
        if y is None:
            raise ValueError(f"{type(self).__name__} requires y to be passed, but the target y is None")
        return column_or_1d(check_array(y, ensure_2d=False, dtype=dtype, input_name="y"), warn=True)

    def _fit(self, X: Any, y: np.ndarray, regression: bool) -> None:
        check_consistent_length(X, y)
        options = self.get_params()
        if (state := options.pop("random_state")) is not None:
            if options.get("seed") is not None:
                raise ValueError("pass random_state or seed, not both")
            is_seed = isinstance(state, numbers.Integral)
            options["seed"] = state if is_seed else check_random_state(state).randint(2 ** 31)
        self.model_ = train(X, y, regression=regression, **options)

    def _predict(self, X: Any) -> np.ndarray:
        check_is_fitted(self, "model_")
        return self.model_.predict(self._samples(X, reset=False))


class TallyClassifier(ClassifierMixin, _Estimator):
    """Trains with `tally.train`, whose options are its parameters; None leaves one to Tally.

    `random_state` sets `seed`.  After `fit`, `model_` is the `tally.Model`, and `classes_` has the sorted labels.
    """

    def fit(self, X: Any, y: Any) -> TallyClassifier:
        """X is a DataFrame, an array or a sparse matrix."""
        X, y = self._samples(X, reset=True), self._targets(y, None)
        check_classification_targets(y)
        self.classes_ = np.unique(y)
        if len(self.classes_) < 2:
            raise ValueError("y has one class; expected two or more")
        self._fit(X, y, regression=False)
        return self

    def predict_proba(self, X: Any) -> np.ndarray:
        """The probability of each of `classes_`."""
        output = self._predict(X)
        place = {label: k for k, label in enumerate(self.classes_.tolist())}
        p = np.zeros((len(output), len(place)), output.dtype)
        p[:, [place[label] for label in self.model_.labels.tolist()]] = output
        return p

    def predict(self, X: Any) -> np.ndarray:
        """The most probable of `classes_` for each sample."""
        best = self.predict_proba(X).argmax(1)
        return self.classes_[best]


class TallyRegressor(RegressorMixin, _Estimator):
    """Trains with `tally.train`, whose options are its parameters; None leaves one to Tally.

    `random_state` sets `seed`.  After `fit`, `model_` is the `tally.Model`.
    """

    def fit(self, X: Any, y: Any) -> TallyRegressor:
        """X is a DataFrame, an array or a sparse matrix."""
        self._fit(self._samples(X, reset=True), self._targets(y, np.float64), regression=True)
        return self

    def predict(self, X: Any) -> np.ndarray:
        """The predicted target of each sample."""
        return self._predict(X)[:, 0]
