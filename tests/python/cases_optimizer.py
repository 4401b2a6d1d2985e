"""cases_optimizer.py — DistributedOptimizer gives the weights of one process with the whole batch, or raises."""

import copy
import gc
import io
import warnings

import torch
from torch import nn

import tally.torch as tally
from cases import ALL, MINE, RANK, SIZE, expect_close, expect_replicas, loss_of, net, raises, sgd, weights
from tally._comm import default
from tally.torch._wrappers._tracker import Tracker

HAS_CPU_SCALER = hasattr(torch.amp, "GradScaler")


def synchronize(optimizer):
    getattr(optimizer, "synchronize", lambda: None)()


def expect_one_process(step, make=net, optimizer_of=sgd, tolerance=2e-6, **options):
    """step(model, optimizer, rows, number) must do the same on all ranks together as in one process."""
    whole, model = make(0), make(RANK)
    plain, wrapped = optimizer_of(whole), tally.DistributedOptimizer(optimizer_of(model), model, **options)
    for number in range(5):
        step(whole, plain, ALL, number)
        step(model, wrapped, MINE, number)
    expect_replicas(model)
    expect_close(weights(model), weights(whole), tolerance)
    wrapped.close()


def plain_step(model, optimizer, rows, _):
    optimizer.zero_grad()
    loss_of(model, rows).backward()
    optimizer.step()


def test_ways_to_clear_gradients():
    def by_data(model, _):
        for p in model.parameters():
            if p.grad is not None:
                p.grad.data.zero_()

    for clear in (lambda m, o: o.zero_grad(set_to_none=False), lambda m, o: m.zero_grad(set_to_none=True),
                  lambda m, o: m.zero_grad(set_to_none=False), by_data, lambda m, o: None):
        def step(model, optimizer, rows, _):
            clear(model, optimizer)
            loss_of(model, rows).backward()
            optimizer.step()

        for overlap in False, True:
            expect_one_process(step, overlap=overlap)


def test_any_number_of_backward_passes():
    def step(model, optimizer, rows, number):
        loss_of(model, rows).backward()  # is discarded, like the gradient that a GAN leaves with its critic
        model.zero_grad()
        passes = 1 + number % 2 + (RANK if rows is MINE else 0)
        for _ in range(passes):
            (loss_of(model, rows) / passes).backward()
        optimizer.step()

    expect_one_process(step)


def test_replaced_gradients():
    def halve_data(p):
        p.grad.data = p.grad.data / 2

    for change in halve_data, lambda p: p.grad.data.div_(2), lambda p: setattr(p, "grad", p.grad / 2):
        for first, overlap in (True, False), (False, False), (False, True):
            def step(model, optimizer, rows, _):
                optimizer.zero_grad()
                loss_of(model, rows).backward()
                if first:
                    synchronize(optimizer)
                for p in model.parameters():
                    change(p)
                optimizer.step()

            expect_one_process(step, overlap=overlap)


def test_gradients_without_backward():
    def step(model, optimizer, rows, number):
        for p, grad in zip(model.parameters(), torch.autograd.grad(loss_of(model, rows), model.parameters())):
            p.grad = grad
        if number == 2:  # a skipped step must not make the next gradients look reduced
            synchronize(optimizer)
        else:
            optimizer.step()

    expect_one_process(step)
    model = nn.ParameterList([nn.Parameter(torch.zeros(2)) for _ in range(3)])
    optimizer = tally.DistributedOptimizer(sgd(model), model, exchange="ordered")
    model[0].grad = model[1].grad = torch.full((2,), float(RANK))
    model[2].grad = torch.tensor(float(RANK)).expand(2)
    optimizer.step()
    expect_close(weights(model), -.3 * (SIZE - 1) / 2)


def test_zeros_on_one_rank_do_not_move_a_parameter():
    model = net()
    optimizer = tally.DistributedOptimizer(sgd(model), model)
    if RANK == 0:
        loss_of(model, MINE).backward()
    optimizer.zero_grad(set_to_none=False)
    optimizer.step()
    assert torch.equal(weights(model), weights(net()))


def test_a_kept_gradient_keeps_its_value():
    model = net()
    optimizer = tally.DistributedOptimizer(sgd(model), model)
    plain_step(model, optimizer, MINE, 0)
    kept, value = model[0].weight.grad, model[0].weight.grad.clone()
    plain_step(model, optimizer, MINE, 1)
    assert torch.equal(kept, value)


