"""arrow.py — reads a Parquet or Arrow file with pyarrow, and sends batches of raw columns to rows/arrow.c."""

from __future__ import annotations

import atexit
import base64
import collections
import functools
import itertools
import json
import math
import os
import struct
from typing import Any, Callable, Iterator

os.environ.setdefault("ARROW_DEFAULT_MEMORY_POOL", "system")  # the others keep what is freed
os.environ["OPENBLAS_NUM_THREADS"] = "1"  # pyarrow imports NumPy

import pyarrow  # noqa: E402
import pyarrow.ipc  # noqa: E402
import pyarrow.parquet  # noqa: E402
from pyarrow import types  # noqa: E402

INT64, FLOAT32, FLOAT64, TEXT, BYTES, JSON, TIMESTAMP, DATE, TIME, DURATION = range(10)  # tally_arrow_type
UNDECLARED, AS_INTEGER, AS_REAL, AS_STRING, AS_CATEGORY, AS_DATE = range(6)  # tally_declared_type
TICKS = {"s": 1, "ms": 10 ** 3, "us": 10 ** 6, "ns": 10 ** 9}
NUMBER_TYPES = [pyarrow.int64(), pyarrow.float32(), pyarrow.float64()]
BATCH_BYTES, BATCH_ROWS_MAX, VECTOR_WIDTH_MAX, PREVIEW_ROWS = 2 << 20, 16384, 16384, 1000


