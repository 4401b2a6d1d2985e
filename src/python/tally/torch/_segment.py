"""The reduction of gradients by an exchange of the library, which the runner, the hook and the wrappers share."""

from __future__ import annotations

import math
import os
import re
import zlib
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import torch

from tally._comm import Comm
from tally._exchange import Exchange, resolve_options
from tally._library import REAL, TallyError
from tally.torch import _loss_scale, _staging

REAL_DTYPE: torch.dtype = getattr(torch, REAL)
RECORDS = ("out", "output", "trace", "trace_spans", "log_every")
_MAGNITUDE_STEPS = 30  # of the running mean that scales a vote
_CHUNK_VALUES = 1 << 16  # of a temporary that stays in the cache
_UNIT_GAIN_VOTERS = 8  # their majority, times the mean magnitude, is about the gradient over time


class Method:
    """The properties of an exchange that the wrappers depend on.

    Attributes:
        options: The keyword arguments of :class:`tally.Exchange`.
        exact: The result is the weighted mean, without compression.
        signs: The result is +1 or -1, whatever the magnitude of the gradients.
        by_rank: Each rank counts once, even if its gradient is zero (vote, robust aggregation).
        votes_with_feedback: The signs add up to the gradients over several steps.
        repeatable: A discarded round leaves no error feedback behind.
        needs_finite: A gradient that overflowed must not be sent: it would stay in the error feedback.
    """

    def __init__(self, options: Mapping[str, Any]) -> None:
        self.options = resolve_options(options)
        if "strategy" in self.options:  # the properties below follow from the exchange alone
            raise TallyError("strategy is an option of the runner, python -m tally.torch; here, pass exchange, such as exchange='vote'")
        exchange = str(self.options.get("exchange", "allreduce")).split(":")[0]
        aggregate = str(self.options.get("aggregate", "mean")).split(":")[0] if exchange == "gather" else "mean"
        self.exact = exchange in ("allreduce", "ordered")
        self.signs = exchange == "vote" or aggregate == "majority"
        self.by_rank = exchange == "vote" or aggregate != "mean"
        key = re.search(r"\bfeedback=([\d.]*\d)", f"feedback={self.options.get('exchange.feedback')},{self.options.get('exchange')}")
        self.votes_with_feedback = exchange == "vote" and key is not None and float(key[1]) > 0
        self.repeatable = self.exact or exchange == "vote" and not self.votes_with_feedback
        self.needs_finite = self.votes_with_feedback or not self.exact and not self.by_rank

    def unrecorded(self) -> dict[str, Any]:
        """Returns the options without those for the run folder and the trace."""
        return {key: value for key, value in self.options.items() if key not in RECORDS}

    def bypasses(self, parameter: torch.Tensor) -> bool:
        """Returns whether the exchange would round the exact mean of a float64 parameter."""
        return (self.exact and REAL_DTYPE == torch.float32
                and parameter.dtype in (torch.float64, torch.complex128))


def numbered(options: Mapping[str, Any], number: int) -> dict[str, Any]:
    """Gives each model but the first a run folder and a trace of its own."""
    own = dict(options)
    if number > 1 and "out" in own:
        own["out"] = os.path.join(own["out"], f"model-{number}")
    if number > 1 and "trace" in own:
        own["trace"] = f"-{number}".join(os.path.splitext(own["trace"]))
    return own


def has_overflowed(gradient: torch.Tensor) -> bool:
    """Returns whether a value is not finite.  The sum answers faster for a finite tensor."""
    return not gradient.detach().sum().isfinite() and not gradient.isfinite().all()


def memory_order(parameter: torch.Tensor) -> list[int]:
    """Returns the dimensions of ``parameter`` from the outermost in memory to the innermost."""
    dimensions = list(range(parameter.dim()))
    if parameter.is_contiguous():
        return dimensions
    return sorted(dimensions, key=lambda dimension: -parameter.stride(dimension))


def real_shape(parameter: torch.Tensor) -> tuple[int, ...]:
    """Returns the shape of ``parameter``, with a last dimension of 2 if it is complex."""
    return (*parameter.shape, 2) if parameter.is_complex() else tuple(parameter.shape)


