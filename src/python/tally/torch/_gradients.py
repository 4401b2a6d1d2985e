"""The gradients of a segment in one step, as the addresses and types that the library takes.

A step has one memory: the GPU that has all the segment's parameters, or else the host's.  A dense gradient in that
memory is passed in place.  Any other is staged: the library gets a copy, and its result is copied back.  That applies to
other devices, to strides other than the parameter's, to lazy conjugation or negation, and to types that the library lacks.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
import torch

from tally._library import TallyError
from tally.torch import _cuda, _staging
from tally.torch._method import REAL_DTYPE
from tally.torch._torch_internals import local_tensor

_REAL_TYPES = torch.float32, torch.float64, torch.bfloat16, torch.float16  # in the order of tally_sync_type
TYPES = {dtype: code for code, dtype in enumerate(_REAL_TYPES)}
TYPES |= {dtype: TYPES[dtype.to_real()] for dtype in (torch.complex64, torch.complex128, torch.complex32)}
_HOST = torch.device("cpu")


class _Copy(NamedTuple):
    """A staged gradient."""

    gradient: torch.Tensor  # as the caller has passed it
    target: torch.Tensor  # its view in the order of the copy
    values: torch.Tensor


class Bucket:
    """Where a segment's gradients are in a tensor that has those of several parameters, one after the other.

    Attributes:
        indices: Of the gradients in the segment.
        starts, ends: Of each in the tensor, in real values.
        runs: The slices of these arrays within which no gradient of another segment intervenes.
    """

    def __init__(self, parameters: Sequence[torch.Tensor], index_of: Mapping[int, int]) -> None:
        sizes = [math.prod(_staging.real_shape(local_tensor(parameter))) for parameter in parameters]
        bounds = np.cumsum([0, *sizes], dtype=np.uintp)
        own = np.flatnonzero([id(parameter) in index_of for parameter in parameters])
        self.indices = np.array([index_of[id(parameters[k])] for k in own], np.intp)
        self.starts, self.ends = bounds[own], bounds[own + 1]
        self.empty = self.indices[self.starts == self.ends]
        cuts = [0, *(np.flatnonzero(np.diff(own) > 1) + 1).tolist(), len(own)]
        self.runs = [slice(first, end) for first, end in zip(cuts, cuts[1:]) if first < end]


class Gradients:
    """Keeps every tensor alive whose address it has given out, until :meth:`finish`: the library borrows them.

    Args:
        shapes: The names and real shapes of the gradients.
        parameters: By index.

    Attributes:
        addresses: Of each gradient, or 0.  A last entry stands for no parameter.
        types: Of each, as a ``tally_sync_type``.
        device: The memory of this step, from its first gradient on.
        is_on_gpu: Whether that is the memory of a GPU.
        may_use_gpu: If not, it is always the host's.
    """

    def __init__(self, shapes: Mapping[str, Sequence[int]], parameters: dict[int, torch.Tensor]) -> None:
        self._names, self._parameters = list(shapes), parameters
        self.sizes = [math.prod(shape) for shape in shapes.values()]
        self.addresses = np.zeros(len(shapes) + 1, np.uintp)
        self.types = np.full(len(shapes) + 1, TYPES[REAL_DTYPE], np.uint8)
        self.device: torch.device | None = None
        self.is_on_gpu, self.may_use_gpu = False, True
        self._stream: Any = None
        self._buckets: dict[tuple[int, ...], Bucket] = {}
        self._copies: dict[int, _Copy] = {}  # by the index of their first gradient
        self._earlier: dict[int, torch.Tensor] = {}
        self._borrowed: list[object] = []

    # ---- the memory and the stream ----

    def _begin(self, gradient: torch.Tensor) -> None:
        """Chooses the memory at a step's first gradient.  A model on several devices may not fit on one of them."""
        if self.device is None:
            device = gradient.device
            self.is_on_gpu = (self.may_use_gpu and _cuda.is_gpu(device)
                              and all(p.device == device for p in self._parameters.copy().values()))
            self.device = device if self.is_on_gpu else _HOST
        self.join_stream()

    def join_stream(self) -> int | None:
        """Orders the current stream after those on which gradients were added, and returns its handle; ``None`` on the host."""
        if not self.is_on_gpu:
            return None
        stream = _cuda.current_stream(self.device)
        if self._stream is not None and stream != self._stream:
            stream.wait_stream(self._stream)
        self._stream = stream
        return int(stream.cuda_stream)

    def _is_usable(self, values: torch.Tensor) -> bool:
        return (values.device == self.device and values.dtype in TYPES and values.is_contiguous()
                and not values.is_conj() and not values.is_neg())

    def _stage(self, first: int, gradient: torch.Tensor, target: torch.Tensor) -> torch.Tensor:
        """Returns a usable copy of ``target``, which is a view of ``gradient``."""
        _staging.check_copyable(target, "a gradient")
        dtype = target.dtype if target.dtype in TYPES else REAL_DTYPE.to_complex() if target.is_complex() else REAL_DTYPE
        values = torch.empty(target.shape, dtype=dtype, device=self.device, pin_memory=target.is_cuda and not self.is_on_gpu)
        self._copies[first] = _Copy(gradient, target.detach(), values.copy_(target.detach()))
        self._borrowed.append(values)
        return values

    # ---- single gradients ----

    def _expose(self, i: int, gradient: torch.Tensor, is_unchanged: bool = False) -> torch.Tensor:
        """Returns the values that the library gets.  The caller keeps ``gradient`` alive."""
        if gradient.numel() * (1 + gradient.is_complex()) != self.sizes[i]:
            raise TallyError(f"the parameter {self._names[i]} has changed its size: wrap the model and the optimizer again")
        if i in self._copies:
            if is_unchanged and self._copies[i].gradient is gradient:
                return self._copies[i].values
            del self._copies[i]
        values = _staging.in_memory_order(gradient, self._parameters[i])
        return values if self._is_usable(values) else self._stage(i, gradient, values)

    def add(self, i: int, gradient: torch.Tensor) -> None:
        """Takes the gradient of parameter ``i``."""
        self._begin(gradient)
        self._borrowed.append(gradient.detach())  # the program may assign its .data
        values = self._expose(i, gradient)
        self.addresses[i], self.types[i] = values.data_ptr(), TYPES[values.dtype]

    def replace(self, gradients: Sequence[torch.Tensor | None], are_unchanged: bool) -> None:
        """Takes all gradients.  If ``are_unchanged``, those that :meth:`add` has staged are not copied again."""
        if (first := next((gradient for gradient in gradients if gradient is not None), None)) is not None:
            self._begin(first)
        self._borrowed.append(gradients)
        self._copies = {i: copy for i, copy in self._copies.items() if gradients[i] is not None}
        addresses, types = [0] * len(self.addresses), self.types.tolist()
        for i, gradient in enumerate(gradients):
            if gradient is not None:
                values = self._expose(i, gradient, are_unchanged)
                addresses[i], types[i] = values.data_ptr(), TYPES[values.dtype]
        self.addresses[:], self.types[:] = addresses, types

    # ---- buckets ----

    def _find_bucket(self, parameters: Sequence[torch.Tensor]) -> Bucket:
        if (key := tuple(map(id, parameters))) not in self._buckets:
            self._buckets[key] = Bucket(parameters, {id(parameter): i for i, parameter in self._parameters.copy().items()})
        return self._buckets[key]

    def _place(self, indices: np.ndarray, starts: np.ndarray, values: torch.Tensor) -> None:
        self.addresses[indices] = starts * np.uintp(values.element_size()) + np.uintp(values.data_ptr())
        self.types[indices] = TYPES[values.dtype]

    def add_bucket(self, parameters: Sequence[torch.Tensor], gradients: torch.Tensor) -> np.ndarray:
        """Takes the segment's part of a tensor that has the gradients of ``parameters``, and returns its indices."""
        bucket = self._find_bucket(parameters)
        if not bucket.runs:
            return bucket.indices
        self._begin(gradients)
        values = _staging.as_real(_staging.in_memory_order(gradients, gradients))
        if self._is_usable(values):
            self._borrowed.append(values)
            self._place(bucket.indices, bucket.starts, values)
        else:
            for run in bucket.runs:  # other segments write the rest of the tensor
                indices, starts, end = bucket.indices[run], bucket.starts[run], int(bucket.ends[run][-1])
                part = values if len(parameters) == 1 else values.view(-1)[int(starts[0]):end]
                self._place(indices, starts - starts[0], self._stage(int(indices[0]), gradients, part))
        if bucket.empty.size:  # their addresses may lie outside of the tensor
            self.addresses[bucket.empty] = 0
        return bucket.indices

    # ---- the results of earlier passes, and the end ----

    def _address_of_earlier(self, i: int, values: torch.Tensor) -> int:
        converted = self._earlier.get(i, values).to(self.device, _REAL_TYPES[self.types[i]])
        self._earlier[i] = converted
        self._borrowed.append(converted)
        return int(converted.data_ptr())

    def addresses_of_earlier(self, indices: np.ndarray, earlier: Mapping[int, torch.Tensor]) -> np.ndarray | None:
        """Returns those of ``earlier`` in the memory and with the types of these gradients; ``None`` if it is empty."""
        if not earlier:
            return None
        return np.array([self._address_of_earlier(i, earlier[i]) if i in earlier and self.addresses[i] else 0
                         for i in indices.tolist()], np.uintp)

    def finish(self) -> None:
        """Copies the results of staged gradients back, and ends the step."""
        for copy in self._copies.values():
            copy.target.copy_(copy.values)
        if self._copies and self.is_on_gpu:  # a copy may have been allocated on another stream, which will reuse it
            self._stream.synchronize()
        self.addresses[:] = 0
        self.device, self.is_on_gpu, self._stream = None, False, None
        self._copies, self._earlier, self._borrowed = {}, {}, []
