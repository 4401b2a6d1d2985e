"""Typed columns from NumPy, pandas, Arrow and Polars, and the file in which the library reads them.

Training and prediction both go through this file, whose format is described in src/data/rows/column_file.c.  Each
package hands over its buffers itself, so none of them needs another.
"""

from __future__ import annotations

import datetime
import decimal
import json
import numbers
import struct
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import IO, Any

import numpy as np

from tally import _tables

INT64, FLOAT32, FLOAT64, TEXT, BYTES, _, TIMESTAMP, DATE, TIME, DURATION = range(10)  # tally_arrow_type
UNDECLARED, AS_INTEGER, AS_REAL, AS_STRING, AS_CATEGORY, AS_DATE = range(6)  # tally_declared_type
_TICKS = {"s": 1, "ms": 10 ** 3, "us": 10 ** 6, "ns": 10 ** 9}
_GROUP_CELLS, _GROUP_ROWS_MIN, _GROUP_ROWS_MAX = 1 << 17, 64, 1 << 13


@dataclass
class Column:
    """The fields are those of tally_arrow_column."""

    type: int
    declared: int
    values: np.ndarray  # the bytes of all rows, for TEXT and BYTES
    is_null: np.ndarray | None = None
    offsets: np.ndarray | None = None
    ticks: int = 1
    zone: str = ""

    def buffers(self, first: int, end: int) -> Iterator[np.ndarray]:
        if self.is_null is not None:
            yield self.is_null[first:end]
        if self.offsets is not None and self.type in (TEXT, BYTES):
            yield self.offsets[first:end + 1] - self.offsets[first]
            first, end = int(self.offsets[first]), int(self.offsets[end])
        elif self.offsets is not None:
            yield self.offsets[first:end]
        yield self.values[first:end]


def _texts(data: Any, lengths: np.ndarray, is_null: np.ndarray, declared: int, code: int = TEXT) -> Column:
    offsets = np.concatenate([[0], np.cumsum(lengths, dtype=np.int64)])
    return Column(code, declared, np.frombuffer(data, np.uint8), is_null, offsets)


def _spell(value: Any) -> bytes:
    """Lists and structs are JSON, as when they come from Parquet."""
    if isinstance(value, (list, dict, np.ndarray)):
        value = json.dumps(value, ensure_ascii=False, default=lambda x: x.tolist() if hasattr(x, "tolist") else str(x))
    return str(value).encode()


def _zone_name(zone: Any) -> str:
    """The name of a tzinfo, or "" if it has none; the library then learns the offsets."""
    if name := getattr(zone, "key", None) or getattr(zone, "zone", None):  # zoneinfo, pytz
        return str(name)
    if zone is None or zone.utcoffset(None) is None:
        return str(getattr(zone, "_filename", "")).rpartition("zoneinfo/")[2]  # dateutil
    return datetime.time(tzinfo=zone).isoformat()[8:] if zone.utcoffset(None) else "UTC"


