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
import struct
import sys
import types
from collections.abc import Callable, Collection
from typing import Any

import numpy as np

from tally import _torchrun
from tally._arrays import as_array
from tally._library import LIBRARY, STALLED, TallyError
from tally._world import World

_BARRIER, _BROADCAST, _ALL_REDUCE = range(3)  # the enumerations of tally/process_group.h
DTYPES = {name: code for code, name in enumerate(
    "float32 float64 float16 bfloat16 int8 int16 int32 int64 uint8 uint16 uint32 uint64 bool".split(), start=1)}
_OPERATORS = {"sum": 0, "mean": 1, "product": 2, "min": 3, "max": 4}
_NUMPY_TYPES = ("float32", "float64", "int32", "int64")
_INTEGERS = (int, np.integer, np.bool_)
_name_of = functools.cache(str)  # NumPy takes microseconds to build the name of a dtype
_address_of: Any = (ctypes.c_char * 0).from_buffer  # of writable numbers; faster than ndarray.ctypes


def _in_place(value: Any, collective: Callable[[np.ndarray, str], None]) -> Any:
    """Calls `collective` with contiguous values in native byte order, and the name of their type."""
    array = as_array(value)
    if not array.flags.writeable:
        array = array.copy()
    values = np.asarray(array, None if array.dtype.isnative else array.dtype.newbyteorder("="), "C")
    collective(values, _name_of(values.dtype))
    if values is not array:
        array[...] = values
    if array is value or not np.isscalar(value):
        return array
    return array[()] if isinstance(value, np.generic) else array.item()


questions: list[Callable[[str], object]] = []  # of the ranks that wait in shard(), because it has no sample left for them


