"""feedback.py FOLDER [CASE...] — the vote, PowerSGD and top-k in every interface of PyTorch and NumPy, on four ranks.

It runs under --strategy allreduce --group-size 1.  A launch takes longer than most cases, so they switch the runner's
strategy themselves.
"""

import copy
import gc
import itertools
import pathlib
import re
import sys
import tempfile
import warnings

import numpy as np
import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard
from torch.nn.functional import cross_entropy
from torch.nn.parallel import DistributedDataParallel as DDP

import tally
import tally.torch
from tally.torch._runner import _main
from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels

dist.init_process_group("gloo")
RANK, SIZE = dist.get_rank(), dist.get_world_size()
RUNNER = next(o for o in gc.get_objects() if type(o) is TwoLevels)
METHODS = {"vote": {"exchange": "vote"}, "powersgd": {"exchange": "powersgd"}, "top-k": {"compression": "topk:k=0.1"}}
SIGNS = {"exchange": "vote", "scale_signs": False}
STEPS, WARMUP, RATE = 100, 20, 0.02
gc.freeze()

# The class of a token is its remainder, and tokens follow a power law.
torch.manual_seed(0)
FREQUENCY = torch.arange(1., 601) ** -0.7
TOKENS = torch.multinomial(FREQUENCY, STEPS * SIZE * 16, True).view(STEPS, SIZE, 16)


def classifier():
    torch.manual_seed(1)
    model = nn.Sequential(nn.Embedding(600, 16), nn.Linear(16, 200))
    nn.init.normal_(model[0].weight, std=0.1)
    return model


def loss_of(model, tokens):
    return cross_entropy(model(tokens), tokens % 200)


def expected_loss(model):
    tokens = torch.arange(600)
    with torch.no_grad():
        return float(cross_entropy(model(tokens), tokens % 200, reduction="none") @ FREQUENCY / FREQUENCY.sum())


def weights(model):
    return torch.cat([p.detach().flatten() for p in model.parameters()])


def rate_at(step):
    return RATE * min(step / WARMUP, 1)


def adam(model):
    return torch.optim.Adam(model.parameters(), RATE)


# ---- the interfaces of PyTorch: each returns the module to call, and the optimizer ----

def flags_of(options):
    return [word for name, value in options.items() for word in (f"--{name}", value)]


def use(flags):
    RUNNER._use(Strategy.of_flags(" ".join(flags)))


def runner_with_groups(model, options, create=adam, **ddp):
    use(["--strategy", options["exchange"]] if options.get("exchange") in METHODS else flags_of(options))
    return DDP(model, **ddp), create(model)


def runner_with_fsdp(model, options, create=adam):
    use(flags_of(options))
    return fully_shard(model, mesh=init_device_mesh("cpu", (SIZE,))), create(model)


def hook(model, options, create=adam, **ddp):
    use(["--strategy", "allreduce"])
    net = DDP(model, **ddp)
    net.register_comm_hook(None, tally.torch.Hook(**options))
    return net, create(model)


def runner_without_groups(model, options, create=adam, **ddp):
    return hook(model, _main._exchange_options(_main._parser().parse_args([*flags_of(options), "program"])), create, **ddp)


def optimizer_wrapper(model, options, create=adam, **_):
    return model, tally.torch.DistributedOptimizer(create(model), named_parameters=model.named_parameters(), **options)


def overlapping_wrapper(model, options, create=adam, **_):
    return optimizer_wrapper(model, {**options, "overlap": True}, create)


def module_wrapper(model, options, create=adam, **ddp):
    return tally.torch.DistributedDataParallel(model, **options, **ddp), create(model)


IN_BACKWARD = runner_with_groups, runner_without_groups, hook, module_wrapper


def train(net, optimizer, steps, ranks=RANK, weight=1):
    for step in steps:
        optimizer.param_groups[0]["lr"] = rate_at(step)
        optimizer.zero_grad()
        (weight * loss_of(net, TOKENS[step, ranks].flatten())).backward()
        optimizer.step()


# ---- the rows of the table: each returns the trained model ----

def with_pytorch(interface):
    def row(options):
        train(*interface(model := classifier(), options), range(STEPS))
        return model

    return row


