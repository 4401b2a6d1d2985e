"""The library's training strategies on flat vectors: the binding of tally/dist_optimizer.h."""

from __future__ import annotations

import contextlib
import ctypes
import json
import math
import weakref
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import numpy as np

from tally import _comm
from tally._exchange import _free, option_text, take_bytes, tensor_arguments
from tally._library import LIBRARY, METHOD_TIMER, TallyError


def _declare(handle: ctypes.c_void_p, options: Mapping[str, object], shapes: Mapping[str, Sequence[int]]) -> None:
    for name, value in options.items():
        if value is not None:
            LIBRARY.tally_dist_optimizer_set(handle, name.replace("__", ".").encode(), option_text(value))
    for name, shape in shapes.items():
        LIBRARY.tally_dist_optimizer_add(handle, *tensor_arguments(name, shape))


@contextlib.contextmanager
def unopened(options: Mapping[str, object], shapes: Mapping[str, Sequence[int]]) -> Iterator[ctypes.c_void_p]:
    handle = ctypes.c_void_p()
    LIBRARY.tally_dist_optimizer_new(ctypes.byref(handle))
    try:
        _declare(handle, options, shapes)
        yield handle
    finally:
        LIBRARY.tally_dist_optimizer_close(handle)


def describe(options: Mapping[str, object], steps: int = 0) -> Any:
    """Returns the method of these options, as ``tally_dist_optimizer_describe`` does.  Local."""
    text = ctypes.c_char_p()
    with unopened(options, {}) as handle:
        LIBRARY.tally_dist_optimizer_describe(handle, steps, ctypes.byref(text))
    try:
        return json.loads(text.value or b"")
    finally:
        _free(text)


def recommend(shapes: Mapping[str, Sequence[int]], comm: _comm.Comm, step_seconds: float, steps: int,
              gpu_seconds: tuple[float, float], method_seconds: Callable[[str], float]) -> tuple[str, str]:
    """Returns the flags that ``--strategy auto`` chooses, and its reason.  Collective.

    The last two arguments are those of ``tally_dist_optimizer_costs``.
    """
    errors: list[BaseException] = []

    def time_method(_: object, method: bytes) -> float:
        try:
            return math.inf if errors else method_seconds(method.decode())
        except BaseException as error:  # it cannot pass through the library
            errors.append(error)
            return math.inf

    flags, reason, timer = ctypes.c_char_p(), ctypes.c_char_p(), METHOD_TIMER(time_method)
    with unopened({}, shapes) as handle:
        LIBRARY.tally_dist_optimizer_costs(handle, *gpu_seconds, timer, None)
        LIBRARY.tally_dist_optimizer_recommend(handle, comm.handle, step_seconds, steps, ctypes.byref(flags),
                                               ctypes.byref(reason))
        if errors:
            raise errors[0]
        return (flags.value or b"").decode(), (reason.value or b"").decode()


class FlatOptimizer:
    """An open strategy.  Creating it, and every method but :meth:`common` and :meth:`state`, is collective.

    Args:
        shapes: The names and shapes of the tensors.
        weights: Their values as one contiguous vector of the library's real type.  It is borrowed:
            it receives the weights of rank 0, and steps update it until the program keeps a :meth:`snapshot`.
        comm: The ranks.
        options: Options of ``tally train``.
    """

    def __init__(self, shapes: Mapping[str, Sequence[int]], weights: np.ndarray, comm: _comm.Comm,
                 options: Mapping[str, object]) -> None:
        handle = ctypes.c_void_p()
        LIBRARY.tally_dist_optimizer_new(ctypes.byref(handle))
        self.handle: int | None = handle.value
        self.comm, self.weights, self.failed = comm, weights, False
        self._snapshot: Callable[[], np.ndarray | None] = lambda: None
        comm.exchanges.append(self)
        try:
            _declare(handle, options, shapes)
            LIBRARY.tally_dist_optimizer_watch(handle, _comm.stalled, None)
            LIBRARY.tally_dist_optimizer_open(handle, comm.handle, weights.ctypes.data)
        except TallyError:
            self.free()
            raise

    def snapshot(self) -> np.ndarray:
        """Returns ``weights`` as a read-only array that never changes.  Its views keep it alive."""
        snapshot = self._snapshot()
        if snapshot is None:
            snapshot = np.frombuffer(self.weights.data.toreadonly(), self.weights.dtype)
            self._snapshot = weakref.ref(snapshot)
        return snapshot

    def writable_weights(self) -> np.ndarray:
        """Returns ``weights``, which become a copy if a snapshot of them is still in use."""
        if self._snapshot() is not None:
            self.weights, self._snapshot = self.weights.copy(), lambda: None
        return self.weights

    def step(self, lr: float, gradient: np.ndarray | None, is_local: bool = False) -> None:
        """Updates ``weights`` with this rank's gradient; ``None`` is zeros.  With ``is_local``, only counts a step."""
        self._call_step(LIBRARY.tally_dist_optimizer_step, lr, None if gradient is None else gradient.ctypes.data,
                        None if is_local else self.writable_weights().ctypes.data)

    def _call_step(self, function: Callable[..., object], *arguments: object) -> None:
        try:
            function(self.handle, *arguments)
        except TallyError as error:
            self.failed = error.status not in (TallyError.OPTION, TallyError.MISMATCH)
            raise

    def merge(self) -> None:
        """Takes a step that gives all ranks the same ``weights``, as the last round of a run does."""
        LIBRARY.tally_dist_optimizer_merge(self.handle, self.writable_weights().ctypes.data)

    def common(self) -> np.ndarray:
        """Returns the weights that all ranks have in common since the last round.  Local."""
        weights = np.empty_like(self.weights)
        LIBRARY.tally_dist_optimizer_common(self.handle, weights.ctypes.data)
        return weights

    def state(self) -> bytes | None:
        """Returns this rank's state without the weights; ``None`` after a step has failed."""
        return None if self.failed else take_bytes(LIBRARY.tally_dist_optimizer_save, self.handle)

    def restore(self, state: bytes) -> None:
        """Restores :meth:`state` before the first step."""
        LIBRARY.tally_dist_optimizer_restore(self.handle, state, len(state))

    def free(self) -> None:
        """Releases the library's memory and thread."""
        if self.handle is not None:
            handle, self.handle = self.handle, None
            self.comm.exchanges.remove(self)
            LIBRARY.tally_dist_optimizer_close(handle)

    def close(self, keeps_state: bool = False) -> bytes | None:
        """Makes ``weights`` the final ones, which all ranks have in common, unless a step failed.  Then calls :meth:`free`,
        and may return the last :meth:`state`.  It is called at the latest when the communicator is closed."""
        if self.handle is None:
            return None
        try:
            if not self.failed:
                LIBRARY.tally_dist_optimizer_finish(self.handle, self.writable_weights().ctypes.data)
            return self.state() if keeps_state else None
        finally:
            self.free()
