"""ddp_program.py gpt|resnet DATA STEPS SEED: a program for torchrun, on CPUs.  It does not import Tally.

The global batch is the same on any number of ranks.  Rank 0 prints the test loss and accuracy as JSON.
"""
import gzip
import json
import math
import pathlib
import sys
from typing import NamedTuple

import torch
import torch.distributed as dist
import torch.nn.functional as F
from torch import Tensor, nn

CONTEXT, WIDTH, HEADS = 48, 64, 4


class Job(NamedTuple):
    model: nn.Module
    optimizer: torch.optim.Optimizer
    train: tuple[Tensor, Tensor]
    test: tuple[Tensor, Tensor]
    batch: int
    max_norm: float


class Gpt(nn.Module):
    def __init__(self, vocabulary: int) -> None:
        super().__init__()
        self.tokens = nn.Parameter(0.02 * torch.randn(vocabulary, WIDTH))
        self.positions = nn.Parameter(0.02 * torch.randn(CONTEXT, WIDTH))
        self.blocks = nn.ModuleList(
            nn.TransformerEncoderLayer(WIDTH, HEADS, 4 * WIDTH, 0, "gelu", batch_first=True, norm_first=True) for _ in range(3))
        self.norm = nn.LayerNorm(WIDTH)

    def forward(self, tokens: Tensor) -> Tensor:
        x = F.embedding(tokens, self.tokens) + self.positions
        for block in self.blocks:
            x = block(x, nn.Transformer.generate_square_subsequent_mask(CONTEXT), is_causal=True)
        return F.linear(self.norm(x), self.tokens).flatten(0, 1)


def gpt(data: pathlib.Path) -> Job:
    characters, text = torch.tensor(list((data / "text/tinyshakespeare.txt").read_bytes())).unique(return_inverse=True)
    rows = text.unfold(0, CONTEXT + 1, CONTEXT)
    train, test = ((part[:, :-1], part[:, 1:]) for part in rows.tensor_split([len(rows) * 19 // 20]))
    model = Gpt(len(characters))
    return Job(model, torch.optim.AdamW(model.parameters(), 3e-3, (0.9, 0.99), weight_decay=0.1), train, test, 24, 1)


def convolution(inputs: int, outputs: int, size: int, stride: int) -> nn.Module:
    return nn.Sequential(nn.Conv2d(inputs, outputs, size, stride, size // 2, bias=False), nn.BatchNorm2d(outputs))


class Residual(nn.Module):
    def __init__(self, inputs: int, outputs: int, stride: int) -> None:
        super().__init__()
        self.branch = nn.Sequential(convolution(inputs, outputs, 3, stride), nn.ReLU(), convolution(outputs, outputs, 3, 1))
        self.shortcut = convolution(inputs, outputs, 1, stride) if stride > 1 else nn.Identity()

    def forward(self, x: Tensor) -> Tensor:
        return F.relu(self.branch(x) + self.shortcut(x))


def resnet(data: pathlib.Path) -> Job:
    def read(name: str, header: int) -> Tensor:
        packed = (data / f"fashion-mnist/{name}-ubyte.gz").read_bytes()
        return torch.frombuffer(bytearray(gzip.decompress(packed)[header:]), dtype=torch.uint8)

    train, test = ((read(f"{part}-images-idx3", 16).view(-1, 1, 28, 28) / 90 - 0.8, read(f"{part}-labels-idx1", 8).long())
                   for part in ("train", "t10k"))
    model = nn.Sequential(convolution(1, 16, 3, 2), nn.ReLU(), Residual(16, 16, 1), Residual(16, 32, 2), Residual(32, 64, 2),
                          nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(64, 10))
    return Job(model, torch.optim.SGD(model.parameters(), 0.1, momentum=0.9, weight_decay=5e-4), train, test, 128, math.inf)


def main(name: str, data: str, steps: int, seed: int) -> None:
    dist.init_process_group("gloo")
    rank, size = dist.get_rank(), dist.get_world_size()
    torch.manual_seed(seed)
    job = {"gpt": gpt, "resnet": resnet}[name](pathlib.Path(data))
    model = nn.parallel.DistributedDataParallel(job.model)
    schedule = torch.optim.lr_scheduler.LambdaLR(job.optimizer, lambda t: min(10 * (t + 1) / steps, (1 - t / steps) / 0.9))
    inputs, labels = job.train
    order = torch.cat([torch.randperm(len(inputs)) for _ in range(1 + steps * job.batch // len(inputs))])
    for rows in order.split(job.batch)[:steps]:
        job.optimizer.zero_grad()
        F.cross_entropy(model(inputs[rows[rank::size]]), labels[rows[rank::size]].flatten()).backward()
        nn.utils.clip_grad_norm_(model.parameters(), job.max_norm)
        job.optimizer.step()
        schedule.step()
    if rank == 0:
        with torch.no_grad():
            logits = torch.cat([job.model.eval()(part) for part in job.test[0].split(256)])
        answers = job.test[1].flatten()
        print(json.dumps({"loss": F.cross_entropy(logits, answers).item(),
                          "accuracy": 100 * (logits.argmax(1) == answers).float().mean().item()}), flush=True)
    dist.destroy_process_group()


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