def gradients(model, step):
    model.zero_grad()
    loss_of(model, TOKENS[step, RANK]).backward()
    return {name: p.grad.numpy() for name, p in model.named_parameters()}


def as_strategy(options):
    return {"strategy": options["exchange"]} if "exchange" in options else options


def numpy_exchange(options):
    optimizer = adam(model := classifier())
    exchange = tally.Exchange(gradients(model, 0), **as_strategy(options))
    for step in range(STEPS):
        exchange.mean(gradients(model, step).values(), rate_at(step))
        optimizer.param_groups[0]["lr"] = rate_at(step)
        optimizer.step()
    return model


def numpy_optimizer(options):
    model = classifier()
    optimizer = tally.DistOptimizer({name: p.detach().numpy() for name, p in model.named_parameters()}, optimizer="adam",
                                    **as_strategy(options))
    for step in range(STEPS):
        for name, values in optimizer.step(gradients(model, step), rate_at(step)).items():
            np.copyto(model.get_parameter(name).detach().numpy(), values)
    optimizer.finish()
    return model


def readme(options):
    """The program of the README, with this task's samples and model."""
    program = re.search("```python\n(.*?)```", (pathlib.Path(__file__).parents[3] / "README.md").read_text(), re.S)[1]
    for pattern, replacement in (("samples = .*", "samples = [(x, x % 200) for x in TOKENS.flatten()]"), ("model = .*", "model = classifier()"),
                                 ('exchange="vote"', "**options"), ("batch_size=32", "batch_size=16"), ("print.*", "")):
        program, count = re.subn(pattern, replacement, program)
        assert count == 1, pattern
    exec(program, names := {"TOKENS": TOKENS, "classifier": classifier, "options": options})
    return names["model"]


def test_every_interface_learns_as_exact_gradients_do():
    rows = {f.__name__: with_pytorch(f) for f in (*IN_BACKWARD, runner_with_fsdp, optimizer_wrapper, overlapping_wrapper)}
    rows.update((f.__name__, f) for f in (numpy_exchange, numpy_optimizer, readme))
    table = {(name, method): expected_loss(row(options)) for name, row in rows.items() for method, options in METHODS.items()}
    train(judge := classifier(), adam(judge), range(STEPS), slice(None))
    exact = expected_loss(judge)
    assert exact < 0.2 * expected_loss(classifier()), exact
    assert not (worse := {cell: loss for cell, loss in table.items() if not loss < 2 * exact}), (exact, worse)


def test_every_spelling_of_the_vote_has_the_gradients_of_the_runner():
    results = []
    for interface, options in ((runner_with_groups, METHODS["vote"]), *itertools.product(
            (hook, optimizer_wrapper, overlapping_wrapper, module_wrapper), [{"strategy": "vote"}, {"exchange": "vote"}])):
        torch.manual_seed(1)
        net, optimizer = interface(model := nn.Linear(16, 8, bias=False), options, lambda m: torch.optim.SGD(m.parameters(), 0.1))
        for step in range(10):
            optimizer.zero_grad()
            net(TOKENS[step, RANK].sin()).square().mean().backward()
            optimizer.step()
        results.append(weights(model))
    assert all(torch.allclose(result, results[0], atol=1e-6) for result in results)


def test_every_strategy_of_the_wrapper_keeps_the_optimizer_and_its_rate():
    """200 classes, most of which a batch lacks."""
    torch.manual_seed(3)
    labels = torch.randint(200, (301, SIZE, 32))
    inputs = torch.randn(200, 32)[labels] + torch.randn(301, SIZE, 32, 32)

    def accuracy(create, strategy):
        torch.manual_seed(1)
        model = nn.Linear(32, 200)
        optimizer = tally.torch.DistributedOptimizer(create(model), model, strategy=strategy, steps=300)
        for step, (x, y) in enumerate(zip(inputs[1:, RANK], labels[1:, RANK])):
            optimizer.param_groups[0]["lr"] = optimizer.defaults["lr"] * (1 - step / 300)
            optimizer.zero_grad()
            cross_entropy(model(x), y).backward()
            optimizer.step()
        optimizer.close()
        return float(model(inputs[0]).argmax(-1).eq(labels[0]).float().mean())

    for create in adam, lambda model: torch.optim.SGD(model.parameters(), 0.1, 0.9):
        scores = {name: accuracy(create, name) for name in ("allreduce", "vote", "powersgd", "async", "diloco", "sparseloco")}
        assert min(scores.values()) > scores["allreduce"] - 0.08 > 0.7, scores


