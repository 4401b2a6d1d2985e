"""cases_ddp.py — Tally's DistributedDataParallel in programs written for PyTorch's."""

import copy
import gc
import pickle
import tempfile

import torch
from torch import nn
from torch.utils.checkpoint import checkpoint

import tally.torch as tally
from cases import ALL, MINE, RANK, SIZE, expect_close, expect_replicas, loss_of, net, raises, sgd, weights

DDP = tally.DistributedDataParallel


def train(model, rows, before=lambda model, number: None, wrap=lambda optimizer, model: optimizer):
    optimizer = wrap(sgd(model), model)
    for number in range(4):
        before(getattr(model, "module", model), number)
        optimizer.zero_grad(set_to_none=True)
        loss_of(model, rows).backward()
        nn.utils.clip_grad_norm_(model.parameters(), .2)
        optimizer.step()
    return weights(model)


def test_ddp_follows_changes_of_the_model():
    def change(model, number):
        model[0].requires_grad_(number in (1, 2))
        if number == 3:
            model.zero_grad(set_to_none=True)

    for overlap in False, True:
        model = net(RANK)
        model[0].requires_grad_(False)
        expect_close(train(DDP(model, overlap=overlap), MINE, change), train(net(), ALL, change))
    expect_close(train(DDP(net()).double(), MINE), train(net().double(), ALL), 1e-14)


def test_ddp_wrapped_again_and_copied():
    expected, inner = train(net(), ALL), net()
    first = DDP(inner, overlap=True)
    of_release_0_6 = pickle.dumps(first, 2).replace(b"tally.torch._wrappers.", b"tally.torch.")
    copies = [copy.deepcopy(first), pickle.loads(pickle.dumps(first)), pickle.loads(of_release_0_6)]
    for model in DDP(inner), DDP(DDP(net())), *copies:
        expect_close(train(model, MINE), expected)
    expect_close(train(DDP(net()), MINE, wrap=tally.DistributedOptimizer), expected)


def test_standard_option_names_and_copies_without_a_run_folder():
    with tempfile.TemporaryDirectory() as folder:
        options = {"compression": "topk:k=0.5", "stall_timeout": 60, "output": tally.broadcast_object(folder)}
        model = DDP(net(), **options)
        expect_close(train(copy.deepcopy(model), MINE), train(model, MINE), 0)
        model.close()
        assert "out" not in pickle.loads(pickle.dumps(tally.Hook(**options))).options
    with raises("pass only one"):
        DDP(net(), output="a", out="b")


def test_ddp_stops_reducing_when_closed_or_deleted():
    for end in lambda wrappers: wrappers[0].close(), lambda wrappers: wrappers.clear():
        inner = net()
        wrappers = [DDP(inner)]
        end(wrappers)
        gc.collect()
        expect_close(train(inner, MINE), train(net(), MINE), 0)


def test_ddp_votes_on_accumulated_gradients():
    for flags in (False, True), (True, True):
        model = DDP(nn.Linear(1, 1, bias=False), exchange="vote:feedback=0", scale_signs=False)
        for x, model.require_backward_grad_sync in zip((.01, -.5), flags):
            model(torch.tensor([x])).sum().backward()
        assert model.module.weight.grad.item() == -1
    model.module.weight.grad.data.zero_()
    model(torch.tensor([.01])).sum().backward()
    assert model.module.weight.grad.item() == 1


def test_ddp_reduces_once_with_reentrant_checkpoints():
    class Twice(nn.Linear):
        def forward(self, x):
            x = x.clone().requires_grad_()
            for _ in range(2):
                x = checkpoint(super().forward, x, use_reentrant=True)
            return x

    def make():
        torch.manual_seed(0)
        return Twice(6, 6)

    for overlap in False, True:
        model = DDP(make(), overlap=overlap)
        expect_close(train(model, MINE), train(make(), ALL))
        assert model._reducer.segments[0].exchanges[0].steps == 4


def test_ddp_buffers_and_pytorch_arguments():
    for broadcast in True, False:
        model = DDP(nn.BatchNorm1d(1, momentum=1), device_ids=None, output_device=None, bucket_cap_mb=25,
                    broadcast_buffers=broadcast, find_unused_parameters=True, static_graph=False)
        x = torch.tensor([[0.], [2. * RANK]], requires_grad=True)
        model(x).sum().backward()
        assert model.module.running_mean.item() == (0 if broadcast else RANK)
        if RANK == SIZE - 1:  # neither is collective
            torch.autograd.grad(model(x).sum(), x)
            model.eval()(x)
        expect_replicas(model)
    with raises("shard(loader)"):
        model.join()