def answer(action: str) -> None:
    """Tells these ranks what the loop does next."""
    while questions:
        questions.pop()(action)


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
        self.share_reads = 0  # tells shard() whether a loop trains
        self.exchanges: list[Any] = []  # the open ones
        self._stall_timeout = stall_timeout
        self._world: World | None = None
        self._checks_exits = False
        _open.append(self)
        if self.size > 1:
            _watch_mpi4py()
        if ranks is not handle:
            self._check_exits()
        if isinstance(ranks, str) and self.size > 1:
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

    def _check_exits(self) -> None:
        if self.size > 1 and not self._checks_exits:
            self.world.barrier()  # opens the world while no rank can have exited
            self._checks_exits = True

    def _run(self, description: str, kind: int = _BARRIER, address: Any = None, size: int = 0,
             dtype: int = 0, operator: int = 0, root: int = 0) -> None:
        """A blocking collective, whose description must be the same on all ranks.  It would wait forever for a rank
        that has exited, so the world looks for one first, unless the watchdog of an open exchange does."""
        if self.handle is None:
            raise TallyError(f"{description} was called after its communicator was closed")
        answer("collective")
        if self._checks_exits and not (self.exchanges and any(map(_has_watchdog, self.exchanges))):
            self.world.barrier()
        LIBRARY.tally_pg_run(self.handle, struct.pack("7i", kind, dtype, operator, root, 0, 0, kind != _BARRIER),
                             address, size, description.encode())

    def expect_all_ranks(self, operation: str = "the creation of an exchange", error: str | None = None) -> None:
        """Raises TallyError unless all ranks are in this operation.  Then raises this rank's `error`, if any.

        :meta private:
        """
        self._run(f"{operation} ({error})" if error else operation)
        if error:
            raise TallyError(error)

    @property
    def share(self) -> float:
        """This rank's weight in the mean of the current step: 1 / size, unless batches are uneven."""
        self.share_reads += 1
        if questions:
            answer("training")
        return next(reversed(self.shares.values()), 1.0 / self.size)

    @share.setter
    def share(self, share: float) -> None:
        self.shares.pop(0, None)
        self.shares[0] = share

    def split(self, color: int) -> Comm:
        """Returns a communicator of the ranks that pass the same color (0 or more).  Collective."""
        self.expect_all_ranks("split", "color must not be negative" if color < 0 else None)
        handle = ctypes.c_void_p()
        LIBRARY.tally_comm_split(self.handle, color, self.rank, ctypes.byref(handle))
        return Comm(handle)

    def barrier(self) -> None:
        """Blocks until all ranks have called it."""
        self._run("barrier")

    def all_reduce(self, array: Any, operator: str = "sum") -> Any:
        """Reduces `array` over all ranks in place, by sum, mean, product, min or max, and returns it.  The result
        is bit-identical on all ranks.  For a scalar or a read-only array, as in JAX, it is a new one."""
        if isinstance(array, _INTEGERS):
            array = float(array) if operator == "mean" else int(array) if isinstance(array, (bool, np.bool_)) else array
        return _in_place(array, lambda values, dtype: self.reduce_memory(
            values, dtype, operator, f"all_reduce ({operator}) of {dtype} with shape {values.shape}", _NUMPY_TYPES))

    def reduce_memory(self, values: np.ndarray, dtype: str, operator: str, description: str,
                      types: Collection[str] = DTYPES) -> None:
        """Reduces the memory of a contiguous array as values of `dtype`, which must be among `types`.

        :meta private:
        """
        if dtype not in types:
            self.expect_all_ranks(description, f"an array of {dtype} cannot be combined: only {', '.join(types)} can")
        if operator not in _OPERATORS:
            self.expect_all_ranks(description, f"{operator!r} is no operator: {', '.join(_OPERATORS)} are")
        if operator == "mean" and "float" not in dtype:
            self.expect_all_ranks(description, "the mean of integers is none: convert them, or take their sum")
        # Between hosts, plain sums have faster algorithms.
        divides = operator == "mean" and dtype in _NUMPY_TYPES and self.local_size < self.size
        self._run(description, _ALL_REDUCE, _address_of(values), values.nbytes, DTYPES[dtype], 0 if divides else _OPERATORS[operator])
        if divides:
            values.view(dtype)[...] /= self.size

    def broadcast(self, array: Any, root: int = 0) -> Any:
        """Overwrites `array` with that of rank `root`, and returns it.  A scalar or read-only array is copied."""
        return _in_place(array, lambda values, dtype: self.broadcast_memory(values, root, f"{dtype} with shape {values.shape}"))

    def broadcast_memory(self, values: np.ndarray, root: int, content: str) -> None:
        """Broadcasts the memory of a contiguous array, which `content` describes.

        :meta private:
        """
        description = f"broadcast from rank {root} of {content}"
        if values.dtype.hasobject:
            self.expect_all_ranks(description, "an array of objects has no bytes to send: see broadcast_object")
        self._run(description, _BROADCAST, values.ctypes.data, values.nbytes, root=root)

    def broadcast_object(self, value: Any, root: int = 0) -> Any:
        """Returns the `value` of rank `root` on all ranks.  It is sent with pickle, so the ranks
        must trust each other."""
        told = pickle.dumps(value) if self.rank == root else b""
        size = np.array([len(told)], np.int64)
        self.broadcast_memory(size, root, "an object")
        content = np.frombuffer(told, np.uint8) if self.rank == root else np.empty(int(size[0]), np.uint8)
        self.broadcast_memory(content, root, "an object's bytes")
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
    """Makes a Comm, or what Comm() accepts, the default communicator, and returns it.  Collective."""
    global _default
    _default = ranks if isinstance(ranks, Comm) else Comm(ranks)
    _default._check_exits()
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


def _leave_all() -> list[Comm]:
    """Leaves every world before any is closed, since the other ranks may wait in any of them.  Returns the
    communicators to close, in order.  A forked child does not own the ranks."""
    comms = _open[::-1] if os.getpid() == _pid else []
    for comm in comms:
        if comm._world is not None:
            comm._world.leave()
    return comms


def _before_finalize(*_: object) -> None:
    for comm in _leave_all():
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
    for comm in _leave_all():
        try:
            comm.close()
        except TallyError as error:
            if error.status != TallyError.UNSUPPORTED:  # MPI has ended without that attribute
                _end_all_ranks(TallyError, error.with_traceback(None), None)  # an exception here would not change the exit code
                raise


_before, sys.excepthook = sys.excepthook, _end_all_ranks
