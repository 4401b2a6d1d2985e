"""cases_device.py — tensors that are not in host memory, on a stand-in for a GPU.

These cases have a launch of their own, since the stand-in device breaks autocast in the rest of the process.
"""

import sys

import torch
from torch import nn

import tally.torch as tally
from cases import ALL, MINE, RANK, SIZE, X, expect_close, net, run, sgd
from standin import Remote


def remote_net(seed):
    model = net(seed)
    for layer in model[0], model[2]:
        layer.weight, layer.bias = (nn.Parameter(Remote(p.detach())) for p in (layer.weight, layer.bias))
    return model


def train(model, optimizer, x):
    for _ in range(3):
        optimizer.zero_grad()
        model(x).square().mean().backward()
        optimizer.step()
    return torch.cat([p.detach().cpu().reshape(-1) for p in model.parameters()])


def test_device_tensors_are_staged():
    mine = Remote(torch.full((3,), RANK + 1.))
    assert mine.device.type != "cpu"
    assert tally.allgather(mine).cpu().sum() == 3 * tally.allreduce(mine, op=tally.Sum).cpu()[0]
    assert tally.broadcast(mine, SIZE - 1).cpu().tolist() == [SIZE] * 3
    whole = net()
    expected = train(whole, sgd(whole), X[ALL])
    for overlap in False, True:
        model = remote_net(RANK)
        optimizer = tally.DistributedOptimizer(sgd(model), model, overlap=overlap)
        expect_close(train(model, optimizer, Remote(X[MINE])), expected)
        assert model[0].weight.grad.device == mine.device
    model = remote_net(RANK)
    expect_close(train(model, tally.LocalSGD(sgd(model), model, 1), Remote(X[MINE])), expected)
    model = tally.DistributedDataParallel(remote_net(RANK))
    expect_close(train(model, sgd(model), Remote(X[MINE])), expected)


run(sys.modules[__name__])
