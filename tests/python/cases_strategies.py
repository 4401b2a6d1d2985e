"""cases_strategies.py — the strategies against their definitions, written with plain collectives."""

import copy
import warnings

import torch
from torch import nn
from torch.nn.utils import prune

import tally.torch as tally
from cases import ALL, MINE, RANK, SIZE, expect_close, expect_replicas, loss_of, net, raises, sgd, weights
from tally._comm import default

STRATEGIES = {
    "signum": lambda m: tally.Signum([{"params": m[0].parameters()}, {"params": m[2].parameters(), "lr": .02}], .01),
    "local": lambda m: tally.LocalSGD(sgd(m), m, 3),
    "diloco": lambda m: tally.DiLoCo(torch.optim.AdamW(m.parameters(), .01), m, 2, delay=1, codec="topk:k=0.2"),
    "gossip": lambda m: tally.Gossip(sgd(m), m, "ring", method="choco", codec="topk:k=0.2"),
}


def train(model, optimizer, steps, after=lambda number: None):
    for number in steps:
        optimizer.zero_grad()
        loss_of(model, MINE).backward()
        optimizer.step()
        after(number)


def assign(model, vector):
    nn.utils.vector_to_parameters(vector.clone(), model.parameters())


def test_local_sgd_and_diloco_follow_their_definitions():
    for wrap, outer_options in ((tally.LocalSGD, {"lr": 1}),
                                (tally.DiLoCo, {"lr": .7, "momentum": .9, "nesterov": True})):
        reference, model = net(), net(RANK)
        common = weights(reference)
        inner, outer = sgd(reference), torch.optim.SGD([common], **outer_options)
        schedule = torch.optim.lr_scheduler.ExponentialLR(inner, .8)

        def end_round(number):
            schedule.step()
            if number in (2, 5, 6):  # close() ends the last one
                common.grad = tally.allreduce(common - weights(reference))
                outer.step()
                assign(reference, common)

        train(reference, inner, range(7), end_round)
        optimizer = sgd(model)
        schedule = torch.optim.lr_scheduler.ExponentialLR(optimizer, .8)
        train(model, wrap(optimizer, model, local_steps=3), range(7), lambda _: schedule.step())
        optimizer.close()
        expect_replicas(model)
        expect_close(weights(model), common)


def test_local_steps_are_those_of_the_optimizer_and_do_not_hide_divergence():
    for steps in 3, 4:  # close() or step() ends the round
        reference, model = net(), net()
        optimizer = tally.DiLoCo(torch.optim.AdamW(model.parameters(), .3), model, 4)
        train(reference, torch.optim.AdamW(reference.parameters(), .3), range(2))
        train(model, optimizer, range(2))
        assert torch.equal(weights(model), weights(reference))
        if RANK == SIZE - 1:
            model[0].bias.register_hook(lambda grad: grad * torch.nan)
        with raises(f"rank {SIZE - 1}: the loss of step 4 is nan"):
            train(model, optimizer, range(2, steps))
            optimizer.close()


ROUNDS = {
    "diloco": lambda optimizer, m: tally.DistributedOptimizer(optimizer, m, strategy="diloco"),
    "sparseloco": lambda optimizer, m: tally.DistributedOptimizer(optimizer, m, strategy="sparseloco"),
    "delayed": lambda optimizer, m: tally.DiLoCo(optimizer, m, 4, delay=1),
    "gossip": lambda optimizer, m: tally.Gossip(optimizer, m, "ring", method="choco", codec="topk:k=0.2"),
}


def test_loaded_weights_are_no_update():
    for name, wrap in ROUNDS.items():
        for steps in 1, 40:
            model = net()
            train(model, optimizer := wrap(sgd(model, lr=.05), model), range(11))
            model.load_state_dict(net(5).state_dict())
            optimizer.param_groups[0]["lr"] = 0
            train(model, optimizer, range(steps))
            expect_close(weights(model), weights(net(5)))
            optimizer.close()
            expect_close(weights(model), weights(net(5)))
            expect_replicas(model)


def test_edits_of_different_weights_are_averaged():
    for wrap in ROUNDS.values():
        for steps in 0, 4:  # the second ends a round of diloco
            model = net()
            train(model, optimizer := wrap(sgd(model, lr=.05), model), range(11))
            model[0].weight.data.fill_(RANK)
            optimizer.param_groups[0]["lr"] = 0
            train(model, optimizer, range(steps))
            optimizer.close()
            expect_close(model[0].weight, (SIZE - 1) / 2)
            expect_replicas(model)


