"""The regression task of all cases.  Each half of the ranks sees half of the features, so no group can learn it alone."""

import os

import torch
from torch import nn
from torch.utils.checkpoint import checkpoint

RANK, SIZE = int(os.environ["RANK"]), int(os.environ["WORLD_SIZE"])
STEPS, BATCH = 40, 16
torch.manual_seed(0)
X = torch.randn(3 * STEPS, SIZE, BATCH, 8)
X[:, :SIZE // 2, :, 4:] = X[:, SIZE // 2:, :, :4] = 0
HELD_OUT = torch.randn(256, 8)
strategy = None


def rate():
    """Of SGD.  The vote's result has a larger norm than the mean, so clipping shortens its steps more."""
    return 0.3 if strategy == "vote" else 0.2


class Net(nn.Module):
    def __init__(self, tied=False, unused=False, reentrant=None, embedding=None, max_norm=None, batch_norm=False):
        super().__init__()
        torch.manual_seed(1)
        self.first, self.middle, self.last = nn.Linear(8, 8), nn.Linear(8, 8), nn.Linear(8, 2)
        self.norm = nn.BatchNorm1d(8) if batch_norm else nn.Identity()
        self.unused = nn.Linear(8, 8) if unused else None
        self.table = nn.Embedding(9, 8) if max_norm else nn.Embedding(8, 8, **embedding) if embedding else None
        self.reentrant, self.max_norm = reentrant, max_norm
        if tied:
            self.middle.weight = self.first.weight

    def forward(self, x):
        hidden = self.first(x)
        if self.max_norm:
            hidden = hidden + 0.2 * nn.functional.embedding(x.argmax(1), self.table.weight, max_norm=self.max_norm)
        elif self.table is not None:
            hidden = hidden + 0.2 * self.table(x.argmax(1))
        inner = self.middle(hidden) if self.reentrant is None else checkpoint(self.middle, hidden, use_reentrant=self.reentrant)
        return self.last(hidden + 0.2 * self.norm(inner).tanh())


def error(output, x):
    """It is 0.5 for an output of zeros, and at least 0.25 without one half of the features."""
    return (output.float() - x.view(-1, 4, 2).sum(1) / 8 ** 0.5).square().mean()


def loss_of(model, x):
    return error(model(x), x)
