"""The caller's labels, and the class names that stand for them in a run."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import numpy as np

from tally import _tables

FILE = "python-labels.json"  # in a run folder: the label of each class name
_FEW_CLASSES = 20


def _is_integer(name: str) -> bool:
    return re.fullmatch(r"0|-?[1-9][0-9]{0,14}", name) is not None


def _is_word(name: str) -> bool:
    return name == _tables.column_name(name) and name.isprintable() and not _tables.is_number(name)


def as_array(labels: list[Any]) -> np.ndarray:
    is_mixed = len({isinstance(label, str) for label in labels}) > 1
    return np.array(labels, object if is_mixed else None)


def _vector(y: Any) -> np.ndarray:
    """One label for each sample.  A one-hot row becomes its position, or its column's name."""
    if isinstance(getattr(y, "dtype", None), np.dtype) and y.dtype.kind in "bif" and y.ndim == 1:
        values = np.asarray(y, {"b": bool, "i": np.int64, "f": np.float64}[y.dtype.kind])
        if (values == values).all():
            return values
    values = _tables.cells(y.toarray() if hasattr(y, "toarray") else y)
    if values.ndim == 0:
        raise TypeError(f"y is of type {type(y).__name__}; expected one label for each sample")
    for index, value in enumerate(values.flat):
        if _tables.is_missing(value):
            raise ValueError(f"y has a missing value at position {index * len(values) // values.size}; "
                             "remove the samples without a label")
        if not isinstance(value, (str, int, float, np.integer, np.floating, np.bool_)):
            raise TypeError(f"y has a value of type {type(value).__name__}; expected strings, numbers or booleans")
    if values.size == len(values):
        return as_array([v.item() if isinstance(v, np.generic) else v for v in values.flat])
    ones = values == 1
    if values.ndim > 2 or not (ones | (values == 0)).all() or (ones.sum(1) != 1).any():
        raise ValueError(f"y has shape {values.shape}; expected one label for each sample, or one-hot rows")
    return as_array(_tables.keys(y) or list(range(values.shape[1]))).take(ones.argmax(1))


def _is_regression(y: np.ndarray) -> bool:
    distinct = len(set(y.tolist()))
    if y.dtype.kind in "iu" and distinct > max(_FEW_CLASSES, len(y) / 2):
        if int(y.max()) - int(y.min()) > 2 * distinct:
            return True
        raise ValueError(f"y has {distinct} distinct integers in {len(y)} samples; pass regression=True to predict a "
                         "number, or regression=False if they are classes")
    return y.dtype.kind == "f" and (distinct > _FEW_CLASSES or bool((y != np.floor(y)).any()))


class Encoder:
    """Turns labels into targets or class names.  Classes are numbered if a file would not preserve their text."""

    def __init__(self, y: Any, regression: bool | None, is_label: bool, allows_words: bool) -> None:
        """With `is_label`, y is a regression target only if it holds counts, as with --label."""
        values = _vector(y)
        self.may_be_counts = False  # the command decides that, from the features too
        if regression is None and str(getattr(y, "dtype", "")) != "category":
            regression = not is_label and _is_regression(values)
            self.may_be_counts = not regression and values.dtype.kind in "iu"
        self.regression = bool(regression)
        labels = [] if regression else sorted(set(values.tolist()), key=lambda v: (isinstance(v, str), v))
        names = [str(int(v) if isinstance(v, float) and v.is_integer() else v) for v in labels]
        if len(set(names)) < len(names) or not all(_is_integer(n) or (allows_words and _is_word(n)) for n in names):
            names, self.may_be_counts = [str(i) for i in range(len(labels))], False
        self.may_be_counts &= len(labels) > _FEW_CLASSES
        self._names = dict(zip(labels, names))

    def encode(self, y: Any) -> np.ndarray:
        values = _vector(y)
        if self.regression:
            if values.dtype.kind not in "biuf" or not np.isfinite(values).all():
                raise ValueError("regression needs a finite number for each sample in y; write quantities such as "
                                 "$56.7M as plain numbers in one unit")
            return values.astype(np.float64)
        if self.may_be_counts and values.dtype.kind in "iu":
            return values.astype(str)
        try:
            return np.array([self._names[label] for label in values.tolist()])
        except KeyError as error:
            raise ValueError(f"the label {error} is not among the classes of the training data") from None

    def to_json(self) -> str:
        return json.dumps({name: label for label, name in self._names.items()})


def run_folder(path: Path) -> Path:
    """Of a run, a checkpoint or its weights."""
    folder = path.parent if path.name == "weights.safetensors" else path
    if not (folder / "checkpoints").is_dir():
        folder = folder.parent if folder.name == "best" else folder
        folder = folder.parent.parent if folder.parent.name == "checkpoints" else folder
    return folder


def description(path: Path) -> Any:
    """What a .safetensors file says about its run."""
    with path.open("rb") as file:
        header = json.loads(file.read(int.from_bytes(file.read(8), "little")))
    return json.loads(header.get("__metadata__", {}).get("tally", "{}"))


def decode(path: Path, names: list[str]) -> tuple[list[str], list[Any]]:
    """The classes of the run, checkpoint or export at `path`, as text and as labels."""
    if (file := run_folder(path) / FILE).is_file():
        text = file.read_text()
    else:
        text = description(path).get("python_labels") if path.is_file() else None
    if text is None:
        return names, [int(name) for name in names] if all(map(_is_integer, names)) else names
    stored = json.loads(text)
    labels = [stored.get(name, name) for name in names]
    return [str(label) for label in labels], labels
