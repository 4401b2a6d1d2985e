"""The columns and cells of a table in memory, as training and prediction both read them."""

from __future__ import annotations

import decimal
import re
import unicodedata
from collections.abc import Mapping
from typing import Any

import numpy as np

MAX_NAME_BYTES = 255  # of a column or a class
SPLIT = "split into columns"  # TALLY_SPLIT_REASON


def keys(table: Any) -> list[Any] | None:
    """The column names of a DataFrame, a dict or a structured array; None for anything else."""
    if isinstance(table, Mapping):
        return list(table)
    if isinstance(table, np.ndarray):
        return list(table.dtype.names) if table.dtype.names else None
    names = getattr(table, "column_names" if hasattr(type(table), "column_names") else "columns", None)  # Arrow, pandas
    return None if names is None else list(names)


def numeric_columns(table: Any, keys: list[Any]) -> dict[Any, np.ndarray]:
    """The plain numbers of a pandas DataFrame with distinct keys, without the cost of a Series for each column."""
    blocks = getattr(getattr(table, "_mgr", None), "blocks", ()) if len(set(keys)) == len(keys) else ()
    return {keys[k]: column for block in blocks if type(block.values) is np.ndarray and block.dtype.kind in "biuf"
            for k, column in zip(block.mgr_locs.as_array.tolist(), block.values)}


def column_name(key: object) -> str:
    """A name that the header of a CSV file preserves."""
    name = " ".join(unicodedata.normalize("NFC", str(key)).split())
    return name.encode()[:MAX_NAME_BYTES].decode(errors="ignore").strip() or "unnamed"


def is_missing(cell: object) -> bool:
    if isinstance(cell, decimal.Decimal):
        return cell.is_nan()
    return (cell is None or type(cell).__name__ in ("NAType", "NaTType")  # of pandas
            or (isinstance(cell, (float, np.floating, np.datetime64, np.timedelta64)) and bool(cell != cell)))


def is_number(text: str) -> bool:
    try:
        float(text)
    except ValueError:
        return False
    return True


def shape(column: Any) -> tuple[int, ...]:
    if hasattr(column, "null_count"):  # Arrow and Polars
        return (len(column),)
    return getattr(column, "shape", None) or cells(column).shape


def split_vectors(name: str, column: Any) -> dict[str, np.ndarray]:
    """The columns name[0], name[1], ... of equally long lists of numbers; none for any other column.  The
    library would split them alike, but from their text."""
    kind = str(getattr(column, "dtype", None) or getattr(column, "type", "object"))
    if not re.match(r"object|\w*list<|List|Array", kind):
        return {}
    rows = column.to_list() if kind.startswith(("List", "Array")) else cells(column)  # Polars
    if not isinstance(next((row for row in rows if not is_missing(row)), None), (list, np.ndarray)):
        return {}
    is_present = np.array([not is_missing(row) for row in rows])
    present = [row for row, is_there in zip(rows, is_present) if is_there]
    try:
        x = np.array(present)
        x = np.array(present, float) if x.dtype == object else x  # with None
    except (TypeError, ValueError):
        return {}
    if x.ndim != 2 or x.dtype.kind not in "fiu":
        return {}
    if not is_present.all():
        x = np.where(is_present[:, None], x[np.cumsum(is_present) - 1], np.nan)
    return {f"{name}[{i}]": item for i, item in enumerate(x.T)}


def in_memory(message: str, path: str, name: str) -> str:
    """A message of the library, with the caller's name for a temporary file, and rows that count from 0."""
    return re.sub(re.escape(path) + r"(?:: line (\d+), field \d+)?",
                  lambda m: f"{name}: row {int(m[1]) - 1}" if m[1] else name, message)


def cells(column: Any) -> np.ndarray:
    """The values as Python objects; durations become seconds."""
    kind = getattr(getattr(column, "dtype", None), "kind", None)
    if kind == "m":
        column = np.asarray(column) / np.timedelta64(1, "s")
    elif kind == "M" and isinstance(column, np.ndarray):
        column = column.astype("datetime64[s]")  # nanoseconds would become integers
    return np.asarray(column, object)
