"""learn.py FOLDER STEPS: a DDP program for torchrun that learns Fashion-MNIST.  It does not import Tally."""
import gzip
import os
import pathlib
import sys

import torch
import torch.distributed as dist
from torch import nn

BATCH = 256  # of all ranks


def read(folder, part, device):
    def values(name, header):
        path = next(pathlib.Path(folder).glob(f"{part}-{name}-*"))
        data = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
        return torch.frombuffer(bytearray(data[header:]), dtype=torch.uint8).to(device)

    return values("images", 16).view(-1, 1, 28, 28) / 90 - 0.8, values("labels", 8).long()


def main(folder, steps):
    device = torch.device("cpu")
    if torch.cuda.is_available():
        device = torch.device("cuda", int(os.environ["LOCAL_RANK"]) % torch.cuda.device_count())
        torch.cuda.set_device(device)
    dist.init_process_group("nccl" if device.type == "cuda" else "gloo")
    rank, size = dist.get_rank(), dist.get_world_size()
    images, labels = read(folder, "train", device)
    torch.manual_seed(0)
    module = nn.Sequential(nn.Conv2d(1, 16, 3, padding=1), nn.ReLU(), nn.MaxPool2d(2),
                           nn.Conv2d(16, 32, 3, padding=1), nn.ReLU(), nn.MaxPool2d(2),
                           nn.Flatten(), nn.Linear(32 * 7 * 7, 128), nn.ReLU(), nn.Linear(128, 10)).to(device)
    model = nn.parallel.DistributedDataParallel(module)
    optimizer = torch.optim.AdamW(model.parameters(), 3e-3)
    schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda t: min(20 * (t + 1) / steps, 1 - t / steps))
    order = torch.cat([torch.randperm(len(images)) for _ in range(1 + steps * BATCH // len(images))]).to(device)
    for rows in order.split(BATCH)[:steps]:
        optimizer.zero_grad()
        nn.functional.cross_entropy(model(images[rows[rank::size]]), labels[rows[rank::size]]).backward()
        optimizer.step()
        schedule.step()
    tests, answers = read(folder, "t10k", device)
    with torch.no_grad():
        guesses = torch.cat([module(part).argmax(1) for part in tests.split(1000)])
    if rank == 0:
        print(f"test accuracy {100 * (guesses == answers).float().mean():.2f} % on {device.type}, "
              f"from {len(images)} training images", flush=True)
    dist.destroy_process_group()


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
