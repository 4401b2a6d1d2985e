"""Checks that ranks which apply the same gradients with their own optimizers have the same weights.

A program may perturb each rank's weights for a part of a step.  So steps 10, 100, 200, ... compare the tensors that no rank
has changed since the optimizer's last step.  The end compares a sample, which must differ both then and after that step:
a program may finally load another model on one rank.
"""

from __future__ import annotations

import functools
import pathlib
import re
import weakref
from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
import torch
from torch.optim.optimizer import register_optimizer_step_post_hook

from tally._dist_optimizer import unopened
from tally._library import LIBRARY, TallyError
from tally.torch._consensus import compare
from tally.torch._method import REAL_DTYPE
from tally.torch._renormalized import find_renormalized, is_renormalized
from tally.torch._wrappers._shard import checksum_of

_FIRST, _EVERY, _SAMPLED_TENSORS, _SAMPLED_VALUES = 10, 100, 8, 128
_checks: weakref.WeakKeyDictionary[Any, ReplicaCheck] = weakref.WeakKeyDictionary()


def check_of(reducer: Any, model: Any = None) -> ReplicaCheck:
    """Returns the check of a wrapper.  It is no attribute, so that a copy of the wrapper gets a new one."""
    return _checks.get(reducer) or _checks.setdefault(reducer, ReplicaCheck(reducer, model))


def _after_any_step(optimizer: Any, *_: Any) -> None:
    for reducer, check in list(_checks.items()):
        if not reducer.closed and check.follows(optimizer):
            check.after_step(optimizer)


@functools.cache
def watch_optimizers() -> None:
    """Lets the checks see the steps of optimizers that are not wrapped."""
    register_optimizer_step_post_hook(torch.compiler.disable(_after_any_step))


def _describe_processors(parameters: Iterable[torch.Tensor]) -> bytes:
    """Returns what decides how an optimizer rounds its updates of these parameters."""
    features = re.findall(r"(?m)^(?:flags|Features).*", pathlib.Path("/proc/cpuinfo").read_text())[:1]
    devices = {torch.cuda.get_device_name(device) if device.type == "cuda" else device.type
               for device in {parameter.device for parameter in parameters}}
    return repr((features, sorted(devices), torch.__config__.show(), torch.get_num_threads())).encode()


