"""Answers the requests of bench/all-reduce as collectives.cpp does, for NumPy and for PyTorch on Tally and on gloo.

An operation is written LIBRARY:NAME.
"""

import pathlib
import resource
import sys
import time
from collections.abc import Callable

import numpy as np
import torch
import torch.distributed as dist

import tally
import tally.torch

torch.set_num_threads(1)
RANK, RANKS, FOLDER = tally.rank(), tally.size(), pathlib.Path(sys.argv[1])
dist.init_process_group("tally", f"file://{FOLDER}/store", rank=RANK, world_size=RANKS)
GROUPS = {"tally": dist.group.WORLD, "gloo": dist.new_group(backend="gloo")}


def operations(library: str, v: torch.Tensor) -> dict[str, Callable[[], object]]:
    integers, whole = v.view(torch.int32), v[:len(v) // RANKS * RANKS]
    if library == "numpy":
        array, integer_array = v.numpy(), integers.numpy()
        return {"sum": lambda: tally.all_reduce(array), "max": lambda: tally.all_reduce(integer_array, "max"),
                "broadcast": lambda: tally.broadcast(array), "barrier": tally.barrier}
    group, shard = GROUPS[library], whole.view(RANKS, len(v) // RANKS)[RANK]
    return {"sum": lambda: dist.all_reduce(v, group=group),
            "max": lambda: dist.all_reduce(integers, dist.ReduceOp.MAX, group),
            "broadcast": lambda: dist.broadcast(v, 0, group), "barrier": lambda: dist.barrier(group),
            "all-gather": lambda: dist.all_gather_into_tensor(whole, shard, group),
            "reduce-scatter": lambda: dist.reduce_scatter_tensor(shard, whole, group=group)}


def checked_vector(length: int) -> torch.Tensor:
    """Returns zeros, after checking each library's sum of that length."""
    v = torch.empty(length)
    for library in "numpy", *GROUPS:
        operations(library, v.fill_(2 * RANK + 1))["sum"]()
        assert torch.aminmax(v) == (RANKS**2, RANKS**2), f"a sum of {library} is wrong"
    return v.zero_()


def cost_of(operation: Callable[[], object], calls: int) -> np.ndarray:
    for _ in range(calls // 4):
        operation()
    tally.barrier()
    faults, start = resource.getrusage(resource.RUSAGE_SELF).ru_minflt, time.perf_counter()
    for _ in range(calls):
        operation()
    cost = time.perf_counter() - start, resource.getrusage(resource.RUSAGE_SELF).ru_minflt - faults
    return tally.all_reduce(np.array(cost) / calls, "max")


def main() -> None:
    v = torch.empty(0)
    with (FOLDER / str(RANK)).open(encoding="ascii") as requests:
        for request in requests:
            library, name, length, calls = request.replace(":", " ").split()
            if len(v) != int(length):
                v = checked_vector(int(length))
            cost = cost_of(operations(library, v)[name], int(calls))
            if RANK == 0:
                print("cost", *cost, flush=True)
    dist.destroy_process_group()


main()
