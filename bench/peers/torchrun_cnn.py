"""A program for torchrun: a CNN with batch normalization, which rank 0 evaluates and saves after 90 steps.

    torchrun_cnn.py MNIST_FOLDER SEED...
"""

import gzip
import io
import sys

import torch
import torch.distributed as dist
from torch import Tensor, nn

FOLDER, *SEEDS = sys.argv[1:]
STEPS, BATCH, TEST_IMAGES = 90, 32, 2000


def read(name: str, header: int) -> Tensor:
    with gzip.open(f"{FOLDER}/{name}-ubyte.gz") as file:
        return torch.frombuffer(bytearray(file.read()), dtype=torch.uint8, offset=header)


def block(inputs: int, outputs: int) -> nn.Module:
    return nn.Sequential(nn.Conv2d(inputs, outputs, 3, 2, 1), nn.BatchNorm2d(outputs), nn.ReLU())


def train(seed: int, name: str) -> None:
    torch.manual_seed(seed)
    model = nn.Sequential(block(1, 16), block(16, 32), block(32, 64), nn.AdaptiveAvgPool2d(2), nn.Flatten(), nn.Linear(256, 10))
    parallel = nn.parallel.DistributedDataParallel(model)
    optimizer = torch.optim.SGD(model.parameters(), 0.2, 0.9) if name == "SGD" else torch.optim.AdamW(model.parameters(), 0.01)
    schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, STEPS)
    for batch in torch.randperm(len(images))[dist.get_rank()::dist.get_world_size()].split(BATCH)[:STEPS]:
        optimizer.zero_grad()
        nn.functional.cross_entropy(parallel(images[batch] / 255), labels[batch]).backward()
        optimizer.step()
        schedule.step()
    if dist.get_rank() == 0:
        with torch.no_grad():
            is_right = model.eval()(test_images[:TEST_IMAGES] / 255).argmax(1) == test_labels[:TEST_IMAGES]
        torch.save(model.state_dict(), io.BytesIO())
        print(f"{name}, seed {seed}: {100 * is_right.float().mean():.1f} %", flush=True)
    dist.barrier()


(images, labels), (test_images, test_labels) = (
    (read(f"{part}-images-idx3", 16).view(-1, 1, 28, 28), read(f"{part}-labels-idx1", 8).long()) for part in ("train", "t10k"))
dist.init_process_group("gloo")
for optimizer_name in "SGD", "AdamW":
    for text in SEEDS:
        train(int(text), optimizer_name)
dist.destroy_process_group()
