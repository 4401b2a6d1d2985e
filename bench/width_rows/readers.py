"""Reading and tokenizing: a run of one step of a tiny model, beside the peer's reading plus such a run on digits.

The peers of tables only parse, while Tally also makes features.
"""

import glob
import importlib
import os
import pathlib
import shutil
from collections.abc import Callable, Iterator

from width_rows import inputs
from width_rows.timing import SIZES, Pair, Row, command, timer

TRAIN = "train --threads 1 --steps 1"
MLP = "--model mlp:hidden=8"
TRANSFORMER = "--model transformer:width=8,heads=1,layers=1 --data.length 8 --dry-run"
TABLES = {"csv": "pandas.read_csv", "mixed.csv": "pandas.read_csv", "jsonl": "pyarrow.json.read_json",
          "parquet": "pyarrow.parquet.read_table"}


def pair(options: str, read: Callable[[], object]) -> Pair:
    os.environ["TALLY_CACHE"] = os.path.abspath("cache")
    ours, start, theirs = command(f"{TRAIN} {options}"), command(f"{TRAIN} {MLP} --data digits"), timer(read)

    def uncached() -> float:
        shutil.rmtree("cache", ignore_errors=True)
        return ours()

    return uncached, lambda: start() + theirs()


def table(kind: str, size: str) -> Pair:
    module, _, function = TABLES[kind].rpartition(".")
    read, path = getattr(importlib.import_module(module), function), inputs.table(size, kind)
    return pair(f"{MLP} --data {path} --label y", lambda: read(path))


def libsvm(size: str) -> Pair:
    from sklearn.datasets import load_svmlight_file

    path = inputs.libsvm(200 if size == "small" else 10_000)
    return pair(f"--data {path}", lambda: load_svmlight_file(path))


def images(suffix: str, count: int, side: int) -> Pair:
    from PIL import Image

    folder = inputs.images(suffix, count, side)
    paths = glob.glob(f"{folder}/*/*")
    return pair(f"{MLP} --data {folder} --data.size 32",
                lambda: [Image.open(path).convert("RGB").resize((32, 32), Image.BILINEAR) for path in paths])


def text(learn: bool, size: str) -> Pair:
    import tokenizers

    path, known = inputs.text(200 if size == "small" else 10_000), inputs.GOLDEN / "lm/llama3-rope/tokenizer.json"
    lines = pathlib.Path(path).read_text().splitlines()

    def train() -> None:
        tokenizer = tokenizers.Tokenizer(tokenizers.models.BPE())
        tokenizer.pre_tokenizer = tokenizers.pre_tokenizers.ByteLevel()
        tokenizer.train_from_iterator(lines, tokenizers.trainers.BpeTrainer(vocab_size=500, show_progress=False))

    if learn:
        return pair(f"{TRANSFORMER} --data {path} --data.tokens bpe --data.vocabulary 500", train)
    return pair(f"{TRANSFORMER} --data {path} --data.bpe '{known}'",
                lambda: tokenizers.Tokenizer.from_file(str(known)).encode_batch_fast(lines))


def rows() -> Iterator[Row]:
    for size in SIZES:
        for kind, peer in TABLES.items():
            yield Row(f"command/read/{kind}/{size}", peer.partition(".")[0], table, kind, size)
        yield Row(f"command/read/libsvm/{size}", "scikit-learn", libsvm, size)
        yield Row(f"command/tokenize/{size}", "tokenizers", text, False, size)
        yield Row(f"command/learn-bpe/{size}", "tokenizers", text, True, size)
    yield Row("command/read/csv/wide", "pandas", table, "csv", "wide")
    for suffix in "png", "jpg":
        yield Row(f"command/read/{suffix}/small", "Pillow", images, suffix, 500, 32)
        yield Row(f"command/read/{suffix}/large", "Pillow", images, suffix, 12, 800)