# ---- the rules of error feedback ----

def combinations(*interfaces):
    return itertools.product(interfaces, METHODS.values())


def test_a_load_without_feedback_clears_it():
    for interface, options in combinations(*IN_BACKWARD, optimizer_wrapper, overlapping_wrapper):
        results = []
        for explodes in False, True:
            net, optimizer = interface(model := classifier(), options)
            train(net, optimizer, range(WARMUP, WARMUP + 3 * explodes), weight=1000)
            model.load_state_dict(classifier().state_dict())
            optimizer.load_state_dict(adam(model).state_dict())
            train(net, optimizer, range(4))
            results.append(weights(model))
        assert torch.equal(*results), (interface, options)


def test_each_rank_resumes_exactly_and_another_state_clears():
    for interface, options in combinations(runner_with_groups, optimizer_wrapper):
        net, optimizer = interface(model := classifier(), options)
        train(net, optimizer, range(5))
        own = copy.deepcopy((model.state_dict(), optimizer.state_dict()))
        train(net, optimizer, range(5, 9))
        results = [weights(model)]
        for state in own[1], tally.torch.broadcast_object(own[1]), {key: own[1][key] for key in ("state", "param_groups")}:
            if len(results) == 1:
                net, optimizer = interface(model := classifier(), options)
            model.load_state_dict(own[0])
            optimizer.load_state_dict(copy.deepcopy(state))
            with warnings.catch_warnings():
                warnings.filterwarnings("ignore", ".*resumes without the saved error feedback")
                train(net, optimizer, range(5, 9))
            results.append(weights(model))
        assert torch.equal(*results[:2]) and torch.equal(*results[2:]) and not torch.equal(*results[1:3]), (interface, options)


def test_a_discarded_gradient_reaches_no_other():
    for interface, options in combinations(*IN_BACKWARD, optimizer_wrapper):
        results = []
        for weight in 1, -1000:
            net, optimizer = interface(model := classifier(), options)
            for step in range(5):
                train(net, optimizer, [step])
                for _ in range(2):
                    (weight * loss_of(net, TOKENS[-step, RANK])).backward()
                    getattr(optimizer, "synchronize", lambda: None)()
            results.append(weights(model))
        assert torch.equal(*results), (interface, options)


def test_a_changing_loss_scale_changes_no_bit():
    for interface, options in combinations(runner_with_groups, hook, module_wrapper, optimizer_wrapper):
        results = []
        for is_scaled in False, True:
            net, optimizer = interface(model := classifier(), options)
            scaler = torch.amp.GradScaler("cpu", init_scale=16, growth_factor=4, growth_interval=1, enabled=is_scaled)
            for step in range(4):
                optimizer.zero_grad()
                scaler.scale(loss_of(net, TOKENS[step, RANK])).backward()
                scaler.step(optimizer)
                scaler.update()
            results.append(weights(model))
        assert torch.equal(*results), (interface, options)


def test_one_discarded_spike_leaves_no_residual():
    for options in METHODS["powersgd"], METHODS["top-k"]:
        net, optimizer = runner_with_groups(model := classifier(), options)
        train(net, optimizer, range(5))
        (1000 * loss_of(net, TOKENS[-1, RANK])).backward()
        train(net, optimizer, [5])
        assert model[1].weight.grad.norm() < 1, options


class Pair(nn.Module):
    def __init__(self):
        super().__init__()
        self.parts = nn.ModuleList([classifier(), classifier()])

    def forward(self, tokens, weights=(1, 0)):
        return sum(weight * part(tokens) for weight, part in zip(weights, self.parts) if weight)


def test_an_unused_parameter_keeps_its_state():
    """The vote's coins and top-k's choice depend on the other tensors, but these blocks do not."""
    for interface in *IN_BACKWARD, optimizer_wrapper:
        results = []
        for alternates in False, True:
            net, optimizer = interface(model := Pair(), {"compression": "sign:block=8"}, find_unused_parameters=True)
            for step in range(1, 5):
                train(net, optimizer, [step])
                train(lambda tokens: net(tokens, (0, 1)), optimizer, [step] * alternates)
            results.append(weights(model.parts[0]))
        assert torch.equal(*results), interface


