"""kernel_times.py full|small MODEL...: what a step costs with float32 tensors on a GPU.  For two ranks; rank 0 measures.

The ranks may share the GPU, so they take turns in send and summarize, and the calls of rank 0 find the messages of
rank 1 waiting.  PowerSGD alternates between kernels and sums, so its calls include waits for rank 1.  Some steps run under
PyTorch's profiler, for the GPU's times and bytes; others without it, for the time in the library's calls.
"""
import collections
import json
import math
import statistics
import sys
import tempfile
import time

import torch

import tally
from calls import Sync
from models import DEVICE, report, shapes_of

WARM_UP, STEPS = 3, 10
METHODS = "vote", "sign:block=64", "powersgd", "bf16", "qsgd:levels=127,norm=inf", "topk:k=0.01"


def copy_seconds(target, source):
    times = []
    for _ in range(WARM_UP + STEPS):
        begin, end = torch.cuda.Event(enable_timing=True), torch.cuda.Event(enable_timing=True)
        torch.cuda._sleep(500_000)  # hides the launch
        begin.record()
        target.copy_(source)
        end.record()
        end.synchronize()
        times.append(begin.elapsed_time(end) / 1e3)
    return statistics.median(times[WARM_UP:])


def timed(call):
    begin = time.perf_counter()
    call()
    return time.perf_counter() - begin


def step(sync, flat):
    """Returns the seconds in the library's calls."""
    flat.normal_()
    torch.cuda.synchronize()
    seconds = 0.0
    for rank in 1, 0:
        sync.comm.barrier()
        if rank == sync.comm.rank:
            seconds = timed(sync.send_and_summarize)
    sync.sum_summaries()
    return seconds + timed(sync.complete)


def profile(work):
    """Returns the seconds of each kind of work within the GPU, and the seconds and bytes of copies to and from it."""
    with torch.profiler.profile(activities=[torch.profiler.ProfilerActivity.CUDA]) as profiler:
        for _ in range(STEPS):
            work()
    with tempfile.TemporaryDirectory() as folder:
        profiler.export_chrome_trace(f"{folder}/trace.json")
        with open(f"{folder}/trace.json", encoding="utf-8") as file:
            events = json.load(file)["traceEvents"]
    kernels, transfer, moved = collections.defaultdict(float), 0.0, 0.0
    for event in events:
        if event.get("cat") in ("kernel", "gpu_memcpy", "gpu_memset") and "at::" not in event["name"]:
            seconds = event["dur"] / 1e6 / STEPS
            if "HtoD" in event["name"] or "DtoH" in event["name"]:
                transfer, moved = transfer + seconds, moved + event["args"]["bytes"] / STEPS
            else:
                kernels[event["name"].partition(" (")[0]] += seconds
    return kernels, transfer, moved


def measure(model, method, shapes):
    sizes = [math.prod(shape) for shape in shapes]
    flat = torch.randn(sum(sizes), device=DEVICE)
    sync = Sync(method, [part.view(shape) for part, shape in zip(flat.split(sizes), shapes)])
    calls = statistics.median([step(sync, flat) for _ in range(WARM_UP + STEPS)][WARM_UP:])
    if tally.rank() == 0:
        kernels, transfer, moved = profile(lambda: step(sync, flat))
        report(model=model, method=method, weights=len(flat), calls=calls, kernels=kernels, transfer=transfer,
               bytes=moved, copy=copy_seconds(torch.empty_like(flat), flat))
    else:
        for _ in range(STEPS):
            step(sync, flat)
    sync.comm.barrier()
    sync.exchange.close()


if __name__ == "__main__":
    for name in sys.argv[2:]:
        for chosen in METHODS:
            measure(name, chosen, shapes_of(name, sys.argv[1] == "small"))
