"""torch_backend.py — the cost of a gradient exchange in PyTorch 2 on one host; see bench/pytorch-backend.

Every round times the four variants in turn, in the same processes, starting with another one each round.
"""
from __future__ import annotations

import argparse
import os
import statistics
import time

import best  # before torch, whose libraries read the environment
import torch
import torch.distributed as dist
from nets import NETS
from torch.nn.parallel import DistributedDataParallel

import tally.torch

VARIANTS = ("no exchange", "DistributedOptimizer", "DDP over gloo", "DDP over tally")


class Trial:
    """A model, its optimizer and a fixed batch."""

    def __init__(self, name: str, variant: str, comm: tally.Comm) -> None:
        net = NETS[name]
        torch.manual_seed(1)
        self.x, self.y = net.rows(torch, net)
        self.model = net.build(torch)
        self.optimizer = torch.optim.SGD(self.model.parameters(), lr=1e-3, momentum=0.9)
        if variant == "DistributedOptimizer":
            self.optimizer = tally.torch.DistributedOptimizer(self.optimizer, self.model, comm=comm)
        elif variant != "no exchange":
            options = {"gradient_as_bucket_view": True, "process_group": dist.new_group(backend=variant.split()[-1])}
            self.model = DistributedDataParallel(self.model, **options)
        self.milliseconds(5)

    def milliseconds(self, steps: int) -> float:
        """Returns the median duration of a step."""
        times = []
        tally.barrier()
        for _ in range(steps):
            begin = time.perf_counter()
            self.optimizer.zero_grad()
            torch.nn.functional.cross_entropy(self.model(self.x), self.y).backward()
            self.optimizer.step()
            times.append(time.perf_counter() - begin)
        return 1e3 * statistics.median(times)


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):.2f} [{min(values):.2f} to {max(values):.2f}]"


def measure(name: str, rounds: int, comm: tally.Comm) -> str:
    """Returns a row of the table."""
    trials = [Trial(name, variant, comm) for variant in VARIANTS]
    times: list[list[float]] = [[] for _ in trials]
    for turn in range(rounds):
        for k in range(len(trials)):
            i = (turn + k) % len(trials)
            times[i].append(trials[i].milliseconds(NETS[name].steps))
    overhead = [(optimizer - alone) / (gloo - alone) for alone, optimizer, gloo, _ in zip(*times)]
    backend = [ours / gloo for _, _, gloo, ours in zip(*times)]
    return f"| {name} | {' | '.join(spread(column) for column in (*times, overhead, backend))} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, required=True)
    parser.add_argument("--store", required=True, help="a file for gloo's rendezvous")
    flags = parser.parse_args()
    os.environ.setdefault("GLOO_SOCKET_IFNAME", "lo")
    dist.init_process_group("gloo", f"file://{flags.store}", rank=tally.rank(), world_size=tally.size())
    comm = tally.Comm()  # the backend adds a progress thread to the default one
    rows = [measure(name, flags.rounds, comm) for name in ("784-512-512-10", "784-2048-2048-10")]
    if tally.rank() == 0:
        print(f"\n{tally.size()} ranks, PyTorch {torch.__version__}, {best.kernels()}, {flags.rounds} rounds\n\n"
              f"| ms per step | {' | '.join(VARIANTS)} | overhead of DistributedOptimizer / of gloo "
              f"| DDP over tally / over gloo |\n|{' --- |' * 7}", *rows, sep="\n")
    dist.destroy_process_group()


main()