def test_a_gradient_that_is_discarded_for_one_of_two_optimizers():
    for interface in IN_BACKWARD:
        results = []
        for weight in 0, 1000:
            net, first = interface(model := Pair(), {"compression": "sign:block=8"}, lambda pair: adam(pair.parts[0]),
                                   find_unused_parameters=True)
            second = adam(model.parts[1])
            for step in range(1, 5):
                train(net, first, [step])
                train(lambda tokens: net(tokens, (weight, 1)), second, [step])
            results.append(weights(model.parts[0]))
        assert torch.equal(*results), interface


def test_two_optimizers_resume_exactly():
    for order in (0, 1), (1, 0):
        saved, results = None, []
        for steps in range(1, 8), range(4, 8):
            net, _ = runner_with_groups(model := Pair(), METHODS["top-k"], find_unused_parameters=True)
            optimizers = [adam(model.parts[k]) for k in order]
            for owner, state in zip([model, *optimizers], saved or ()):
                owner.load_state_dict(state)
            for step in steps:
                if step == 4 and not saved:
                    saved = copy.deepcopy([owner.state_dict() for owner in (model, *optimizers)])
                for optimizer in optimizers:
                    model.zero_grad()
                    train(lambda tokens: net(tokens, (1, 1)), optimizer, [step])
            results.append(weights(model))
        assert torch.equal(*results), order


def test_a_resized_parameter_is_refused():
    model, optimizer = optimizer_wrapper(nn.Linear(8, 8), METHODS["top-k"])
    model.weight.data = torch.ones(2, 8)
    model.weight.grad = torch.ones(2, 8)
    try:
        optimizer.step()
    except tally.TallyError as error:
        assert "has changed its size" in str(error), error
    else:
        raise AssertionError("the step has read beyond the gradient")
    optimizer.close()


def test_gradients_keep_their_scale_and_tables_have_records():
    folder = pathlib.Path(tally.torch.broadcast_object(tempfile.mkdtemp(dir=sys.argv[1])))
    net, optimizer = optimizer_wrapper(model := classifier(), {**SIGNS, "output": str(folder / "run")})
    train(net, optimizer, range(3))
    optimizer.close()
    used = model[0].weight.grad[TOKENS[2].unique()]
    assert model[1].weight.grad.unique().tolist() == [-1, 0, 1] and 0.2 < used.abs().mean() < 2 and not used.abs().eq(1).all()
    for run in folder / "run", folder / "run/tables":
        assert RANK > 0 or re.search('"exchange/bytes_sent/1","value":[1-9]', (run / "metrics.jsonl").read_text())


def test_the_vote_learns_tables_that_the_program_indexes_itself():
    """Matrix factorization, in which the vote alone fails with either optimizer."""
    class Factors(nn.Module):
        def __init__(self):
            super().__init__()
            torch.manual_seed(1)
            self.left, self.right = (nn.Parameter(0.1 * torch.randn(600, 16)) for _ in range(2))
            self.truth = torch.randn(2, 600, 2)

        def forward(self, i, j):
            return ((self.left[i] * self.right[j]).sum(-1) - (self.truth[0, i] * self.truth[1, j]).sum(-1)).square().mean()

    def final_loss(net, optimizer, ranks):
        for i, j in pairs[:, :, ranks]:
            optimizer.zero_grad()
            net(i, j).backward()
            optimizer.step()
        with torch.no_grad():
            return net(pairs[:, 0], pairs[:, 1].flip(0))

    torch.manual_seed(2)
    pairs = torch.multinomial(FREQUENCY ** 2, 150 * 2 * SIZE * 16, True).view(150, 2, SIZE, 16)
    for create in adam, lambda model: torch.optim.SGD(model.parameters(), 0.5):
        voted = final_loss(*runner_with_groups(Factors(), METHODS["vote"], create), RANK)
        exact = final_loss(judge := Factors(), create(judge), slice(None))
        assert voted < 1.25 * exact, (voted, exact)


