"""Step times of a DDP program on emulated hosts, with bf16 autocast on a GPU.

Each rank has one batch of random data.  A method first takes a fixed number of steps on the unlimited link, which give
its loss.  Then it is timed at each rate.
"""
import argparse
import gc
import pathlib
import shlex
import subprocess
import time

import torch
import torch.distributed as dist
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks, powerSGD_hook

from models import CUDA, DEVICE, build, report


def training(name, is_small):
    """Returns a model, its optimizer, and the function for its loss."""
    torch.manual_seed(0)
    with DEVICE:
        model = build(name, is_small)
    torch.manual_seed(1 + dist.get_rank())
    if name == "gpt2":
        tokens = torch.randint(model.config.vocab_size, (2, 16) if is_small else (16, 1024), device=DEVICE)
        return model, torch.optim.AdamW(model.parameters(), 1e-4, fused=True), lambda m: m(tokens, labels=tokens).loss
    batch, side = (8, 32) if is_small else (128, 224)
    images = torch.randn(batch, 3, side, side, device=DEVICE).to(memory_format=torch.channels_last)
    labels = torch.randint(1000, (batch,), device=DEVICE)
    model.to(memory_format=torch.channels_last)
    return (model, torch.optim.SGD(model.parameters(), 0.01, momentum=0.9),
            lambda m: torch.nn.functional.cross_entropy(m(images), labels))


def distributed(method, model):
    """The runner's strategies and `ddp` need no hook."""
    if method == "local":
        return model
    model = torch.nn.parallel.DistributedDataParallel(model, gradient_as_bucket_view=True, broadcast_buffers=False)
    if method == "bf16":
        model.register_comm_hook(None, default_hooks.bf16_compress_hook)
    elif method == "powersgd":
        state = powerSGD_hook.PowerSGDState(None, matrix_approximation_rank=4, start_powerSGD_iter=2)
        model.register_comm_hook(state, powerSGD_hook.powerSGD_hook)
    elif method == "hook":
        from tally.torch import Hook
        model.register_comm_hook(None, Hook(strategy="vote"))
    return model


def sent_bytes():
    lines = pathlib.Path("/proc/net/dev").read_text().splitlines()
    return next(int(line.partition(":")[2].split()[8]) for line in lines if "eth0:" in line)


def wait_for_all():
    if CUDA:
        torch.cuda.synchronize()
    dist.barrier()


def take(steps, model, optimizer, loss_of):
    """Returns the seconds and the sent bytes per step, and the last loss, all of rank 0."""
    wait_for_all()
    begin, before = time.perf_counter(), sent_bytes()
    for _ in range(steps):
        optimizer.zero_grad()
        with torch.autocast(DEVICE.type, torch.bfloat16, enabled=CUDA):
            loss = loss_of(model)
        loss.backward()
        optimizer.step()
    wait_for_all()
    figures = torch.tensor([(time.perf_counter() - begin) / steps, (sent_bytes() - before) / steps, loss.item()],
                           device=DEVICE)
    dist.broadcast(figures, 0)
    return figures.tolist()


def measure(name, method, options):
    def set_rate(rate):
        if dist.get_rank() == 0:
            subprocess.run([*shlex.split(options.set_rate), rate], check=True)

    model, optimizer, loss_of = training(name, options.size == "small")
    job = distributed(method, model), optimizer, loss_of
    loss = take(options.first_steps, *job)[2]
    for rate in ["none"] if method == "local" else options.rates:
        set_rate(rate)
        steps = max(1, round(options.seconds / take(1, *job)[0]))
        seconds, sent, _ = take(steps, *job)
        if dist.get_rank() == 0:
            report(model=name, method=method, rate=rate, seconds=seconds, steps=steps, bytes=sent, loss=loss)
    set_rate("none")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("size", choices=("full", "small"))
    for name in "--models", "--methods", "--rates":
        parser.add_argument(name, nargs="+", required=True)
    parser.add_argument("--first-steps", type=int, required=True)
    parser.add_argument("--seconds", type=float, required=True, help="of each measurement")
    parser.add_argument("--set-rate", required=True, help="the command that takes a rate")
    options = parser.parse_args()
    dist.init_process_group("nccl" if CUDA else "gloo")
    for name in options.models:
        for method in options.methods:
            measure(name, method, options)
            gc.collect()
    dist.destroy_process_group()


if __name__ == "__main__":
    main()
