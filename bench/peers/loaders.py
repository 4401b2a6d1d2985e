"""loaders.py generate|litdata|datasets ... — the files of bench/large-data, and its peers on them.

    generate KIND FOLDER BYTES PARTS    writes variants of one random part, and prints the number of samples
    sort IDX_FOLDER FOLDER              writes train.npy, sorted by class, and test.npy
    PEER KIND CACHE SECONDS FILE...     prints the CPU seconds of preparation, and the rate of shuffled samples
"""
from __future__ import annotations

import gzip
import io
import json
import sys
import tarfile
import time
from pathlib import Path
from typing import Any, Iterator

import numpy as np
import pyarrow.csv
import pyarrow.parquet
from PIL import Image

COLUMNS, SIDE, CONTEXT, BATCH = 29, 64, 16, 256
rng = np.random.default_rng(0)


def write_table(path: Path, size: int) -> int:
    """A value takes four bytes in both formats, as it does in memory."""
    shape = COLUMNS - 1, size // (4 * COLUMNS)
    x = rng.integers(100, 1000, shape) if path.suffix == ".csv" else rng.standard_normal(shape, np.float32)
    table = pyarrow.table({**{f"x{i}": column for i, column in enumerate(x)}, "label": 100 + (x[0] > x[1])})
    if path.suffix == ".csv":
        pyarrow.csv.write_csv(table, path)
    else:
        pyarrow.parquet.write_table(table, path, use_dictionary=False)
    return len(table)


def write_images(path: Path, size: int) -> int:
    count = size // (3 * SIDE * SIDE)
    with tarfile.open(path, "w") as tar:
        for i in range(count):
            image = io.BytesIO()
            Image.fromarray(rng.integers(0, 256, (SIDE, SIDE, 3), np.uint8)).save(image, "PNG", compress_level=1)
            for extension, data in ("png", image.getvalue()), ("cls", b"%d" % (i % 2)):
                member = tarfile.TarInfo(f"{i}.{extension}")
                member.size = len(data)
                tar.addfile(member, io.BytesIO(data))
    return count


def write_tokens(path: Path, size: int) -> int:
    """In the 32-bit format of llm.c.  A tiny vocabulary lets a model consume them quickly."""
    np.concatenate([[20240801, 7, size // 4] + [0] * 253, rng.integers(0, 16, size // 4)]).astype("<u4").tofile(path)
    return size // 4 // CONTEXT


def vary(kind: str, data: bytes, number: int) -> bytes:
    """Changes a few bytes, because --sync sends equal files once."""
    label_padding = data.find(b"0.cls") + 600
    at = {"csv": data.find(b"\n") + 1, "parquet": data.rfind(b"parquet-cpp"), "images": label_padding, "tokens": 1024}[kind]
    new = np.array(divmod(number, 16), "<u4").tobytes() if kind == "tokens" else b"%d" % (100 + number)
    return data[:at] + new + data[at + len(new):]


def generate(kind: str, folder: str, size: str, parts: str) -> int:
    extension, write = {"images": ("tar", write_images), "tokens": ("bin", write_tokens)}.get(kind, (kind, write_table))
    first, *others = (Path(folder, f"train-{i:05}.{extension}") for i in range(int(parts)))
    first.parent.mkdir()
    samples = write(first, int(size) // int(parts))
    data = first.read_bytes()
    for i, path in enumerate([first, *others]):
        path.write_bytes(vary(kind, data, i))
    return samples * int(parts)


def sort(source: str, folder: str) -> None:
    def read(name: str, header: int) -> Any:
        path = next(Path(source).glob(name + "*"))
        return np.frombuffer((gzip.open(path) if path.suffix == ".gz" else path.open("rb")).read(), np.uint8)[header:]

    for split, name in ("train", "train"), ("test", "t10k"):
        y = read(f"{name}-labels", 8)
        rows = np.column_stack([y, read(f"{name}-images", 16).reshape(len(y), -1)])
        np.save(Path(folder, split), rows[np.argsort(y, kind="stable")])


def read_items(kind: str, path: str) -> Iterator[Any]:
    if kind == "tokens":
        tokens = np.fromfile(path, np.int32, offset=1024)
        yield from np.array_split(tokens, len(tokens) // 4096 + 1)
    elif kind == "images":
        with tarfile.open(path) as tar:
            files = filter(None, map(tar.extractfile, tar))
            yield from ((np.array(Image.open(image)), int(label.read())) for image, label in zip(files, files))
    else:
        table = (pyarrow.csv.read_csv if kind == "csv" else pyarrow.parquet.read_table)(path)
        yield from np.column_stack(table.columns).astype(np.float32)


def run_litdata(kind: str, folder: str, files: list[str]) -> Iterator[int]:
    """Yields after its imports, after preparing, and then counts of samples.  Cache is the writer of `optimize`."""
    from litdata.streaming import Cache, StreamingDataset, TokensLoader

    yield 0
    Path(folder).mkdir()
    cache = Cache(folder, chunk_bytes="4MB", item_loader=TokensLoader() if kind == "tokens" else None)
    for i, item in enumerate(item for path in files for item in read_items(kind, path)):
        cache[i] = item
    cache.done()
    cache.merge()
    data = StreamingDataset(folder, shuffle=True, item_loader=TokensLoader(CONTEXT + 1) if kind == "tokens" else None)
    yield 0
    while True:
        yield from (1 for _ in data)


def run_datasets(kind: str, folder: str, files: list[str]) -> Iterator[int]:
    """The same.  It keeps images encoded, and decodes them when they are read.  A shuffle buffer is its fast order."""
    import datasets
    import torch  # noqa: F401

    yield 0
    data = datasets.load_dataset("webdataset" if kind == "images" else kind, data_files=files, cache_dir=folder)
    shuffled = data["train"].to_iterable_dataset(len(files)).with_format("numpy").shuffle(0)
    yield 0
    while True:
        yield from (len(next(iter(batch.values()))) for batch in shuffled.iter(BATCH))


def measure(peer: str, kind: str, folder: str, seconds: str, *files: str) -> dict[str, float]:
    steps = {"litdata": run_litdata, "datasets": run_datasets}[peer](kind, folder, list(files))
    imported, prepared, warm = (time.process_time() for _ in zip(range(3), steps))
    samples = 0
    while time.process_time() - warm < float(seconds):
        goal = samples + BATCH
        while samples < goal:
            samples += next(steps)
    return {"preparation": prepared - imported, "rate": samples / (time.process_time() - warm)}


if __name__ == "__main__":
    if sys.argv[1] == "sort":
        sort(*sys.argv[2:])
    else:
        print(json.dumps(generate(*sys.argv[2:]) if sys.argv[1] == "generate" else measure(*sys.argv[1:])))
