"""Communicators: opened at first use, and closed when the interpreter exits.

If the program ends MPI before, their exchanges are closed at the start of MPI_Finalize.
"""

from __future__ import annotations

import atexit
import ctypes
import functools
import io
import os
import pickle
import sys
import types
from typing import Any

import numpy as np

from tally import _torchrun
from tally._library import LIBRARY, STALLED, TallyError
from tally._world import World

_KINDS = {"float32": 0, "float64": 1, "int32": 2, "int64": 3}
_OPERATORS = {"sum": 0, "mean": 0, "product": 1, "min": 2, "max": 3}


@functools.cache  # NumPy takes microseconds to build the name
def _kind_of(dtype: np.dtype) -> int | None:
    return _KINDS.get(dtype.name)


def _writable(array: np.ndarray) -> np.ndarray:
    return array if np.asarray(array).flags.writeable else np.array(array)


class Comm:
    """A communicator over the whole job ("auto"), this process alone ("self"), or the ranks of an
    mpi4py communicator.  Creating one is collective.

    rank, size              this process's rank, and the number of ranks
    local_rank, local_size  the same among the ranks of its host
    """

    def __init__(self, ranks: Any = "auto", stall_timeout: float = 5.0) -> None:
        global _pid
        _pid = os.getpid()
        handle = ctypes.c_void_p()
        if isinstance(ranks, ctypes.c_void_p):
            handle = ranks
        elif isinstance(ranks, str):
            LIBRARY.tally_comm_open(ctypes.byref(handle), ranks.encode())
        elif hasattr(ranks, "py2f"):
            LIBRARY.tally_comm_open_fortran(ctypes.byref(handle), ranks.py2f())
        else:
            raise TallyError(f"{ranks!r} has no ranks: give \"auto\", \"self\" or a communicator "
                             "of mpi4py")
        self.handle: int | None = handle.value
        self.rank: int = LIBRARY.tally_comm_rank(handle)
        self.size: int = LIBRARY.tally_comm_size(handle)
        self.local_rank: int = LIBRARY.tally_comm_node_rank(handle)
        self.local_size: int = LIBRARY.tally_comm_node_size(handle)
        self.shares: dict[int, float] = {}  # batch share of each active shard(), newest last
        self.calls = self.share_reads = 0  # tell shard() whether a loop calls collectives, and whether it trains
        self.exchanges: list[Any] = []  # the open ones
        self._stall_timeout = stall_timeout
        self._world: World | None = None
        self._checks_exits = isinstance(ranks, str) and self.size > 1
        _open.append(self)
        if self.size > 1:
            _watch_mpi4py()
        if self._checks_exits:
            _torchrun.set_variables(self)
        elif isinstance(ranks, str) and ranks == "auto":
            try:
                _torchrun.check_not_alone()
            except TallyError:
                self.close()
                raise

    @property
    def world(self) -> World:
        """The state of this communicator's process groups.  The first use is collective.

        :meta private:
        """
        if self._world is None:
            self._world = World(self.handle, self.size, self._stall_timeout, stalled)
        return self._world

    def expect_all_ranks(self) -> None:
        """Precedes a blocking collective, which would wait forever for a rank that has exited.
        While an exchange is open, its watchdog finds such a rank instead.

        :meta private:
        """
        self.calls += 1
        if self._checks_exits and not any(map(_has_watchdog, self.exchanges)):
            self.world.barrier()

    @property
    def share(self) -> float:
        """This rank's weight in the mean of the current step: 1 / size, unless batches are uneven."""
        self.share_reads += 1
        return next(reversed(self.shares.values()), 1.0 / self.size)

    @share.setter
    def share(self, share: float) -> None:
        self.shares.pop(0, None)
        self.shares[0] = share

    def split(self, color: int) -> Comm:
        """Returns a communicator of the ranks that pass the same color (0 or more).  Collective."""
        if color < 0:
            raise TallyError(f"color must not be negative, but is {color}")
        handle = ctypes.c_void_p()
        self.expect_all_ranks()
        LIBRARY.tally_comm_split(self.handle, color, self.rank, ctypes.byref(handle))
        return Comm(handle)

    def barrier(self) -> None:
        """Blocks until all ranks have called it."""
        self.expect_all_ranks()
        LIBRARY.tally_barrier(self.handle)

    def all_reduce(self, array: np.ndarray, operator: str = "sum") -> np.ndarray:
        """Reduces `array` over all ranks in place, by sum, mean, product, min or max, and returns
        it.  The result is bit-identical on all ranks.  A read-only array, as in JAX, is copied."""
        array = _writable(array)
        kind = _kind_of(array.dtype)
        if kind is None:
            raise TallyError(f"an array of {array.dtype.name} cannot be combined: only "
                             f"{', '.join(_KINDS)} can")
        if operator not in _OPERATORS:
            raise TallyError(f"{operator!r} is no operator: {', '.join(_OPERATORS)} are")
        if operator == "mean" and array.dtype.kind != "f":
            raise TallyError("the mean of integers is none: convert them, or take their sum")
        values = np.ascontiguousarray(array)
        self.expect_all_ranks()
        LIBRARY.tally_all_reduce(self.handle, values.ctypes.data, values.size, kind,
                                 _OPERATORS[operator])
        if operator == "mean":
            values /= self.size
        if values is not array:
            array[...] = values.reshape(array.shape)
        return array

    def broadcast(self, array: np.ndarray, root: int = 0) -> np.ndarray:
        """Overwrites `array` with that of rank `root`, and returns it.  A read-only array is copied."""
        array = _writable(array)
        if array.dtype.hasobject:
            raise TallyError("an array of objects has no bytes to send: see broadcast_object")
        values = np.ascontiguousarray(array)
        self.broadcast_memory(values.ctypes.data, values.nbytes, root)
        if values is not array:
            array[...] = values.reshape(array.shape)
        return array

    def broadcast_memory(self, address: int, size: int, root: int) -> None:
        """Broadcasts `size` bytes at `address`.

        :meta private:
        """
        if not 0 <= root < self.size:
            raise TallyError(f"there is no rank {root} among {self.size}")
        self.expect_all_ranks()
        LIBRARY.tally_broadcast(self.handle, root, address, size)

    def broadcast_object(self, value: Any, root: int = 0) -> Any:
        """Returns the `value` of rank `root` on all ranks.  It is sent with pickle, so the ranks
        must trust each other."""
        told = pickle.dumps(value) if self.rank == root else b""
        size = self.broadcast(np.array([len(told)], np.int64), root)
        content = np.frombuffer(told, np.uint8) if self.rank == root else np.empty(int(size[0]), np.uint8)
        self.broadcast_memory(content.ctypes.data, content.nbytes, root)
        return value if self.rank == root else pickle.loads(content.data)

    def agree(self, complaint: str | None) -> None:
        """Raises TallyError on all ranks if any passes an error message.  Collective."""
        first = self.all_reduce(np.array([self.rank if complaint else self.size], np.int32), "min")
        if first[0] < self.size:
            raise TallyError(self.broadcast_object(complaint, int(first[0])))

    def close(self) -> None:
        """Closes the communicator and its exchanges; also called at exit.  Collective."""
        if self.handle is None:
            return
        self._close_exchanges()
        LIBRARY.tally_comm_close(self.handle)
        self.handle = None
        _open.remove(self)

    def _close_exchanges(self) -> None:
        if self._world is not None and self._world.handle is not None:
            sys.stdout.flush()
            self._world.leave()  # ranks that wait in the world, or in an exchange, see us leave
            for exchange in list(filter(_has_watchdog, self.exchanges)):
                exchange.close()
            self._world.close()
        for exchange in list(self.exchanges):
            exchange.close()