def test_master_copies_follow_the_weights():
    class WithMasters(torch.optim.Optimizer):
        def __init__(self, parameters):
            super().__init__(parameters, {"lr": .1})

        def step(self):
            for p in self.param_groups[0]["params"]:
                p.data.copy_(self.state[p].setdefault("master", p.data.clone()).sub_(p.grad, alpha=.1))

    for name in "diloco", "delayed", "gossip":
        results = []
        for create in WithMasters, lambda parameters: torch.optim.SGD(parameters, .1):
            model = net()
            train(model, optimizer := ROUNDS[name](create(model.parameters()), model), range(13))
            optimizer.close()
            results.append(weights(model))
        expect_close(*results, 1e-5)


def test_changed_frozen_weights_are_merged():
    for wrap in ROUNDS.values():
        model = net()
        model.teacher = nn.Parameter(torch.zeros_like(model[0].weight), requires_grad=False)
        train(model, optimizer := wrap(sgd(model, lr=.05), model), range(8), lambda _: model.teacher.data.lerp_(model[0].weight.data, .5))
        optimizer.close()
        expect_replicas(model)


def test_growing_rounds_resume_exactly():
    for name in "diloco", "sparseloco":
        model, resumed = net(), net(1)
        train(model, optimizer := ROUNDS[name](sgd(model, lr=.02), model), range(128))
        saved = copy.deepcopy(optimizer.state_dict())
        (other := ROUNDS[name](sgd(resumed), resumed)).load_state_dict(saved)
        for pair in (model, optimizer), (resumed, other):
            train(*pair, range(15))
            pair[1].close()
        assert torch.equal(weights(model), weights(resumed)), name
        assert saved["tally"]["assumed"] < other.state_dict()["tally"]["assumed"]


def test_logging_does_not_change_local_steps():
    results = []
    for log_every in None, 1, 3:
        model = net()
        optimizer = tally.DiLoCo(torch.optim.AdamW(model.parameters(), .3), model, 4, log_every=log_every)
        train(model, optimizer, range(10))
        optimizer.close()
        results.append(weights(model))
    assert all(torch.equal(result, results[0]) for result in results)


def test_signum_follows_its_definition():
    reference, model = net(), net(RANK)
    model.unused = nn.Parameter(torch.ones(3))
    optimizer = tally.Signum(model.parameters(), .01, .8, .1, exchange="vote:tie=zero")
    schedule = torch.optim.lr_scheduler.ExponentialLR(optimizer, .5)
    train(model, optimizer, range(4), lambda _: schedule.step())
    momentum = 0
    for number in range(4):
        grads = torch.autograd.grad(loss_of(reference, MINE), reference.parameters())
        momentum = .8 * momentum + .2 * torch.cat([grad.flatten() for grad in grads])
        vote = tally.all_reduce(momentum.sign()).sign()
        assign(reference, weights(reference) - .01 * .5**number * (vote + .1 * weights(reference)))
    expect_close(weights(model), torch.cat([torch.ones(3), weights(reference)]))
    optimizer.param_groups[0]["momentum"] = .5
    with raises("cycle_momentum=False"):
        optimizer.step()
    optimizer.close()


def test_gossip_with_everyone_is_the_mean():
    reference, model = net(), net(RANK)
    train(reference, sgd(reference), range(4), lambda _: assign(reference, tally.allreduce(weights(reference))))
    optimizer = tally.Gossip(sgd(model), model, "complete")
    train(model, optimizer, range(4))
    expect_close(weights(model), weights(reference))
    optimizer.close()
    expect_replicas(model)


def test_strategies_resume():
    for name, make in STRATEGIES.items():
        model = net()
        optimizer = make(model)
        train(model, optimizer, range(5))
        saved = copy.deepcopy((model.state_dict(), optimizer.state_dict()))
        train(model, optimizer, range(4))
        optimizer.close()
        expect_replicas(model)
        for state, exact in (saved, True), (tally.broadcast_object(saved), False):
            resumed = net(7)
            optimizer = make(resumed)
            train(resumed, optimizer, range(1))
            resumed.load_state_dict(tally.broadcast_object(state[0]))
            optimizer.load_state_dict(copy.deepcopy(state[1]))
            train(resumed, optimizer, range(4))
            optimizer.close()
            expect_replicas(resumed)
            assert not exact or torch.equal(weights(resumed), weights(model)), name
    optimizer = STRATEGIES["local"](model)
    optimizer.load_state_dict(saved[1])
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        train(model, optimizer, range(3))
    assert "starts again" in str(caught[0].message)
    expect_replicas(model)