def batch_rows(rows: int, size: int, columns: int) -> int:
    return max(1, min(BATCH_ROWS_MAX, rows * max(BATCH_BYTES, 4096 * columns) // max(size, 8 * rows * columns, 1)))


class ParquetFile:
    def __init__(self, path: str):
        self.file = pyarrow.parquet.ParquetFile(pyarrow.OSFile(path), buffer_size=1 << 18, pre_buffer=False)
        self.schema = self.file.schema_arrow
        stored = (self.file.metadata.metadata or {}).get(b"ARROW:schema")  # has dictionaries of numbers too
        self.written = pyarrow.ipc.read_schema(pyarrow.py_buffer(base64.b64decode(stored))) if stored else self.schema
        groups = map(self.file.metadata.row_group, range(self.file.num_row_groups))
        self.groups = [(group.num_rows, group.total_byte_size) for group in groups]

    def batches(self, first: int, end: int | None, names: set[str], columns: int) -> Iterator[tuple[int, Any]]:
        """Each batch with its first row."""
        row, chosen = sum(rows for rows, _ in self.groups[:first]), range(len(self.groups))[first:end]
        rows, size = (sum(self.groups[i][k] for i in chosen) for k in (0, 1))
        subset = None if names == set(self.schema.names) else list(names) or self.schema.names[:1]
        for batch in self.file.iter_batches(batch_rows(rows, size, columns), chosen, subset, False) if rows else []:
            yield row, batch
            row += batch.num_rows


class ArrowFile:
    def __init__(self, path: str):
        self.bytes = pyarrow.memory_map(path).read_buffer()
        self.file = pyarrow.ipc.open_file(self.bytes) if self.bytes[:6].to_pybytes() == b"ARROW1" else None
        self.schema = self.written = (self.file or pyarrow.ipc.open_stream(self.bytes)).schema

    def read(self, first: int, end: int | None) -> Iterator[Any]:
        if self.file:
            return map(self.file.get_batch, range(self.file.num_record_batches)[first:end])
        return itertools.islice(pyarrow.ipc.open_stream(self.bytes), first, end)

    @functools.cached_property
    def groups(self) -> list[tuple[int, int]]:
        return [(batch.num_rows, batch.get_total_buffer_size()) for batch in self.read(0, None)]

    def batches(self, first: int, end: int | None, names: set[str], columns: int) -> Iterator[tuple[int, Any]]:
        row = sum(rows for rows, _ in self.groups[:first]) if first else 0
        for batch in self.read(first, end):
            batch.validate(full=True)
            step = batch_rows(batch.num_rows, batch.nbytes, columns)
            yield from ((row + i, batch.slice(i, step)) for i in range(0, batch.num_rows, step))
            row += batch.num_rows


@functools.lru_cache(maxsize=1)
def open_file(path: str, modified: int) -> ParquetFile | ArrowFile:
    with open(path, "rb", buffering=0) as file:
        return ParquetFile(path) if file.read(4) == b"PAR1" else ArrowFile(path)


# ---- types ----

def number_type(kind: Any) -> int | None:
    if types.is_integer(kind) and not types.is_uint64(kind):
        return INT64
    return FLOAT64 if types.is_float64(kind) else FLOAT32 if types.is_floating(kind) else None


def item_type(kind: Any) -> int | None:
    """Of a list of numbers."""
    is_list = types.is_list(kind) or types.is_large_list(kind) or types.is_fixed_size_list(kind)
    return number_type(kind.value_type) if is_list else None


def field_names(kind: Any) -> set[str]:
    return {field.name for field in kind} if types.is_struct(kind) else set()


def is_binary(kind: Any) -> bool:
    return str(kind) in ("binary", "large_binary", "binary_view")


def is_string(kind: Any) -> bool:
    return str(kind) in ("string", "large_string", "string_view")


def declared_type(kind: Any) -> int:
    if types.is_dictionary(kind) or types.is_boolean(kind) or is_binary(kind) or types.is_fixed_size_binary(kind):
        return AS_CATEGORY
    if types.is_timestamp(kind) or types.is_date(kind):
        return AS_DATE
    if types.is_integer(kind) or (types.is_decimal(kind) and kind.scale == 0):
        return AS_INTEGER
    if types.is_floating(kind) or types.is_decimal(kind) or types.is_time(kind) or types.is_duration(kind):
        return AS_REAL
    return AS_STRING if is_string(kind) else UNDECLARED


def is_spark_vector(kind: Any) -> bool:
    return field_names(kind) == {"type", "size", "indices", "values"}


def plain(value: Any, kind: Any, drops_nulls: bool) -> Any:
    """The value in the types of JSON.  A struct has the fields of all rows, and null in those that it lacked."""
    if value is None:
        return None
    if getattr(kind, "extension_name", None) == "arrow.json":
        return json.loads(value)
    kind = getattr(kind, "storage_type", kind)
    if types.is_struct(kind):
        return {field.name: plain(value[field.name], field.type, drops_nulls) for field in kind
                if not drops_nulls or value[field.name] is not None}
    if types.is_map(kind):
        return {str(key): plain(item, kind.item_type, drops_nulls) for key, item in value}
    if isinstance(value, list):
        return [plain(item, kind.value_type, drops_nulls) for item in value]
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, bytes):
        return {"bytes": len(value)}
    return value if isinstance(value, (str, int)) else str(value)


def read_features(schema: Any) -> dict[str, dict]:
    """The types that the datasets library has recorded."""
    info = json.loads((schema.metadata or {}).get(b"huggingface", "{}")).get("info", {})
    return {name: feature for name, feature in (info.get("features") or {}).items() if isinstance(feature, dict)}


def pandas_index(schema: Any) -> set[str]:
    """The columns that hold the index of a DataFrame, unless it has no feature without them."""
    try:
        names = {name for name in schema.pandas_metadata["index_columns"] if isinstance(name, str)}
    except (KeyError, TypeError, ValueError):
        return set()
    return names if len(set(schema.names) - names) > 1 else set()


# ---- buffers: for each column its null flags, offsets and values ----

def null_flags(array: Any) -> Any:
    return array.is_null().cast(pyarrow.uint8()).buffers()[1][:len(array)] if array.null_count else None


def decode(array: Any) -> Any:
    """The values of a dictionary array.  pyarrow cannot take from views."""
    if not types.is_dictionary(array.type):
        return array
    array.validate(full=True)
    values = array.dictionary
    if str(values.type).endswith("_view"):
        values = values.cast(pyarrow.large_string() if is_string(values.type) else pyarrow.large_binary())
    return values.take(array.indices)


def encode_numbers(array: Any, code: int) -> list:
    kind = NUMBER_TYPES[code]
    array, size = array if array.type == kind else array.cast(kind), kind.bit_width // 8
    values = array.buffers()[1].slice(array.offset * size, len(array) * size) if len(array) else b""
    return [null_flags(array), None, values]


def encode_bytes(array: Any) -> list:
    array.validate(full=True)
    large = array if types.is_large_string(array.type) else array.cast(pyarrow.large_binary())  # imports compute
    _, offsets, values = pyarrow.concat_arrays([large]).buffers()  # only the slice
    return [null_flags(array), offsets, values or b""]


def int64_scalar(value: int) -> Any:
    """To convert a Python object, pyarrow imports pandas, which can take a second."""
    return pyarrow.Array.from_buffers(pyarrow.int64(), 1, [None, pyarrow.py_buffer(struct.pack("q", value))])[0]


def string_array(texts: list) -> Any:
    buffers = map(pyarrow.py_buffer, encode_texts(texts)[1:])
    return pyarrow.Array.from_buffers(pyarrow.large_string(), len(texts), [None, *buffers])


def encode_ticks(array: Any) -> list:
    """The offsets of timestamps with a time zone are their seconds east of UTC."""
    from pyarrow import compute

    array = array.cast(pyarrow.timestamp("s")) if types.is_date(array.type) else array
    ticks = array.view(pyarrow.int32() if types.is_time32(array.type) else pyarrow.int64())
    buffers = encode_numbers(ticks, INT64)
    if getattr(array.type, "tz", None):
        ahead = compute.subtract(compute.local_timestamp(array).view(ticks.type), ticks)
        buffers[1] = encode_numbers(compute.divide(ahead, int64_scalar(TICKS[array.type.unit])), INT64)[2]
    return buffers


def encode_digits(array: Any) -> list:
    return encode_bytes(array.cast(pyarrow.string()))


def encode_classes(array: Any, names: Any) -> list:
    from pyarrow import compute

    return encode_bytes(names.take(compute.if_else(compute.less(array, int64_scalar(0)), pyarrow.NA, array)))


def encode_lists(array: Any, code: int) -> list:
    array = pyarrow.concat_arrays([array.cast(pyarrow.large_list(NUMBER_TYPES[code]))])
    if array.flatten().null_count:
        raise ValueError("a list has a missing value")
    return [null_flags(array), array.buffers()[1], encode_numbers(array.values, code)[2]]


def encode_texts(texts: list[str | None]) -> list:
    values = [(text or "").encode() for text in texts]
    return [bytes(text is None for text in texts) if None in texts else None,
            struct.pack(f"{len(texts) + 1}q", 0, *itertools.accumulate(map(len, values))), b"".join(values)]


def dense_vectors(array: Any) -> Any:
    def dense(vector: dict) -> list:
        if vector["type"]:
            return vector["values"]
        if vector["size"] > VECTOR_WIDTH_MAX:
            return []
        values = [0.0] * vector["size"]
        for i, x in zip(vector["indices"], vector["values"]):
            values[i] = x
        return values

    if not is_spark_vector(array.type):
        return array
    if not array.null_count and all(array.field("type").to_pylist()):
        return array.field("values")
    return pyarrow.array([vector and dense(vector) for vector in array.to_pylist()], pyarrow.list_(pyarrow.float64()))


def vector_widths(array: Any) -> set[int]:
    return set(array.value_lengths().unique().to_pylist()) - {None}


def encode_vectors(array: Any, name: str, width: int, code: int) -> list:
    from pyarrow.compute import list_element

    array = dense_vectors(array)
    for other in vector_widths(array) - {width}:
        raise ValueError(f"column {name} has a list of {other} values, expected {width}; --data.ignore {name} drops it")
    return [buffer for i in range(width) for buffer in encode_numbers(list_element(array, i), code)]


# ---- requests ----

class Reader:
    def open(self, path: str, partitions: dict, table: dict | None, keeps_binary: bool, names_classes: bool,
             drops_nulls: bool, keeps_types: bool) -> dict:
        self.file = open_file(path, os.stat(path).st_mtime_ns)
        self.keeps_binary, self.drops_nulls = keeps_binary, drops_nulls
        self.columns: list[dict] = []
        self.encoders: list[tuple[str, range, Callable]] = []  # for each field, with the columns that it becomes
        kinds, features = {field.name: field.type for field in self.file.schema}, read_features(self.file.schema)
        classes = {name: feature["names"] for name, feature in features.items() if name in kinds
                   and feature.get("_type") == "ClassLabel" and feature.get("names") and types.is_integer(kinds[name])}
        widths = self.find_vectors(kinds, **table) if table else {}
        index = pandas_index(self.file.schema)
        dictionaries = {field.name for field in self.file.written if types.is_dictionary(field.type)}
        for name, kind in kinds.items():
            if widths.get(name):
                code = FLOAT64 if is_spark_vector(kind) else item_type(kind)
                self.add(name, lambda array, rest=(name, widths[name], code): encode_vectors(array, *rest),
                         [{"name": f"{name}[{i}]", "type": code,
                           "declared": keeps_types * (AS_INTEGER if code == INT64 else AS_REAL)}
                          for i in range(widths[name])])
                continue
            is_image = ("bytes" in field_names(kind) and features.get(name, {}).get("_type", "Image") == "Image"
                        or is_binary(kind) and name.lower() in ("image", "img", "jpg", "jpeg", "png", "content"))
            column = {"name": name, "is_image": is_image, "is_index": name in index,
                      "is_list": keeps_binary and item_type(kind) is not None}
            kind, names = kind.value_type if types.is_dictionary(kind) else kind, classes.get(name, [])
            code, encode = self.choose_encoder(kind, names if names_classes else [])
            if keeps_types and not is_image:
                column["declared"] = AS_CATEGORY if names or name in dictionaries else declared_type(kind)
                column["ticks"], column["zone"] = TICKS[getattr(kind, "unit", "s")], getattr(kind, "tz", None)
                code, encode = self.choose_typed_encoder(kind) or (code, encode)
            self.add(name, lambda array, encode=encode: encode(decode(array)), [{**column, "type": code}])
        for name, value in partitions.items():
            if name.lower() not in map(str.lower, kinds):
                text = pyarrow.NA if value is None else string_array([value])[0]
                self.add(name, lambda batch, text=text: encode_bytes(pyarrow.repeat(text, len(batch))),
                         [{"name": name, "type": TEXT}])
        return {"columns": self.columns, "classes": classes}

    def add(self, name: str, encode: Callable, columns: list[dict]) -> None:
        self.encoders.append((name, range(len(self.columns), len(self.columns) + len(columns)), encode))
        self.columns += columns

    def find_vectors(self, kinds: dict, trained: list[str] | None, options: list[str]) -> dict[str, int]:
        """The width of each field that becomes several columns.  Options keep their meaning: a field that they name
        stays one column, as do those before a column that they give by number."""
        names = [name for name, kind in kinds.items() if is_spark_vector(kind) or item_type(kind) is not None]
        if trained is not None:
            counts = collections.Counter(name.rpartition("[")[0] for name in trained if name not in kinds)
            return {name: counts[name] for name in names}
        listed, widths = f"+{'+'.join(options)}+".lower(), {}
        numbered = list(kinds)[:max([int(word) for word in listed.split("+") if word.isdecimal()], default=0)]
        for name in names:
            if name in numbered or f"+{name.lower()}+" in listed:
                continue
            seen = set()
            for row, batch in self.file.batches(0, None, {name}, 1):
                seen |= vector_widths(dense_vectors(batch.column(name)[:PREVIEW_ROWS]))
                if row + len(batch) >= PREVIEW_ROWS:
                    break
            if len(seen) == 1 and max(seen) <= VECTOR_WIDTH_MAX:
                widths[name] = max(seen)
        return widths

    @staticmethod
    def choose_typed_encoder(kind: Any) -> tuple[int, Callable] | None:
        """The encoders of a table, where they differ from those of texts and of tables with text cells."""
        for has_type, code in ((types.is_timestamp, TIMESTAMP), (types.is_date, DATE), (types.is_time, TIME),
                               (types.is_duration, DURATION)):
            if has_type(kind):
                return code, encode_ticks
        if is_binary(kind) or types.is_fixed_size_binary(kind):
            return BYTES, encode_bytes
        return (TEXT, encode_digits) if types.is_decimal(kind) else None

    def choose_encoder(self, kind: Any, classes: list[str]) -> tuple[int, Callable]:
        def each(convert: Callable) -> Callable:
            return lambda array: encode_texts([None if x is None else convert(x) for x in array.to_pylist()])

        number, item = number_type(kind), item_type(kind)
        if classes:
            return TEXT, functools.partial(encode_classes, names=string_array(classes))
        if number is not None:
            return number, functools.partial(encode_numbers, code=number)
        if is_string(kind):
            return TEXT, encode_bytes
        if types.is_temporal(kind) or types.is_decimal(kind):
            return TEXT, each(str)
        if types.is_boolean(kind) or types.is_uint64(kind) or types.is_null(kind):
            return JSON, encode_digits
        if self.keeps_binary and item is not None:
            return item, functools.partial(encode_lists, code=item)
        if self.keeps_binary and is_binary(kind):
            return BYTES, encode_bytes
        if self.keeps_binary and "bytes" in field_names(kind):
            return BYTES, lambda array: encode_bytes(array.flatten()[kind.get_field_index("bytes")])
        dump = json.JSONEncoder(ensure_ascii=False, allow_nan=False).encode
        return JSON, each(lambda value: dump(plain(value, kind, self.drops_nulls)))

    def list_groups(self) -> dict:
        return {"groups": [{"rows": rows, "bytes": size} for rows, size in self.file.groups]}

    def select(self, first: int, count: int, wanted: list[bool]) -> dict:
        self.wanted = {name for name, columns, _ in self.encoders if any(wanted[k] for k in columns)}
        self.batches = self.file.batches(first, first + count if count else None,
                                         self.wanted & set(self.file.schema.names), sum(wanted))
        return {}

    def next(self) -> dict:
        """Each buffer starts at a multiple of 8 bytes, and at least 16 zeros follow it."""
        row, batch = next(self.batches, (0, None))
        if batch is None:
            return {}
        arrays, payload, starts, size = dict(zip(batch.schema.names, batch.columns)), [], [], 0
        for name, columns, encode in self.encoders:
            for buffer in encode(arrays.get(name, batch)) if name in self.wanted else [None] * 3 * len(columns):
                starts.append(None if buffer is None else size)
                if buffer is not None:
                    payload += [buffer, bytes(16 + -len(buffer) % 8)]
                    size += len(buffer) + len(payload[-1])
        return {"rows": len(batch), "first_row": row, "starts": starts, "payload": payload}


def handle(request: dict) -> dict:
    return getattr(reader, request.pop("call"))(**request)


reader = Reader()
atexit.register(os._exit, 0)  # the parent waits, and unloading the modules takes 20 ms
