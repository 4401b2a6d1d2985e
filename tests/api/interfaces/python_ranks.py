"""Prints Python's rows of link_bytes.py as JSON, from the counters of the hosts' network interfaces.

Importing PyTorch takes longer than all rows, so this program ends by starting the runner on itself, and switches the
runner's strategy.
"""

import gc
import json
import runpy
import sys
from pathlib import Path

import numpy as np
import torch
import torch.distributed as dist
from link_bytes import METHODS

import tally
import tally.torch
from tally._comm import default
from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels

WIDTH = 1536


def counter():
    default().barrier()
    line = next(line for line in Path("/proc/net/dev").read_text().splitlines() if "eth0:" in line)
    default().barrier()
    return int(line.partition(":")[2].split()[8])


def measure(step):
    """The first step may include setup, and TCP may send a part of any step twice."""
    sent = []
    for _ in range(3):
        before = counter()
        step()
        sent.append(counter() - before)
    return default().all_reduce(np.array([min(sent) / WIDTH ** 2]), "max")[0]


def of_ddp(hook=None):
    model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(WIDTH, WIDTH, bias=False))
    if hook:
        model.register_comm_hook(None, hook)
    return measure(lambda: model(torch.randn(2, WIDTH)).square().mean().backward())


def of_libraries(method):
    arrays = {"weight": torch.randn(WIDTH, WIDTH).numpy()}
    exchange = tally.Exchange(arrays, **method.options)
    optimizer = tally.DistOptimizer(arrays, **method.options)
    row = {"Exchange": measure(lambda: exchange.mean(arrays)), "DistOptimizer": measure(lambda: optimizer.step(arrays, 0.01))}
    exchange.close()
    optimizer.finish()
    return {**row, "Hook": of_ddp(tally.torch.Hook(**method.options))}


def without_runner():
    dist.init_process_group("tally")
    rows = {name: of_libraries(method) for name, method in METHODS.items()}
    rows["fp32"]["backend"] = of_ddp()
    dist.destroy_process_group()
    sys.argv[1:] = "--strategy", "vote", __file__, json.dumps(rows)
    runpy.run_module("tally.torch", run_name="__main__")


def under_runner(rows):
    dist.init_process_group("gloo")
    runner = next(o for o in gc.get_objects() if type(o) is TwoLevels)
    for name, method in METHODS.items():
        runner._use(Strategy({"strategy": "allreduce", **method.options}))
        rows[name]["runner"] = of_ddp()
    if dist.get_rank() == 0:
        print(json.dumps(rows))
    dist.destroy_process_group()


if sys.argv[1:]:
    under_runner(json.loads(sys.argv[1]))
else:
    without_runner()
