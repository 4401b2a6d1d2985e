"""Keeps the first group's mask where the groups have pruned different weights.

A program that prunes by magnitude within a round reads its group's weights, so the masks differ in a few values, which
the other groups would train again.  Under DDP all ranks have the mask of rank 0, and that is the one which it saves.
"""

from __future__ import annotations

import numpy as np
import torch
from torch import Tensor

from tally._comm import Comm
from tally.torch._rounds._weights import Weight


def _scattered_zeros(values: Tensor) -> Tensor:
    """Whole rows and columns of zeros are left out: they may be those that this group's data has not reached yet."""
    zeros = (values == 0).flatten(1)
    return (zeros & ~zeros.all(0, keepdim=True) & ~zeros.all(1, keepdim=True)).view(values.shape)


def first_zeros(weights: list[Weight], comm: Comm) -> dict[Weight, Tensor]:
    """Returns for each matrix the values that the first group has pruned, if there are any.  Collective."""
    masks = {weight: _scattered_zeros(weight.values) for weight in weights if weight.values.dim() > 1}
    has_zeros = comm.broadcast(np.array([bool(mask.any()) for mask in masks.values()])) if masks else []
    found = {}
    for (weight, own), is_pruned in zip(masks.items(), has_zeros):
        if is_pruned:
            bits = comm.broadcast(np.packbits(own.cpu().numpy()))
            found[weight] = torch.from_numpy(np.unpackbits(bits, count=own.numel())).view(own.shape).to(own.device, torch.bool)
    return found


class DisputedZeros:
    """The values that the first group has pruned, and another has not."""

    def __init__(self) -> None:
        self._positions: dict[Weight, tuple[Tensor, ...]] = {}

    def renew(self, averaged: list[Weight], pruned: dict[Weight, Tensor]) -> None:
        """Follows the plain mean of these weights.  ``pruned``: the result of :func:`first_zeros` before it."""
        for weight in averaged:
            earlier = self._positions.pop(weight, None)
            if weight not in pruned:
                continue
            is_disputed = weight.values != 0
            if earlier:
                is_disputed[earlier] = True
            if len((positions := (is_disputed & pruned[weight]).nonzero(as_tuple=True))[0]):
                self._positions[weight] = positions

    def apply(self, weight: Weight, values: Tensor) -> None:
        """Sets them to zero in ``values``, which have the shape of that weight's."""
        if positions := self._positions.get(weight):
            values[tuple(index.to(values.device) for index in positions)] = 0
