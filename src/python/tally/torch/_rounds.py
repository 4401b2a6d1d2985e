"""DiLoCo and SparseLoCo between groups, around the steps of a program's own optimizer.

The weights reach the host only in the steps that send or merge the update of a round.  The library's
trainer takes one step for each of those, with a gradient of zero, so the method is that of ``tally train``.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import torch

from tally._comm import default
from tally._dist_optimizer import DistOptimizer
from tally._library import TallyError
from tally.torch import _replicas
from tally.torch._consensus import compare
from tally.torch._groups import Groups
from tally.torch._segment import REAL_DTYPE
from tally.torch._strategy import Strategy


class Rounds:
    """The rounds of one optimizer's parameters.  Creation and :meth:`after_step` are collective.

    Args:
        saved: A result of :meth:`state_dict`.  Unless every rank has one that fits it, all groups start a new
            round from the weights of the first.

    Attributes:
        is_restored: Whether ``saved`` was used.
    """

    def __init__(self, parameters: Sequence[torch.Tensor], groups: Groups, strategy: Strategy,
                 monitoring: Mapping[str, Any], saved: Mapping[str, Any] | None) -> None:
        self.parameters, self._groups, self._strategy = parameters, groups, strategy
        self._mine = [p for p in parameters
                      if _replicas.owner(p) in (None, groups.position) and _replicas.local_values(p).numel()]
        for values in map(_replicas.local_values, parameters):
            if torch.finfo(values.dtype).bits > torch.finfo(REAL_DTYPE).bits:
                raise TallyError(f"a parameter is {values.dtype}, but local steps keep the weights as {REAL_DTYPE}")
        self._shapes = {str(i): _replicas.local_values(p).shape for i, p in enumerate(self._mine)}
        sizes = [shape.numel() for shape in self._shapes.values()]
        self._weights = torch.empty(sum(sizes), dtype=REAL_DTYPE, device="cpu",
                                    pin_memory=any(p.is_cuda for p in self._mine))
        self._parts = [part.view(shape) for part, shape in zip(self._weights.split(sizes), self._shapes.values())]
        self._zeros = torch.zeros_like(self._weights, pin_memory=False).numpy()
        self._options = {**strategy.round_options(), **monitoring}
        self._trainer, self._steps = self._open(), 0
        self.is_restored = self._restore(saved or {})
        if not self.is_restored:
            self._write()

    def _open(self) -> DistOptimizer | None:
        """Leaves the weights of the first group on the host."""
        self._read()
        return DistOptimizer(self._shapes, self._weights.numpy(), self._groups.peer_comm,
                             self._options) if self._mine else None

    def _read(self) -> None:
        for parameter, part in zip(self._mine, self._parts):
            part.copy_(_replicas.local_values(parameter))

    def _write(self) -> None:
        for parameter, part in zip(self._mine, self._parts):
            _replicas.local_values(parameter).copy_(part)
        self._groups.share([_replicas.local_values(p) for p in self.parameters],
                           [_replicas.owner(p) for p in self.parameters])

    @property
    def is_complete(self) -> bool:
        """Whether the last step has merged a round."""
        return self._steps % self._strategy.every == self._strategy.overlap

    def after_step(self) -> None:
        """Counts a step of the optimizer, and sends or merges a round if that is due."""
        self._steps += 1
        if self._trainer and (self.is_complete or self._steps % self._strategy.every == 0):
            self._read()
            self._trainer.step(1.0, self._zeros)
        if self.is_complete:
            self._write()

    def close(self) -> None:
        """Completes the messages in flight.  The parameters stay as they are.  Collective."""
        if self._trainer:
            self._trainer.close()
        self._trainer = None

    # ---- checkpoints ----

    def _place(self) -> list[int]:
        groups = self._groups
        return [groups.position, groups.size, groups.count, self._strategy.every, self._strategy.overlap]

    def state_dict(self) -> dict[str, Any]:
        """Returns this rank's common weights, outer optimizer and error feedback.  Local."""
        state = self._trainer.state() if self._trainer and self._trainer.handle else None
        return {"place": self._place(), "steps": self._steps,
                "state": torch.frombuffer(bytearray(state), dtype=torch.uint8) if state else None}

    def _restore(self, saved: Mapping[str, Any]) -> bool:
        fits = saved.get("place") == self._place() and (saved["state"] is not None) == bool(self._trainer)
        same, (any_unfit, *_) = compare(default(), "the first optimizer step", repr(saved.get("steps")).encode(),
                                        flags=[not fits])
        if any_unfit or not same:
            return False
        try:
            if self._trainer:
                self._trainer.restore(saved["state"].cpu().numpy().tobytes())
        except TallyError as error:
            if error.status != TallyError.MISMATCH:
                raise
            fits = False
        if compare(default(), "the first optimizer step", flags=[not fits]).flags[0]:
            if self._trainer:
                self._trainer.free()
            self._trainer = self._open()
            return False
        self._steps = saved["steps"]
        return True
