"""Handles and futures of asynchronous operations.

The library advances an operation in a thread of its own, but only Python can complete a future.
Futures that are requested during a backward pass, such as those of DDP's buckets, are completed
at its end by the thread that runs it.  This saves a thread switch per bucket, and runs the
callbacks of communication hooks, which may start further collectives, in the same order on every
rank.  A background thread completes all other futures.
"""

from __future__ import annotations

import contextlib
import ctypes
import struct
import threading
import time
from collections.abc import Callable, Sequence
from ctypes import byref
from datetime import timedelta
from typing import Any

import torch
import torch.distributed as dist

from tally._library import LIBRARY, TallyError, _check
from tally.torch import _staging
from tally.torch._backend._pending import Pending
from tally.torch._backend._program_collectives import CallSite
from tally.torch._torch_internals import private

_SLICE_SECONDS = 0.2  # Python handles signals between two slices of a wait
_FIRST_SLICE_SECONDS = ctypes.c_double(0.001)
# C++ code may block on a future before the backward pass ends.  The background thread takes over
# after these delays; the second applies once callbacks, whose order matters, are attached.
_TAKE_OVER_SECONDS, _TAKE_OVER_CALLBACKS_SECONDS = 0.1, 60.0
_NETWORK = 6  # TALLY_NETWORK
_KINDS = ("barrier", "broadcast", "all_reduce", "reduce", "reduce_scatter", "all_gather", "gather", "scatter",
          "all_to_all", "send", "recv")  # tally_pg_kind
_CALL, _BUFFER = struct.Struct("7i"), struct.Struct("PN")  # tally_pg_call and tally_pg_buffer
_UNPROFILED = contextlib.nullcontext()
# Without declared argument types, which ctypes would check in each call.
_start, _wait, _release = (LIBRARY[f"tally_pg_{name}"] for name in ("start", "wait", "release"))


def is_in_backward() -> bool:
    """Returns whether this thread is running a backward pass."""
    return private("current_autograd_node")() is not None


def _profiled(name: str) -> Any:
    """Returns a context that appears in ``torch.profiler``."""
    return torch.profiler.record_function(f"tally:{name}") if private("profiler_enabled")() else _UNPROFILED


class _Future(torch.futures.Future):  # type: ignore[type-arg]
    """A future whose ``wait`` advances the operation instead of sleeping."""

    def __init__(self, work: Work | None, devices: list[Any]) -> None:
        super().__init__(devices=devices)
        self.work, self._devices = work, devices

    def wait(self) -> Any:
        work = self.work
        if work is not None:
            work.wait()
        return super().wait()

    def add_done_callback(self, callback: Callable[[Any], None]) -> None:
        work = self.work
        if work is not None and work.due:
            work.due = time.monotonic() + _TAKE_OVER_CALLBACKS_SECONDS
        super().add_done_callback(callback)

    def then(self, callback: Callable[[Any], Any]) -> Any:
        chained = _Future(self.work, self._devices)

        def run(done: Any) -> None:
            chained.work = None
            try:
                result = callback(done)
            except Exception as error:  # the chained future carries it to whoever waits
                chained.set_exception(error)
            else:
                chained.set_result(result)

        self.add_done_callback(run)
        return chained


