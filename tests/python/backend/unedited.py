"""Programs for torchrun that rely on details of Python and PyTorch.  unedited.py CASE..."""

import atexit
import copy
import gc
import os
import pickle
import sys
import time
import weakref
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks
from torch.nn.parallel import DistributedDataParallel as DDP

RANK = int(os.environ["RANK"])


class Settings:
    pass


def train(model, steps=3, x=None):
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
    for _ in range(steps):
        optimizer.zero_grad()
        model(torch.randn(4, 6) if x is None else x).square().mean().backward()
        optimizer.step()
    return model


def restart(backend):
    dist.destroy_process_group()
    dist.init_process_group(backend)


def main_module():
    assert os.path.isabs(__file__) and sys.argv[0] == "unedited.py"
    atexit.register(lambda: print(f"pickled at exit: {type(pickle.loads(pickle.dumps(Settings()))).__name__}"))


def gpu_tensor():
    assert torch.ones(1, device="cuda:0").is_cpu
    assert ThreadPoolExecutor(1).submit(lambda: torch.ones(1).to(RANK)).result().is_cpu


def backend_name():
    assert dist.get_backend() == dist.get_backend(dist.new_group()) == "gloo"
    assert dist.get_backend(dist.new_group(backend="nccl")) == "nccl"


def join():
    model = DDP(nn.Linear(1, 1, bias=False))
    nn.init.zeros_(model.module.weight)
    with model.join(divide_by_initial_world_size=False):
        for _ in range(2 + 2 * RANK):
            model.zero_grad()
            model(torch.ones(1, 1)).sum().backward()
            assert model.module.weight.grad.item() == 1


def monitored_barrier():
    dist.monitored_barrier(timeout=60.0, wait_all_ranks=True)
    go = dist.new_group()
    if RANK == 0:
        try:
            dist.monitored_barrier(timeout=timedelta(seconds=0.1), wait_all_ranks=True)
        except RuntimeError as error:
            print(error)
    dist.barrier(go)
    if RANK > 0:
        dist.monitored_barrier(wait_all_ranks=True)


def unreceived_message():
    if RANK == 0:
        dist.isend(torch.tensor([1.0]), 1)
    dist.barrier()
    restart("gloo")
    x = torch.tensor([2.0 if RANK == 0 else 0.0])
    if RANK < 2:
        (dist.recv if RANK else dist.send)(x, 1 - RANK)
        assert x.item() == 2


def two_backends():
    """The thread's collective comes first on rank 0 and last on the others."""
    restart("cpu:gloo,cuda:nccl")
    x, y = torch.ones(1), torch.ones(5)
    saving = ThreadPoolExecutor(1).submit(lambda: (time.sleep(0.3 * bool(RANK)), dist.broadcast(y, 1)))
    time.sleep(0.3 * (not RANK))
    dist.all_reduce(x)
    saving.result()
    assert x.item() == dist.get_world_size()


def profiler():
    with torch.profiler.profile() as profile:
        dist.all_reduce(torch.ones(1))
    assert {"tally:all_reduce", "tally:wait"} <= {event.name for event in profile.events()}


def loss_scale():
    """A scale that is a power of two cancels, whether it falls or grows."""
    results = []
    for enabled in False, True:
        torch.manual_seed(RANK)
        model = DDP(nn.Sequential(nn.Linear(6, 12), nn.Tanh(), nn.Linear(12, 3)))
        optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
        scaler = torch.amp.GradScaler("cpu", enabled=enabled, growth_interval=3)
        for step in range(16):
            x, overflows = torch.randn(4, 6), 4 <= step < 8
            if enabled or not overflows:
                optimizer.zero_grad()
                scaler.scale(model(x).square().mean() * (float("inf") if overflows else 1)).backward()
                scaler.step(optimizer)
                scaler.update()
        results.append(model.state_dict())
    torch.testing.assert_close(*results, rtol=0, atol=0)


def overflow_without_scaler():
    model = DDP(nn.Linear(6, 2))
    for overflows in False, True, False:
        model.zero_grad()
        (model(torch.randn(4, 6)).sum() * (float("inf") if overflows and RANK else 1)).backward()
        assert all((p.grad.isnan() if overflows else p.grad.isfinite()).all() for p in model.parameters())


def dropped_models():
    from tally._comm import default

    weights = []
    for _ in range(3):
        weights.append(weakref.ref(train(DDP(nn.Linear(6, 2))).module.weight))
        gc.collect()
    assert not any(weight() is not None for weight in weights)
    assert len(default().exchanges) == 1


def moving_average():
    model = DDP(nn.Linear(6, 2))
    average = copy.deepcopy(model)
    train(model)
    average.load_state_dict(model.state_dict())


def sparse():
    model = DDP(nn.Sequential(nn.Embedding(9, 6, sparse=True), nn.Linear(6, 2)))
    alone = train(copy.deepcopy(model.module), x=torch.arange(dist.get_world_size()))
    torch.testing.assert_close(train(model, x=torch.tensor([RANK])).module.state_dict(), alone.state_dict())


def float64():
    model = DDP(nn.Linear(1, 1, bias=False).double())
    model(torch.tensor([[1 + 2**-40]], dtype=torch.float64)).backward()
    assert model.module.weight.grad.item() == 1 + 2**-40


def own_hook():
    model = DDP(nn.Linear(1, 1, bias=False))
    model.register_comm_hook(None, default_hooks.fp16_compress_hook)
    model(torch.tensor([[1 + 2**-20]])).backward()
    assert model.module.weight.grad.item() == 1


def no_sync():
    model = DDP(nn.Linear(6, 2))
    with model.no_sync():
        train(model)


dist.init_process_group("gloo")
for case in sys.argv[1:]:
    globals()[case]()
dist.destroy_process_group()