def _has_watchdog(exchange: Any) -> bool:
    """False for an exchange whose owner checks for exited ranks through the world."""
    return not getattr(exchange, "is_checked_by_world", False)


_open: list[Comm] = []
_default: Comm | None = None
_attribute: int | None = None  # the key of _watch_mpi4py
_pid = 0  # of the process that opened the communicators


def default() -> Comm:
    """Returns the default communicator.  The first call opens it and is collective."""
    global _default
    if _default is None or _default.handle is None:
        _default = Comm()
    return _default


def is_open() -> bool:
    """Returns whether the default communicator is open."""
    return _default is not None and _default.handle is not None


def use(ranks: Any) -> Comm:
    """Makes a Comm, or what Comm() accepts, the default communicator, and returns it."""
    global _default
    _default = ranks if isinstance(ranks, Comm) else Comm(ranks)
    return _default


# ---- stall reports ----

def _tell(_: object, sentence: bytes) -> None:
    """Prints a stall report.  The library's watchdog thread calls it on one rank."""
    text, status = sentence.decode("utf-8", "replace"), LIBRARY.tally_stall_status()
    if not status:
        return  # some ranks have finished while others still compute
    sys.stderr.write(f"tally: {text}\n")
    sys.stderr.flush()
    if status == TallyError.MISMATCH:
        sys.stderr.write("tally: this cannot come right, and the program ends; do all ranks take "
                         "as many steps?\n")
        sys.stderr.flush()
        os._exit(status)


stalled = STALLED(_tell)


# ---- exit ----

def _end_all_ranks(kind: type[BaseException], value: BaseException,
                   trace: types.TracebackType | None) -> None:
    """Aborts the job on an uncaught exception, since the other ranks would wait forever."""
    if isinstance(sys.stderr, io.StringIO):  # PyTorch's own hook would print it after the abort
        sys.stderr = sys.__stderr__
    _before(kind, value, trace)
    sys.stdout.flush()
    sys.stderr.flush()
    for comm in _open:
        if comm.size > 1 and os.getpid() == _pid:
            LIBRARY.tally_abort(comm.handle, getattr(value, "status", 1))


def _before_finalize(*_: object) -> None:
    if os.getpid() == _pid:
        for comm in reversed(_open):
            comm._close_exchanges()


def _watch_mpi4py() -> None:
    """MPI_Finalize begins by deleting the attributes of COMM_SELF, this one before the library's."""
    global _attribute
    mpi = sys.modules.get("mpi4py.MPI")
    if mpi is not None and _attribute is None:
        _attribute = mpi.Comm.Create_keyval(delete_fn=_before_finalize)
        mpi.COMM_SELF.Set_attr(_attribute, True)


@atexit.register
def _close_all() -> None:
    if os.getpid() != _pid:  # a forked child does not own the ranks
        return
    for comm in reversed(list(_open)):
        try:
            comm.close()
        except TallyError as error:
            if error.status != TallyError.UNSUPPORTED:  # MPI has ended without that attribute
                _end_all_ranks(TallyError, error.with_traceback(None), None)  # an exception here would not change the exit code
                raise


_before, sys.excepthook = sys.excepthook, _end_all_ranks
