"""The library's process groups (tally/process_group.h), whose calls notice a rank that has exited."""

from __future__ import annotations

import ctypes
import os
import struct
import sys
from collections.abc import Callable, Sequence
from typing import Any

from tally._library import LIBRARY, TallyError

_EXIT_SECONDS = 1800.0  # for which an exiting rank waits for a collective that it never waited for
_BARRIER = struct.pack("7i", *[0] * 7)  # a tally_pg_call


class World:
    """The state that the process groups of a communicator share.  All ranks create it together.

    Attributes:
        before_leaving: Functions that stop other users of the world.
        before_collective: Functions that start the collectives which were requested earlier.
    """

    def __init__(self, comm: int | None, size: int, stall_seconds: float, report: Any) -> None:
        handle = ctypes.c_void_p()
        LIBRARY.tally_pg_world_open(ctypes.byref(handle), comm, stall_seconds, report, None)
        self.handle: int | None = handle.value
        self._everyone = self.open_group(range(size))
        self.before_leaving: list[Callable[[], None]] = []
        self.before_collective: list[Callable[[], None]] = []
        self._comm = comm
        os.register_at_fork(after_in_child=self._forget)

    @property
    def everyone(self) -> int | None:
        """The handle of a group of all ranks, whose collectives the watchdog compares.  Read it for each collective."""
        for start in self.before_collective:
            start()
        return self._everyone

    def _forget(self) -> None:
        self.handle = None

    def check_open(self) -> None:
        """Raises :class:`TallyError` in a forked child, and after the world was closed."""
        if self.handle is None:
            raise TallyError("this process cannot communicate: its communicator is closed, or it "
                             "is a forked child of a rank, such as a DataLoader worker")

    def open_group(self, ranks: Sequence[int]) -> int | None:
        """Returns the handle of a new group.  Only its members call this, and it does not wait."""
        self.check_open()
        handle = ctypes.c_void_p()
        LIBRARY.tally_pg_open(self.handle, (ctypes.c_int * len(ranks))(*ranks), len(ranks),
                              ctypes.byref(handle))
        return handle.value

    def barrier(self) -> None:
        """Waits for all ranks; raises :class:`TallyError` if one of them has exited."""
        self.check_open()
        work, done = ctypes.c_void_p(), ctypes.c_bool()
        LIBRARY.tally_pg_start(self.everyone, _BARRIER, None, None, ctypes.byref(work))
        try:
            while not done:  # Python handles signals between two waits
                LIBRARY.tally_pg_wait(work, 0.2, ctypes.byref(done))
        finally:
            LIBRARY.tally_pg_release(work)

    def leave(self) -> None:
        """Tells the other ranks that this one starts no more operations."""
        if self.handle is not None:
            sys.stdout.flush()
            while self.before_leaving:
                self.before_leaving.pop()()
            LIBRARY.tally_pg_world_leave(self.handle, _EXIT_SECONDS)

    def close(self) -> None:
        """Waits until all ranks have left.  An error that no call has raised yet ends the job."""
        self.leave()
        handle, self.handle = self.handle, None
        try:
            LIBRARY.tally_pg_world_close(handle)
        except TallyError as error:
            if error.status == TallyError.UNSUPPORTED:  # MPI has ended, so no rank is left waiting
                raise
            print(f"tally: {error}", file=sys.stderr, flush=True)
            LIBRARY.tally_abort(self._comm, error.status)
