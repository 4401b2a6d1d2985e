"""Cheap checks that the groups train one model.  A violation raises an error that names its cause."""

from __future__ import annotations

import math
import weakref
from collections.abc import Sequence

import torch
from torch import Tensor

from tally._comm import default
from tally._library import TallyError
from tally.torch._backend._process_group import start_maximum
from tally.torch._runner import _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._replicas import Replica

UNEQUAL_STEPS = ("all groups must take the same number of steps and call the same collectives between them; a decision "
                 "such as early stopping must use a value that all ranks share")
_SAMPLED_TENSORS, _SAMPLED_VALUES = 8, 64
_MAX_RELATIVE_GAP = 0.01  # different processors round differently
_SUSPICIONS = 3  # before an observation counts


def _sample_of(values: Tensor) -> Tensor:
    return values.reshape(-1)[::values.numel() // _SAMPLED_VALUES | 1].float()


def sample(replicas: Sequence[Replica]) -> Tensor:
    """Returns a copy of a few weights, without waiting for their device."""
    parts = [_sample_of(replica.values) for replica in replicas[::len(replicas) // _SAMPLED_TENSORS | 1]]
    return torch.cat([part.to(parts[0].device) for part in parts]).nan_to_num_()


def is_capturing() -> bool:
    """Returns whether a CUDA graph is being captured."""
    return bool(torch.cuda.is_initialized() and torch.cuda.is_current_stream_capturing())  # type: ignore[no-untyped-call]


def check_no_graph_capture() -> None:
    """A replayed graph runs no Python code."""
    if is_capturing():
        raise TallyError("the program captures a CUDA graph of a step whose replays would exchange nothing between the "
                         "groups: use diloco or sparseloco, and leave optimizer.step() out of the graph")


# ---- the groups are in the same collective ----

def announce_exchange() -> None:
    """Puts an exchange into the order of the program's collectives.  Does not wait: a rank that has called another
    collective instead gets the error."""
    start_maximum(default().world.everyone, [True, 0, 0])


def check_same_step(steps: int, timeout: float = math.inf) -> None:
    """Waits for all ranks, which must have taken so many steps."""
    is_training, highest, negated_lowest = start_maximum(default().world.everyone, [False, steps, -steps], timeout).result()[0]
    if is_training or highest != -negated_lowest:
        raise TallyError(f"rank {default().rank} has stopped training after {steps} steps, unlike another rank: {UNEQUAL_STEPS}")


# ---- the groups agree ----

def _find_different(groups: Groups, samples: Sequence[Tensor]) -> int | None:
    values = torch.cat([part.cpu() for part in samples]).nan_to_num_(0, 0, 0)
    bounds = torch.stack([values, -values])
    groups.peers.allreduce([bounds], op=torch.distributed.ReduceOp.MAX).wait()
    return next((i for i, part in enumerate(bounds.split([len(part) for part in samples], 1))
                 if part.sum(0).norm() > _MAX_RELATIVE_GAP * part[0].norm()), None)


def check_same_weights(groups: Groups, replicas: Sequence[Replica], steps: int) -> None:
    """Now and then compares the weights of groups that exchange every gradient.  Collective."""
    if (steps in (8, 32) or steps % 100 == 99) and _find_different(groups, [sample(replicas)]) is not None:
        raise TallyError(f"the groups have different weights after {steps} steps, although they exchange every gradient: "
                         "they use different learning rates, or only some of them have changed or loaded weights")


# ---- every trained parameter is exchanged ----

def check_gradients_exchanged(groups: Groups, replicas: Sequence[Replica]) -> None:
    """Compares once the gradients that no exchange has seen, since the program may reduce them itself.  Collective."""
    new = [replica for replica in replicas if not replica.is_exchanged]
    gradients = (torch.zeros_like(r.values) if r.parameter.grad is None else _replicas.local_values(r.parameter.grad) for r in new)
    if new and (i := _find_different(groups, [_sample_of(gradient.to_dense()).clone() for gradient in gradients])) is not None:
        raise TallyError(f"{new[i].name} is trained, but its gradient is not exchanged between the groups: it was unfrozen "
                         "after DDP's construction, or the step has used no_sync(), the python_reducer or the unwrapped module")
    for replica in new:
        replica.is_exchanged = True


class UpdateCheck:
    """Finds parameters that keep changing outside of any rounds.  One that then gets a gradient is trained."""

    def __init__(self) -> None:
        self._passes = 0
        self._norms: weakref.WeakKeyDictionary[Replica, set[float]] = weakref.WeakKeyDictionary()

    def before_forward(self) -> None:
        """Looks at the parameters whenever the number of passes has doubled, and in every 64th."""
        self._passes += 1
        if self._passes & (self._passes - 1) and self._passes % 64 or is_capturing():
            return
        for replica in _replicas.everything():
            if replica.is_exchanged or not replica.parameter.requires_grad:
                continue
            norms = self._norms.setdefault(replica, set())
            if len(norms) <= _SUSPICIONS:
                norms.add(float(_sample_of(replica.values).norm()))
                if len(norms) > _SUSPICIONS:
                    replica.parameter.register_post_accumulate_grad_hook(self._refuse)  # type: ignore[no-untyped-call]

    @staticmethod
    def _refuse(parameter: Tensor) -> None:
        for replica in _replicas.find([parameter]):
            if not replica.is_exchanged:
                raise TallyError(f"{replica.name} is trained, but not by a torch.optim.Optimizer that has it or a copy of the "
                                 "same shape, so under local steps each group would train alone: use --strategy allreduce")


# ---- a merge is not overwritten ----

class MergeCheck:
    """Finds steps that take back what the round before them has changed.

    Attributes:
        latest: The sample after the last step or merge.
    """

    def __init__(self, weights: Tensor) -> None:
        self.latest, self._update = weights, torch.zeros_like(weights)
        self._change: Tensor | None = None
        self._undone = 0

    def after_merge(self, weights: Tensor) -> None:
        """Takes the sample of the merged weights."""
        self._change, self.latest = weights - self.latest, weights

    def after_step(self, weights: Tensor) -> None:
        """An update is expected to resemble the one before."""
        update = weights - self.latest
        if self._change is not None and self._change.norm() > 1e-4 * weights.norm():  # more than rounding
            is_undone = (update - self._update + self._change).norm() < 0.2 * self._change.norm()
            self._undone = self._undone + 1 if is_undone else 0
        if self._undone >= _SUSPICIONS:
            raise TallyError("the step after each round overwrites the merged weights, so each group would train alone: the "
                             "optimizer or the program restores them from a copy of its own; use --strategy allreduce")
        self.latest, self._update, self._change = weights, update, None
