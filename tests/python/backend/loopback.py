"""In a job on one host, MPI, PyTorch's store and gloo listen on the loopback only."""

import os
import subprocess

import torch
import torch.distributed as dist

import tally.torch  # noqa: F401 (chooses the master address)

dist.init_process_group("gloo")
dist.all_reduce(torch.ones(1))
sockets = subprocess.run(["ss", "-Hltnp"], capture_output=True, text=True, check=True).stdout.splitlines()
own = [line.split()[3] for line in sockets if f"pid={os.getpid()}," in line]
assert own and all("127.0.0.1" in address for address in own), own
dist.barrier()
dist.destroy_process_group()