def test_large_gradients_are_reduced_where_autograd_wrote_them():
    model = nn.ParameterList([nn.Parameter(torch.ones(n)) for n in (5, 2_200_001, 300)])
    optimizer = tally.DistributedOptimizer(sgd(model), model)
    addresses = []
    model[1].register_hook(lambda grad: addresses.append(grad.data_ptr()))
    sum((p * torch.linspace(0, RANK + 1, len(p))).sum() for p in model).backward()
    optimizer.synchronize()
    assert addresses == [model[1].grad.data_ptr()]
    for p in model:
        expect_close(p.grad, torch.linspace(0, (SIZE + 1) / 2, len(p)))
    optimizer.close()


def test_parameters_are_frozen_unfrozen_and_added():
    def make(seed):
        model = net(seed)
        model[0].weight.requires_grad_(False)
        return model

    def step(model, optimizer, rows, number):
        model[0].weight.requires_grad_(number >= 1)
        model[2].weight.requires_grad_(number != 3)
        if number == 2:
            with torch.no_grad():
                model[2].bias.fill_(RANK if rows is MINE else 0)
            model[2].bias.grad = None
            optimizer.add_param_group({"params": [model[2].bias], "lr": .1})
        optimizer.zero_grad(set_to_none=True)
        loss_of(model, rows).backward()
        optimizer.step()

    for overlap in False, True:
        expect_one_process(step, make, lambda m: torch.optim.SGD(list(m.parameters())[:3], .3, .9), overlap=overlap)


def test_dtypes_and_memory_formats():
    expect_one_process(plain_step, lambda seed: net(seed).double(), tolerance=1e-14)
    expect_one_process(lambda m, *rest: plain_step(m.double(), *rest), tolerance=1e-14)
    last = torch.arange(24.).view(1, 2, 3, 4).contiguous(memory_format=torch.channels_last)
    values = [last, last * (1 + 2j), (last * (1 + 2j)).to(torch.complex128), last.half(), last.bfloat16(),
              last[0, 0].t(), torch.ones(0)]
    for options in {}, {"overlap": True}, {"codec": "fp16"}:
        model = nn.ParameterList([nn.Parameter(value.clone()) for value in values])
        optimizer = tally.DistributedOptimizer(sgd(model), model, **options)
        for p, value in zip(model, values):
            p.grad = (value * (SIZE if RANK == 0 else 0)).contiguous() if RANK != 1 else None
        optimizer.synchronize()
        for p, value in zip(model[:-1], values):
            assert p.grad.dtype == value.dtype and (p.grad - value).abs().max() < 1e-5, (options, value.dtype)


def test_grad_scaler():
    """The last rank alone overflows in step 1."""
    if not HAS_CPU_SCALER:
        return

    def scheduled(model):
        optimizer = sgd(model)
        torch.optim.lr_scheduler.StepLR(optimizer, 1)
        return optimizer

    def clip(scaler, optimizer, model, order):
        for call in order:
            scaler.unscale_(optimizer) if call == "u" else synchronize(optimizer)
        if order:
            nn.utils.clip_grad_norm_(model.parameters(), .1)

    for order, optimizer_of, options in (("", sgd, {}), ("us", scheduled, {}), ("su", sgd, {}),
                                         ("", lambda m: sgd(m, fused=True), {"overlap": True}),
                                         ("us", sgd, {"codec": "topk:k=1"})):
        scalers = {True: torch.amp.GradScaler("cpu"), False: torch.amp.GradScaler("cpu")}

        def step(model, optimizer, rows, number):
            scaler = scalers[rows is ALL]
            optimizer.zero_grad()
            overflows = number == 1 and (rows is ALL or RANK == SIZE - 1)
            scaler.scale(loss_of(model, rows) * (1e38 if overflows else 1)).backward()
            clip(scaler, optimizer, model, order)
            scaler.step(optimizer)
            scaler.update()

        expect_one_process(step, optimizer_of=optimizer_of, **options)
        assert scalers[False].get_scale() == scalers[True].get_scale() == 32768

    model, scaler = net(), torch.amp.GradScaler("cpu")
    optimizer = tally.DistributedOptimizer(sgd(model), model, exchange="vote", scale_signs=False)
    scaler.scale(loss_of(model, MINE)).backward()
    optimizer.synchronize()
    with raises("scaler.unscale_(optimizer) before"):
        scaler.step(optimizer)


def test_closures_and_step_hooks():
    model, calls = net(), []
    optimizer = tally.DistributedOptimizer(sgd(model), model)
    optimizer.load_state_dict(optimizer.state_dict())
    if hasattr(optimizer, "register_step_pre_hook"):
        optimizer.register_step_pre_hook(lambda *_: calls.append(1))
    assert optimizer.step(lambda: loss_of(model, MINE).backward()) is None
    assert len(calls) == hasattr(optimizer, "register_step_pre_hook")
    assert abs(optimizer.step(lambda: float(RANK)) - (SIZE - 1) / 2) < 1e-12
    expect_close(optimizer.step(lambda: torch.tensor(2.) if RANK == 0 else None), 2)
    expect_replicas(model)


