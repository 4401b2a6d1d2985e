"""ddp_quota.py — the mean seconds of a DDP step on gloo, with each rank in a cgroup; see bench/unequal-ranks."""
from __future__ import annotations

import argparse
import json
import os
import pathlib
import time

import torch
import torch.distributed as dist
from ddp import distributed
from nets import gpt_net, mlp_net

WARMUP_STEPS = 2


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("model", choices=("mlp", "gpt"))
    parser.add_argument("cgroups", nargs="+", help="for each measurement, the folder of a rank without its number")
    parser.add_argument("--batch-size", type=int, required=True)
    parser.add_argument("--steps", type=int, default=30)
    parser.add_argument("--store", required=True, help="a file for gloo's rendezvous")
    flags = parser.parse_args()
    rank, size = int(os.environ["OMPI_COMM_WORLD_RANK"]), int(os.environ["OMPI_COMM_WORLD_SIZE"])
    os.environ.setdefault("GLOO_SOCKET_IFNAME", "lo")
    torch.set_num_threads(1)
    dist.init_process_group("gloo", f"file://{flags.store}", rank=rank, world_size=size)
    net = mlp_net(128, steps=0) if flags.model == "mlp" else gpt_net(2, 2, 32, 32, 65, batch=0, steps=0)
    net.batch = flags.batch_size
    model = distributed(net.build(torch))
    optimizer = torch.optim.AdamW(model.parameters(), fused=True)
    x, y = net.rows(torch, net)

    def train(steps: int) -> float:
        begin = time.perf_counter()
        for _ in range(steps):
            optimizer.zero_grad()
            torch.nn.functional.cross_entropy(model(x).flatten(0, -2), y.flatten()).backward()
            optimizer.step()
        return (time.perf_counter() - begin) / steps

    seconds = []
    for cgroup in flags.cgroups:
        pathlib.Path(f"{cgroup}{rank}/cgroup.procs").write_text(str(os.getpid()))
        train(WARMUP_STEPS)
        seconds.append(train(flags.steps))
    if rank == 0:
        print(json.dumps(seconds))
    dist.destroy_process_group()


main()
