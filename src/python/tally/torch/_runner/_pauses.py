"""Finds the moments at which all ranks can merge their weights, although only some of them evaluate or save.

All ranks pass the same sequence of optimizer steps and collectives.  In each interval between two of these, a rank
casts two votes, which are small asynchronous all-reduces:

    it evaluates or saves                     for a merge; it waits for the result, for a limited time
    it waits in a collective                  neutral; it waits for the result
    it trains, or starts an asynchronous one  against; it does not wait

If there is a vote for a merge and none against, the ranks confirm that none has stopped waiting, and merge.

A forward pass uses up only the first vote.  The second allows a merge later in the step, as between accumulated batches,
whose number may differ between the ranks.

A third all-reduce names the optimizer whose step ends the interval.  A group may have skipped a step because of its own
gradient or loss, so a rank that waits in a collective reads it, and takes empty steps until all ranks are in the collective.
The length of a last all-reduce differs between optimizers and collectives, so the library fails the job if they still differ.
"""

from __future__ import annotations

import collections
import contextlib
import itertools
import math
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from datetime import timedelta
from typing import Any

from tally._comm import default
from tally._library import TallyError
from tally.torch._backend._process_group import start_maximum
from tally.torch._backend._work import is_in_backward

_VOTES = 2
_LENGTHS = 61  # of the last all-reduce
_CHANNELS = 128  # the all-reduces of one channel wait for each other's latency
_MIN_WAIT_SECONDS = 10.0  # for a rank that may be waiting for this one, as for its checkpoint


def _is_accepted(vote: Any) -> bool:
    is_against, is_for = vote.result()[0]
    return bool(is_for and not is_against)


class Pauses:
    """The votes of this rank.

    Args:
        merge: Returns whether the program may bring back unmerged weights, as after it has evaluated their moving average.
        catch_up: Takes an empty step of the optimizer that has this key, and returns whether it could.

    Attributes:
        is_open: Whether a merge may be needed.  It is the same on all ranks.
        passes: The forward passes with gradients since the last step.
        requester: The lowest rank that is known to have asked for the last merge that this one has asked for.
    """

    def __init__(self, merge: Callable[[], bool], catch_up: Callable[[int], bool]) -> None:
        comm = default()
        self._channels = itertools.cycle([[comm.world.open_group(range(comm.size)) for _ in range(2)] for _ in range(_CHANNELS)])
        self._merge, self._catch_up, self._caller = merge, catch_up, (os.getpid(), threading.get_ident())
        self._step_times: collections.deque[float] = collections.deque()
        self._calls: dict[int, int] = {}  # for each call stack, the last step after which it could have paused
        self._timed_out: set[int] = set()  # call stacks that have waited in vain for a second vote
        self._steps = self._optimizers = self._votes = self._stack = self.requester = self.passes = 0
        self.is_open = self._is_refused = self._may_lag = self._is_catching_up = False

    def _is_voting(self) -> bool:
        return self._steps > 0 and self._caller == (os.getpid(), threading.get_ident())

    def may_wait(self) -> bool:
        """Returns whether this rank may wait for the others here.  A call that it makes in every step, as for a moving
        average or a stop flag, must not cost a merge or a latency."""
        if not self._is_voting() or is_in_backward():
            return False
        stack = self._stack = hash(tuple((id(frame.f_code), line) for frame, line in traceback.walk_stack(sys._getframe())))
        earlier, self._calls[stack] = self._calls.get(stack), self._steps
        return earlier is None or self._steps - earlier > 2 * self._optimizers

    def _vote_against(self, votes: int = _VOTES) -> None:
        while self.is_open and self._votes < votes:
            self._votes += 1
            start_maximum(next(self._channels)[0], [True, False])

    def _confirm(self, vote: Any, channel: int | None) -> bool:
        if not _is_accepted(vote) or start_maximum(channel, [False]).result()[0]:
            return False
        self.is_open = False  # the merge may call collectives
        self.is_open = self._merge()
        return True

    def request(self) -> bool:
        """Follows :meth:`may_wait`.  Merges if all other ranks pause too, and returns whether.  They may be a round behind."""
        if self._is_refused or self._votes == _VOTES or self._votes and self._stack in self._timed_out:
            return False
        self._votes, (first, second), comm = self._votes + 1, next(self._channels), default()
        vote = start_maximum(first, [False, comm.size - comm.rank])
        with contextlib.suppress(TallyError):  # any error but the timeout is raised again below
            vote.wait(timedelta(seconds=_MIN_WAIT_SECONDS + 2 * (self._step_times[-1] - self._step_times[0])))
        has_merged = False
        if vote.is_completed():
            self.requester = comm.size - int(vote.result()[0][1])
            has_merged = self._confirm(vote, second)
        else:
            self.requester = comm.rank
            if self._votes == _VOTES:  # the rest of its group may wait for it in a backward pass, and would do so again
                self._timed_out.add(self._stack)
            vote.get_future().add_done_callback(lambda _: _is_accepted(vote) and start_maximum(second, [True]))
        self._is_refused = not has_merged
        return has_merged

    def before_collective(self, waits: bool, timeout: float = math.inf) -> None:
        """Precedes each collective of all ranks.  If it ``waits`` for other ranks anyway, they may merge first."""
        if not self._is_voting():
            return
        is_rare = waits and self.may_wait()
        while True:
            while is_rare and self.is_open and not self._is_refused and self._votes < _VOTES:
                self._votes, (first, second) = self._votes + 1, next(self._channels)
                vote = start_maximum(first, [False, False], timeout)
                self._confirm(vote, second)
                if not vote.result()[0][0]:  # otherwise a rank may ask after its forward pass
                    break
            self._vote_against()
            stepping = start_maximum(next(self._channels)[0], [-1], timeout)
            self._is_catching_up = is_rare or waits and (self._may_lag or self.passes > 0) and not is_in_backward()
            if not self._is_catching_up or (key := int(stepping.result()[0])) < 0 or not self._catch_up(key):
                break
        self._votes, self._is_refused, self._is_catching_up, self._may_lag = 0, False, False, self._may_lag and not waits
        start_maximum(next(self._channels)[0], [False])

    def before_training(self) -> None:
        """Precedes a forward pass that records gradients."""
        if not is_in_backward():  # which has its own thread on a GPU, and may repeat a forward pass
            self._caller = os.getpid(), threading.get_ident()
        self.passes, self._is_refused = self.passes + 1, False
        self._vote_against(1)

    def before_step(self, key: int, has_loaded: bool) -> bool:
        """Returns whether all ranks have loaded a state since the last step.  Only those that have wait."""
        if not self._is_catching_up:
            self._vote_against()
            start_maximum(next(self._channels)[0], [key])
        vote = start_maximum(next(self._channels)[0], [not has_loaded] * (2 + key % _LENGTHS))
        return has_loaded and not vote.result()[0][0]

    def after_step(self, round_steps: list[int]) -> None:
        """Begins the next interval.  Each optimizer in use has rounds of so many steps."""
        self._steps, self._optimizers = self._steps + 1, len(round_steps)
        self._vote_against()
        self._may_lag |= self.passes > 1
        self.is_open, self.passes, self._is_refused, self._votes = True, 0, False, 0
        self._step_times.append(time.monotonic())
        while len(self._step_times) > sum(round_steps) + 1:
            self._step_times.popleft()
