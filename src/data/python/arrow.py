"""arrow.py — reads the rows of a Parquet or Arrow file with pyarrow, a few at a time."""

from __future__ import annotations

import json
import math
from typing import Any, Iterator

import pyarrow
import pyarrow.ipc
import pyarrow.parquet

ROWS = 64  # in a reply


def read_batches(path: str) -> Iterator[Any]:
    with open(path, "rb") as file:
        magic = file.read(6)
        file.seek(0)
        if magic.startswith(b"PAR1"):
            yield from pyarrow.parquet.ParquetFile(file).iter_batches(ROWS, use_threads=False)
        elif magic == b"ARROW1":
            reader = pyarrow.ipc.open_file(file)
            yield from map(reader.get_batch, range(reader.num_record_batches))
        else:
            yield from pyarrow.ipc.open_stream(file)


def plain(value: Any, kind: Any, drops_nulls: bool) -> Any:
    """The value in the types of JSON.  A struct has the fields of all rows, and null in those that it lacked."""
    if value is None:
        return None
    if getattr(kind, "extension_name", None) == "arrow.json":
        return json.loads(value)
    kind = getattr(kind, "storage_type", kind)
    if pyarrow.types.is_struct(kind):
        return {field.name: plain(value[field.name], field.type, drops_nulls) for field in kind
                if not drops_nulls or value[field.name] is not None}
    if pyarrow.types.is_map(kind):
        return {str(key): plain(item, kind.item_type, drops_nulls) for key, item in value}
    if isinstance(value, list):
        return [plain(item, kind.value_type, drops_nulls) for item in value]
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, bytes):
        return {"bytes": len(value)}
    return value if isinstance(value, (str, int)) else str(value)


def class_names(schema: Any) -> dict[str, list[str]]:
    """Of each column that the datasets library has stored as a ClassLabel."""
    info = json.loads((schema.metadata or {}).get(b"huggingface", "{}")).get("info", {})
    return {name: feature["names"] for name, feature in (info.get("features") or {}).items()
            if isinstance(feature, dict) and feature.get("_type") == "ClassLabel" and feature.get("names")
            and name in schema.names and pyarrow.types.is_integer(schema.field(name).type)}


def read_column(column: Any, names: list[str] | None, drops_nulls: bool) -> list:
    values, kind = column.to_pylist(), column.type
    if names:
        return [None if i is None or i < 0 else names[i] for i in values]
    if pyarrow.types.is_integer(kind) or pyarrow.types.is_floating(kind):
        return [x if x is not None and math.isfinite(x) else None for x in values]
    return [plain(value, kind, drops_nulls) for value in values]


def read_replies(path: str, names_classes: bool, drops_nulls: bool) -> Iterator[dict]:
    classes = None
    for batch in read_batches(path):
        keys = batch.schema.names
        classes = class_names(batch.schema) if classes is None else classes
        for first in range(0, batch.num_rows, ROWS):
            columns = [read_column(column, classes.get(key) if names_classes else None, drops_nulls)
                       for key, column in zip(keys, batch.slice(first, ROWS).columns)]
            yield {"rows": [dict(zip(keys, row)) for row in zip(*columns)], "classes": classes}


def handle(request: dict) -> dict:
    """A request with a path starts a file.  The reply has no rows at its end."""
    global replies
    if "path" in request:
        replies = read_replies(**request)
    return next(replies, {})


replies: Iterator[dict] = iter([])
