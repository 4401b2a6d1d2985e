"""The library's training strategies on flat vectors: the binding of tally/dist_optimizer.h."""

from __future__ import annotations

import ctypes
from collections.abc import Mapping, Sequence

import numpy as np

from tally import _comm
from tally._exchange import option_text, take_bytes, tensor_arguments
from tally._library import LIBRARY, TallyError


class DistOptimizer:
    """An open strategy.  Creating it, and every method but :meth:`state`, is collective.

    Args:
        shapes: The names and shapes of the tensors.
        weights: Their values as one contiguous vector of the library's real type.  It is borrowed:
            it receives the weights of rank 0, and every step reads and updates it.
        comm: The ranks.
        options: Options of ``tally train``.
    """

    def __init__(self, shapes: Mapping[str, Sequence[int]], weights: np.ndarray, comm: _comm.Comm,
                 options: Mapping[str, object]) -> None:
        handle = ctypes.c_void_p()
        LIBRARY.tally_dist_optimizer_new(ctypes.byref(handle))
        self.handle: int | None = handle.value
        self.comm, self.weights, self._failed = comm, weights, False
        comm.exchanges.append(self)
        try:
            for name, value in options.items():
                if value is not None:
                    LIBRARY.tally_dist_optimizer_set(handle, name.encode(), option_text(value))
            for name, shape in shapes.items():
                LIBRARY.tally_dist_optimizer_add(handle, *tensor_arguments(name, shape))
            LIBRARY.tally_dist_optimizer_watch(handle, _comm.stalled, None)
            LIBRARY.tally_dist_optimizer_open(handle, comm.handle, weights.ctypes.data)
        except TallyError:
            self.free()
            raise

    def step(self, lr: float, gradient: np.ndarray) -> None:
        """Updates ``weights`` with this rank's gradient, a vector like it."""
        try:
            LIBRARY.tally_dist_optimizer_step(self.handle, lr, gradient.ctypes.data, self.weights.ctypes.data)
        except TallyError as error:
            self._failed = error.status not in (TallyError.OPTION, TallyError.MISMATCH)
            raise

    def finish(self) -> None:
        """Makes ``weights`` the final ones, which all ranks have in common, unless a step failed."""
        if not self._failed:
            LIBRARY.tally_dist_optimizer_finish(self.handle, self.weights.ctypes.data)

    def state(self) -> bytes | None:
        """Returns this rank's state without the weights; ``None`` after a step has failed."""
        return None if self._failed else take_bytes(LIBRARY.tally_dist_optimizer_save, self.handle)

    def restore(self, state: bytes) -> None:
        """Restores :meth:`state` before the first step."""
        LIBRARY.tally_dist_optimizer_restore(self.handle, state, len(state))

    def free(self) -> None:
        """Releases the library's memory and thread."""
        if self.handle is not None:
            handle, self.handle = self.handle, None
            self.comm.exchanges.remove(self)
            LIBRARY.tally_dist_optimizer_close(handle)

    def close(self) -> None:
        """Calls :meth:`finish` and :meth:`free`, at the latest when the communicator is closed."""
        if self.handle is not None:
            try:
                self.finish()
            finally:
                self.free()
