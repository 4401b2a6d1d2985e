"""Cheap checks that the groups train one model.  Each finding names a tensor and the likely causes."""

from __future__ import annotations

import weakref
from collections.abc import Sequence

import torch
from torch import Tensor

from tally._library import TallyError
from tally.torch._renormalized import is_renormalized
from tally.torch._rounds._changes import sample_of
from tally.torch._runner import _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._merge_reports import warn
from tally.torch._runner._replicas import Replica

_COMPARED_VALUES = 16  # of every tensor
_MAX_RELATIVE_GAP = 0.01  # different processors round differently
_MAX_UNEXCHANGED_GAP = 1e-5
_EARLY_COMPARISONS = 2, 8, 32  # exchanges of a model
_SUSPICIONS = 3  # before an observation counts


class Checks:
    """The runner's ``--checks``: ends the job or warns, once for each kind of finding."""

    def __init__(self, mode: str) -> None:
        self.mode, self.enabled = mode, mode != "off"
        self._reported: set[str] = set()

    def report(self, kind: str, message: str) -> None:
        """A correct program could cause any finding too, so only ``strict`` ends the job."""
        if self.mode == "strict":
            raise TallyError(f"{message} (to continue anyway, remove --checks strict)")
        self.advise(kind, message)

    def refuse(self, message: str) -> None:
        """Ends a job in which each group would train alone."""
        if self.mode in ("on", "strict"):
            raise TallyError(message)
        self.advise("alone", message)

    def advise(self, kind: str, message: str, rank: int = 0) -> None:
        """Warns on one rank, and never ends the job."""
        if self.enabled and kind not in self._reported:
            self._reported.add(kind)
            warn(f"{message} (--checks off disables this check)", rank)


def is_capturing() -> bool:
    """Returns whether a CUDA graph is being captured."""
    return bool(torch.cuda.is_initialized() and torch.cuda.is_current_stream_capturing())  # type: ignore[no-untyped-call]


def check_no_graph_capture(checks: Checks) -> None:
    """A replayed graph runs no Python code."""
    if checks.mode in ("on", "strict") and is_capturing():
        raise TallyError("the program captures a CUDA graph of a step whose replays would exchange nothing between the groups: "
                         "use diloco or sparseloco, and leave optimizer.step() out of the graph")


# ---- the groups agree ----

def compare_weights(exchanged: Sequence[Replica], groups: Groups, checks: Checks) -> None:
    """Follows an exchange, and now and then compares the weights of its model.  The count of the exchanges decides when,
    since DDP requires nothing else to be the same on all ranks.  Collective."""
    first = min(exchanged, key=lambda replica: replica.key)
    first.exchanges += 1
    if not checks.enabled or first.exchanges not in _EARLY_COMPARISONS and first.exchanges % 100:
        return
    replicas = sorted({*exchanged, *first.left_out}, key=lambda replica: replica.key)
    bounds = torch.zeros(len(replicas), 2, _COMPARED_VALUES, dtype=torch.float32, device="cpu")
    for replica, row in zip(replicas, bounds):
        if not is_renormalized(replica.parameter) and replica.parameter.requires_grad:
            values = sample_of(replica.values, _COMPARED_VALUES).float().cpu().nan_to_num(0, 0, 0)
            row[:, :len(values)] = torch.stack([values, -values])
    groups.peers.allreduce([bounds], op=torch.distributed.ReduceOp.MAX).wait()
    for replica, gap in zip(replicas, (bounds.sum(1).norm(dim=1) / bounds[:, 0].norm(dim=1)).tolist()):
        if not replica.is_exchanged and gap > _MAX_UNEXCHANGED_GAP:
            checks.report("unexchanged", f"{replica.name} is trained, but its gradient is not exchanged, so it differs between "
                          "the groups: it was unfrozen after DDP's construction")
        elif gap > _MAX_RELATIVE_GAP:
            checks.report("different", f"{replica.name} differs between the groups after {first.exchanges} exchanges of gradients: "
                          "they may use different learning rates, or only some of them have changed or loaded weights")


# ---- every trained parameter has rounds ----

def _is_followed(replica: Replica) -> bool:
    """It has rounds from the start of its first step, in which L-BFGS changes it many times."""
    return replica.is_exchanged or replica.rounds is not None


class UpdateCheck:
    """Finds parameters that keep changing outside of any rounds.  One that then gets a gradient may be trained."""

    def __init__(self, checks: Checks) -> None:
        self._checks, self._passes, self._models = checks, 0, 0
        self._norms: weakref.WeakKeyDictionary[Replica, set[float]] = weakref.WeakKeyDictionary()

    def before_forward(self, models: int) -> None:
        """Looks at the parameters whenever the passes since the creation of the last model have doubled, and in every 64th."""
        self._passes, self._models = self._passes + 1 if models == self._models else 1, models
        if self._passes & (self._passes - 1) and self._passes % 64 or is_capturing() or not self._checks.enabled:
            return
        for replica in _replicas.everything():
            if _is_followed(replica) or is_renormalized(replica.parameter) or not replica.parameter.requires_grad:
                continue
            norms = self._norms.setdefault(replica, set())
            if len(norms) <= _SUSPICIONS:
                norms.add(float(sample_of(replica.values).float().norm()))
                if len(norms) > _SUSPICIONS:
                    replica.parameter.register_post_accumulate_grad_hook(self._report)  # type: ignore[no-untyped-call]

    def _report(self, parameter: Tensor) -> None:
        for replica in _replicas.find([parameter]):
            if not _is_followed(replica):
                self._checks.refuse(f"{replica.name} gets gradients and is changed, but not by a torch.optim.Optimizer that has it or "
                                    "a copy of the same shape, so under local steps each group would train it alone: "
                                    "use --strategy allreduce")