def test_errors_of_one_rank_are_raised_on_all():
    model = net()
    optimizer = tally.DistributedOptimizer(sgd(model), model)
    loss_of(model, MINE).backward()
    if RANK == SIZE - 1:
        model[0].weight.grad.mul_(.5)
    with raises("call optimizer.synchronize() before clipping"):
        optimizer.step()
    sparse = nn.Embedding(4, 2, sparse=True)
    optimizer = tally.DistributedOptimizer(sgd(sparse), sparse)
    if RANK == 0:
        sparse(torch.tensor([1])).sum().backward()
    with raises("sparse=False"):
        optimizer.step()


def test_a_gradient_that_changes_after_it_was_sent_leaves_no_error_feedback():
    results = []
    for overlap in False, True:
        model = net()
        optimizer = tally.DistributedOptimizer(sgd(model), model, codec="topk:k=0.5", overlap=overlap)
        for _ in range(4):
            optimizer.zero_grad()
            loss_of(model, MINE).backward()
            model[0].weight.grad.data.mul_(2 + RANK)
            optimizer.step()
        results.append(weights(model))
    assert torch.equal(*results)


def test_other_arguments_of_horovod_are_refused_by_name():
    model = net()
    with raises("DistributedOptimizer() does not have Horovod's sparse_as_dense"):
        tally.DistributedOptimizer(sgd(model), model, sparse_as_dense=True)
    with raises("allreduce() does not have Horovod's postscale_factor and prescale_factor"):
        tally.allreduce(torch.ones(1), prescale_factor=2, postscale_factor=2)


def test_wrapping_twice_and_closing():
    model = net()
    optimizer = tally.DistributedOptimizer(sgd(model), model, overlap=True)
    with raises("already distributed"):
        tally.DistributedOptimizer(optimizer, model)
    plain_step(model, optimizer, MINE, 0)
    optimizer.close()
    gc.collect()
    assert id(model[0].weight) not in Tracker._all
    optimizer.zero_grad()
    loss_of(model, MINE).backward()
    assert optimizer.state_dict()["state"]
    with raises("after close()"):
        optimizer.step()
    tally.DistributedOptimizer(optimizer, model).step()
    expect_replicas(model)

    def reopen(model, optimizer, rows, _):  # the earlier optimizers are never closed
        plain_step(model, tally.DistributedOptimizer(sgd(model), model) if rows is MINE else sgd(model), rows, 0)

    expect_one_process(reopen, overlap=False)


def test_copies_stay_distributed_and_keep_error_feedback():
    def pickled(value):
        file = io.BytesIO()
        torch.save(value, file)
        return torch.load(io.BytesIO(file.getvalue()), weights_only=False)

    model = net()
    optimizer = tally.DistributedOptimizer(sgd(model), model, codec="topk:k=0.1")
    plain_step(model, optimizer, MINE, 0)
    pairs = [(model, optimizer), copy.deepcopy((model, optimizer)), pickled((model, optimizer))]
    for pair in pairs:
        plain_step(*pair, MINE, 1)
        assert torch.equal(weights(pair[0]), weights(model))


def test_a_codec_alone_is_used():
    model = nn.Linear(10, 1, bias=False)
    optimizer = tally.DistributedOptimizer(sgd(model), model, compression="topk:k=0.1")
    model(torch.arange(1., 11)).sum().backward()
    optimizer.synchronize()
    assert model.weight.grad.count_nonzero() == 1


def test_only_rank_0_loads_a_state_with_the_replies_of_an_earlier_release():
    models = [nn.Linear(4096, 1) for _ in range(2)]
    old, new = (tally.DistributedOptimizer(sgd(model), model, compression="sign", exchange__back=back)
                for model, back in zip(models, ("full", None)))
    if RANK == 0:
        new.load_state_dict(old.state_dict())
    tally.broadcast_optimizer_state(new)
    for model, optimizer in zip(models, (old, new)):
        model(torch.arange(4096.).add(RANK).sin()).backward()
        optimizer.synchronize()
    assert torch.equal(*(model.weight.grad for model in models))


def test_state_of_another_layout_loads():
    for options, warns in ({}, False), ({"codec": "topk:k=0.1"}, SIZE > 1):
        alone, model = net(), net()
        saved = tally.DistributedOptimizer(sgd(alone), alone, default().split(RANK), **options).state_dict()
        optimizer = tally.DistributedOptimizer(sgd(model), model, **options)
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            optimizer.load_state_dict(saved)
        assert bool(caught) == warns
