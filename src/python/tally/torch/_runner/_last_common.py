"""The weights of the last round, for a rank that evaluates or saves while the others train on."""

from __future__ import annotations

from collections.abc import Sequence

import torch

from tally.torch._rounds._weights import Weight, local_values


def _model_values(weights: Sequence[Weight]) -> list[torch.Tensor]:
    return [local_values(weight.parameter).data for weight in weights]


class LastCommon:
    """Copies in host memory."""

    def __init__(self) -> None:
        self._common: list[torch.Tensor] = []
        self._own: list[torch.Tensor] = []  # while the model or a backup of the program may have the common ones

    def keep(self, weights: Sequence[Weight]) -> None:
        """All groups have these values now."""
        self._common, self._own = [values.to("cpu", copy=True) for values in _model_values(weights)], []

    def lend(self, weights: Sequence[Weight]) -> bool:
        """Puts them into the model, and returns whether there are any."""
        self._own = [values.to("cpu", copy=True) for values in _model_values(weights)] if self._common else []
        for values, common in zip(_model_values(weights), self._common):
            values.copy_(common)
        return bool(self._own)

    def take_back(self, weights: Sequence[Weight], is_final: bool) -> None:
        """Undoes :meth:`lend`, except in a tensor that the program has changed since.

        Until the final call the program may restore the lent values, as after it has evaluated a moving average.
        """
        if not self._own:
            return
        for values, common, own in zip(_model_values(weights), self._common, self._own):
            if torch.equal(values.cpu(), common):
                values.copy_(own)
        if is_final:
            self._own = []
