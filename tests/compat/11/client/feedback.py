"""A PyTorch optimizer continues with the error feedback that 1.1 stored, on two ranks.

With --write this program stores the states, which only that release may do.
"""
import pathlib
import sys

import torch

import tally.torch as tally

DATA = pathlib.Path(__file__).parents[1] / "data"
METHODS = {"vote": {"exchange": "vote"}, "topk": {"compression": "topk:k=0.1"}}


def create(options):
    model = torch.nn.Linear(16, 4, bias=False)
    torch.nn.init.zeros_(model.weight)
    return model, tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=0.125), model, **options)


def train(model, optimizer, steps):
    """The gradients are integers that do not depend on the weights, so every CPU computes the same ones."""
    for step in steps:
        inputs = (torch.arange(16.0) * (7 + 4 * tally.rank()) + 5 * step) % 37 - 18
        optimizer.zero_grad()
        (model(inputs) * torch.tensor([1.0, -3.0, 7.0, 19.0])).sum().backward()
        optimizer.step()
    return model.weight.detach().clone()


for name, options in METHODS.items():
    path = DATA / f"{name}-{tally.rank()}-of-2.pt"
    model, optimizer = create(options)
    if "--write" in sys.argv:
        train(model, optimizer, range(5))
        torch.save({"model": model.state_dict(), "optimizer": optimizer.state_dict()}, path)
        torch.save({**torch.load(path), "continued": train(model, optimizer, range(5, 10))}, path)
        continue
    stored = torch.load(path)
    model.load_state_dict(stored["model"])
    optimizer.load_state_dict(stored["optimizer"])
    torch.testing.assert_close(train(model, optimizer, range(5, 10)), stored["continued"])

    model, optimizer = create(options)
    model.load_state_dict(stored["model"])
    assert not torch.allclose(train(model, optimizer, range(5, 10)), stored["continued"]), "the state has no effect"
