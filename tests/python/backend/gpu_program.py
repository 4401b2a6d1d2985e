"""A program for torch.distributed.launch and GPUs, with no Tally code.

    gpu_program.py learn          SGD and AdamW learn with their usual learning rates
    gpu_program.py begin FOLDER   saves the weights of two models, after 5 and after 10 steps;
                                  a step that overflows on one rank leaves no trace
    gpu_program.py resume FOLDER  continues the first for 5 steps, and expects the second
"""

import argparse
import os

import torch
import torch.distributed as dist
from torch import nn
from torch.nn.parallel import DistributedDataParallel

parser = argparse.ArgumentParser()
parser.add_argument("--local-rank", type=int, required=True)
parser.add_argument("task")
parser.add_argument("folder", nargs="?")
arguments = parser.parse_args()
assert arguments.local_rank == int(os.environ["LOCAL_RANK"])


def join(index: int, count: int) -> None:
    dist.init_process_group(backend="nccl", rank=index, world_size=count)


def start() -> None:
    count = torch.cuda.device_count()
    torch.multiprocessing.spawn(join, (count,), nprocs=count)


if arguments.task == "learn":
    start()
elif arguments.task == "begin":
    torch.multiprocessing.spawn(lambda _: dist.init_process_group(backend="nccl"), nprocs=1)
else:
    dist.init_process_group(backend="nccl")
assert torch.cuda.device_count() == dist.get_world_size() and torch.cuda.get_device_name(0)
torch.accelerator.synchronize()
device = f"cuda:{arguments.local_rank % torch.cuda.device_count()}"
torch.cuda.set_device(device)
torch.manual_seed(0)
TEACHER = torch.randn(20, 4, device=device)


def new_model() -> DistributedDataParallel:
    torch.manual_seed(1)
    module = nn.Sequential(nn.Linear(20, 32), nn.ReLU(), nn.Linear(32, 4))
    return DistributedDataParallel(module.to(arguments.local_rank), device_ids=[arguments.local_rank])


def batch(seed: int, count: int) -> tuple[torch.Tensor, torch.Tensor]:
    x = torch.randn(count, 20, generator=torch.Generator().manual_seed(seed))
    x = x.pin_memory().to(device, non_blocking=True)
    return x, (x @ TEACHER).argmax(1).cuda()


def train(model: nn.Module, steps: range, optimizer: torch.optim.Optimizer | None = None) -> nn.Module:
    optimizer = optimizer or torch.optim.SGD(model.parameters(), lr=0.1)
    for step in steps:
        x, y = batch(step * dist.get_world_size() + dist.get_rank(), 64)
        optimizer.zero_grad()
        nn.functional.cross_entropy(model(x), y).backward()
        optimizer.step()
    return model


def overflow(model: nn.Module) -> nn.Module:
    scaler, optimizer = torch.amp.GradScaler("cpu", init_scale=2.0), torch.optim.SGD(model.parameters(), lr=0.1)
    scaler.scale(model(batch(0, 8)[0]).sum() * (float("inf") if dist.get_rank() else 1)).backward()
    scaler.step(optimizer)
    scaler.update()
    assert scaler.get_scale() == 1
    return model


def learn() -> None:
    """With all-reduce both reach 0.96 in these steps; with unscaled signs SGD reaches only 0.90."""
    for name in ("SGD", "AdamW"):
        model = new_model()
        train(model, range(200), torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.9)
              if name == "SGD" else torch.optim.AdamW(model.parameters(), lr=0.005))
        x, y = batch(1 << 20, 2000)
        accuracy = (model.module(x).argmax(1) == y).float().mean().item()
        print(f"{name} accuracy {accuracy:.3f}", flush=True)
        assert accuracy > 0.93


if arguments.task == "learn":
    learn()
elif arguments.task == "begin":
    states = [train(new_model(), range(steps)).state_dict() for steps in (5, 10)]
    skipped = train(overflow(train(new_model(), range(5))), range(5, 10))
    torch.testing.assert_close(skipped.state_dict(), states[1], rtol=0, atol=0)
    if dist.get_rank() == 0:
        torch.save(states, f"{arguments.folder}/weights.pt")
else:
    halfway, final = torch.load(f"{arguments.folder}/weights.pt", map_location=device)
    resumed = new_model()
    resumed.load_state_dict(halfway)
    torch.testing.assert_close(train(resumed, range(5, 10)).state_dict(), final, rtol=0, atol=0)
dist.destroy_process_group()