class Work(dist.Work):
    """One call of a process group, which consists of one or more operations of the library.

    Attributes:
        due: When the background thread starts to poll it, or ``None`` if it has no future.
        copy_backs: Staged outputs, each with its buffer on the host.
    """

    _is_collective = True
    # Initial values.  Setting them on each instance would slow down short calls.
    _handle: int | None = None
    _requested = _started = 0  # operations
    _future: _Future | None = None
    _error: TallyError | None = None
    _finished = False
    _waited = 0.0
    due: float | None = None

    def __init__(self, pending: Pending, group: int | None, timeout: float,
                 result: list[torch.Tensor], site: CallSite | None = None) -> None:
        super().__init__()
        self._pending, self._world = pending, pending.world
        self._group, self._timeout, self._result = group, timeout, result
        self._tensors: list[torch.Tensor] = []
        self._site = site
        # Another thread may finish the call, and must use the caller's stream.
        self._stream = _staging.current_stream(result[0].device) if result and not result[0].is_cpu else None
        self._copies: list[Any] = []  # the events of copies to the host
        self._lock = threading.Lock()
        self.copy_backs: list[tuple[torch.Tensor, torch.Tensor]] = []

    def __del__(self) -> None:
        if self._handle is not None and self._world.handle is not None:
            LIBRARY.tally_pg_release(self._handle)

    # ---- starting ----

    def finish_earlier(self, tensor: torch.Tensor | None = None) -> None:
        """Waits for the earlier collectives of the group, or for those that may write to ``tensor``."""
        for work in list(self._pending.unfinished):
            if work is self:
                break
            if work._group == self._group and work._is_collective and not work._finished and (
                    tensor is None or tensor.is_cpu
                    or any(private("is_alias_of")(tensor, output) for output, _ in work.copy_backs)):
                work.wait()

    def buffer(self, tensor: torch.Tensor, read: bool, write: bool) -> tuple[int, int]:
        """Returns the address and size of ``tensor`` in host memory, staging it if necessary."""
        if hasattr(tensor, "trigger_wait"):  # the result of a functional collective
            tensor = tensor.trigger_wait()
        host = tensor
        if not _staging.is_host_memory(tensor):
            host = _staging.to_host(tensor, read=False)
            if self._is_collective and (read or not tensor.is_cpu):
                self.finish_earlier(tensor)
            if read and (event := _staging.start_copy(tensor, host)) is not None:
                self._copies.append(event)
            if write:
                self.copy_backs.append((tensor, host))
        address, size = host.data_ptr(), host.numel() * host.element_size()
        if size and not address:
            raise TallyError(f"a {type(tensor).__name__} without storage cannot be communicated; "
                             "for a DTensor, pass to_local()")
        self._tensors.append(host)
        return address, size

    def start(self, call: tuple[int, int, int, int, int], inputs: Sequence[tuple[int, int]],
              outputs: Sequence[tuple[int, int]]) -> Work:
        """Starts an operation: ``call`` holds the first five fields of ``tally_pg_call``."""
        self._world.check_open()
        packed = _CALL.pack(*call, len(inputs), len(outputs)), _pack(inputs), _pack(outputs)
        if self._site is not None:
            self._site.kind = _KINDS[call[0]]
        with _profiled(_KINDS[call[0]]):
            if self._copies or self._pending.deferred:
                self._pending.deferred.append((self._copies, lambda: self._start(packed)))
                self._copies = []
                self._pending.complete_futures(now=True)
            else:
                self._start(packed)
                if self._error is not None:
                    raise self._error
        self._requested += 1
        if self._requested == 1:
            self._pending.track(self)
        return self

    def adopt(self, handle: int | None) -> Work:
        """Takes over the only operation of this call, which has been started."""
        self._handle = handle
        self._requested = self._started = 1
        self._pending.track(self)
        return self

    def _start(self, packed: tuple[bytes, bytes, bytes]) -> None:
        handle = ctypes.c_void_p()
        try:
            LIBRARY.tally_pg_start(self._group, *packed, ctypes.byref(handle))
        except TallyError as error:
            self._error = error
        else:
            if self._handle is not None:  # collectives finish in order, so the last one stands for all
                LIBRARY.tally_pg_release(self._handle)
            self._handle = handle.value
        self._started += 1

    # ---- finishing ----

    def _describe(self) -> str:
        text = ctypes.create_string_buffer(400)
        LIBRARY.tally_pg_describe(self._handle, text, len(text))
        return text.value.decode()

    def _finish(self, error: TallyError | None) -> None:
        with self._lock:
            if self._finished:
                return
            if error is None:  # after a failure the library may still write to the tensors
                for tensor, host in self.copy_backs:
                    with _staging.on_stream(self._stream):
                        _staging.from_host(tensor, host)
                self.copy_backs, self._tensors = [], []
                self._pending.unfinished.pop(self, None)
            self._error, self._finished, self.due = error, True, None
            future = self._future
        if future is not None:
            self._resolve(future)

    def _resolve(self, future: _Future) -> None:
        future.work = None
        if self._error is None:
            with _staging.on_stream(self._stream):
                future.set_result(self._result)
        else:
            future.set_exception(self._error)

    def poll(self, seconds: float) -> bool:
        """Waits for at most ``seconds`` and returns whether the call has finished or failed."""
        if self._started < self._requested:
            if not seconds:
                return False
            self._pending.start_deferred()
        if self._finished or self._handle is None or self._error is not None:
            self._finish(self._error)
            return True
        self._world.check_open()
        done = ctypes.c_bool()
        try:
            LIBRARY.tally_pg_wait(self._handle, seconds, ctypes.byref(done))
        except TallyError as error:
            self._finish(error)
            return True
        self._waited += seconds
        if done:
            self._finish(None)
        elif self._waited >= self._timeout:
            message = f"timed out after {self._timeout:g} s: {self._describe()}"
            LIBRARY.tally_pg_world_fail(self._world.handle, message.encode())
            self._finish(TallyError(message, _NETWORK))
        return self._finished

    # ---- the interface of torch.distributed.Work ----

    def wait(self, timeout: timedelta | None = None) -> bool:
        """Blocks until the call has finished.  If ``timeout`` passes first, this raises and the
        call continues; if the group's timeout passes, the job fails on all ranks."""
        left = timeout.total_seconds() if timeout and timeout > timedelta(0) else float("inf")
        begin = time.monotonic()
        with _profiled("wait"):
            while not self.poll(min(left, _SLICE_SECONDS)):
                left -= _SLICE_SECONDS
                if left <= 0:
                    raise TallyError(f"wait() timed out: {self._describe()}", _NETWORK)
        if self._site is not None:
            self._site.seconds += time.monotonic() - begin
        if self._error is not None:
            raise self._error
        if self._is_collective:  # earlier collectives have finished too: copy their results back
            for work in list(self._pending.unfinished):
                if work.copy_backs and work.due is None:
                    work.is_completed()
        return True

    def get_future(self) -> Any:
        if not self._requested:
            self._finish(None)
        with self._lock:
            if self._future is not None:
                return self._future
            future = self._future = _Future(self, list({tensor.device for tensor in self._result if tensor.is_cuda}))
            finished, in_backward = self._finished, is_in_backward()
            if not finished:
                self.due = time.monotonic() + _TAKE_OVER_SECONDS if in_backward else 0.0
        if finished:
            self._resolve(future)
            return future
        if in_backward:
            private("queue_callback")(self.synchronize)
        self._pending.complete_futures(now=not in_backward)
        return future

    def synchronize(self) -> None:
        self.wait()

    def is_completed(self) -> bool:
        return self.poll(0.0)

    def is_success(self) -> bool:
        return self._error is None

    def exception(self) -> TallyError | None:
        return self._error

    def result(self) -> list[torch.Tensor]:
        self.wait()
        return self._result

    def source_rank(self) -> int:
        self.wait()
        return int(LIBRARY.tally_pg_source(self._handle))

    _source_rank = source_rank


