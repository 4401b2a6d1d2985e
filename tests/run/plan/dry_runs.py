"""Small inputs of each kind, and the options that a dry run resolves for them."""

import contextlib
import math
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
# The names in a manifest, where they differ from the flags.
STORED = {"optimizer": "rule", "lr": "rate", "lr-scaling": "rate_scaling", "lr-reference": "rate_reference", "batch-size": "batch",
          "global-batch-size": "global_batch", "precision": "compute", "compression": "codec", "output": "out",
          "init-from": "start", "snapshot-every": "guard", "stall-timeout": "patience", "check-finite-every": "census"}
# A dry run prints these defaults only for the methods that read them.
UNREAD = {"exchange": "allreduce:algorithm=auto", "codec": "fp32", "aggregate": "mean", "mix": "none", "outer": "sgd:l2=0,decay=0",
          "groups": "0", "consistency": "async", "pipeline": "1", "pipeline_compression": "fp32", "rate_reference": "256"}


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
        Path("tokens.bin").write_bytes((50256).to_bytes(2, "little") * 40000)
        Path("resnet-50").mkdir()
        Path("resnet-50/config.json").write_text('{"model_type": "resnet"}', encoding="utf-8")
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
    return {**UNREAD, **{STORED.get(name, name.replace("-", "_")): value
                         for name, value in pairs if name not in ("comm", "strategy") and "." not in name}}


def scaled_plan(facts, flags):
    """The plan for other facts (see scaled_plan.c), with the global batch size and the steps that result."""
    program = os.environ.get("SCALED_PLAN") or Path(os.environ["TALLY"]).parent / "tests/scaled_plan"
    done = subprocess.run([program, facts, *shlex.split(flags)], capture_output=True, text=True, check=False)
    assert done.returncode == 0, (facts, flags, done.stderr)
    options, size = options_of(done), {name: float(value) for name, value in (pair.split("=") for pair in facts.split(","))}
    batch = int(options["batch"]) * int(options["accumulate"]) * int(size["hosts"])
    steps = int(options["steps"]) or int(options["epochs"]) * math.ceil((size["rows"] - size.get("held_out", 0)) / batch)
    return dict(options, global_batch=str(batch), steps=str(steps))


def plan(flags):
    if flags.startswith("hosts="):
        return scaled_plan(*flags.split(" ", 1))
    return options_of(dry_run(f"{flags} --quiet"))  # without timing a forecast
