"""Adding methods to an existing optimizer, so that schedulers and other references stay valid."""

from __future__ import annotations

import contextlib
import functools
import warnings
from typing import Any

import torch

from tally._comm import Comm
from tally._library import TallyError
from tally.torch._consensus import compare
from tally.torch._torch_internals import attribute, renew_scheduled_step

# GradScaler must be passed to step(): only through it can an overflow on one rank lower the scale
# on all ranks.
warnings.filterwarnings("ignore", "GradScaler is going to stop passing itself", FutureWarning)


class Wrapper(torch.optim.Optimizer):
    """The base of the classes that :func:`extend` puts in front of an optimizer's class."""

    _plain_class: type[torch.optim.Optimizer]
    _step_supports_amp_scaling = True

    @property
    def closed(self) -> bool:
        """Whether ``close()`` was called."""
        raise NotImplementedError

    def synchronize(self) -> None:
        """Precedes the clipping of gradients.  Those of this wrapper stay on their rank."""

    def skip_synchronize(self) -> contextlib.AbstractContextManager[None]:
        """Horovod's marker for a :meth:`step` after :meth:`synchronize`, which Tally detects itself."""
        return contextlib.nullcontext()

    def __reduce_ex__(self, _: Any) -> tuple[Any, ...]:
        raise TallyError(f"{type(self).__name__} cannot be copied or pickled: save its state_dict()")

    def _shared_state_dict(self) -> dict[str, Any]:
        """Returns the state of the wrapped optimizer alone."""
        return dict(super().state_dict())

    def _load_shared_state_dict(self, state_dict: dict[str, Any]) -> None:
        super().load_state_dict({key: value for key, value in state_dict.items() if key != "tally"})

    def _parameters(self) -> list[torch.Tensor]:
        return [parameter for group in self.param_groups for parameter in group["params"]]

    def _unscale(self, scaler: Any, comm: Comm | None) -> bool:
        """Unscales this rank's gradients, and returns whether any rank of ``comm`` overflowed."""
        state = attribute(scaler, "_per_optimizer_states")[id(self)]
        if state["stage"].name == "READY":
            scaler.unscale_(self)
        found = state["found_inf_per_device"]
        overflowed = any(map(bool, found.values()))
        if comm:
            overflowed = compare(comm, "GradScaler.step()", flags=[overflowed]).flags[0]
        scale = attribute(scaler, "_get_scale_async")()
        found[scale.device] = torch.full_like(scale, overflowed)
        return overflowed


@functools.lru_cache(maxsize=None)
def extended_class(wrapper: Any, plain: Any) -> Any:
    """Returns the class that has the methods of ``wrapper`` in front of those of ``plain``."""
    # PyTorch runs the step hooks around every step() that lacks this mark; those of `plain` suffice.
    wrapper.step.hooked = True
    return type(wrapper.__name__.lstrip("_") + plain.__name__, (wrapper, plain), {"_plain_class": plain})


def check_unwrapped(optimizer: Any) -> None:
    """Raises unless ``optimizer`` is an optimizer that no open wrapper has extended."""
    if not isinstance(optimizer, torch.optim.Optimizer):
        raise TallyError(f"expected a torch.optim.Optimizer, not {type(optimizer).__name__}")
    if isinstance(optimizer, Wrapper) and not optimizer.closed:
        raise TallyError(f"this {type(optimizer).__name__} is already distributed: wrap it once, or "
                         "close() it first")


def extend(optimizer: torch.optim.Optimizer, wrapper: Any) -> None:
    """Changes the class of ``optimizer`` to :func:`extended_class`."""
    plain: Any = getattr(optimizer, "_plain_class", type(optimizer))
    optimizer.__class__ = extended_class(wrapper, plain)
    if "step" in vars(optimizer):
        renew_scheduled_step(optimizer)


def check_all_resume(comm: Comm, resumes: bool) -> None:
    """Precedes the start of a strategy.  Collective."""
    if not compare(comm, "the first step()", bytes([resumes])).same:
        raise TallyError("load_state_dict() was called on some ranks but not on all")


def warn_of_new_start(mismatch: str) -> None:
    """Reports that a loaded state is of other ranks or another method."""
    warnings.warn(f"the strategy starts again from the weights of rank 0: {mismatch}", stacklevel=5)


def merge_options(fixed: dict[str, Any], options: dict[str, Any]) -> dict[str, Any]:
    """Returns a strategy's own options together with the caller's, which must not repeat them."""
    for name in fixed.keys() & options.keys():
        raise TallyError(f"the option {name} cannot be passed: this strategy sets it to {fixed[name]}")
    return {**fixed, **options}


def name_parameters(optimizer: torch.optim.Optimizer, model: Any) -> dict[torch.Tensor, str]:
    """Returns the optimizer's parameters with their names, in the order of the model.

    Args:
        optimizer: The optimizer.
        model: A module, pairs of a name and a parameter, or ``None``.
    """
    own = dict.fromkeys(parameter for group in optimizer.param_groups for parameter in group["params"])
    if model is None:
        return {parameter: f"parameter{i}" for i, parameter in enumerate(own)}
    pairs = model.named_parameters() if isinstance(model, torch.nn.Module) else model
    names = {parameter: name for name, parameter in pairs if parameter in own}
    missing = sum(parameter.requires_grad and parameter not in names for parameter in own)
    if missing:
        raise TallyError(f"{missing} of the optimizer's {len(own)} parameters are not the model's: pass "
                         "a module that contains all of them, such as a torch.nn.ModuleList")
    return names
