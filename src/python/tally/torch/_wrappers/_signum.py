"""Signum with majority vote, as a PyTorch optimizer over the library's trainer."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

import numpy as np
import torch

from tally._comm import Comm, default
from tally._library import TallyError
from tally.torch._consensus import compare
from tally.torch._wrappers._broadcast import broadcast_parameters
from tally.torch._wrappers._flat_parameters import FlatParameters
from tally.torch._wrappers._server_optimizer import LibraryOptimizer
from tally.torch._wrappers._tracker import Tracker
from tally.torch._wrappers._wrapping import Wrapper


def _spec(group: dict[str, Any]) -> str:
    return f"signum:beta={group['momentum']},decay={group['weight_decay']}"


class Signum(Wrapper):
    """Each rank votes with the sign of its own momentum, at one bit per weight (Bernstein et al. 2019).

    ``m = momentum * m + (1 - momentum) * grad`` on each rank, and then
    ``w -= lr * (sign(sum of sign(m) over the ranks) + weight_decay * w)``.

    All ranks start from the parameters of rank 0.  Creation and steps are collective.  ``.grad``
    stays this rank's own gradient.  Schedulers may change ``lr``, but not the other two values.

    Args:
        params: Parameters or parameter groups.
        lr: The learning rate: how far each weight moves in a step.
        momentum: The momentum factor; 0 gives signSGD.
        weight_decay: Decoupled weight decay.
        comm: The ranks; by default all.
        **options: ``exchange`` (such as ``"vote:tie=zero"``), ``bucket``, ``seed``, ``patience`` and
            ``timeout``, as for ``tally train``.
    """

    def __init__(self, params: Iterable[Any], lr: float = 1e-3, momentum: float = 0.9,
                 weight_decay: float = 0.0, *, comm: Comm | None = None, **options: Any) -> None:
        self._comm, self._options = comm or default(), {"exchange": "vote", **options}
        self._groups: list[FlatParameters | None] = []  # None: a group without trainable parameters
        super().__init__(params, {"lr": lr, "momentum": momentum, "weight_decay": weight_decay})

    @property
    def closed(self) -> bool:
        """Whether the optimizer or its communicator was closed."""
        return any(group.closed for group in self._groups if group)

    def _open(self, group: dict[str, Any]) -> FlatParameters | None:
        names = {parameter: f"parameter{i}" for i, parameter in enumerate(group["params"])
                 if parameter.requires_grad and parameter.numel()}
        return FlatParameters(names, self._comm, self._options, LibraryOptimizer(_spec(group), frozenset(names))) if names else None

    def add_param_group(self, param_group: dict[str, Any]) -> None:
        """Adds parameters, and gives them the values of rank 0.  Collective."""
        super().add_param_group(param_group)
        broadcast_parameters(self.param_groups[-1]["params"], comm=self._comm)
        self._groups.append(self._open(self.param_groups[-1]))

    def _find_error(self) -> str | None:
        for settings, group in zip(self.param_groups, self._groups):
            known = {tracker.parameter for tracker in group.trackers} if group else set()
            if group and group.optimizer.spec != _spec(settings):
                return ("momentum and weight_decay of Signum cannot change: pass cycle_momentum=False "
                        "to the scheduler")
            for parameter in settings["params"]:
                if parameter.grad is not None and parameter.grad.layout != torch.strided:
                    return "a parameter has a sparse gradient: create its layer with sparse=False"
                if parameter.grad is not None and parameter.numel() and parameter not in known:
                    return ("a parameter was unfrozen after Signum was created: leave it out at first, "
                            "and add it with add_param_group()")
        return None

    def _find_unused(self) -> set[Tracker]:
        """Returns the parameters that have a gradient on no rank.  Collective."""
        trackers = [tracker for group in self._groups if group for tracker in group.trackers]
        used = np.array([t.parameter.grad is not None and bool(t.share) for t in trackers], np.int32)
        if not compare(self._comm, "Signum.step()", used.tobytes(), self._find_error()).same:
            self._comm.all_reduce(used, "max")
        return {tracker for tracker, flag in zip(trackers, used) if not flag}

    def step(self, closure: Callable[[], Any] | None = None, *, grad_scaler: Any = None) -> Any:
        """Takes one step, and returns the loss of ``closure`` on this rank.  Collective."""
        if self.closed:
            raise TallyError("step() was called after close() or destroy_process_group()")
        with torch.enable_grad():
            loss = None if closure is None else closure()
        if grad_scaler is not None and self._unscale(grad_scaler, self._comm):
            return loss
        unused = self._find_unused()
        for settings, group in zip(self.param_groups, self._groups):
            if group:
                group.start()
                group.apply_gradients(float(settings["lr"]), skip=unused)
        return loss

    def zero_grad(self, set_to_none: bool = True) -> None:
        """Clears the gradients."""
        super().zero_grad(set_to_none=set_to_none)
        for group in filter(None, self._groups):
            group.reset_trackers()

    def state_dict(self) -> dict[str, Any]:
        """Returns the parameter groups and, under ``"tally"``, this rank's momentum."""
        states = [group.state() if group else None for group in self._groups]
        return {**self._shared_state_dict(), "tally": {"groups": states}}

    def load_state_dict(self, state_dict: dict[str, Any]) -> None:
        """Loads a state; each rank its own, to resume exactly.  Collective."""
        self._load_shared_state_dict(state_dict)
        states = state_dict.get("tally", {}).get("groups", [None] * len(self._groups))
        for i, (settings, group, state) in enumerate(zip(self.param_groups, self._groups, states)):
            if group and group.optimizer.spec != _spec(settings):
                group.load(None)
                group = self._groups[i] = self._open(settings)
            if group:
                group.load(state)

    def close(self) -> None:
        """Releases the optimizer's memory and threads, as the program's end does.  Collective."""
        for group in filter(None, reversed(self._groups)):
            group.close(writes=False)
