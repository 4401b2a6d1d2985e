"""ddp_gloo.py — the median milliseconds of a DDP step on gloo, for an MLP 784-128-128-10; see bench/latency."""
from __future__ import annotations

import argparse
import json
import os
import statistics
import time

import torch
import torch.distributed as dist
from ddp import distributed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, required=True)
    parser.add_argument("--store", required=True, help="a file for gloo's rendezvous")
    flags = parser.parse_args()
    rank, size = int(os.environ["OMPI_COMM_WORLD_RANK"]), int(os.environ["OMPI_COMM_WORLD_SIZE"])
    os.environ.setdefault("GLOO_SOCKET_IFNAME", "eth0")
    torch.set_num_threads(1)
    dist.init_process_group("gloo", f"file://{flags.store}", rank=rank, world_size=size)
    layers = [torch.nn.Linear(784, 128), torch.nn.ReLU(), torch.nn.Linear(128, 128), torch.nn.ReLU(),
              torch.nn.Linear(128, 10)]
    model = distributed(torch.nn.Sequential(*layers))
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01, momentum=0.9)
    x, y, times = torch.randn(32, 784), torch.randint(10, (32,)), []
    for _ in range(flags.steps):
        begin = time.perf_counter()
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(model(x), y).backward()
        optimizer.step()
        times.append(time.perf_counter() - begin)
    if rank == 0:
        print(json.dumps({"step_ms_median": 1e3 * statistics.median(times)}))
    dist.destroy_process_group()


main()
