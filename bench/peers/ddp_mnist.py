"""ddp_mnist.py FOLDER IMAGES PLANS — under mpirun: Tally's default MLP, compiled, in DDP on gloo.

PLANS is a JSON list of Tally's resolved options, each with a communication hook.  Rank 0 prints the seconds of training
and the test accuracy of each.  Compilation is not timed.
"""
import best  # noqa: F401

import json
import math
import os
import pathlib
import sys
import time
from typing import Any

import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks, powerSGD_hook

FOLDER = pathlib.Path(sys.argv[1])
RANK, SIZE = int(os.environ["OMPI_COMM_WORLD_RANK"]), int(os.environ["OMPI_COMM_WORLD_SIZE"])


def read(split: str) -> tuple[Any, Any]:
    x, y = (torch.frombuffer(bytearray((FOLDER / f"{split}-{name}-ubyte").read_bytes()), dtype=torch.uint8, offset=header)
            for name, header in (("images-idx3", 16), ("labels-idx1", 8)))
    return (x.view(-1, 784) / 255 - 0.1307) / 0.3081, y.long()


def keys(spec: str) -> dict[str, float]:
    return {pair.split("=")[0]: float(pair.split("=")[1]) for pair in spec.split(":")[1].split(",")}


def train(plan: dict[str, str], x: Any, y: Any) -> tuple[float, Any]:
    torch.manual_seed(int(plan["seed"]))
    model = nn.Sequential(nn.Linear(784, 512), nn.ReLU(), nn.Linear(512, 512), nn.ReLU(), nn.Linear(512, 10))
    compiled: Any = torch.compile(model, dynamic=False, disable=not plan["compiles"])
    # With two buckets the PowerSGD hook deadlocks on gloo.
    parallel = nn.parallel.DistributedDataParallel(compiled, gradient_as_bucket_view=True, bucket_cap_mb=25)
    if plan["hook"] == "fp16":
        parallel.register_comm_hook(None, default_hooks.fp16_compress_hook)
    if plan["hook"] == "powersgd":
        parallel.register_comm_hook(powerSGD_hook.PowerSGDState(None, 4, start_powerSGD_iter=2), powerSGD_hook.powerSGD_hook)
    rule, batch, warmup = keys(plan["rule"]), int(plan["batch"]), int(plan["warmup"])
    order = torch.cat([torch.randperm(len(x)) for _ in range(int(plan["epochs"]))])[RANK::SIZE]
    steps = len(order) // batch
    held = warmup + keys(plan["schedule"]).get("hold", 0) * (steps - warmup)
    optimizer = torch.optim.AdamW(model.parameters(), float(plan["rate"]), (rule["beta1"], rule["beta2"]), fused=True)
    scheduler = torch.optim.lr_scheduler.LambdaLR(
        optimizer, lambda t: (t + 1) / warmup if t < warmup else (1 + math.cos(math.pi * max(t - held, 0) / (steps - held))) / 2)
    nn.functional.cross_entropy(parallel(x[order[:batch]]), y[order[:batch]]).backward()
    dist.barrier()
    start = time.perf_counter()
    for rows in order.split(batch)[:steps]:
        optimizer.zero_grad()
        nn.functional.cross_entropy(parallel(x[rows]), y[rows]).backward()
        optimizer.step()
        scheduler.step()
    return time.perf_counter() - start, model


def main() -> None:
    os.environ["GLOO_SOCKET_IFNAME"] = "eth0"
    torch.set_flush_denormal(True)
    dist.init_process_group("gloo", init_method=f"file://{FOLDER}/store", rank=RANK, world_size=SIZE)
    (x, y), (test_x, test_y), images = read("train"), read("t10k"), int(sys.argv[2])
    runs = [train(plan, x[:images], y[:images]) for plan in json.loads(sys.argv[3])]
    if RANK == 0:
        print(json.dumps([(seconds, float((model(test_x).argmax(1) == test_y).float().mean())) for seconds, model in runs]))
    dist.destroy_process_group()


if __name__ == "__main__":
    main()
