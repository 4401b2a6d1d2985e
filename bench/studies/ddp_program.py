"""ddp_program.py gpt|resnet DATA STEPS SEED: a program for torchrun, on CPUs.  It does not import Tally.

The global batch is the same on any number of ranks.  Rank 0 prints the test loss and accuracy as JSON.
"""
import gzip
import itertools
import json
import math
import pathlib
import sys
from collections.abc import Iterator
from typing import NamedTuple

import torch
import torch.distributed as dist
import torch.nn.functional as F
from torch import Tensor, nn


class GptSize(NamedTuple):
    context: int = 48
    width: int = 64
    heads: int = 4
    depth: int = 3
    batch: int = 24
    rate: float = 3e-3


class ResnetSize(NamedTuple):
    widths: tuple[int, ...] = (16, 32, 64)  # of the stages
    depth: int = 1  # blocks of a stage
    first_stride: int = 2
    batch: int = 128


class Job(NamedTuple):
    model: nn.Module
    optimizer: torch.optim.Optimizer
    train: tuple[Tensor, Tensor]
    test: tuple[Tensor, Tensor]
    batch: int
    max_norm: float


class Gpt(nn.Module):
    def __init__(self, vocabulary: int, size: GptSize) -> None:
        super().__init__()
        self.tokens = nn.Parameter(0.02 * torch.randn(vocabulary, size.width))
        self.positions = nn.Parameter(0.02 * torch.randn(size.context, size.width))
        self.blocks = nn.ModuleList(
            nn.TransformerEncoderLayer(size.width, size.heads, 4 * size.width, 0, "gelu", batch_first=True, norm_first=True)
            for _ in range(size.depth))
        self.norm = nn.LayerNorm(size.width)

    def forward(self, tokens: Tensor) -> Tensor:
        x = F.embedding(tokens, self.tokens) + self.positions
        mask = nn.Transformer.generate_square_subsequent_mask(len(self.positions), x.device)
        for block in self.blocks:
            x = block(x, mask, is_causal=True)
        return F.linear(self.norm(x), self.tokens).flatten(0, 1)


def characters(data: pathlib.Path) -> Tensor:
    return torch.tensor(list((data / "text/tinyshakespeare.txt").read_bytes())).unique(return_inverse=True)[1]


def gpt(tokens: Tensor, size: GptSize = GptSize()) -> Job:
    """The job is on the device of the tokens."""
    rows = tokens.unfold(0, size.context + 1, size.context)
    train, test = ((part[:, :-1], part[:, 1:]) for part in rows.tensor_split([len(rows) * 19 // 20]))
    model = Gpt(int(tokens.max()) + 1, size).to(tokens.device)
    return Job(model, torch.optim.AdamW(model.parameters(), size.rate, (0.9, 0.99), weight_decay=0.1), train, test, size.batch, 1)


def convolution(inputs: int, outputs: int, size: int, stride: int) -> nn.Module:
    return nn.Sequential(nn.Conv2d(inputs, outputs, size, stride, size // 2, bias=False), nn.BatchNorm2d(outputs))


class Residual(nn.Module):
    def __init__(self, inputs: int, outputs: int, stride: int) -> None:
        super().__init__()
        self.branch = nn.Sequential(convolution(inputs, outputs, 3, stride), nn.ReLU(), convolution(outputs, outputs, 3, 1))
        self.shortcut = convolution(inputs, outputs, 1, stride) if stride > 1 else nn.Identity()

    def forward(self, x: Tensor) -> Tensor:
        return F.relu(self.branch(x) + self.shortcut(x))


def resnet(folder: pathlib.Path, size: ResnetSize = ResnetSize(), device: torch.device | str = "cpu") -> Job:
    def read(name: str, header: int) -> Tensor:
        packed = (folder / f"{name}-ubyte.gz").read_bytes()
        return torch.frombuffer(bytearray(gzip.decompress(packed)[header:]), dtype=torch.uint8).to(device)

    train, test = ((read(f"{part}-images-idx3", 16).view(-1, 1, 28, 28) / 90 - 0.8, read(f"{part}-labels-idx1", 8).long())
                   for part in ("train", "t10k"))
    widths = [size.widths[0], *(width for width in size.widths for _ in range(size.depth))]
    model = nn.Sequential(convolution(1, widths[0], 3, size.first_stride), nn.ReLU(),
                          *(Residual(inputs, outputs, 1 + (outputs > inputs)) for inputs, outputs in itertools.pairwise(widths)),
                          nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(widths[-1], 10)).to(device)
    return Job(model, torch.optim.SGD(model.parameters(), 0.1, momentum=0.9, weight_decay=5e-4), train, test, size.batch, math.inf)


def rate_factor(step: int, steps: int) -> float:
    return min(10 * (step + 1) / steps, (1 - step / steps) / 0.9)


def batches(job: Job) -> Iterator[tuple[Tensor, Tensor]]:
    """Yields this rank's inputs and labels of each step.  All ranks must have the same random state."""
    inputs, labels = job.train
    order = torch.empty(0, dtype=torch.long, device=inputs.device)
    while True:
        while len(order) < job.batch:
            order = torch.cat([order, torch.randperm(len(inputs)).to(order.device)])
        rows, order = order[dist.get_rank():job.batch:dist.get_world_size()], order[job.batch:]
        yield inputs[rows], labels[rows].flatten()


@torch.no_grad()
def evaluate(job: Job) -> dict[str, float]:
    job.model.eval()
    loss = correct = 0.0
    for inputs, labels in zip(*(part.split(job.batch) for part in job.test)):
        logits = job.model(inputs)
        loss += F.cross_entropy(logits, labels.flatten(), reduction="sum").item()
        correct += (logits.argmax(1) == labels.flatten()).sum().item()
    job.model.train()
    return {"loss": loss / job.test[1].numel(), "accuracy": 100 * correct / job.test[1].numel()}


def main(name: str, data: pathlib.Path, steps: int, seed: int) -> None:
    dist.init_process_group("gloo")
    torch.manual_seed(seed)
    job = gpt(characters(data)) if name == "gpt" else resnet(data / "fashion-mnist")
    model = nn.parallel.DistributedDataParallel(job.model)
    schedule = torch.optim.lr_scheduler.LambdaLR(job.optimizer, lambda step: rate_factor(step, steps))
    for inputs, labels in itertools.islice(batches(job), steps):
        job.optimizer.zero_grad()
        F.cross_entropy(model(inputs), labels).backward()
        nn.utils.clip_grad_norm_(model.parameters(), job.max_norm)
        job.optimizer.step()
        schedule.step()
    if dist.get_rank() == 0:
        print(json.dumps(evaluate(job)), flush=True)
    dist.destroy_process_group()


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]))
