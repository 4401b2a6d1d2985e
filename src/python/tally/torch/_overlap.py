"""Sending gradients while the backward pass is still running."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np
import torch

from tally.torch._segment import Segment, gradient_of, split_vector
from tally.torch._tracker import Tracker


class Overlap:
    """Runs the exchange of one segment on copies of the gradients, as soon as each is complete.

    The gradients themselves are not touched, so the result can be discarded if one of them changes
    after it was sent.

    Args:
        segment: The parameters and their exchange.
        weight_of: Returns the factor of a gradient.
        verify: Keep a copy of each gradient to detect changes.  Without it, only a further backward
            pass counts as a change.
    """

    def __init__(self, segment: Segment, weight_of: Callable[[Tracker], float], verify: bool) -> None:
        self._segment, self._weight_of, self._verify = segment, weight_of, verify
        self._index = {tracker: i for i, tracker in enumerate(segment.trackers)}
        self._views: dict[int, dict[Tracker, torch.Tensor]] = {}
        self._inputs: dict[Tracker, torch.Tensor] | None = None
        self.sent: dict[Tracker, tuple[int, torch.Tensor | None]] = {}

    def _parts(self, vector: np.ndarray) -> dict[Tracker, torch.Tensor]:
        if vector.ctypes.data not in self._views:
            self._views[vector.ctypes.data] = split_vector(vector, self._segment.trackers)
        return self._views[vector.ctypes.data]

    def _begin(self, lr: float) -> dict[Tracker, torch.Tensor]:
        if self._inputs is None:
            self._inputs = self._parts(self._segment.exchange.begin(lr))
        return self._inputs

    @staticmethod
    def _values(tracker: Tracker) -> torch.Tensor | None:
        grad = tracker.parameter.grad
        return None if grad is None or grad.layout != torch.strided else gradient_of(tracker).values

    def _write(self, tracker: Tracker, lr: float) -> torch.Tensor | None:
        values, weight, out = self._values(tracker), self._weight_of(tracker), self._begin(lr)[tracker]
        if values is None or not weight:
            out.zero_()
        else:
            torch.mul(values, weight, out=out)
        return values

    def _changed(self, tracker: Tracker) -> bool:
        passes, copy = self.sent[tracker]
        if passes != tracker.passes or copy is None:
            return passes != tracker.passes
        values = self._values(tracker)
        # Bits are compared, because NaN is not equal to itself.
        return values is None or not torch.equal(values.view(torch.int32), copy.view(torch.int32))

    def send(self, tracker: Tracker, lr: float) -> None:
        """Starts to send a gradient, unless it is in another segment or was sent already."""
        if tracker in self._index and tracker not in self.sent:
            values = self._write(tracker, lr)
            self.sent[tracker] = (tracker.passes,
                                  values.clone() if self._verify and values is not None else None)
            self._segment.exchange.ready(self._index[tracker])

    def finish(self, lr: float) -> tuple[dict[Tracker, torch.Tensor], bool]:
        """Sends the remaining gradients and waits for the result.  Collective.

        Returns:
            The result for each parameter, and whether a gradient changed after this rank sent it.
        """
        stale = any(self._changed(tracker) for tracker in self.sent)
        self._begin(lr)
        for tracker in self._index:
            if tracker not in self.sent:
                self._write(tracker, lr)
        self.sent, self._inputs = {}, None
        return self._parts(self._segment.exchange.finish()), stale
