"""A DDP loop with one of the methods of links.py, and the time of its steps on the emulated hosts' link."""
from __future__ import annotations

import argparse
import gc
import math
import pathlib
import shlex
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor, nn
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks, post_localSGD_hook, powerSGD_hook
from torch.distributed.algorithms.model_averaging import averagers, utils

from models import CUDA, DEVICE

AUTO_STEPS = 4  # after which the runner's auto has chosen


def parser(description: str | None) -> argparse.ArgumentParser:
    p = argparse.ArgumentParser(description=description)
    p.add_argument("size", choices=("full", "small"))
    p.add_argument("model")
    p.add_argument("--methods", nargs="+", required=True)
    p.add_argument("--rates", nargs="+", required=True)
    p.add_argument("--seconds", type=float, required=True, help="of each measurement")
    p.add_argument("--local-steps", type=int, required=True, help="of a round of ddp-local")
    p.add_argument("--set-rate", required=True, help="the command that takes a rate")
    return p


def of_runner(kind: str) -> list[Any]:
    """The runner has no interface for a program, so this finds its objects by the name of their class."""
    gc.collect()
    return [o for o in gc.get_objects() if type(o).__name__ == kind]


def sent_bytes() -> int:
    lines = pathlib.Path("/proc/net/dev").read_text().splitlines()
    return next(int(line.partition(":")[2].split()[8]) for line in lines if "eth0:" in line)


def wait_for_all() -> None:
    if CUDA:
        torch.cuda.synchronize()
    dist.barrier()


def autocast() -> torch.autocast:
    return torch.autocast(DEVICE.type, torch.bfloat16, enabled=CUDA)


class Training:
    """All methods are collective.

    Args:
        loss_of: Returns the loss of a model on this rank's next batch.
        rate_factor: Returns that of the learning rate in a step.
    """

    def __init__(self, method: str, options: argparse.Namespace, module: nn.Module, optimizer: Any,
                 loss_of: Callable[[nn.Module], Tensor], max_norm: float = math.inf,
                 rate_factor: Callable[[int], float] = lambda _: 1.0) -> None:
        self.method, self.options, self.module, self.optimizer = method, options, module, optimizer
        self.loss_of, self.max_norm, self.rate_factor = loss_of, max_norm, rate_factor
        self.rate, self.steps, self.loss = optimizer.defaults["lr"], 0, math.nan
        self.averager = averagers.PeriodicModelAverager(options.local_steps) if method == "ddp-local" else None
        self.model = module if method in ("local", "async") else self._wrap()
        if method == "async":
            from tally.torch import DistributedOptimizer
            self.optimizer = DistributedOptimizer(optimizer, module, strategy="async")

    def _wrap(self) -> nn.Module:
        """The runner's strategies and `ddp` need no hook."""
        model = nn.parallel.DistributedDataParallel(self.module, gradient_as_bucket_view=True, broadcast_buffers=False)
        if self.method == "ddp-bf16":
            model.register_comm_hook(None, default_hooks.bf16_compress_hook)
        elif self.method == "ddp-powersgd":
            state = powerSGD_hook.PowerSGDState(None, matrix_approximation_rank=4, start_powerSGD_iter=2)
            model.register_comm_hook(state, powerSGD_hook.powerSGD_hook)
        elif self.method == "ddp-local":  # a host has one rank, and so no sum of its own
            state = post_localSGD_hook.PostLocalSGDState(None, None, 0, post_local_gradient_allreduce=False)
            model.register_comm_hook(state, post_localSGD_hook.post_localSGD_hook)
        elif self.method == "hook":
            from tally.torch import Hook
            model.register_comm_hook(None, Hook(strategy="vote"))
        return model

    def _step(self) -> Tensor:
        for group in self.optimizer.param_groups:
            group["lr"] = self.rate * self.rate_factor(self.steps)
        self.optimizer.zero_grad()
        with autocast():
            loss = self.loss_of(self.model)
        loss.backward()
        if self.max_norm < math.inf:
            nn.utils.clip_grad_norm_(self.module.parameters(), self.max_norm)
        self.optimizer.step()
        if self.averager:  # as PostLocalSGDOptimizer does
            self.averager.average_parameters(self.optimizer.param_groups)
        self.steps += 1
        return loss

    def take(self, steps: int) -> tuple[float, float]:
        """Returns rank 0's seconds and sent bytes per step."""
        if steps <= 0:
            return 0.0, 0.0
        wait_for_all()
        begin, before = time.perf_counter(), sent_bytes()
        for _ in range(steps):
            loss = self._step()
        wait_for_all()
        figures = torch.tensor([(time.perf_counter() - begin) / steps, (sent_bytes() - before) / steps, loss.item()],
                               device=DEVICE)
        dist.broadcast(figures, 0)
        seconds, sent, self.loss = figures.tolist()
        return seconds, sent

    def set_rate(self, rate: str) -> None:
        if dist.get_rank() == 0:
            subprocess.run([*shlex.split(self.options.set_rate), rate], check=True)

    def start(self) -> dict[str, Any]:
        """Lets auto choose on the limited link, and returns its choice and the steps and seconds that this has taken.

        The first step also warms up the GPU, so it counts as the mean of the next two.
        """
        if self.method != "auto":
            return {"first_steps": 0, "first_seconds": 0.0}
        self.take(1)
        seconds = (AUTO_STEPS - 1) * self.take(AUTO_STEPS - 2)[0] + self.take(1)[0]
        self.set_rate("none")
        choice = " ".join(f"--{name} {value}" for name, value in of_runner("TwoLevels")[0].strategy.options.items())
        return {"first_steps": AUTO_STEPS, "first_seconds": seconds, "choice": choice}

    def finish(self) -> None:
        """Gives all ranks the final weights.  The runner does that after its --steps."""
        if self.method == "async":
            self.optimizer.close()
        elif self.averager:
            utils.average_parameters(self.module.parameters(), dist.group.WORLD)

    def _complete_round(self) -> int:
        """Takes steps until no message is in flight, and returns the length of a round."""
        self.take(1)  # the rounds that auto has chosen begin with the next step
        for rounds in of_runner("GroupRounds"):
            self.take((rounds.strategy.overlap - rounds.steps) % rounds.strategy.every)
            return int(rounds.strategy.every)
        return self.options.local_steps if self.averager else 1

    def time_rates(self) -> Iterator[dict[str, Any]]:
        """Yields the mean step of whole rounds at each rate.  A first round that is long enough is the measurement."""
        length = self._complete_round()
        for rate in ["none"] if self.method == "local" else self.options.rates:
            self.set_rate(rate)
            steps, (seconds, sent) = length, self.take(length)
            rounds = max(1, round(self.options.seconds / (length * seconds)))
            if rounds > 1 or self.method == "async":  # whose first step need not wait for its own messages
                steps = rounds * length
                seconds, sent = self.take(steps)
            yield {"method": self.method, "rate": rate, "seconds": seconds, "steps": steps, "bytes": sent}
        self.set_rate("none")
