"""The loss scale of the current backward pass, which DDP does not pass to a communication hook."""

from __future__ import annotations

import functools
from typing import Any

import torch

_scaler: Any = None  # between its scale() and its update()


@functools.cache
def watch() -> None:
    """Observes every ``GradScaler`` from now on."""
    owner: Any = getattr(torch.amp, "GradScaler", None) or torch.cuda.amp.GradScaler
    original_scale, original_update = owner.scale, owner.update

    @functools.wraps(original_scale)
    def scale(self: Any, *args: Any, **kwargs: Any) -> Any:
        global _scaler
        _scaler = self
        return original_scale(self, *args, **kwargs)

    @functools.wraps(original_update)
    def update(self: Any, *args: Any, **kwargs: Any) -> Any:
        global _scaler
        if _scaler is self:
            _scaler = None
        return original_update(self, *args, **kwargs)

    owner.scale, owner.update = scale, update


def current() -> float:
    """Returns the factor that the gradients have, or 1 if no scaler is in use."""
    return 1.0 if _scaler is None else float(_scaler.get_scale()) or 1.0