def test_parameter_server_bounds_staleness_and_loses_no_update():
    """Coordinate r counts the updates of rank r; rank r takes 3 + 4 r steps.  Only lookahead=False adds them in full."""
    for staleness, lookahead, total in (1, False, 1), (None, False, 1), (1, None, SIZE), (None, None, SIZE):
        counts = nn.ParameterList([nn.Parameter(torch.zeros(SIZE)), nn.Parameter(torch.zeros(500))])
        optimizer = tally.ParameterServer(torch.optim.SGD(counts.parameters(), total), counts, staleness, lookahead=lookahead)
        for number in range(3 + 4 * RANK):
            counts[0].grad = -torch.eye(SIZE)[RANK]
            optimizer.step()
            expect_close(counts[0][RANK], number + 1)
            assert staleness is None or counts[0][RANK:].min() >= number + 1 - staleness - 1e-5
            if number == 2:  # a rank that waits here still serves the others
                tally.barrier()
        optimizer.close()
        expect_close(counts[0], [3 + 4 * rank for rank in range(SIZE)], 1e-5)


def test_lookahead_on_one_rank_is_the_wrapped_optimizer():
    alone = default().split(RANK)
    for make in (torch.optim.Adam, lambda p, lr: torch.optim.AdamW(p, lr, (.8, .9), 1e-3),
                 lambda p, lr: torch.optim.SGD(p, lr, .9), lambda p, lr: torch.optim.SGD(p, lr, .8, nesterov=True)):
        models = net(), net()
        for model, is_wrapped in zip(models, (False, True)):
            optimizer = make([{"params": model[k].parameters(), "weight_decay": k / 10} for k in (0, 2)], .01)
            schedule = torch.optim.lr_scheduler.ExponentialLR(optimizer, .8)
            if is_wrapped:
                tally.ParameterServer(optimizer, model, lookahead=True, comm=alone)
            for _ in range(2):
                train(model, optimizer, range(3), lambda _: schedule.step())
                optimizer.load_state_dict(optimizer.state_dict())
        optimizer.close()
        expect_close(*map(weights, models))
    alone.close()


def test_lookahead_trains_and_refuses_what_it_would_ignore():
    model = net()
    two_rates = [{"params": model[k].parameters(), "lr": k + 1} for k in (0, 2)]
    for words, inner in (("SGD with momentum", sgd(model, momentum=0)), ("dampening", sgd(model, dampening=.1)),
                         ("same lr", torch.optim.Adam(two_rates))):
        with raises(words):
            tally.ParameterServer(inner, model, lookahead=True)
    with raises("no staleness bound"):
        tally.ParameterServer(sgd(model), model, 2, lookahead=True)
    optimizer = tally.ParameterServer(sgd(model, lr=.02), model, lookahead=True)
    train(model, optimizer, range(5 + RANK), lambda number: number < 5 and tally.barrier())
    optimizer.param_groups[0]["momentum"] = .5
    with raises("only the learning rate"):
        optimizer.step()
    optimizer.close()
    expect_replicas(model)
    assert loss_of(model, ALL) < loss_of(net(), ALL)


def test_the_default_server_leaves_an_optimizer_on_the_ranks_only_if_it_must():
    def with_moments(model):
        train(model, optimizer := sgd(model), range(1))
        return optimizer

    def with_two_warm_ups(model):
        optimizer = torch.optim.Adam([{"params": model[k].parameters(), "lr": .01 * (k + 1)} for k in (0, 2)])
        torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: step / 10)
        return optimizer

    for make, cycles, stays in ((sgd, False, False), (sgd, True, True), (with_moments, False, True), (with_two_warm_ups, False, True),
                                (lambda m: torch.optim.RMSprop(m.parameters()), False, True)):
        optimizer = tally.ParameterServer(make(model := net()), model)
        schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, .1, 10) if cycles else None
        train(model, optimizer, range(4), lambda _: schedule and schedule.step())
        optimizer.close()
        expect_replicas(model)
        assert bool(optimizer.state) == stays, (make, cycles)


def test_the_default_server_keeps_unused_parameters_and_refuses_later_changes():
    both = nn.ModuleList([net(), net(1)])
    optimizer = tally.ParameterServer(torch.optim.Adam(both.parameters(), .01, weight_decay=1e-4), both)
    train(both[0], optimizer, range(4))
    optimizer.close()
    assert torch.equal(weights(both[1]), weights(net(1)))
    model = net()
    optimizer = tally.ParameterServer(torch.optim.Adam([{"params": model[k].parameters()} for k in (0, 2)]), model)
    train(model, optimizer, range(1))
    optimizer.param_groups[1]["lr"] /= 2
    with raises("pass staleness="):
        optimizer.step()
    optimizer.close()


