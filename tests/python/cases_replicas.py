"""cases_replicas.py — ranks that should hold one model do, or get an error; correct programs get none."""

import contextlib
import copy
import itertools

import torch
from torch import nn

import tally.torch as tally
from cases import MINE, RANK, SIZE, loss_of, net, raises, sgd
from tally._comm import default

KINDS = "optimizer", "ddp", "signum"
IS_LAST = RANK == SIZE - 1


def wrap(kind, model, comm=None):
    """Returns the module to call, the optimizer and what to close."""
    if kind == "ddp":
        module = tally.DistributedDataParallel(model, comm)
        return module, sgd(model), module
    optimizer = (tally.Signum(model.parameters(), .01, comm=comm) if kind == "signum"
                 else tally.DistributedOptimizer(sgd(model), model, comm))
    return model, optimizer, optimizer


def train(model, optimizer, steps):
    for _ in range(steps):
        optimizer.zero_grad()
        loss_of(model, MINE).backward()
        optimizer.step()


def test_the_end_of_a_short_job_names_the_hyperparameter():
    for kind, key, cause in (("optimizer", "lr", f"rank {SIZE - 1} has learning rate 0.125 in parameter group 0, but rank 0"),
                             ("optimizer", "momentum", "momentum 0.125"), ("ddp", "lr", "learning rate"),
                             ("signum", "lr", "learning rates that sum to 0.375")):
        model, optimizer, wrapper = wrap(kind, net())
        if IS_LAST:
            optimizer.param_groups[0][key] = .125
        train(model, optimizer, 3)
        with raises(cause):
            wrapper.close()


def test_closing_the_communicator_compares_too():
    for kind in KINDS:
        plain, comm = net(), default().split(0)
        model, optimizer, _ = wrap(kind, plain, comm)
        train(model, optimizer, 1)
        if IS_LAST:
            plain.load_state_dict(net(1).state_dict())
        train(model, optimizer, 1)
        with raises("loaded or changed weights"):
            comm.close()
        comm.close()


def test_step_100_finds_one_changed_value():
    model = nn.Sequential(nn.Linear(6, 7000), nn.Linear(7000, 3))
    _, optimizer, _ = wrap("optimizer", model)
    optimizer.param_groups[0]["lr"] = 1e-5
    train(model, optimizer, 98)
    model[0].weight.data[0, 1] += IS_LAST
    train(model, optimizer, 1)
    with raises(f"after step 99 rank {SIZE - 1} holds different weights than rank 0, first in 0.weight"):
        train(model, optimizer, 1)
    tally.broadcast_parameters(model)
    optimizer.close()


def test_a_model_with_accumulation_is_compared_while_it_trains():
    model, optimizer, _ = wrap("ddp", net())
    optimizer.param_groups[0]["lr"] *= 1 + IS_LAST
    with raises("learning rate 0.6") if hasattr(torch, "compiler") else contextlib.nullcontext():
        for _ in range(3):
            optimizer.zero_grad()
            for _ in range(4):
                loss_of(model, MINE).backward()
            optimizer.step()
    with raises("different weights"):
        model.close()


def test_each_rank_may_add_its_own_noise_for_a_part_of_a_step():
    generator = torch.Generator().manual_seed(RANK)
    for kind, order in itertools.product(("optimizer", "ddp"), ("remove step", "step remove", "remove update")):
        if (kind, order) == ("optimizer", "remove update"):
            continue
        model, optimizer, wrapper = wrap(kind, net())
        optimizer.param_groups[0]["weight_decay"] = 0
        weight = next(model.parameters())
        for _ in range(12):
            noise = .01 * torch.randn(weight.shape, generator=generator)
            weight.data += noise
            optimizer.zero_grad()
            loss_of(model, MINE).backward()
            for action in order.split():
                if action == "step":
                    optimizer.step()
                else:
                    weight.data -= noise if action == "remove" else .1 * weight.grad
        wrapper.close()


def test_a_skipped_step_and_local_clipping():
    for skips in True, False:
        model, optimizer, _ = wrap("ddp", net())
        for step in range(3):
            optimizer.zero_grad()
            loss = loss_of(model, MINE)
            loss.backward()
            if not skips:
                nn.utils.clip_grad_norm_(model.parameters(), .01 * loss.item())
            if not (skips and IS_LAST and step == 1):
                optimizer.step()
        with raises("skipped a step, clipped by a value of their own"):
            model.close()


def test_one_rank_may_round_differently_and_load_a_model_at_the_end():
    for kind in KINDS:
        plain = nn.Sequential(net(), nn.BatchNorm1d(3))
        model, optimizer, wrapper = wrap(kind, plain)
        for _ in range(5):
            train(model, optimizer, 1)
            for parameter in plain.parameters() if IS_LAST else ():
                parameter.data = parameter.data * (1 + 2e-7)
        if RANK == 0:
            plain[0].load_state_dict(net(1).state_dict())
        before = copy.deepcopy(plain.state_dict())
        wrapper.close()
        assert all(torch.equal(value, before[name]) for name, value in plain.state_dict().items())


def test_perturbed_weights_and_renormalized_rows_may_differ():
    model, optimizer, _ = wrap("ddp", net())
    for _ in range(2):  # sharpness-aware minimization with each rank's own gradient
        optimizer.zero_grad()
        with model.no_sync():
            loss_of(model, MINE).backward()
        before = copy.deepcopy(model.state_dict())
        for parameter in model.parameters():
            parameter.data += parameter.grad
        optimizer.zero_grad()
        loss = loss_of(model, MINE)
        loss.backward(retain_graph=True)
        if RANK == 0:
            torch.autograd.grad(loss, model.module[0].weight)
        model.load_state_dict(before)
        optimizer.step()
    model.close()
    for kind in "optimizer", "ddp", "no module":
        model = type("Table", (nn.Embedding,), {})(SIZE, 4, max_norm=.1)
        if kind == "no module":
            optimizer = wrapper = tally.DistributedOptimizer(sgd(model), named_parameters=model.named_parameters())
        else:
            model, optimizer, wrapper = wrap(kind, model)
        for _ in range(11):
            model(torch.tensor([RANK])).sum().backward()
            optimizer.step()
        wrapper.close()


class Lookup(nn.Module):
    def __init__(self, function, width):
        super().__init__()
        self.function, self.table, self.bias = function, nn.Parameter(torch.ones(SIZE, width)), nn.Parameter(torch.ones(width))

    def forward(self, rows):
        return self.function(rows, self.table, max_norm=.1) + self.bias


def test_rows_that_a_function_renormalizes_may_differ():
    functions = nn.functional.embedding, nn.functional.embedding_bag
    for width, (kind, function, rate) in enumerate(itertools.product(("optimizer", "ddp"), functions, (1, 2)), 11):
        model, optimizer, wrapper = wrap(kind, Lookup(function, width))
        for step in range(13):
            optimizer.param_groups[0]["lr"] *= rate if IS_LAST and step == 11 else 1
            optimizer.zero_grad()
            model(torch.tensor([[RANK]])).sum().backward()
            optimizer.step()
        with raises("first in bias") if rate > 1 else contextlib.nullcontext():
            wrapper.close()