class ReplicaCheck:
    """All ranks call :meth:`count` after each reduction.  An ordinary step touches only the sampled tensors."""

    is_checked_by_world = True  # so a communicator closes it last, when all ranks have arrived

    def __init__(self, reducer: Any, model: Any) -> None:
        self._comm, self._reducer, self._is_mixed = reducer.comm, weakref.ref(reducer), False
        self._steps = self._updated = 0  # the reductions: in all, and until the optimizer's last step
        self._due, self._checksums, self._ignored = _FIRST, dict[str, bytes](), set[str]()
        if isinstance(model, torch.nn.Module):
            find_renormalized(model)
        self._optimizers: weakref.WeakKeyDictionary[Any, bool] = weakref.WeakKeyDictionary()
        self._sampled: dict[str, torch.Tensor] = {}
        self._addresses: list[int] = []  # from which the views were taken
        self._views: list[torch.Tensor] = []
        self._lengths: dict[str, int] = {}
        self._groups: Iterable[Mapping[str, Any]] = ()
        self._last: Any = None  # the sample after the last step
        self._final: Any = None
        self._release = weakref.finalize(reducer, self._keep_final)

    def _trained(self) -> dict[str, torch.Tensor]:
        reducer: Any = self._reducer()
        return {name: t.parameter for t, name in reducer.names.items() if t.parameter.requires_grad}

    def _sample(self) -> Any:
        if (addresses := [p.data_ptr() for p in self._sampled.values()]) != self._addresses:
            device = next(iter(self._sampled.values())).device
            views = {name: p.detach().as_strided([min(p.numel(), _SAMPLED_VALUES)], [max(p.numel() // _SAMPLED_VALUES, 1)])
                     for name, p in self._sampled.items() if p.device == device}
            self._addresses, self._views, self._lengths = addresses, list(views.values()), {n: len(v) for n, v in views.items()}
        return self._lengths, torch.cat(self._views)

    def follows(self, optimizer: Any) -> bool:
        """Returns whether a plain optimizer updates this model."""
        if optimizer not in self._optimizers and self._sampled:
            ours = set(map(id, self._trained().values()))
            self._optimizers[optimizer] = getattr(optimizer, "_reducer", None) is not self._reducer() and any(
                id(p) in ours for group in optimizer.param_groups for p in group["params"])
        return self._optimizers.get(optimizer, False)

    def after_step(self, optimizer: Any) -> None:
        """Follows an optimizer's step.  Local."""
        if self._sampled:
            if 2 * self._steps - self._updated >= self._due or self._checksums:  # the last step before a comparison
                self._checksums = {name: checksum_of(p) for name, p in self._trained().items()}
            self._updated, self._groups, self._last = self._steps, optimizer.param_groups, self._sample()

    def count(self) -> None:
        """Follows a reduction.  Collective."""
        if self._comm.size == 1:
            return
        self._steps += 1
        if self._steps == 1:
            self._is_mixed = not compare(self._comm, "the first step", _describe_processors(self._trained().values())).same
            self._comm.exchanges.append(self)
            named = list(self._trained().items())
            self._sampled = dict(named[::len(named) // _SAMPLED_TENSORS | 1])
        if not self._updated and self._sampled:  # the program may update the weights itself
            self._last = self._sample()
        if self._steps == self._due:
            trained, checksums, self._checksums = self._trained(), self._checksums, {}
            self._due += _EVERY - self._due % _EVERY
            if compare(self._comm, "the comparison of weights", str(len(trained)).encode()).same and trained:
                changed = np.array([is_renormalized(p) or checksums.get(name) != checksum_of(p)
                                    for name, p in trained.items()], np.int32)
                self._compare({name: p for (name, p), is_changed in zip(trained.items(), self._comm.all_reduce(changed))
                               if not is_changed}, self._updated)

    def _compare(self, weights: Mapping[str, torch.Tensor], step: int) -> None:
        weights = weights or {"nothing": torch.zeros(1, device="cpu")}
        parts = [part.detach().cpu().reshape(-1) for part in weights.values()]
        values = torch.cat([part.real + part.imag if part.is_complex() else part for part in parts]).to(REAL_DTYPE)
        settings = "".join(f"{'learning rate' if key == 'lr' else key} {value} in parameter group {i}\n"
                           for i, group in enumerate(self._groups) for key, value in group.items() if isinstance(value, (int, float, tuple)))
        # Muon computes in bfloat16, which other processors round differently.
        tolerance = 0.05 if self._is_mixed else min(1e-6 * (10 + self._steps), 1e-3)
        with unopened({}, {name: part.shape for name, part in weights.items()}) as handle:
            LIBRARY.tally_dist_optimizer_compare(handle, self._comm.handle, values.data_ptr(), tolerance, step, settings.encode())

    def _keep_final(self) -> None:
        """Keeps no parameter alive."""
        self._final = self._sample() if self._sampled else None
        self._ignored = {name for name, p in self._sampled.items() if is_renormalized(p)}
        self._sampled, self._views, self._groups = {}, [], [{**group, "params": None} for group in self._groups]

    def _split(self, sample: Any) -> dict[str, torch.Tensor]:
        """Ignored tensors become zeros, so that all ranks compare the same names."""
        parts = zip(sample[0], sample[1].split(list(sample[0].values()))) if sample else ()
        return {name: torch.zeros_like(part) if name in self._ignored else part for name, part in parts}

    def close(self) -> None:
        """Compares the samples.  Collective."""
        self._release()
        if self in self._comm.exchanges:
            self._comm.exchanges.remove(self)
            try:
                self._compare(self._split(self._final), self._steps)
            except TallyError as error:
                if error.status != TallyError.MISMATCH:
                    raise
                self._compare(self._split(self._last), self._steps)
