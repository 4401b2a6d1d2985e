"""torch_steps.py — PyTorch as bench/nets asks for it: a line "NET float|bf16 STEPS" is answered by the
median milliseconds of a training step.  With WORLD_SIZE above 1 it is DistributedDataParallel over gloo,
every rank is asked the same, and rank 0 answers.
"""
import os
import statistics
import sys
import time

import best  # before torch, whose libraries read the environment
import torch
import torch.distributed as dist

from nets import NETS

WARM_UP = 3
RANK, SIZE = int(os.environ.get("RANK", "0")), int(os.environ.get("WORLD_SIZE", "1"))


class Trial:
    """A net, its rule and a batch that stays in place."""

    def __init__(self, name: str, halves: bool) -> None:
        net = NETS[name]
        torch.manual_seed(1)
        self.halves = halves
        self.x, self.y = net.rows(torch, net)
        self.net = net.build(torch)
        if net.pictures:
            self.net, self.x = (v.to(memory_format=torch.channels_last) for v in (self.net, self.x))
        if SIZE > 1:
            self.net = torch.nn.parallel.DistributedDataParallel(self.net, gradient_as_bucket_view=True)
        self.rule = torch.optim.SGD(self.net.parameters(), lr=0.01, momentum=0.9)
        self.time(WARM_UP)

    def step(self) -> None:
        self.rule.zero_grad(set_to_none=True)
        with torch.autocast("cpu", dtype=torch.bfloat16, enabled=self.halves):
            z = self.net(self.x)
        torch.nn.functional.cross_entropy(z.float().flatten(0, -2), self.y.flatten()).backward()
        self.rule.step()

    def time(self, steps: int) -> float:
        times = []
        if SIZE > 1:
            dist.barrier()
        for _ in range(steps):
            begin = time.perf_counter()
            self.step()
            times.append(time.perf_counter() - begin)
        return 1e3 * statistics.median(times)


def main() -> None:
    trials: dict[tuple[str, str], Trial] = {}
    torch.set_num_threads(1)
    if SIZE > 1:
        dist.init_process_group("gloo", rank=RANK, world_size=SIZE)
    if RANK == 0:
        print(f"PyTorch {torch.__version__}, {best.kernels()}", flush=True)
    for line in sys.stdin:
        name, numbers, steps = line.split()
        if (name, numbers) not in trials:
            trials[name, numbers] = Trial(name, numbers == "bf16")
        ms = trials[name, numbers].time(int(steps))
        if RANK == 0:
            print(ms, flush=True)


main()