def test_a_spike_on_one_rank_does_not_scale_the_signs_of_a_table():
    for interface in hook, optimizer_wrapper, overlapping_wrapper, module_wrapper:
        net, optimizer = interface(model := classifier(), SIGNS)
        for step in range(8):
            train(net, optimizer, [step], weight=1e6 if (step, RANK) == (4, 0) else 1)
            assert model[0].weight.grad.abs().max() < 30, (interface, step)


def test_an_overflow_that_is_sent_early_skips_the_step():
    for options in METHODS.values():
        net, optimizer = overlapping_wrapper(model := classifier(), options)
        scaler = torch.amp.GradScaler("cpu", init_scale=16)
        for step in range(6):
            optimizer.zero_grad()
            scaler.scale(loss_of(net, TOKENS[step, RANK]) * (torch.inf if (step, RANK) == (4, 0) else 1)).backward()
            scaler.step(optimizer)
            scaler.update()
        assert scaler.get_scale() == 8 and weights(model).isfinite().all(), options


def test_the_size_of_a_vote_may_have_an_exponent():
    results = []
    for size in "0.5", "5e-1":
        train(*optimizer_wrapper(model := classifier(), {"exchange": f"vote:feedback={size}"}), range(4))
        results.append(weights(model))
    assert torch.equal(*results)


def test_a_count_on_rank_0_is_the_same_vote():
    results = []
    for exchange in "vote", "vote:form=server":
        train(*optimizer_wrapper(model := classifier(), {"exchange": exchange}), range(4))
        results.append(weights(model))
    assert torch.equal(*results)


def test_a_stored_vote_keeps_its_method():
    for options in {"exchange": "vote:feedback=0"}, {"exchange": "vote:feedback=0.8"}, SIGNS:
        net, optimizer = optimizer_wrapper(model := classifier(), options)
        train(net, optimizer, range(3))
        saved = copy.deepcopy((model.state_dict(), optimizer.state_dict()))
        train(net, optimizer, range(3, 6))
        net, optimizer = optimizer_wrapper(resumed := classifier(), METHODS["vote"])
        resumed.load_state_dict(saved[0])
        optimizer.load_state_dict(saved[1])
        train(net, optimizer, range(3, 6))
        assert torch.equal(weights(resumed), weights(model)), options


def test_a_stored_table_keeps_its_blocks():
    """Release 1.1 had blocks of 64 whatever the width, and did not store that."""
    net, optimizer = optimizer_wrapper(model := classifier(), METHODS["vote"])
    optimizer._reducer.segments[0]._open([0], 64)
    optimizer._reducer.segments[0]._is_classified[:] = True
    train(net, optimizer, range(3))
    saved = copy.deepcopy((model.state_dict(), optimizer.state_dict()))
    next(part for part in saved[1].values() if isinstance(part, dict) and "block" in part).pop("block")
    train(net, optimizer, range(3, 6))
    net, optimizer = optimizer_wrapper(resumed := classifier(), METHODS["vote"])
    resumed.load_state_dict(saved[0])
    optimizer.load_state_dict(saved[1])
    train(net, optimizer, range(3, 6))
    assert torch.equal(weights(resumed), weights(model))


def test_residuals_of_release_1_0_keep_their_unit():
    """That release passed the learning rate to the exchange."""
    model = nn.Linear(16, 1, bias=False)
    optimizer = tally.torch.DistributedOptimizer(torch.optim.SGD(model.parameters(), 0.25), model, **METHODS["top-k"])
    exchange, gradient = tally.Exchange({"0.weight": (1, 16)}, **METHODS["top-k"]), torch.arange(16.).view(1, 16) + RANK
    exchange.mean([gradient.clone().numpy()], 0.25)
    state = {"rank": RANK, "state": torch.tensor(list(exchange.state()), dtype=torch.uint8), "later": []}
    optimizer.load_state_dict({**optimizer.state_dict(), "tally": state})
    model.weight.grad = gradient.clone()
    optimizer.step()
    exchange.mean([gradient.numpy()], 0.25)
    assert torch.equal(model.weight.grad, gradient)


for name, case in list(globals().items()):
    if name.startswith("test_") and name in (sys.argv[2:] or [name]):
        case()
        if RANK == 0:
            print(name, "passed", flush=True)
dist.destroy_process_group()
