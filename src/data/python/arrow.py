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


def plain(value: Any, kind: Any) -> Any:
    """The value in the types of JSON."""
    if value is None:
        return None
    if getattr(kind, "extension_name", None) == "arrow.json":
        return json.loads(value)
    kind = getattr(kind, "storage_type", kind)
    if pyarrow.types.is_struct(kind):
        return {field.name: plain(value[field.name], field.type) for field in kind}
    if pyarrow.types.is_map(kind):
        return {str(key): plain(item, kind.item_type) for key, item in value}
    if isinstance(value, list):
        return [plain(item, kind.value_type) for item in value]
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, bytes):
        return {"bytes": len(value)}
    return value if isinstance(value, (str, int)) else str(value)


def read_rows(path: str) -> Iterator[list[dict]]:
    for batch in read_batches(path):
        row_type = pyarrow.struct(list(batch.schema))
        for first in range(0, batch.num_rows, ROWS):
            yield [plain(row, row_type) for row in batch.slice(first, ROWS).to_pylist()]


def handle(request: dict) -> dict:
    """A request with a path starts a file.  The reply has no rows at its end."""
    global rows
    if "path" in request:
        rows = read_rows(request["path"])
    return {"rows": next(rows, [])}


rows: Iterator[list[dict]] = iter([])
