"""cases.py — what the tests of tally.torch share.  Importing PyTorch is slow, so one launch runs many cases."""

import contextlib
import sys

import torch
from torch import nn

import tally.torch as tally

RANK, SIZE = tally.rank(), tally.size()
torch.set_num_threads(1)
X = torch.randn(24, 6, generator=torch.Generator().manual_seed(5))
Y = torch.arange(24) % 3
ALL, MINE = slice(None), slice(RANK, None, SIZE)


def net(seed=0):
    torch.manual_seed(seed)
    return nn.Sequential(nn.Linear(6, 16), nn.Tanh(), nn.Linear(16, 3))


def sgd(model, **options):
    return torch.optim.SGD(model.parameters(), **{"lr": .3, "momentum": .9, "weight_decay": .01, **options})


def loss_of(model, rows):
    return nn.functional.cross_entropy(model(X[rows].to(next(model.parameters()).dtype)), Y[rows])


def weights(model):
    return torch.cat([p.detach().reshape(-1) for p in model.parameters()])


def expect_replicas(model):
    mine = weights(model)
    assert torch.equal(mine, tally.broadcast_object(mine)), f"rank {RANK} differs from rank 0"


def expect_close(got, expected, tolerance=2e-6):
    """The default allows for the order of float32 sums over a few steps with values near 1."""
    error = (torch.as_tensor(got) - torch.as_tensor(expected)).abs().max()
    assert error <= tolerance, f"off by {error}"


@contextlib.contextmanager
def raises(words):
    try:
        yield
    except tally.TallyError as error:
        assert words in str(error), f"{error!r} lacks {words!r}"
    else:
        raise AssertionError(f"no error with {words!r}")


def run(*modules):
    """Runs the functions named test_*, or those that the command line names."""
    for module in modules:
        for name, case in list(vars(module).items()):
            if name.startswith("test_") and (len(sys.argv) < 2 or name in sys.argv[1:]):
                case()
                if RANK == 0:
                    print(f"{name} passed", flush=True)
