"""The parameters that all groups have, and which rank of a group exchanges each of them with its peers."""

from __future__ import annotations

import dataclasses
import itertools
import weakref
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import torch

from tally.torch._rounds._weights import Weight, is_copy, local_values
from tally.torch._torch_internals import attribute, private


@dataclasses.dataclass(eq=False)
class Replica(Weight):
    """A parameter of a DDP or FSDP2 model."""

    holder: weakref.ref[Any]  # the part of the model that keeps this record alive
    key: int  # the same on all ranks
    buffers: Callable[[], list[torch.Tensor]] = list  # those that its model keeps equal on all ranks
    broadcaster: weakref.ref[Any] | None = None  # the DDP wrapper that broadcasts them
    rounds: Any = None
    cohort: int = 0  # replicas of different cohorts do not share their rounds
    exchanges: int = 0  # counted for the first parameter of a model
    left_out: Sequence[Replica] = ()  # the parameters of its model that were frozen when DDP was constructed
    is_exchanged: bool = False
    is_repeated: bool = False  # a backward pass has produced its gradient in several parts
    is_sparse: bool = False  # an embedding with sparse gradients
    may_be_unused: bool = False  # so only some groups may have a gradient
    was_trainable: bool = False  # in a forward pass since its last step; kept only if it may be unused
    is_gathered: bool = False  # by FSDP2, for a forward pass whose backward pass has not come
    references: float = float("inf")  # that PyTorch had to the parameter after its last update

    @property
    def is_trained(self) -> bool:
        """The same on all ranks.  An optimizer also updates a parameter that was frozen after it got a gradient."""
        return self.parameter.requires_grad or (self.was_trainable if self.may_be_unused else self.parameter.grad is not None)

    @property
    def awaits_backward(self) -> bool:
        """Whether a graph needs its present values.  One that has saved the parameter, or a view of it, refers to it."""
        return self.is_gathered or private("reference_count")(self.parameter) > self.references


# By id: a weak reference to a parameter would keep torch.utils.swap_tensors from converting it.
_by_id: weakref.WeakValueDictionary[int, Replica] = weakref.WeakValueDictionary()
held: weakref.WeakKeyDictionary[Any, list[Replica]] = weakref.WeakKeyDictionary()
_keys = itertools.count()


def add(parameter: torch.Tensor, name: str, holder: object) -> Replica:
    """Returns a new record, which lives as long as ``holder``."""
    replica = _by_id[id(parameter)] = Replica(parameter, name, weakref.ref(holder), next(_keys))
    held.setdefault(holder, []).append(replica)
    return replica


def find(tensors: Iterable[torch.Tensor]) -> list[Replica]:
    """Returns the records of those parameters or master copies that have one."""
    return [r for tensor in tensors if (r := _by_id.get(id(tensor))) and (tensor is r.parameter or tensor is r.master)]


def everything() -> list[Replica]:
    """Returns the records of all models that this rank has not freed."""
    return [replica for replicas in list(held.values()) for replica in replicas]


def divide(replicas: Sequence[Replica], ranks: int) -> None:
    """Divides parameters that every rank of a group has among these ranks, the largest first."""
    loads = [0] * ranks
    for replica in sorted(replicas, key=lambda r: (not r.parameter.requires_grad, -r.parameter.numel())):
        replica.owner = loads.index(min(loads))
        loads[replica.owner] += replica.parameter.numel()


def adopt_masters(tensors: Sequence[torch.Tensor], direct: Sequence[Replica]) -> None:
    """Recognizes the tensors of an optimizer as master copies, if each equals a parameter that is not updated
    itself, as those of ``direct`` are."""
    free = [r for r in sorted(set(everything()) - set(direct), key=lambda r: r.key)
            if r.parameter.requires_grad and (r.master is not None or not r.is_exchanged)]
    if direct and not any(local_values(tensor).any() for tensor in tensors):
        return  # equal zeros do not identify a copy
    masters: dict[Replica, torch.Tensor] = {}
    for tensor in tensors:
        replica = next((r for r in free if r not in masters and is_copy(tensor, r.parameter)), None)
        if replica is None:
            return
        masters[replica] = tensor
    for replica, tensor in masters.items():
        replica.master, _by_id[id(tensor)] = tensor, replica


def after_update(replicas: Sequence[Replica]) -> None:
    """Follows an optimizer's step, after which no earlier graph of the updated parameters is valid."""
    for replica in [r for r in replicas if r.parameter.grad is not None] or replicas:  # it may have cleared all gradients
        replica.is_gathered, replica.references = False, private("reference_count")(replica.parameter)


def broadcast_buffers(replicas: Sequence[Replica]) -> None:
    """Makes the broadcast with which DDP's next forward pass would begin.  A rank that validates before its optimizer's
    step is waiting in it already, so the runner must not wait for that rank first."""
    for reference in dict.fromkeys(replica.broadcaster for replica in replicas):
        if reference and (ddp := reference()) is not None and ddp.will_sync_module_buffers():
            attribute(ddp, "_sync_buffers")()
            ddp.require_forward_param_sync = False
