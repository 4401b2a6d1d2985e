"""Keeps the first group's mask where the program has pruned weights.

A program that prunes by magnitude within a round reads its group's weights, so the masks differ in a few values, which
the other groups would train again.  Under DDP all ranks have the mask of rank 0, and that is the one which it saves.
No mask is stored: it is whatever the first group's own steps leave at zero in such a tensor.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np
import torch
from torch import Tensor

from tally._comm import Comm


def agree_on_masks(masked: Sequence[bool], earlier: Sequence[bool], comm: Comm) -> list[bool]:
    """Returns the tensors that have a mask.  Collective.

    A new one must hold in all groups, since a group without data for a row leaves it at zero too.  From then on only the
    first group's counts, because rounds give the others values where only they have pruned.
    """
    votes = [holds or was_masked and comm.rank > 0 for holds, was_masked in zip(masked, earlier)]
    return [bool(vote) for vote in comm.all_reduce(np.array(votes, np.int32), "min")]


def copy_first_zeros(values: Tensor, comm: Comm) -> None:
    """Sets to zero what is zero in the first group.  Collective."""
    bits = comm.broadcast(np.packbits((values == 0).cpu().numpy()))
    zeros = torch.from_numpy(np.unpackbits(bits, count=values.numel())).view(values.shape)
    values.masked_fill_(zeros.to(values.device, torch.bool), 0)