class HostVector:
    """A tensor's values as a flat, real CPU tensor in the memory order of its parameter.

    ``values`` shares the tensor's memory if that has the right device, dtype and strides.
    """

    def __init__(self, tensor: torch.Tensor, parameter: torch.Tensor,
                 dtype: torch.dtype = REAL_DTYPE) -> None:
        self._tensor = tensor if parameter.is_contiguous() else tensor.permute(memory_order(parameter))
        self._host = _staging.to_host(self._tensor)
        self._flat = (torch.view_as_real(self._host) if tensor.is_complex() else self._host).view(-1)
        self.values = self._flat.to(dtype)

    def store(self, values: torch.Tensor | None = None) -> None:
        """Writes ``values``, by default ``self.values``, to the tensor."""
        values = self.values if values is None else values
        if values is not self._flat:
            self._flat.copy_(values)
        _staging.from_host(self._tensor, self._host)


def gradient_of(parameter: torch.Tensor, dtype: torch.dtype = REAL_DTYPE) -> HostVector:
    """Returns the gradient of a parameter that has one."""
    assert parameter.grad is not None
    return HostVector(parameter.grad, parameter, dtype)


class Segment:
    """A fixed list of gradients and their exchange.  Creation and steps are collective.

    A step is one call of :meth:`reduce`, or a :meth:`send` for each gradient and then :meth:`receive`.
    :meth:`add` and :meth:`complete` do the latter for gradients that carry the loss scale of a ``GradScaler``.

    Args:
        scale_signs: :meth:`complete` multiplies each result by the mean magnitude of the ranks' gradients.

    Attributes:
        loss_scale: That of the exchange's state, in which gradients are sent; by default that of the first step.
        withholds_overflow: A gradient that is not finite is sent as zeros, and all ranks get NaN as from an all-reduce.
        added: The gradients that :meth:`complete` replaces.
    """

    def __init__(self, shapes: Mapping[str, Sequence[int]], comm: Comm, options: Mapping[str, Any],
                 scale_signs: bool = False, loss_scale: float | None = None) -> None:
        # Without gradients the exchange still provides the run folder and the stall detection.
        self.exchange = Exchange(shapes or {"none": (1,)}, comm, **options)
        self.method, self.loss_scale, self._scales_signs = Method(options), loss_scale, scale_signs
        self.withholds_overflow = self.method.needs_finite
        self.sizes = [math.prod(shape) for shape in shapes.values()] or [1]
        self._unsent: dict[int, torch.Tensor] | None = None  # parts of the exchange's input, during a step
        self.added: dict[int, torch.Tensor] = {}
        self._measured: dict[int, float] = {}  # the mean magnitudes of those, as far as they are needed
        self._earlier: dict[int, torch.Tensor] = {}  # the parts of those that are not sent
        self._rescale, self._is_stale = 1.0, False
        self._magnitudes: dict[int, float] = {}

    def reduce(self, parameters: Sequence[torch.Tensor | None], weights: Sequence[float], lr: float) -> None:
        """Reduces the gradients of ``parameters`` where they are; ``None`` counts as zeros."""
        addresses: list[int | None] = []
        copies = []
        for parameter in parameters:
            grad = None if parameter is None else parameter.grad
            if parameter is not None and grad is not None and not (
                    grad.dtype == REAL_DTYPE and _staging.is_host_memory(grad) and parameter.is_contiguous()):
                copies.append(gradient_of(parameter))
                grad = copies[-1].values
            addresses.append(None if grad is None else grad.data_ptr())
        self.exchange.reduce(addresses or [None], weights or [0.0], lr)
        for vector in copies:
            vector.store()

    def _begin(self, lr: float) -> dict[int, torch.Tensor]:
        if self._unsent is None:
            self._unsent = dict(enumerate(torch.from_numpy(self.exchange.begin(lr)).split(self.sizes)))
        return self._unsent

    def send(self, i: int, values: torch.Tensor | None, weight: float, lr: float = 0.0) -> None:
        """Starts to send a copy of gradient ``i``, a flat CPU tensor, unless it was sent in this step."""
        part = self._begin(lr).pop(i, None)
        if part is None:
            return
        if values is None or not weight:
            part.zero_()
        else:
            torch.mul(values.to(REAL_DTYPE), weight, out=part)
        self.exchange.ready(i)

    def receive(self) -> Sequence[torch.Tensor]:
        """Returns the results, which are valid until the next step.  What was not sent counts as zeros."""
        for part in self._begin(0.0).values():
            part.zero_()
        self._unsent = None
        return torch.from_numpy(self.exchange.finish()).split(self.sizes)

    def add(self, i: int, values: torch.Tensor, sends: bool = False, earlier: torch.Tensor | None = None) -> None:
        """Adds a flat CPU tensor that :meth:`complete` replaces by its result.  If it replaces one that was sent,
        the step is repeated.  ``earlier`` is the part of it that earlier steps have returned: if all ranks have
        the same, only the rest is exchanged."""
        if not self.added and not self.method.exact:
            scale = _loss_scale.current()
            self._rescale = (self.loss_scale or scale) / scale
        self._is_stale |= self._unsent is not None and i not in self._unsent
        self.added[i] = values
        if earlier is not None:
            self._earlier[i] = earlier
        self._measure(i)
        if sends and earlier is None:
            self._send_added(i)

    def _new_part(self, i: int) -> torch.Tensor:
        return self.added[i] - self._earlier[i] if i in self._earlier else self.added[i]

    def _measure(self, i: int) -> None:
        values = self._new_part(i)
        if self._scales_signs:
            total = sum(float(chunk.abs().sum(dtype=REAL_DTYPE)) for chunk in values.split(_CHUNK_VALUES))
            self._measured[i] = total / max(len(values), 1)
        else:
            self._measured[i] = math.nan if self.withholds_overflow and has_overflowed(values) else 0.0

    def _send_added(self, i: int) -> None:
        is_withheld = self.withholds_overflow and not math.isfinite(self._measured[i])
        self.send(i, None if is_withheld else self._new_part(i), self.exchange.comm.share * self._rescale)

    def _scale_of_vote(self, i: int, magnitude: float) -> float:
        """Votes with error feedback may stand for earlier gradients, so their scale is a running mean.  The majority
        of many voters responds more strongly to the same gradient, which must not raise the learning rate of SGD."""
        if not magnitude:
            return 0.0
        mean = self._magnitudes.get(i, magnitude * self._rescale)
        change = (magnitude * self._rescale - mean) / min(self.exchange.steps, _MAGNITUDE_STEPS)
        self._magnitudes[i] = mean + min(change, mean)  # a loss spike must not stay in it
        return self._magnitudes[i] / self._rescale * math.pow(_UNIT_GAIN_VOTERS / self.exchange.comm.size, 0.25)

    def complete(self, add_up: Callable[[torch.Tensor], object], may_skip: bool = False) -> None:
        """Ends the step.

        Args:
            add_up: Sums a CPU tensor over the ranks, in place.
            may_skip: Nothing was sent.  If all ranks say so, a withheld overflow leaves the state unchanged.
        """
        measured = [self.exchange.comm.share * self._measured.get(i, 0.0) for i in range(len(self.sizes))]
        digest = 0
        for i in sorted(self._earlier):
            digest = zlib.crc32(self._earlier[i].numpy().data, digest)
        sums = torch.tensor([not may_skip, self._is_stale, digest, *measured], dtype=torch.float64, device="cpu")
        add_up(sums)
        is_needed, is_stale, digests, *magnitudes = sums.tolist()
        if digests != digest * self.exchange.comm.size:  # a rank has added values of its own, which must be exchanged
            self._earlier = {}
            for i in self.added:
                self._measure(i)
            return self.complete(add_up, may_skip)
        overflowed = self.withholds_overflow and not math.isfinite(sum(magnitudes))
        if is_needed or not overflowed:
            self.loss_scale = self.loss_scale or _loss_scale.current()
            for _ in range(2 if is_stale else 1):
                for i in sorted(self.added, reverse=True):
                    self._send_added(i)
                results = self.receive()
        added, self.added, self._measured, self._is_stale = self.added, {}, {}, False
        for i, values in added.items():
            if overflowed:
                values.fill_(math.nan)
            elif self._scales_signs:
                scale = self._scale_of_vote(i, magnitudes[i]) if self.method.votes_with_feedback else magnitudes[i]
                torch.mul(results[i], scale, out=values)
            else:
                torch.mul(results[i], 1.0 if self.method.signs else 1 / self._rescale, out=values)
            if i in self._earlier:
                values.add_(self._earlier.pop(i))

    def state_dict(self) -> dict[str, Any]:
        """Returns this rank's state between two steps."""
        return {"state": torch.frombuffer(bytearray(self.exchange.state()), dtype=torch.uint8),
                "loss_scale": self.loss_scale, "magnitudes": dict(self._magnitudes)}

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        """Restores :meth:`state_dict`, or raises a mismatch and changes nothing."""
        self.exchange.restore(state["state"].cpu().numpy().tobytes())
        self.loss_scale, self._magnitudes = state.get("loss_scale"), dict(state.get("magnitudes", {}))
