"""Which rank of a group exchanges which parameter with its peers."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from typing import Any

import torch

# An attribute of plain values: a weak reference would keep torch.utils.swap_tensors from converting the parameter.
_ATTRIBUTE = "_tally_replica"
_keys = itertools.count()


def add_whole(parameters: Sequence[torch.Tensor], ranks: int) -> None:
    """Divides parameters that every rank of a group has among these ranks, the largest first."""
    loads = [0] * ranks
    for parameter in sorted(parameters, key=lambda p: (not p.requires_grad, -p.numel())):
        position = loads.index(min(loads))
        loads[position] += parameter.numel()
        setattr(parameter, _ATTRIBUTE, (next(_keys), position))


def add_shard(parameter: torch.Tensor) -> None:
    """Declares a parameter of which each rank of a group exchanges its own shard."""
    setattr(parameter, _ATTRIBUTE, (next(_keys), None))


def is_replicated(parameter: torch.Tensor) -> bool:
    """Returns whether the parameter was added."""
    return hasattr(parameter, _ATTRIBUTE)


def key(parameter: torch.Tensor) -> int:
    """Returns a number that the parameter has on all ranks."""
    return int(getattr(parameter, _ATTRIBUTE)[0])


def owner(parameter: torch.Tensor) -> int | None:
    """Returns the position of the rank that exchanges the parameter; ``None`` if it is sharded."""
    return getattr(parameter, _ATTRIBUTE)[1]  # type: ignore[no-any-return]


def local_values(tensor: Any) -> torch.Tensor:
    """Returns this rank's part of a parameter or gradient, as a detached real tensor that shares its memory."""
    values: torch.Tensor = getattr(tensor, "_local_tensor", tensor).detach()
    return torch.view_as_real(values) if values.is_complex() else values
