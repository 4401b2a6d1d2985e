"""The rounds of DiLoCo or SparseLoCo between groups, for parameters that are updated together.

The weights reach the host only in the steps that send or merge the update of a round.  The library's
trainer takes one step for each of those, without a gradient, so the method is that of ``tally train``.
With overlap, its even steps send and its odd steps merge.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch
from torch.optim import Optimizer

from tally._comm import default
from tally.torch._consensus import compare
from tally.torch._flat import FlatWeights, check_precision
from tally.torch._runner._groups import Groups
from tally.torch._runner._invariants import MergeCheck, sample
from tally.torch._runner._replicas import Replica, is_copy, local_values
from tally.torch._runner._strategy import Strategy

# Points in weight space from which MADGRAD, schedule-free optimizers, Prodigy and Lookahead compute the weights.
_ANCHORS = {"x0", "z", "p0", "slow_buffer", "slow_param", "cached_params", "lookahead_slow_buff"}


def _weights_in_state(optimizer: Optimizer, replicas: Sequence[Replica]) -> list[tuple[torch.Tensor, torch.Tensor]]:
    """Returns the tensors of an optimizer's state that must move with the weights, each with its parameter."""
    by_name: dict[str, list[tuple[torch.Tensor, torch.Tensor]]] = {}
    for parameter in (r.parameter if r.master is None else r.master for r in replicas):
        for name, value in getattr(optimizer, "state", {}).get(parameter, {}).items():
            if (isinstance(value, torch.Tensor) and value.shape == parameter.shape and value.layout == torch.strided
                    and local_values(value).data_ptr() != local_values(parameter).data_ptr()):
                by_name.setdefault(name, []).append((value, parameter))
    return [pair for name, pairs in by_name.items()
            if name in _ANCHORS or all(is_copy(*pair) for pair in pairs) and any(local_values(p).any() for _, p in pairs)
            for pair in pairs]


