"""torchrun_mlp.py FOLDER — a DDP program for torchrun, with no Tally code; see bench/pytorch-backend.

Each rank reads step counts from the named pipe FOLDER/RANK and trains 784-512-512-10 for so many steps.
Rank 0 then prints the median milliseconds per step.  Between two counts the job uses no CPU.
"""
import statistics
import sys
import time

import torch
import torch.distributed as dist
from nets import NETS

dist.init_process_group("gloo")
net = NETS["784-512-512-10"]
torch.manual_seed(dist.get_rank())
x, y = net.rows(torch, net)
model = torch.nn.parallel.DistributedDataParallel(net.build(torch), gradient_as_bucket_view=True)
optimizer = torch.optim.SGD(model.parameters(), lr=1e-3, momentum=0.9)

with open(f"{sys.argv[1]}/{dist.get_rank()}", encoding="ascii") as counts:
    while line := counts.readline().strip():
        times = []
        dist.barrier()
        for _ in range(int(line)):
            begin = time.perf_counter()
            optimizer.zero_grad()
            torch.nn.functional.cross_entropy(model(x), y).backward()
            optimizer.step()
            times.append(time.perf_counter() - begin)
        dist.barrier()
        if dist.get_rank() == 0:
            print(f"milliseconds {1e3 * statistics.median(times)}", flush=True)
dist.destroy_process_group()
