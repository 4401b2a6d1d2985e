"""A PyTorch optimizer as the library's, which the parameter server runs in its place."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from typing import Any, NamedTuple

import torch

from tally._library import TallyError
from tally.torch._torch_internals import has_step_hooks


class LibraryOptimizer(NamedTuple):
    """The value of the option ``optimizer``, and the parameters with weight decay."""

    spec: str
    decayed: frozenset[torch.Tensor] | None


APPLIES_UPDATES = LibraryOptimizer("sgd", None)  # those of the program's own optimizer


def common_value(optimizer: torch.optim.Optimizer, key: str) -> Any:
    """Returns a setting that all parameter groups must share."""
    first, *others = (group.get(key) for group in optimizer.param_groups)
    if any(other != first for other in others):
        raise TallyError(f"with look-ahead all parameter groups must have the same {key}")
    return first


def _adam(optimizer: torch.optim.Optimizer, is_decoupled: bool, decay: float) -> str:
    """Betas at PyTorch's defaults are left to the recipe of the server."""
    keys = [f"{name}={float(value)}" for name, value, default
            in zip(("beta1", "beta2"), common_value(optimizer, "betas"), (0.9, 0.999)) if value != default]
    return ",".join([f"adamw:decay={decay}" if is_decoupled else f"adam:l2={decay}",
                     f"epsilon={common_value(optimizer, 'eps')}", *keys])


def translate(optimizer: torch.optim.Optimizer) -> LibraryOptimizer:
    """Raises :class:`TallyError` unless the library has an optimizer with the same update."""
    plain = getattr(optimizer, "_plain_class", type(optimizer))
    for key in "amsgrad", "maximize", "dampening":
        if common_value(optimizer, key):
            raise TallyError(f"look-ahead does not support {key}")
    common_value(optimizer, "lr")
    groups = [group for group in optimizer.param_groups if group.get("weight_decay")]
    decay, *others = {float(group["weight_decay"]) for group in groups} or {0.0}
    if others:
        raise TallyError("with look-ahead all parameter groups must have the same weight_decay, or none")
    if plain in (torch.optim.Adam, torch.optim.AdamW):
        spec = _adam(optimizer, plain is torch.optim.AdamW or common_value(optimizer, "decoupled_weight_decay"), decay)
    elif plain is torch.optim.SGD and (momentum := common_value(optimizer, "momentum")):
        spec = f"{'nesterov' if common_value(optimizer, 'nesterov') else 'momentum'}:beta={momentum},l2={decay}"
    else:
        raise TallyError(f"look-ahead needs Adam, AdamW, or SGD with momentum, not this {plain.__name__}")
    return LibraryOptimizer(spec, frozenset(parameter for group in groups for parameter in group["params"]))


def choose(optimizer: torch.optim.Optimizer) -> LibraryOptimizer:
    """Returns the translation, unless there is none or it would lose moments, step hooks or a scheduler's momentum."""
    with contextlib.suppress(TallyError):
        common_value(optimizer, "initial_lr")
        if not (any(optimizer.state.values()) or has_step_hooks(optimizer) or common_value(optimizer, "max_momentum")):
            return translate(optimizer)
    return APPLIES_UPDATES


def decays_unused(optimizer: LibraryOptimizer, trained: Sequence[torch.Tensor]) -> bool:
    """Returns whether the servers would shrink a parameter that the backward pass has not reached, and that PyTorch skips."""
    unused = {parameter for parameter in trained if parameter.grad is None}
    return len(unused) < len(trained) and not unused.isdisjoint(optimizer.decayed or ())
