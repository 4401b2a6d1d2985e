"""Programs for torchrun that go wrong on rank 1.  No rank may print "passed the barrier"."""

import pathlib
import sys
import time

import torch
import torch.distributed as dist

CASE = sys.argv[1]

if CASE == "alone":
    sys.exit(0)
if CASE == "raises":  # without the runner
    import tally.torch  # noqa: F401 (registers the backend)
dist.init_process_group("tally" if CASE == "raises" else "gloo")

if dist.get_rank() == 1:
    if CASE == "late":  # until the job reports this stall; a busy machine has earlier ones
        while "all_reduce of 40 bytes" not in pathlib.Path(sys.argv[2]).read_text(encoding="utf-8"):
            time.sleep(0.05)
        sys.exit(0)
    if CASE == "exits":
        sys.exit(3)
    if CASE == "raises":
        raise ValueError("the reason of rank 1")
    if CASE == "hangs":
        time.sleep(1000)
dist.all_reduce(torch.ones(10))
dist.barrier()
print("passed the barrier")
