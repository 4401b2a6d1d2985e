"""Weights whose gradients stay zero, on 2 ranks of the runner with --strategy allreduce and two groups."""

import gc
import itertools

import numpy as np
import torch
import torch.distributed as dist
from torch import nn
from torch.nn.parallel import DistributedDataParallel as DDP

import tally
import tally.torch
from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels

dist.init_process_group("gloo")
RUNNER = next(o for o in gc.get_objects() if type(o) is TwoLevels)
STRATEGIES, STEPS, USED_ROWS = ("vote", "powersgd"), 16, 20
torch.manual_seed(dist.get_rank())
TOKENS = torch.randint(USED_ROWS, (STEPS, 16))
gc.freeze()


class Net(nn.Sequential):
    """The vote takes the embedding for a table if it has many unused rows.  They share its blocks with used ones."""

    def __init__(self, rows):
        torch.manual_seed(1)
        super().__init__(nn.Embedding(rows, 10, padding_idx=3), nn.Linear(10, 48), nn.ReLU(), nn.Linear(48, USED_ROWS))
        self.kept = {layer.weight: torch.ones_like(layer.weight) for layer in (self[1], self[3])}
        for weight, kept in self.kept.items():
            weight.register_hook(kept.mul)

    def prune(self, fraction):
        for weight, kept in self.kept.items():
            kept.copy_(weight.abs() > weight.abs().quantile(fraction))
            weight.data.mul_(kept)


def sgd(model):
    return torch.optim.SGD(model.parameters(), 0.1)


def runner(model, strategy):
    RUNNER._use(Strategy.of_flags(f"--strategy {strategy}"))
    return DDP(model), sgd(model)


def hook(model, strategy, **options):
    net, optimizer = runner(model, "allreduce")
    net.register_comm_hook(None, tally.torch.Hook(exchange=strategy, **options))
    return net, optimizer


def plain_signs(model, strategy):
    return hook(model, strategy, scale_signs=False)


def optimizer_wrapper(model, strategy):
    return model, tally.torch.DistributedOptimizer(sgd(model), model, strategy=strategy)


def module_wrapper(model, strategy):
    return tally.torch.DistributedDataParallel(model, strategy=strategy, overlap=True), sgd(model)


def expect_zeros_stay(model, net, optimizer, name):
    table = model[0].weight
    before = table.detach().clone()
    for step, tokens in enumerate(TOKENS):
        if step % 8 == 0:
            model.prune(0.3 if step == 0 else 0.7)
        optimizer.zero_grad()
        nn.functional.cross_entropy(net(tokens), tokens).backward()
        optimizer.step()
        for weight, kept in model.kept.items():
            assert torch.equal(weight != 0, kept != 0), (name, step)
    has_moved = (table != before).any(1)
    assert has_moved.tolist() == [row < USED_ROWS and row != 3 for row in range(len(table))], name


def test_pruned_weights_and_idle_rows_stay():
    interfaces = runner, hook, plain_signs, optimizer_wrapper, module_wrapper
    for interface, strategy, rows in itertools.product(interfaces, STRATEGIES, (24, 100)):
        expect_zeros_stay(model := Net(rows), *interface(model, strategy), (interface.__name__, strategy, rows))


def masked_gradients():
    """Yields the gradient of each step.  A part is masked from the start, and more later."""
    kept, random = np.random.default_rng(0).random((40, 30)), np.random.default_rng(1 + dist.get_rank())
    for step in range(8):
        yield (random.normal(size=kept.shape) * (kept > (0.3 if step < 4 else 0.6))).astype(np.float32)


def test_the_exchange_of_numpy():
    for strategy in "vote:tie=coin", "powersgd":  # a tie would give zero too
        exchange = tally.Exchange({"w": (40, 30)}, exchange=strategy)
        for gradient in masked_gradients():
            assert np.array_equal(exchange.mean({"w": gradient})["w"] != 0, gradient != 0), strategy
        exchange.close()


def test_signum():
    expect_zeros_stay(model := Net(100), model, tally.torch.Signum(model.parameters(), 0.01), "Signum")


def test_the_optimizer_of_numpy():
    for options in {"strategy": "vote"}, {"strategy": "powersgd", "optimizer": "sgd"}:
        optimizer = tally.DistOptimizer({"w": np.zeros((40, 30), np.float32)}, **options)
        for gradient in masked_gradients():
            before = optimizer.params["w"].copy()
            optimizer.step({"w": gradient}, lr=0.1)
            assert np.array_equal(optimizer.params["w"] != before, gradient != 0), options
        optimizer.finish()


for name, case in list(globals().items()):
    if name.startswith("test_"):
        case()
dist.destroy_process_group()
