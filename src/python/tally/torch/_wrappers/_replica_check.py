"""Checks that ranks which apply the same gradients with their own optimizers have the same weights.

Every 100th step compares all weights.  The others keep a sample, and the end compares the last one: after its last
step, a program may load another model on one rank.
"""

from __future__ import annotations

import pathlib
import re
import weakref
from collections.abc import Iterable, Mapping
from typing import Any

import torch

from tally._dist_optimizer import unopened
from tally._library import LIBRARY
from tally.torch._consensus import compare
from tally.torch._method import REAL_DTYPE

_EVERY, _SAMPLED_VALUES, _SMALL_MODEL = 100, 128, 1 << 16
_checks: weakref.WeakKeyDictionary[Any, ReplicaCheck] = weakref.WeakKeyDictionary()


def check_of(reducer: Any, model: Any = None) -> ReplicaCheck:
    """Returns the check of a wrapper.  It is no attribute, so that a copy of the wrapper gets a new one."""
    return _checks.get(reducer) or _checks.setdefault(reducer, ReplicaCheck(reducer, model))


class ReplicaCheck:
    """All ranks call :meth:`record` and then :meth:`count` in each step."""

    is_checked_by_world = True  # so a communicator closes it last, when all ranks have arrived

    def __init__(self, reducer: Any, model: Any) -> None:
        self._comm, self._steps, self._is_mixed = reducer.comm, 0, False
        # The forward pass changes those rows of these tables that this rank looks up.
        self._ignored = {id(p) for layer in (model.modules() if isinstance(model, torch.nn.Module) else ())
                         if getattr(layer, "max_norm", None) for p in layer.parameters(False)}
        self._addresses: list[int] = []  # of the parameters from which the views were taken
        self._views: dict[str, torch.Tensor] = {}
        self._shapes: dict[str, torch.Size] = {}
        self._next: Any = None  # the shapes, their values and the hyperparameters
        self._last: Any = None
        weakref.finalize(reducer, self._views.clear)

    def record(self, named: Iterable[tuple[str, torch.Tensor]], groups: Iterable[Mapping[str, Any]] = ()) -> None:
        """Copies the weights of this step, unless an earlier call has.  Local."""
        if self._next or self._comm.size == 1:
            return
        trained = {name: p for name, p in named if p.requires_grad and id(p) not in self._ignored}
        if (addresses := [p.data_ptr() for p in trained.values()]) != self._addresses:
            self._views.clear()
            is_small = sum(p.numel() for p in trained.values()) <= _SMALL_MODEL
            self._views.update((name, p.detach().view(-1)[::1 if is_small else p.numel() // _SAMPLED_VALUES | 1])
                               for name, p in trained.items() if p.is_contiguous() and p.device == next(iter(trained.values())).device)
            self._addresses, self._shapes = addresses, {name: view.shape for name, view in self._views.items()}
        shapes, parts = self._shapes, list(self._views.values())
        if (self._steps + 1) % _EVERY == 0:
            shapes, parts = {name: p.shape for name, p in trained.items()}, [p.detach().cpu().reshape(-1) for p in trained.values()]
        self._next = shapes, torch.cat(parts or [torch.empty(0)]), [{**group, "params": None} for group in groups]

    def count(self) -> None:
        """Ends a step.  Collective."""
        self._steps, self._last, self._next = self._steps + 1, self._next, None
        if self._steps == 1:
            features = re.findall(r"(?m)^(?:flags|Features).*", pathlib.Path("/proc/cpuinfo").read_text())[:1]
            processor = repr((features, torch.__config__.show(), torch.get_num_threads()))
            self._is_mixed = not compare(self._comm, "the first step", processor.encode()).same
            self._comm.exchanges.append(self)
        elif self._steps % _EVERY == 0:
            self._compare()

    def _compare(self) -> None:
        if self._last:
            (shapes, values, groups), self._last = self._last, None
            values = (values.real + values.imag if values.is_complex() else values).to("cpu", REAL_DTYPE)
            settings = "".join(f"{'learning rate' if key == 'lr' else key} {value} in parameter group {i}\n" for i, group in enumerate(groups)
                               for key, value in group.items() if isinstance(value, (int, float, tuple)))
            # Muon computes in bfloat16, which other processors round differently.
            tolerance = 0.05 if self._is_mixed else min(1e-6 * (10 + self._steps), 1e-3)
            with unopened({}, shapes) as handle:
                LIBRARY.tally_dist_optimizer_compare(handle, self._comm.handle, values.data_ptr(), tolerance, self._steps, settings.encode())

    def close(self) -> None:
        """Compares the last step.  Collective."""
        if self in self._comm.exchanges:
            self._comm.exchanges.remove(self)
            self._compare()
