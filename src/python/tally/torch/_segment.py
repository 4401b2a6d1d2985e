"""Gradients as flat host vectors, and the exchanges that reduce them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import torch

from tally._comm import Comm
from tally._exchange import Exchange, resolve_options
from tally._library import REAL, TallyError
from tally.torch import _staging
from tally.torch._tracker import Tracker

REAL_DTYPE: torch.dtype = getattr(torch, REAL)
_RECORDS = ("out", "trace", "trace_spans", "log_every")


class Method:
    """The properties of an exchange that the wrappers depend on.

    Attributes:
        options: The keyword arguments of :class:`tally.Exchange`.
        exact: The result is the weighted mean, without compression.
        signs: The result is +1 or -1, whatever the magnitude of the gradients.
        by_rank: Each rank counts once, even if its gradient is zero (vote, robust aggregation).
        repeatable: A discarded round leaves no error feedback behind.
        needs_finite: A gradient that overflowed must not be sent: it would stay in the error feedback.
    """

    def __init__(self, options: Mapping[str, Any]) -> None:
        self.options = resolve_options(options)
        exchange = str(self.options.get("exchange", "allreduce")).split(":")[0]
        aggregate = str(self.options.get("aggregate", "mean")).split(":")[0] if exchange == "gather" else "mean"
        self.exact = exchange in ("allreduce", "ordered")
        self.signs = exchange == "vote" or aggregate == "majority"
        self.by_rank = exchange == "vote" or aggregate != "mean"
        self.repeatable = self.exact or exchange == "vote"
        self.needs_finite = not self.exact and not self.by_rank

    def unrecorded(self) -> dict[str, Any]:
        """Returns the options without those for the run folder and the trace."""
        return {key: value for key, value in self.options.items() if key not in _RECORDS}

    def bypasses(self, parameter: torch.Tensor) -> bool:
        """Returns whether the exchange would round the exact mean of a float64 parameter."""
        return (self.exact and REAL_DTYPE == torch.float32
                and parameter.dtype in (torch.float64, torch.complex128))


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


def gradient_of(tracker: Tracker, dtype: torch.dtype = REAL_DTYPE) -> HostVector:
    """Returns the gradient of a parameter that has one."""
    grad = tracker.parameter.grad
    assert grad is not None
    return HostVector(grad, tracker.parameter, dtype)


class Segment:
    """A fixed list of parameters and the exchange for their gradients.  Creation is collective."""

    def __init__(self, members: Mapping[Tracker, str], comm: Comm, options: Mapping[str, Any]) -> None:
        self.trackers = list(members)
        shapes = {f"{i}.{name}"[:63]: real_shape(tracker.parameter)
                  for i, (tracker, name) in enumerate(members.items())}
        # Without parameters the exchange still provides the run folder and the stall detection.
        self.exchange = Exchange(shapes or {"none": (1,)}, comm, **options)

    def reduce(self, weights: Mapping[Tracker, float], lr: float) -> None:
        """Reduces the gradients in ``weights`` in place; the others count as zero.  Collective."""
        addresses: list[int | None] = []
        copies = []
        for tracker in self.trackers:
            grad = tracker.parameter.grad if tracker in weights else None
            if grad is not None and not (grad.dtype == REAL_DTYPE and _staging.is_host_memory(grad)
                                         and tracker.parameter.is_contiguous()):
                copies.append(gradient_of(tracker))
                grad = copies[-1].values
            addresses.append(None if grad is None else grad.data_ptr())
        self.exchange.reduce(addresses or [None],
                             [weights.get(tracker, 0.0) for tracker in self.trackers] or [0.0], lr)
        for vector in copies:
            vector.store()


def reduce_in_float64(weights: Mapping[Tracker, float], comm: Comm) -> None:
    """Replaces gradients by their weighted sum over all ranks, in double precision.  Collective."""
    vectors = [gradient_of(tracker, torch.float64) for tracker in weights]
    flat = torch.cat([vector.values * weight for vector, weight in zip(vectors, weights.values())])
    comm.all_reduce(flat.numpy())
    for vector, part in zip(vectors, flat.split([len(vector.values) for vector in vectors])):
        vector.store(part)


def _open_among(members: Mapping[Tracker, str], comm: Comm, method: Method, step: int) -> Segment:
    options = {**method.unrecorded(), "seed": int(method.options.get("seed", 0)) + step}
    try:
        return Segment(members, comm, options)
    except TallyError as error:
        if error.status != TallyError.OPTION:
            raise
    # The options need more ranks, as Krum and a list of weights do.
    fallback = {"exchange": "vote"} if method.signs else {"exchange": "gather", "aggregate": "median"}
    return Segment(members, comm, {**fallback, "seed": options["seed"]})


def reduce_among(ranks: Sequence[int], members: Mapping[Tracker, str], comm: Comm, method: Method,
                 step: int) -> None:
    """Reduces the gradients of ``ranks`` alone, and gives the result to all ranks.  Collective.

    A vote or a median would count the zeros of the other ranks.
    """
    group = comm.split(int(comm.rank in ranks))
    try:
        if comm.rank in ranks:
            segment = _open_among(members, group, method, step)
            segment.reduce(dict.fromkeys(members, 1 / len(ranks)), 0.0)
    finally:
        group.close()
    for tracker in members:
        vector = gradient_of(tracker)
        comm.broadcast(vector.values.numpy(), ranks[0])
        vector.store()


def split_vector(vector: np.ndarray, trackers: Sequence[Tracker]) -> dict[Tracker, torch.Tensor]:
    """Returns the part of an exchange's vector that belongs to each parameter."""
    sizes = [int(np.prod(real_shape(tracker.parameter))) for tracker in trackers]
    return dict(zip(trackers, torch.from_numpy(vector[:sum(sizes)]).split(sizes))) if sizes else {}
