"""host.py full|small MODEL...: the seconds of DistributedOptimizer.synchronize() for CPU tensors, on two ranks.

The strategies take turns step by step.  A step's time is that of the slower rank.
"""
import sys
import time

import torch

import tally.torch as tally
from models import report, shapes_of

WARM_UP, STEPS = 2, 7
STRATEGIES = "allreduce", "vote", "powersgd"


def contender(strategy, gradients):
    """Returns a function that takes a step, and returns its seconds."""
    model = torch.nn.ParameterList(torch.zeros_like(gradient) for gradient in gradients)
    optimizer = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), 0), model, strategy=strategy)

    def step():
        optimizer.zero_grad()
        torch.autograd.backward(list(model), [gradient.clone() for gradient in gradients])
        tally.allreduce(torch.zeros(1))
        begin = time.perf_counter()
        optimizer.synchronize()
        seconds = tally.allgather(torch.tensor([time.perf_counter() - begin])).max().item()
        optimizer.step()
        return seconds

    return step


def measure(model, shapes):
    torch.manual_seed(tally.rank())
    gradients = [torch.randn(shape) for shape in shapes]
    steps = [contender(strategy, gradients) for strategy in STRATEGIES]
    seconds = zip(*[[step() for step in steps] for _ in range(WARM_UP + STEPS)][WARM_UP:])
    if tally.rank() == 0:
        report(model=model, weights=sum(map(torch.numel, gradients)), **dict(zip(STRATEGIES, seconds)))


if __name__ == "__main__":
    for name in sys.argv[2:]:
        measure(name, shapes_of(name, sys.argv[1] == "small"))