def test_a_strategy_is_the_wrapper_of_its_name():
    results = []
    for wrap in (lambda *pair: tally.DiLoCo(*pair, 3, mix__last="average"),
                 lambda *pair: tally.DistributedOptimizer(*pair, strategy="diloco", mix__every=3)):
        optimizer = wrap(sgd(model := net()), model)
        train(model, optimizer, range(7), lambda _: optimizer.synchronize())
        optimizer.close()
        results.append(weights(model))
    assert torch.equal(*results)


def test_diloco_without_arguments_is_the_strategy():
    for length in {}, {"steps": 20}:
        results = []
        for wrap, options in (tally.DiLoCo, {"delay": 0}), (tally.DistributedOptimizer, {"strategy": "diloco"}):
            optimizer = wrap(sgd(model := net()), model, **options, **length)
            train(model, optimizer, [step % 7 for step in range(20)])
            optimizer.close()
            results.append(weights(model))
        assert torch.equal(*results), length


def test_all_ranks_end_with_the_pruning_mask_of_rank_0():
    optimizer = tally.LocalSGD(sgd(model := net()), model, local_steps=5)
    train(model, optimizer, [0, 1])
    layer = next(module for module in model.modules() if isinstance(module, torch.nn.Linear))
    prune.custom_from_mask(layer, "weight", torch.arange(layer.weight.numel()).view_as(layer.weight) != RANK)
    train(model, optimizer, [2, 3])
    optimizer.close()
    assert layer.weight_mask.flatten().tolist() == [0] + [1] * (layer.weight.numel() - 1)


def test_a_strategy_is_refused_where_it_cannot_run():
    model = net()
    for words, options in (("only in tally train", {"strategy": "pdadmm"}), ("only in tally train", {"strategy": "layerwise"}),
                           ("only the runner", {"strategy": "auto"}), ("only in step()", {"strategy": "async", "overlap": True})):
        with raises(words):
            tally.DistributedOptimizer(sgd(model), model, **options)
    for strategy in "async", "diloco":
        with raises("need the optimizer"):
            tally.DistributedDataParallel(model, strategy=strategy)
        with raises("need the optimizer"):
            tally.Hook(strategy=strategy)


def test_parameter_server_trains_a_loaded_16_bit_model():
    model = net().bfloat16()
    optimizer = tally.ParameterServer(sgd(model, lr=.05), model, codec="fp16")
    model.load_state_dict(net(1).state_dict())
    before = tally.allreduce(loss_of(model, MINE).detach())
    train(model, optimizer, range(5))
    optimizer.load_state_dict(optimizer.state_dict())
    train(model, optimizer, range(5))
    optimizer.close()
    expect_replicas(model)
    assert tally.allreduce(loss_of(model, MINE).detach()) < before


def test_strategies_with_overflows_idle_ranks_and_buffers():
    if not hasattr(torch.amp, "GradScaler"):
        return
    model, scaler = nn.Sequential(nn.BatchNorm1d(1, momentum=1)), torch.amp.GradScaler("cpu")
    optimizer = tally.LocalSGD(torch.optim.SGD(model.parameters(), 1), model, 4)
    for _ in tally.shard(range(2)):  # rank 1 overflows, and higher ranks have no batch
        scaler.scale(model(torch.tensor([[0.], [2. * RANK]])).mean() * (1e38 if RANK == 1 else 1)).backward()
        scaler.step(optimizer)
    optimizer.close()
    expect_close(model[0].bias, -1 / SIZE)
    expect_close(model[0].running_mean, (SIZE - 1) / 2)


def test_strategy_misuse():
    model = net()
    with raises("every"):
        tally.LocalSGD(sgd(model), model, local_steps=0)
    with raises("this strategy sets it"):
        tally.Gossip(sgd(model), model, mix="none")
    with raises("torch.float64"):
        tally.Signum(net().double().parameters())
    optimizer = tally.LocalSGD(sgd(model), model)
    with raises("state_dict()"):
        copy.deepcopy(optimizer)
    with raises("this strategy sets it"):
        tally.LocalSGD(sgd(model), model, rule="adamw")
    synchronous = tally.DistributedOptimizer(sgd(other := net()), other)
    with raises("have different weights"):
        synchronous.load_state_dict(optimizer.state_dict())
    synchronous.close()
    with raises("already distributed"):
        tally.DistributedOptimizer(optimizer, model)
    train(model, optimizer, range(1 + RANK))
    model[0].requires_grad_(False)
    with raises("frozen or unfrozen"):
        optimizer.step()
    with raises("all ranks must take the same number"):
        optimizer.close()
    train(model, tally.ParameterServer(sgd(model), model), range(1 + RANK))  # ends with the program
    with raises("already running"):
        tally.ParameterServer(sgd(model), model)
