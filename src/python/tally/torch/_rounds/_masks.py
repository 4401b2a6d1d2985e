"""Keeps the first group's mask where the groups have pruned different weights.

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
from tally.torch._rounds._changes import Changes

_MIN_ZEROED = 2  # of a tensor's sample; fewer may be the work of a bound


def find_unlike_masks(changes: Changes, comm: Comm, earlier: Sequence[bool]) -> list[bool]:
    """Returns for each tensor whether the groups have pruned it differently, after their latest edits.  Collective."""
    edits = changes.last_edits()
    all_have_zeroed = comm.all_reduce(np.array(changes.count(edits[0])), "min") > 0
    zeroed, nonzero = torch.from_numpy(comm.all_reduce(edits.int().numpy(), "max")).bool()
    are_unlike = bool((zeroed & nonzero).any())  # one tensor's sample may miss the few values that differ
    found = []
    for was_unlike, by_all, zeros, others in zip(earlier, all_have_zeroed.tolist(), changes.count(zeroed), changes.count(nonzero)):
        is_cleared, is_pruned = zeros > 0 and others == 0, by_all and zeros >= _MIN_ZEROED
        found.append(not is_cleared and (was_unlike or are_unlike and is_pruned))
    return found


def pruning_masks(model: torch.nn.Module) -> list[Tensor]:
    """Returns the buffers in which ``torch.nn.utils.prune`` keeps its masks."""
    masked = {name.removesuffix("_orig") + "_mask" for name, _ in model.named_parameters() if name.endswith("_orig")}
    return [buffer for name, buffer in model.named_buffers() if name in masked]


def copy_first_zeros(values: Tensor, comm: Comm) -> None:
    """Sets to zero what is zero in the first group.  Collective."""
    bits = comm.broadcast(np.packbits((values == 0).cpu().numpy()))
    zeros = torch.from_numpy(np.unpackbits(bits, count=values.numel())).view(values.shape)
    values.masked_fill_(zeros.to(values.device, torch.bool), 0)
