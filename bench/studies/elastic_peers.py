"""elastic_peers torchrun|torchft FOLDER NAP: the model of elastic-goodput in PyTorch, with one process per host.

Under torchrun every host saves a checkpoint on its own disk, and after a restart the newest is broadcast.  torchft needs
no checkpoints: a new host gets the state from a live one.  Each process appends its steps to FOLDER/steps.
"""
from __future__ import annotations

import datetime
import os
import pathlib
import sys
import time
from typing import Any

import torch
import torch.distributed as dist

TIMEOUT = datetime.timedelta(seconds=float(os.environ.get("PEER_TIMEOUT", 10)))  # of a collective; above a step's time
SAVE_EVERY = 2

folder, nap = pathlib.Path(sys.argv[2]), float(sys.argv[3])
torch.set_num_threads(1)
model = torch.nn.Sequential(torch.nn.Linear(64, 3125), torch.nn.ReLU(), torch.nn.Linear(3125, 3125), torch.nn.ReLU(),
                            torch.nn.Linear(3125, 10))
optimizer = torch.optim.SGD(model.parameters(), lr=0.01, momentum=0.9)


def compute_gradients(module: torch.nn.Module) -> None:
    time.sleep(nap)
    torch.nn.functional.cross_entropy(module(torch.randn(4, 64)), torch.randint(10, (4,))).backward()


def log(step: int) -> None:
    with open(folder / "steps", "a") as file:
        print(step, file=file)


def get_state() -> dict[str, Any]:
    return {"model": model.state_dict(), "optimizer": optimizer.state_dict()}


def set_state(state: dict[str, Any]) -> None:
    model.load_state_dict(state["model"])
    optimizer.load_state_dict(state["optimizer"])


def restore(path: pathlib.Path) -> int:
    saved = [torch.load(path) if path.exists() else {"step": 0}]
    steps = [0] * dist.get_world_size()
    dist.all_gather_object(steps, saved[0]["step"])
    if min(steps) < max(steps):
        dist.broadcast_object_list(saved, src=steps.index(max(steps)))
    if max(steps):
        set_state(saved[0])
    return max(steps)


def with_torchrun() -> None:
    dist.init_process_group("gloo", timeout=TIMEOUT)
    path = folder / "checkpoint.pt"
    step = restore(path)
    parallel = torch.nn.parallel.DistributedDataParallel(model, init_sync=step == 0)
    while True:
        optimizer.zero_grad()
        compute_gradients(parallel)
        optimizer.step()
        step += 1
        log(step)
        if step % SAVE_EVERY == 0:
            torch.save({"step": step, **get_state()}, path.with_suffix(".new"))
            path.with_suffix(".new").replace(path)


def with_torchft() -> None:
    import torchft

    store = dist.TCPStore(os.environ["MASTER_ADDR"], 0, is_master=True, wait_for_workers=False)
    manager = torchft.Manager(pg=torchft.ProcessGroupGloo(timeout=TIMEOUT), load_state_dict=set_state,
                              state_dict=get_state, min_replica_size=3, timeout=3 * TIMEOUT, rank=0, world_size=1,
                              store_addr=os.environ["MASTER_ADDR"], store_port=store.port,
                              replica_id=os.environ["MASTER_ADDR"])
    update = torchft.Optimizer(manager, optimizer)
    parameters = list(model.parameters())
    while True:
        update.zero_grad()
        compute_gradients(model)
        # The DistributedDataParallel of torchft 0.2.0 fails an assertion when its all-reduce times out.
        gradients = [p.grad for p in parameters if p.grad is not None]
        flat = torch.nn.utils.parameters_to_vector(gradients)
        manager.allreduce(flat).wait()
        torch.nn.utils.vector_to_parameters(flat, gradients)
        update.step()
        log(manager.current_step())


if __name__ == "__main__":
    {"torchrun": with_torchrun, "torchft": with_torchft}[sys.argv[1]]()
