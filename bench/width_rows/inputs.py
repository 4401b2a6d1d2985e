"""Generated inputs.  Files are written into the current folder once, when a row first needs them."""

import functools
import json
import os
import pathlib
import shutil
from typing import Any

import numpy as np
import study

from width_rows.timing import run

SHAPES = {"small": [(128, 128)] * 4, "large": [(1024, 1024)] * 4, "many": [(8, 576), (576, 8)] * 420}
TABLES = {"small": (500, 20), "large": (50_000, 20), "wide": (200, 2000)}
GOLDEN = pathlib.Path(study.TOP, "tests/golden")


@functools.cache
def normal(count: int, seed: int = 0) -> np.ndarray:
    return 1e-3 * np.random.default_rng(seed).standard_normal(count, np.float32)


def tensors(size: str, seed: int = 0) -> dict[str, np.ndarray]:
    shapes = SHAPES[size]
    values = normal(sum(rows * columns for rows, columns in shapes), seed).copy()
    return {f"w{i}": part.reshape(shape) for i, (part, shape) in enumerate(zip(np.split(values, len(shapes)), shapes))}


@functools.cache
def frame(size: str, mixed: bool = False) -> Any:
    """A table with the label y.  A mixed one has categories and dates too."""
    import pandas

    rows, columns = TABLES[size]
    random = np.random.default_rng(0)
    table = pandas.DataFrame(random.normal(size=(rows, columns)).round(5)).add_prefix("x")
    if mixed:
        for name in table.columns[2:12]:
            table[name] = random.choice(["north", "south", "east", "west"], rows)
        table["x12"] = (np.datetime64("2020-01-01") + random.integers(0, 1000, rows)).astype(str)
    return table.assign(y=np.where(table.x0 + table.x1 > 0, "yes", "no"))


@functools.cache
def table(size: str, kind: str) -> str:
    path, rows = f"{size}.{kind}", frame(size, kind == "mixed.csv")
    if kind == "parquet":
        import pyarrow.parquet

        pyarrow.parquet.write_table(pyarrow.Table.from_pandas(rows), path)
    elif kind == "jsonl":
        rows.to_json(path, orient="records", lines=True)
    else:
        rows.to_csv(path, index=False)
    return path


@functools.cache
def libsvm(rows: int) -> str:
    random, path = np.random.default_rng(0), f"{rows}.libsvm"
    with open(path, "w", encoding="ascii") as file:
        for i in range(rows):
            cells = zip(np.cumsum(random.integers(1, 200, 50)).tolist(), random.random(50).tolist())
            print(i % 2, *(f"{index}:{value:.4f}" for index, value in cells), file=file)
    return path


@functools.cache
def images(suffix: str, count: int, side: int) -> str:
    from PIL import Image

    random, folder = np.random.default_rng(0), f"{suffix}-{count}"
    for i in range(count):
        os.makedirs(f"{folder}/{i % 2}", exist_ok=True)
        pixels = random.integers(0, 256, (side // 8, side // 8, 3), np.uint8)
        Image.fromarray(pixels).resize((side, side), Image.BILINEAR).save(f"{folder}/{i % 2}/{i}.{suffix}")
    return folder


@functools.cache
def text(lines: int) -> str:
    """Lines of 12 words, whose frequencies follow Zipf's law."""
    random, path = np.random.default_rng(0), pathlib.Path(f"{lines}.txt")
    words = np.array(["".join(random.choice(list("etaoinshrdlu"), 2 + i % 7)) for i in range(5000)])
    path.write_text("".join(" ".join(line) + "\n" for line in words[random.zipf(1.2, (lines, 12)) % len(words)]))
    return str(path)


@functools.cache
def llama(size: str) -> str:
    """A model with random weights in bfloat16: 0.3 or 15 million."""
    width, layers = {"small": (128, 1), "large": (576, 4)}[size]
    like = shutil.copytree(GOLDEN / "lm/llama3-rope", pathlib.Path(f"like-{size}"))
    config = json.loads((like / "config.json").read_text())
    config.update(hidden_size=width, intermediate_size=width // 64 * 192, head_dim=64, num_attention_heads=width // 64,
                  num_key_value_heads=1, max_position_embeddings=1024)
    (like / "config.json").write_text(json.dumps(config))
    study.output([f"{study.TOP}/bench/random-model", like, f"llama-{size}", "--layers", layers, "--repeat"])
    return f"llama-{size}"


@functools.cache
def trained(options: str) -> str:
    """The folder of a run of one step."""
    folder = f"run-{len(os.listdir())}"
    run(f"train --threads 1 --steps 1 {options} -o {folder}")
    return folder
