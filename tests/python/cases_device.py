"""cases_device.py — tensors that are not in host memory, on a stand-in for a GPU.

These cases have a launch of their own, since the stand-in device breaks autocast in the rest of the process.
"""

import sys

import torch
from torch import nn
from torch.utils._pytree import tree_map

import tally.torch as tally
from cases import ALL, MINE, RANK, SIZE, X, expect_close, net, run, sgd

DEVICE = "standin:0"
SET_UP = getattr(getattr(torch.utils, "backend_registration", None), "_setup_privateuseone_for_python_backend", None)
if SET_UP:
    SET_UP("standin")  # before the first backward pass, which looks for devices


class Remote(torch.Tensor):
    """Reports a device other than the CPU and has no address: its values are reached only by copies."""

    __torch_function__ = torch._C._disabled_torch_function_impl

    @staticmethod
    def __new__(cls, values):
        remote = torch.Tensor._make_wrapper_subclass(cls, values.shape, strides=values.stride(),
                                                     dtype=values.dtype, device=DEVICE)
        remote.held = values
        return remote

    @classmethod
    def __torch_dispatch__(cls, function, _, arguments=(), options=None):
        options = dict(options or {})
        to_host = options.pop("device", None) == torch.device("cpu")
        unwrapped = tree_map(lambda x: x.held if isinstance(x, Remote) else x, (arguments, options))
        result = function(*unwrapped[0], **unwrapped[1])
        if function._schema.is_mutable:
            return arguments[0]
        return result if to_host else tree_map(lambda x: Remote(x) if isinstance(x, torch.Tensor) else x, result)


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
    if SET_UP is None:  # PyTorch 1.13
        return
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