class Rounds:
    """All methods but :meth:`state_dict`, :meth:`is_unchanged` and :meth:`awaits_backward` are collective.

    Attributes:
        replicas: Empty once this rank has freed their model.
        frozen: The keys of those that were frozen at the start.
        optimizers: Those that have updated them.
        steps: Since the start or the last :meth:`merge`.
        taken: The steps of the run, including those before a checkpoint.
        unmerged: The last steps, which the other groups lack in whole or in part.
    """

    def __init__(self, replicas: Sequence[Replica], groups: Groups, strategy: Strategy, options: Mapping[str, Any]) -> None:
        check_precision({r.values: r.name for r in replicas})
        self.replicas, self._groups, self.strategy = list(replicas), groups, strategy
        self._mine = [r for r in replicas if r.owner in (None, groups.position) and r.values.numel()]
        self.flat = FlatWeights({str(i): r.values.shape for i, r in enumerate(self._mine)}, groups.peer_comm,
                                {**strategy.trainer_options(), **options}, pinned=any(r.values.is_cuda for r in self._mine))
        self._is_recorded = "out" in options or "trace" in options
        self.optimizers: weakref.WeakSet[Optimizer] = weakref.WeakSet()
        self.steps = self.taken = self.unmerged = self.last_clock = self.length = 0
        self.frozen = {r.key for r in replicas if not r.parameter.requires_grad}
        self.check = MergeCheck(sample(replicas))
        self._holders = [weakref.ref(holder, self._release) for holder in {r.holder() for r in replicas} - {None}]
        for replica in replicas:
            replica.rounds = self

    def _release(self, _: object) -> None:
        if all(holder() is None for holder in self._holders):
            self.replicas, self._mine = [], []

    def _on_host(self, action: Callable[[], Any]) -> Any:
        for replica, part in zip(self._mine, self.flat.parts):
            part.view(replica.values.shape).copy_(replica.values)
        return action() if self._mine else None

    def _write(self) -> None:
        copies = {id(copy): (local_values(copy), local_values(parameter)) for optimizer in self.optimizers
                  for copy, parameter in _weights_in_state(optimizer, self.replicas)}
        for copy, weights in copies.values():
            copy.sub_(weights.to(copy.device))
        for replica, part in zip(self._mine, self.flat.parts):
            replica.values.copy_(part.view(replica.values.shape))
        self._groups.share([r.values for r in self.replicas], [r.owner for r in self.replicas])
        for replica in self.replicas:
            if replica.master is not None:
                local_values(replica.parameter).data.copy_(replica.values)
        for copy, weights in copies.values():
            copy.add_(weights.to(copy.device))
        self.check.after_merge(sample(self.replicas))

    def _awaits_merge(self) -> bool:
        return self.steps % self.strategy.every < self.strategy.overlap

    def start(self, steps: int) -> None:
        """Starts from the weights of the first group, so many steps into a round."""
        self._on_host(self.flat.open)
        self._write()
        self.steps = steps
        if self.strategy.overlap and not self._awaits_merge():
            self._on_host(self.flat.step)

    def after_step(self) -> None:
        """Counts a step, and sends or merges a round if that is due.  The last step of a run is left to :meth:`merge`."""
        self.taken, self.unmerged = self.taken + 1, self.unmerged + 1
        if self.taken == self.length:
            return
        self.steps += 1
        phase = self.steps % self.strategy.every
        if phase in (0, self.strategy.overlap):
            self._on_host(self.flat.step)
        if phase == self.strategy.overlap:
            self._write()
            self.unmerged *= self.strategy.is_streaming

    def is_unchanged(self) -> bool:
        """Returns whether the model exists and has the weights that training has left, not, say, their moving average."""
        return bool(self.replicas) and torch.equal(sample(self.replicas).cpu(), self.check.latest.cpu())

    def awaits_backward(self) -> bool:
        """Returns whether a merge would change weights that a backward pass needs."""
        return bool(self.unmerged) and any(replica.awaits_backward for replica in self.replicas)

    def merge(self) -> None:
        """Ends the round like the last one of ``tally train``: all groups get the same weights, with the work of all."""
        if self.unmerged:
            self.check.latest = sample(self.replicas)
            self._on_host(lambda: self.flat.merge(steps_before=self._awaits_merge()))
            self._write()
        self.steps = self.unmerged = 0

    def close(self) -> None:
        """Completes the messages in flight and the records.  The parameters stay as they are."""
        if self.flat.trainer:
            if self._awaits_merge() and self.steps:
                self.flat.step()
            if self._is_recorded:
                self.flat.trainer.close()
            else:
                self.flat.trainer.free()
        for replica in self.replicas:
            replica.rounds = None
        self._holders = []

    # ---- checkpoints ----

    def _place(self) -> list[int]:
        groups = self._groups
        return [groups.position, groups.size, groups.count, self.strategy.every, self.strategy.overlap]

    def state_dict(self) -> dict[str, Any]:
        """Returns this rank's common weights, outer optimizer and error feedback."""
        return {"place": self._place(), "steps": self.steps, "state": self.flat.state(), "taken": self.taken,
                "unmerged": self.unmerged, "derived": self.strategy.derived}

    def restore(self, saved: Mapping[str, Any]) -> bool:
        """Starts from a result of :meth:`state_dict`, and returns whether that of every rank fits."""
        fits = saved.get("place") == self._place() and (saved["state"] is not None) == bool(self._mine)
        same, (any_unfit,) = compare(default(), "the first optimizer step", repr(saved.get("steps")).encode(), flags=[not fits])
        if any_unfit or not same:
            return False
        self.flat.load(saved["state"])
        if compare(default(), "the first optimizer step", flags=[bool(self._on_host(self.flat.open))]).flags[0]:
            return False
        self.steps, self.unmerged = saved["steps"], saved.get("unmerged", saved["steps"])
        return True
