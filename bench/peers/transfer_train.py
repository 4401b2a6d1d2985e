"""transfer_train.py — fine-tunes a published classifier in PyTorch, for bench/transfer.

    transfer_train.py accuracy MODEL TRAIN TEST           the usual recipe; prints the test accuracy
    transfer_train.py speed MODEL TRAIN BATCH STEPS MODE  prints the median step and the peak memory

TRAIN and TEST are folders of images, or files with a text and a label on each line.  MODE is eager or compiled,
with +bf16 for autocast.  The usual recipe is 3 epochs of AdamW at batch size 32 with a learning rate that falls to 0:
from 5e-5 for texts, as transformers' Trainer does, and from 1e-3 for images.
"""

import json
import resource
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import torch

Batch = tuple[dict[str, torch.Tensor], torch.Tensor]
EPOCHS, BATCH = 3, 32


class Task:
    """A model with a new head, and its samples as batches."""

    def __init__(self, name: str, train: Path, drops_attention: bool) -> None:
        self.is_text = train.is_file()
        self.classes = ["0", "1"] if self.is_text else sorted(p.name for p in train.iterdir())
        self.prepare: Callable[..., Any]
        if name.startswith("timm/"):
            import timm

            self.model = timm.create_model("hf-hub:" + name, pretrained=True, num_classes=len(self.classes))
            self.prepare = timm.data.create_transform(**timm.data.resolve_model_data_config(self.model))
        else:
            self.load_transformers(name, drops_attention)
        if "resnet" in name:
            self.model = self.model.to(memory_format=torch.channels_last)

    def load_transformers(self, name: str, drops_attention: bool) -> None:
        import transformers as t

        auto = t.AutoModelForSequenceClassification if self.is_text else t.AutoModelForImageClassification
        config = t.AutoConfig.from_pretrained(name, num_labels=len(self.classes))
        if not drops_attention:  # as in Tally; it also lets PyTorch use its fused attention
            config.attention_dropout = config.attention_probs_dropout_prob = 0.0
        self.model = auto.from_pretrained(name, config=config, ignore_mismatched_sizes=True)
        if self.is_text:
            self.prepare = t.AutoTokenizer.from_pretrained(name)
        else:
            processor = t.AutoImageProcessor.from_pretrained(name)
            self.prepare = lambda image: processor(image, return_tensors="pt")["pixel_values"][0]

    def read(self, path: Path) -> list[tuple[str, int]]:
        if self.is_text:
            return [(text, int(label)) for text, label in (line.split("\t") for line in path.read_text().splitlines())]
        return [(str(p), self.classes.index(p.parent.name)) for p in sorted(path.glob("*/*"))]

    def batch(self, rows: list[tuple[str, int]]) -> Batch:
        from PIL import Image

        labels = torch.tensor([label for _, label in rows])
        if self.is_text:
            return dict(self.prepare([text for text, _ in rows], padding=True, return_tensors="pt")), labels
        pixels = torch.stack([self.prepare(Image.open(path).convert("RGB")) for path, _ in rows])
        return {"pixels": pixels.contiguous(memory_format=torch.channels_last)}, labels

    def logits(self, inputs: dict[str, torch.Tensor]) -> torch.Tensor:
        output = self.model(**inputs) if self.is_text else self.model(inputs["pixels"])
        return getattr(output, "logits", output)


def shuffled(rows: list[tuple[str, int]], size: int) -> list[list[tuple[str, int]]]:
    order = torch.randperm(len(rows)).tolist()
    return [[rows[i] for i in order[first:first + size]] for first in range(0, len(rows), size)]


def update(task: Task, optimizer: torch.optim.Optimizer, parts: list[Batch], bf16: bool = False) -> None:
    count = sum(len(labels) for _, labels in parts)
    for inputs, labels in parts:
        with torch.autocast("cpu", enabled=bf16):
            loss = torch.nn.functional.cross_entropy(task.logits(inputs), labels, reduction="sum")
        (loss / count).backward()
    torch.nn.utils.clip_grad_norm_(task.model.parameters(), 1.0)
    optimizer.step()
    optimizer.zero_grad()


def accuracy(task: Task, train: Path, test: Path) -> dict[str, float]:
    batches = [rows for _ in range(EPOCHS) for rows in shuffled(task.read(train), BATCH)]
    optimizer = torch.optim.AdamW(task.model.parameters(), 5e-5 if task.is_text else 1e-3, fused=True)
    schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, len(batches))
    task.model.train()
    for rows in batches:
        rows.sort(key=lambda row: len(row[0]))  # two halves have less padding, and the same gradient
        halves = [rows[:len(rows) * 2 // 3], rows[len(rows) * 2 // 3:]] if task.is_text else [rows]
        update(task, optimizer, [task.batch(half) for half in halves if half])
        schedule.step()
    task.model.eval()
    rows, correct = sorted(task.read(test), key=lambda row: len(row[0])), 0
    with torch.no_grad():
        for first in range(0, len(rows), BATCH):
            inputs, labels = task.batch(rows[first:first + BATCH])
            correct += int((task.logits(inputs).argmax(1) == labels).sum())
    return {"accuracy": correct / len(rows)}


def speed(task: Task, train: Path, size: int, steps: int, mode: str) -> dict[str, float]:
    """Batches are prepared beforehand.  Those of texts are sorted by length, and spread over all lengths."""
    rows = task.read(train)
    if task.is_text:
        rows.sort(key=lambda row: len(task.prepare(row[0])["input_ids"]))
    starts = [(2 * i + 1) * (len(rows) - size) // (2 * steps) for i in range(steps)]
    batches = [task.batch(rows[first:first + size]) for first in starts]
    optimizer = torch.optim.AdamW(task.model.parameters(), 1e-5, fused=True)
    task.model.train()
    if mode.startswith("compiled"):
        task.model = torch.compile(task.model, dynamic=task.is_text)
    seconds = []
    for batch in batches[-2:] + batches:
        began = time.perf_counter()
        update(task, optimizer, [batch], mode.endswith("bf16"))
        seconds.append(time.perf_counter() - began)
    average = statistics.mean if task.is_text else statistics.median
    return {"step_seconds": average(seconds[-steps:]), "peak_mib": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024}


def main() -> None:
    what, name, train, *rest = sys.argv[1:]
    torch.manual_seed(1)
    task = Task(name, Path(train), what == "accuracy")
    if what == "accuracy":
        print(json.dumps(accuracy(task, Path(train), Path(rest[0]))))
    else:
        print(json.dumps(speed(task, Path(train), int(rest[0]), int(rest[1]), rest[2])))


if __name__ == "__main__":
    main()
