"""The unfinished operations of the backend, and the thread that completes their futures."""

from __future__ import annotations

import collections
import threading
import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from tally._comm import default
from tally._library import LIBRARY
from tally._world import World
from tally.torch._backend._program_collectives import ProgramCollectives

if TYPE_CHECKING:
    from tally.torch._backend._work import Work

THREAD_NAME = "tally"


class Pending:
    """What the process groups of the backend share in this process.

    Attributes:
        timeout: Seconds that replace the timeout of every group, or ``None``.
        unfinished: Operations whose tensors the library may still use, oldest first.
        has_communicated: Whether any operation other than a barrier was started.
        deferred: Operations that have not started, each with the events of its copies to the host.
    """

    def __init__(self, world: World) -> None:
        self.world = world
        self.timeout: float | None = None
        self.unfinished: dict[Work, None] = {}
        self.has_communicated = False
        self.before_collective: Callable[[bool, float], None] = lambda *_: None  # of all ranks; see _pauses
        self.deferred: collections.deque[tuple[list[Any], Callable[[], None]]] = collections.deque()
        self.collectives = ProgramCollectives()
        self._starting = threading.Lock()
        self._reap_above = 16
        self._wake = threading.Event()
        self._thread: threading.Thread | None = None
        self._stopping = False
        LIBRARY.tally_pg_world_start_thread(world.handle)
        world.before_leaving.append(self._stop)
        world.before_collective.append(self.start_deferred)

    def track(self, work: Work) -> None:
        """Keeps an operation alive until it finishes, even if the program drops its handle."""
        if len(self.unfinished) > self._reap_above:
            for old in list(self.unfinished):
                if old.due is None:
                    old.is_completed()
            self._reap_above = 2 * len(self.unfinished) + 16
        self.unfinished[work] = None

    def start_deferred(self) -> None:
        """Waits for the copies of the deferred operations, and starts them in the order of their calls."""
        with self._starting:
            while self.deferred:
                events, start = self.deferred[0]
                for event in events:
                    event.synchronize()
                start()
                self.deferred.popleft()  # only now may a later call start directly

    def complete_futures(self, now: bool) -> None:
        """Makes sure that a thread starts deferred operations, and completes futures that nobody waits for."""
        if self._thread is None:
            self._thread = threading.Thread(target=self._complete, name=THREAD_NAME, daemon=True)
            self._thread.start()
        if now:
            self._wake.set()

    def _complete(self) -> None:
        while not self._stopping:
            self._wake.clear()
            self.start_deferred()
            now = time.monotonic()
            due = [work for work in list(self.unfinished)
                   if work.due is not None and work.due <= now]
            for work in due:
                work.poll(0.002 if work is due[0] else 0.0)
            if not due:
                self._wake.wait(0.1)

    def _stop(self) -> None:
        self.start_deferred()
        self._stopping = True
        self._wake.set()
        if self._thread is not None:
            self._thread.join()


_all: list[Pending] = []


def pending() -> Pending:
    """Returns the instance for the default communicator.  The first call may be collective."""
    if not _all or _all[-1].world is not default().world:
        _all.append(Pending(default().world))
    return _all[-1]
