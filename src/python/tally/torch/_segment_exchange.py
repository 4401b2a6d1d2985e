"""The calls of sync.h that take a segment's gradients, in host memory or in that of a GPU."""

from __future__ import annotations

import ctypes
import enum
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from tally._comm import Comm
from tally._exchange import Exchange
from tally._library import LIBRARY, REAL
from tally.torch import _cuda
from tally.torch._gradients import TYPES, Gradients
from tally.torch._method import REAL_DTYPE


class Result(enum.IntEnum):
    """``tally_sync_result``."""

    MEAN, SIGNS, SCALED_SIGNS, REPEAT, OVERFLOW = range(5)


class Inputs(NamedTuple):
    """The library's arrays for some gradients."""

    tensors: np.ndarray
    earlier: np.ndarray | None
    weights: np.ndarray

    def pointers(self) -> list[int | None]:
        """Returns the arguments of a call."""
        return [None if array is None else array.ctypes.data for array in self]


class SegmentExchange(Exchange):
    """The exchange of some gradients of a segment.  All indices are the segment's.  Creation is collective.

    Args:
        shapes: The names and shapes of all the segment's gradients.
        members: The indices of this exchange's gradients.

    Attributes:
        members: As given.  Without any, the exchange has a tensor that no parameter uses, so that it still provides the
            run folder and the detection of stalls.
    """

    def __init__(self, shapes: Sequence[tuple[str, Sequence[int]]], members: Sequence[int], gradients: Gradients,
                 comm: Comm, options: Mapping[str, Any]) -> None:
        super().__init__(dict(shapes[i] for i in members) or {"none": (1,)}, comm, **options)
        self.members, self._gradients = np.array(members or [len(shapes)], np.intp), gradients
        self._places = np.full(len(shapes) + 1, -1, np.intp)  # the library ignores an index that is out of range
        self._places[self.members] = range(len(self.members))
        self._types = bytes([TYPES[REAL_DTYPE]] * len(self._places))  # as the library knows them
        self._allocator = _cuda.Allocator()  # the communicator keeps this object until it is closed
        LIBRARY.tally_sync_allocator(self.handle, *self._allocator.callbacks, None)

    def _call(self, on_host: Any, on_gpu: Any, *arguments: Any) -> None:
        """Calls the form of a function that takes the memory of this step."""
        gradients = self._gradients
        if (types := gradients.types.tobytes()) != self._types:
            for place, i in enumerate(self.members.tolist()):
                if types[i] != self._types[i]:
                    LIBRARY.tally_sync_set_type(self.handle, place, types[i])
            self._types = types
        if gradients.is_on_gpu:
            self._allocator.device = gradients.device
            on_gpu(self.handle, *arguments, gradients.join_stream())
        else:
            on_host(self.handle, *arguments)

    def send(self, rate: float, indices: np.ndarray, inputs: Inputs) -> None:
        """May start to send those of these gradients that are members."""
        places = self._places[indices]
        self._call(LIBRARY.tally_sync_send, LIBRARY.tally_sync_send_cuda, rate, len(places), places.ctypes.data, *inputs.pointers())

    def summarize(self, inputs: Inputs, summary: np.ndarray) -> None:
        """Takes the gradients of all members, and writes this rank's summary."""
        self._call(LIBRARY.tally_sync_summarize, LIBRARY.tally_sync_summarize_cuda, *inputs.pointers(), summary.ctypes.data)

    def is_table(self, i: int) -> int:
        """Between :meth:`summarize` and :meth:`complete`: this rank's vote on whether a member is an embedding table."""
        return int(LIBRARY.tally_sync_is_table(self.handle, int(self._places[i])))

    def complete(self, rate: float, summary: np.ndarray, result: Result, scale: float) -> None:
        """Ends the step, given the sum of the ranks' summaries.  Collective."""
        LIBRARY.tally_sync_complete(self.handle, rate, summary.ctypes.data, result, scale)

    def magnitudes(self) -> np.ndarray:
        """Returns the library's running mean magnitude of each member, as a view; it is empty without error feedback."""
        address = LIBRARY.tally_sync_magnitudes(self.handle)
        size = len(self.members) * np.dtype(REAL).itemsize
        return np.frombuffer((ctypes.c_char * size).from_address(address) if address else bytearray(), REAL)