class Finished(Work):
    """A call that had finished when it returned.  It has no state but its result, so it is cheap to create."""

    __init__ = dist.Work.__init__  # type: ignore[assignment]
    _finished, _stream, _lock = True, None, threading.Lock()

    def wait(self, timeout: timedelta | None = None) -> bool:
        return True


def run_in_place(pending: Pending, group: int | None, timeout: float, tensor: torch.Tensor,
                 call: tuple[int, int, int, int]) -> Any:
    """Runs an operation for a caller that waits at once: ``call`` holds the first four fields of ``tally_pg_call``.
    Returns its work, or does nothing and returns ``None`` if it needs staging, profiling or ordering after others."""
    if (pending.unfinished or type(tensor) is not torch.Tensor or pending.world.handle is None
            or private("profiler_enabled")() or not _staging.is_host_memory(tensor) or not (address := tensor.data_ptr())):
        return None
    handle, done = ctypes.c_void_p(), ctypes.c_bool()
    try:
        _check(_start(ctypes.c_void_p(group), _CALL.pack(*call, 0, 0, 1), None, _BUFFER.pack(address, tensor.nbytes), byref(handle)))
        _check(_wait(handle, _FIRST_SLICE_SECONDS, byref(done)))
    finally:  # after an error or a signal too, the library may still use the tensor
        work = Work(pending, group, timeout, [tensor]).adopt(handle.value) if handle and not done else None
    if work is not None:
        return work
    _release(handle)
    finished = Finished()  # type: ignore[call-arg]
    finished._result = [tensor]
    return finished


class Transfer(Work):
    """A send or a receive, which is not ordered with the collectives of its group."""

    _is_collective = False


def _pack(buffers: Sequence[tuple[int, int]]) -> bytes:
    return b"".join([_BUFFER.pack(*buffer) for buffer in buffers])
