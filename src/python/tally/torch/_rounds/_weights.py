"""The parameters that groups train apart, the ranks that exchange them, and their copies in an optimizer."""

from __future__ import annotations

import contextlib
import dataclasses
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence

import numpy as np
import torch
from torch import Tensor
from torch.optim import Optimizer

from tally._comm import Comm
from tally.torch._flat import find_different
from tally.torch._torch_internals import local_tensor

# Points in weight space from which MADGRAD, schedule-free optimizers, Prodigy and Lookahead compute the weights.
_ANCHORS = {"x0", "z", "p0", "slow_buffer", "slow_param", "cached_params", "lookahead_slow_buff"}
_copy_names: weakref.WeakKeyDictionary[Optimizer, set[str]] = weakref.WeakKeyDictionary()  # the keys of its state


def local_values(tensor: Tensor) -> Tensor:
    """Returns this rank's part of a parameter or gradient, as a detached real tensor that shares its memory."""
    values: Tensor = local_tensor(tensor).detach()
    return torch.view_as_real(values) if values.is_complex() else values


def is_copy(copy: Tensor, parameter: Tensor) -> bool:
    """Returns whether ``copy`` has the values of ``parameter``, perhaps in a higher precision."""
    values = local_values(parameter)
    return copy.shape == parameter.shape and torch.equal(local_values(copy).to(values), values)


@dataclasses.dataclass(eq=False)
class Weight:
    """A parameter that all groups have."""

    parameter: Tensor
    name: str
    _: dataclasses.KW_ONLY
    owner: int | None = None  # the position of the rank that exchanges it; None: each exchanges what it has
    master: Tensor | None = None  # a copy that the optimizer updates in its place
    frozen_norm: float | None = None  # if it has no rounds: when the groups last had the same values

    @property
    def updated(self) -> Tensor:
        """What the optimizer has."""
        return self.parameter if self.master is None else self.master

    @property
    def is_sharded(self) -> bool:
        """Whether each rank of a group has a part of it."""
        return local_tensor(self.parameter) is not self.parameter

    @property
    def values(self) -> Tensor:
        """This rank's part of what the optimizer updates.  Through ``.data``, so that a write fails no backward pass."""
        return local_values(self.updated).data


@dataclasses.dataclass
class Peers:
    """The ranks that train one model.  By default each is a group.

    Attributes:
        comm: This rank, and those with its position in the other groups.
        share: Gives the ranks of this group the values that the owner of each tensor has.
    """

    everyone: Comm
    comm: Comm
    position: int = 0
    share: Callable[[Sequence[Tensor], Sequence[int | None]], None] = lambda tensors, owners: None

    def exchanges(self, weight: Weight) -> bool:
        """Returns whether this rank sends values of it."""
        return weight.owner in (None, self.position) and weight.values.numel() > 0

    def on_any_rank(self, flags: Sequence[bool]) -> list[bool]:
        """Returns for each flag whether any rank has set it.  Collective."""
        record = np.array([False, *flags], np.int32)
        self.everyone.reduce_memory(record, "int32", "max", "the end of a round")
        return [bool(flag) for flag in record[1:]]

    def distribute(self, weights: Sequence[Weight]) -> None:
        """Passes new values from their owners to the group, and from master copies to the model.  Collective."""
        self.share([weight.values for weight in weights], [weight.owner for weight in weights])
        for weight in weights:
            if weight.master is not None:
                local_values(weight.parameter).data.copy_(weight.values)

    def average(self, weights: Sequence[Weight]) -> None:
        """Gives the owners the plain mean of the groups.  Of values that all have, only a hash is sent.  Collective."""
        mine = [weight.values for weight in weights if self.exchanges(weight)]
        for values in find_different(mine, self.comm) if mine else ():
            mean = values.to("cpu", torch.promote_types(values.dtype, torch.float32)).contiguous()
            self.comm.all_reduce(mean.view(-1).numpy(), "mean")
            values.copy_(mean)


def _copies_in_state(optimizer: Optimizer, parameters: Sequence[Tensor]) -> list[tuple[Tensor, Tensor]]:
    """Returns the tensors of an optimizer's state that must move with the weights, each with its parameter."""
    by_name: dict[str, list[tuple[Tensor, Tensor]]] = {}
    for parameter in parameters:
        for name, value in getattr(optimizer, "state", {}).get(parameter, {}).items():
            if (isinstance(value, Tensor) and value.shape == parameter.shape and value.layout == torch.strided
                    and local_tensor(value).data_ptr() != local_tensor(parameter).data_ptr()):
                by_name.setdefault(name, []).append((value, parameter))
    names = _copy_names.setdefault(optimizer, set(_ANCHORS))  # a change of the weights may hide a copy later
    for name, pairs in by_name.items():
        if name not in names and all(is_copy(*pair) for pair in pairs) and any(local_values(p).any() for _, p in pairs):
            names.add(name)
    return [pair for name, pairs in by_name.items() if name in names for pair in pairs]


@contextlib.contextmanager
def moving_copies(optimizers: Iterable[Optimizer], parameters: Sequence[Tensor]) -> Iterator[None]:
    """Adds what the block changes in the parameters to their copies, from which the next step would restore them."""
    copies = {id(copy): (local_values(copy), local_values(parameter))
              for optimizer in optimizers for copy, parameter in _copies_in_state(optimizer, parameters)}
    for copy, weights in copies.values():
        copy.sub_(weights.to(copy.device))
    try:
        yield
    finally:
        for copy, weights in copies.values():
            copy.add_(weights.to(copy.device))
