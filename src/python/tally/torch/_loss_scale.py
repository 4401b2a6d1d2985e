"""The loss scale of the current backward pass, which DDP does not pass to a communication hook."""

from __future__ import annotations

import functools
from typing import Any

import torch

from tally.torch._torch_internals import patch

_scaler: Any = None  # between its scale() and its unscale_() or update()


def _observe(is_scaling: bool, original: Any, scaler: Any, *args: Any, **kwargs: Any) -> Any:
    global _scaler
    if is_scaling or _scaler is scaler:
        _scaler = scaler if is_scaling else None
    return original(scaler, *args, **kwargs)


@functools.cache
def watch() -> None:
    """Observes every ``GradScaler`` from now on."""
    for name in "scale", "unscale_", "update":
        patch(torch.amp.GradScaler, name, functools.partial(_observe, name == "scale"))


def is_active() -> bool:
    """Returns whether a scaler has scaled this pass, so that an overflow is to be expected."""
    return _scaler is not None and bool(_scaler.is_enabled())


def current() -> float:
    """Returns the factor that the gradients have, or 1 if no scaler is in use."""
    return 1.0 if _scaler is None else float(_scaler.get_scale()) or 1.0