def _zoned(utc: np.ndarray, local: np.ndarray, zone: str) -> Column:
    column = _from_numpy(utc)
    return replace(column, offsets=(_from_numpy(local).values - column.values) // column.ticks, zone=zone)


def _from_numpy(x: np.ndarray, is_null: np.ndarray | None = None) -> Column:
    kind = x.dtype.kind
    if kind == "f":
        is_single = x.itemsize <= 4
        return Column(FLOAT32 if is_single else FLOAT64, AS_REAL, x.astype("f4" if is_single else "f8", copy=False),
                      is_null)
    if kind == "i" or (kind == "u" and x.max(initial=0) < 2 ** 63):
        return Column(INT64, AS_INTEGER, x.astype(np.int64, copy=False), is_null)
    if kind in "mM":
        unit = np.datetime_data(x.dtype)[0]
        code = DURATION if kind == "m" else DATE if unit in "YMWD" else TIMESTAMP
        unit = unit if unit in _TICKS else "ns" if unit in ("ps", "fs", "as") else "s"
        return Column(code, AS_REAL if kind == "m" else AS_DATE,
                      x.astype(f"{kind}8[{unit}]", copy=False).view(np.int64), np.isnat(x), ticks=_TICKS[unit])
    if kind in "bu":
        distinct, codes = (np.array([False, True]), x) if kind == "b" else np.unique(x, return_inverse=True)
        codes = codes.astype(np.intp)
        return _from_distinct(distinct.tolist(), codes if is_null is None else np.where(is_null, -1, codes))
    if kind not in "OUST":
        raise TypeError(f"it has dtype {x.dtype}; expected real numbers, text, dates or categories")
    classes = set(map(type, cells := x.tolist()))
    with suppress(OverflowError):  # plain numbers: the result of _from_distinct, without a call for each value
        if classes == {int}:
            return _from_numpy(x.astype(np.int64))
        if classes <= {float, np.float64, type(None)} and not (is_nan := np.isnan(reals := x.astype("f8"))).all():
            reals[reals == 0], reals[is_nan] = reals[reals == 0][:1], 0  # 0.0 and -0.0 are one category
            return _from_numpy(reals, is_nan if is_nan.any() else None)
    try:
        index = {cell: i for i, cell in enumerate(dict.fromkeys(cells))}
    except TypeError:  # lists and dicts
        return _from_distinct(cells, np.arange(len(cells)))
    return _from_distinct(list(index), np.fromiter(map(index.__getitem__, cells), np.intp, len(cells)))


def _from_distinct(values: list[Any], codes: np.ndarray) -> Column:
    """Row i has values[codes[i]], and the code -1 is a missing value.  The classes of the values decide the type."""
    is_missing = np.array([*map(_tables.is_missing, values), True])
    present = [value for value, missing in zip(values, is_missing) if not missing]
    classes, is_null = set(map(type, present)), is_missing[codes]
    codes = np.where(is_missing, -1, np.cumsum(~is_missing) - 1)[codes]

    def are(*bases: Any) -> bool:
        return all(issubclass(c, bases) for c in classes)

    is_boolean = bool(classes) and are(bool, np.bool_)
    if are(numbers.Integral) and not is_boolean and all(-2 ** 63 <= value < 2 ** 63 for value in present):
        return _from_numpy(np.array([*present, 0], np.int64)[codes], is_null)
    if are(numbers.Real) and not are(numbers.Integral):
        return _from_numpy(np.array([*present, 0], np.float64)[codes], is_null)
    if are(np.datetime64) or are(np.timedelta64):
        return _from_numpy(np.array([*present, type(present[0])("NaT")])[codes])
    if are(datetime.timedelta):
        return _from_numpy(np.array([*present, None], "m8[us]")[codes])
    if are(datetime.time):
        since_midnight = [datetime.datetime.combine(datetime.date(1970, 1, 1), time, None) for time in present]
        return replace(_from_numpy(np.array([*since_midnight, None], "M8[us]")[codes]), type=TIME, declared=AS_REAL)
    declared = (AS_CATEGORY if is_boolean or are(bytes) else AS_STRING if are(str) else
                AS_DATE if are(datetime.date) else AS_INTEGER if are(numbers.Integral) else
                AS_REAL if are(decimal.Decimal) else UNDECLARED)
    encoded = np.array([*(present if are(bytes) else map(_spell, present)), b""], object)
    lengths = np.fromiter(map(len, encoded), np.int64, len(encoded))
    column = _texts(b"".join(encoded[codes]), lengths[codes], is_null, declared, BYTES if are(bytes) else TEXT)
    return replace(column, zone=_zone_name(getattr(present[0], "tzinfo", None)))


def _from_pandas(x: Any) -> Column:
    dtype = x.dtype
    if hasattr(dtype, "pyarrow_dtype") or str(getattr(dtype, "storage", "")).startswith("pyarrow"):
        return _from_arrow(x.array.__arrow_array__())
    if dtype.name == "category" and dtype.categories.dtype == np.float32:  # a double would have other digits
        return replace(_from_numpy(np.asarray(x, np.float32)), declared=AS_CATEGORY)
    if dtype.name == "category":
        return replace(_from_distinct(dtype.categories.tolist(), x.array.codes), declared=AS_CATEGORY)
    if getattr(dtype, "tz", None):
        return _zoned(np.asarray(x.array.tz_convert(None)), np.asarray(x.array.tz_localize(None)), _zone_name(dtype.tz))
    if hasattr(dtype, "numpy_dtype") and dtype.kind in "biuf":  # nullable
        return _from_numpy(x.to_numpy(dtype.numpy_dtype, na_value=dtype.numpy_dtype.type(0)), np.asarray(x.isna()))
    return _from_numpy(np.asarray(x))


def _from_arrow(x: Any) -> Column:
    import pyarrow
    from pyarrow import compute, types

    def is_binary(kind: Any) -> bool:
        return "binary" in str(kind).partition("<")[0]

    def is_string(kind: Any) -> bool:
        return str(kind) in ("string", "large_string", "string_view")

    def widen(array: Any) -> Any:
        if types.is_dictionary(array.type):
            return widen(array.dictionary).take(array.indices)
        if is_string(array.type) or types.is_decimal(array.type):
            return array.cast(pyarrow.large_string())
        return array.cast(pyarrow.large_binary()) if is_binary(array.type) else array

    kind = x.type
    x = pyarrow.concat_arrays([widen(chunk) for chunk in getattr(x, "chunks", [x]) or [pyarrow.nulls(0, kind)]])
    if types.is_dictionary(kind):
        return replace(_from_arrow(x), declared=AS_CATEGORY)
    if (extension := getattr(kind, "extension_name", "")).startswith("pandas."):  # periods and intervals
        return _from_pandas(x.to_pandas())
    if types.is_map(kind) or extension == "arrow.json":
        parse: Any = json.loads if extension else dict
        return _from_distinct([cell if cell is None else parse(cell) for cell in x.to_pylist()], np.arange(len(x)))
    is_null = x.is_null().to_numpy(zero_copy_only=False)
    if is_string(x.type) or is_binary(x.type):
        declared = (AS_STRING if is_string(kind) else AS_CATEGORY if is_binary(kind) else
                    AS_REAL if kind.scale else AS_INTEGER)
        _, offsets, data = x.buffers()
        return Column(BYTES if is_binary(kind) else TEXT, declared, np.frombuffer(data or b"", np.uint8), is_null,
                      np.frombuffer(offsets, np.int64, len(x) + 1))
    if types.is_time(kind):
        ticks = x.cast(pyarrow.time64("ns")).view(pyarrow.int64()).fill_null(0).to_numpy()
        return Column(TIME, AS_REAL, ticks, is_null, ticks=_TICKS["ns"])
    if types.is_integer(kind) or types.is_boolean(kind):
        return _from_numpy(x.fill_null(False if types.is_boolean(kind) else 0).to_numpy(zero_copy_only=False), is_null)
    if getattr(kind, "tz", None):
        return _zoned(x.to_numpy(zero_copy_only=False), compute.local_timestamp(x).to_numpy(zero_copy_only=False),
                      kind.tz)
    return _from_numpy(x.to_numpy(zero_copy_only=False))


def _from_polars(x: Any) -> Column:
    import polars

    kind, is_null = x.dtype, x.is_null().to_numpy()
    if kind == polars.Binary:
        data = bytes.fromhex(x.bin.encode("hex").str.join("").item())
        return _texts(data, x.bin.size().fill_null(0).to_numpy(), is_null, AS_CATEGORY, BYTES)
    if kind in (polars.String, polars.Categorical, polars.Enum, polars.Decimal) or str(kind).endswith("Int128"):
        declared = (AS_STRING if kind == polars.String else AS_CATEGORY if not kind.is_numeric() else
                    AS_REAL if getattr(kind, "scale", 0) else AS_INTEGER)
        x = x.cast(polars.String).fill_null("")
        return _texts(x.str.join("").item().encode(), x.str.len_bytes().to_numpy(), is_null, declared)
    if kind == polars.Time:
        return Column(TIME, AS_REAL, x.to_physical().fill_null(0).to_numpy(), is_null, ticks=_TICKS["ns"])
    if kind.is_integer() or kind == polars.Boolean:
        return _from_numpy(x.fill_null(False if kind == polars.Boolean else 0).to_numpy(), is_null)
    if getattr(kind, "time_zone", None):
        return _zoned(x.to_numpy(), x.dt.replace_time_zone(None).to_numpy(), kind.time_zone)
    return _from_distinct(x.to_list(), np.arange(len(x))) if kind.is_nested() else _from_numpy(x.to_numpy())


def convert(name: object, x: Any) -> Column:
    """`x` is a vector of one of the packages, or a sequence."""
    def is_of(package: str, *names: str) -> bool:
        return type(x) is not np.ndarray and any(isinstance(x, getattr(sys.modules.get(package), n, ())) for n in names)

    try:
        if is_of("pyarrow", "Array", "ChunkedArray"):
            return _from_arrow(x)
        if is_of("polars", "Series"):
            return _from_polars(x)
        if is_of("pandas", "Series", "Index") or hasattr(x, "isna"):
            return _from_pandas(x if hasattr(x, "iloc") else sys.modules["pandas"].Series(x))
        if isinstance(x, np.ma.MaskedArray):
            column, mask = _from_numpy(x.data), np.ma.getmaskarray(x)
            return replace(column, is_null=mask if column.is_null is None else mask | column.is_null)
        return _from_numpy(np.asarray(x) if isinstance(x, np.ndarray) else _tables.cells(x))
    except TypeError as error:
        raise TypeError(f"column {name}: {error}") from None


def convert_for(schema: Callable[[], Any], name: object, x: Any) -> Column:
    """For a stored model.  One whose cells were text has named bytes and other objects by str."""
    column = convert(name, x)
    if (column.type == BYTES or column.declared == UNDECLARED) and schema().get("cells") == "text":
        return convert(name, [c if _tables.is_missing(c) else str(c) for c in _tables.cells(x)])
    return column


def edit_texts(column: Column, edit: Callable[[str], str]) -> Column:
    if column.type != TEXT or column.offsets is None:
        return column
    data, ends = column.values.tobytes(), column.offsets.tolist()
    texts = [edit(data[first:end].decode()).encode() for first, end in zip(ends, ends[1:])]
    return replace(column, values=np.frombuffer(b"".join(texts), np.uint8), offsets=np.cumsum([0, *map(len, texts)]))


def write(file: IO[bytes], names: Sequence[str], columns: Sequence[Column], rows: int) -> None:
    columns = [c if c.is_null is None or c.is_null.any() else replace(c, is_null=None) for c in columns]
    step, groups = min(max(_GROUP_CELLS // len(columns), _GROUP_ROWS_MIN), _GROUP_ROWS_MAX), []
    file.write(b"\x93TALLY\1\0")
    for first in range(0, rows, step):
        end, size = min(first + step, rows), 0
        for buffer in (buffer for column in columns for buffer in column.buffers(first, end)):
            size += file.write(buffer.tobytes() + bytes(-buffer.nbytes % 8))
        groups.append({"rows": end - first, "bytes": size})
    described = [{"name": name, "type": c.type, "declared": c.declared, "ticks": c.ticks, "zone": c.zone,
                  "has_nulls": c.is_null is not None, "has_offsets": c.offsets is not None}
                 for name, c in zip(names, columns)]
    footer = json.dumps({"columns": described, "groups": groups}).encode()
    file.write(footer + len(footer).to_bytes(8, "little"))
    file.flush()


_pack_integer = struct.Struct("=cq").pack
_PACKERS: dict[Any, Callable[[Any], bytes]] = {
    **dict.fromkeys((float, np.float64, np.float32, np.dtype("f8")), partial(struct.Struct("=cd").pack, b"d")),
    **dict.fromkeys((int, np.int64, np.int32), partial(_pack_integer, b"q")),
    **dict.fromkeys((str, np.str_, bool, np.bool_, datetime.date, datetime.datetime),
                    lambda x: _pack_integer(b"s", len(text := str(x).encode())) + text),
    **{np.dtype(f"M8[{u}]"): lambda x: _pack_integer(b"t", x.value) if x == x else _PACKERS[str]("") for u in _TICKS},
    np.dtype("f4"): partial(struct.Struct("=cf4x").pack, b"f"), type(None): lambda _: _pack_integer(b"s", 0)}


def pack_row(table: Any, names: list[str]) -> bytes | None:
    """The cells for tally_inference_read_row; None unless the dict or DataFrame has one row of common types."""
    with suppress(AttributeError, KeyError, OverflowError, ValueError, struct.error):
        if type(table) is dict and set(map(type, columns := [table[name] for name in names])) == {list}:
            return b"".join([_PACKERS[type(x)](x) for x, in columns])
        if hasattr(type(table), "iloc") and len(table) == 1:
            keys, row = table.columns.tolist(), {}
            for block in table._mgr.blocks:  # the public methods of pandas take ten times as long as a prediction
                dtype, cells = block.dtype, block.values[:, 0].tolist() if block.values.ndim == 2 else [block.values[0]]
                is_typed = dtype.kind in "fmM" or (isinstance(x := cells[0], (float, np.float32)) and x == x)
                for k, x in zip(block.mgr_locs.as_array.tolist(), cells):
                    row[str(keys[k])] = x, dtype if is_typed else type(x)
            return b"".join([_PACKERS[t](x) for x, t in map(row.__getitem__, names)]) if len(row) == len(keys) else None
    return None
