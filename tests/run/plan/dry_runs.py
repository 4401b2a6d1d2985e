"""Small inputs of each kind, and the options that a dry run resolves for them."""

import contextlib
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]


@contextlib.contextmanager
def inputs():
    """Works in a temporary folder that has them."""
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        rows = "".join(f"{i % 7},{i % 11 + 0.5},{'ab'[i % 2]}\n" for i in range(400))
        for name, text in {
            "table.csv": "size,price,kind\n" + rows,
            "reviews.csv": "review,kind\n" + "a good film,yes\na bad book,no\n" * 100,
            "book.txt": "".join(f"The sea is {i * i} m deep.\n" for i in range(1000)),
            "chats.jsonl": '{"prompt": "The sea", "completion": " is deep."}\n' * 300,
            "pairs.jsonl": '{"prompt": "The sea", "chosen": " is deep.", "rejected": " is dry."}\n' * 8,
        }.items():
            Path(name).write_text(text, encoding="utf-8")
        for name, target in {"photos": "compat/3/data/stripes/train", "llama": "compat/3/data/llama",
                             "bert": "golden/classifiers/bert", "vit": "golden/classifiers/vit"}.items():
            Path(name).symlink_to(TESTS / target)
        yield


def dry_run(flags):
    return subprocess.run([os.environ["TALLY"], "train", *shlex.split(flags), "--dry-run"],
                          capture_output=True, text=True, check=False)


def options_of(done):
    """A run file has the precision `auto` and 0 threads, so none of them depends on the CPU."""
    if done.returncode:
        return {"exit": str(done.returncode)}
    pairs = (line.split(" = ", 1) for line in done.stdout.splitlines() if not line.startswith("#"))
    return {name: value for name, value in pairs if name not in ("comm", "strategy") and "." not in name}


def plan(flags):
    return options_of(dry_run(flags))
