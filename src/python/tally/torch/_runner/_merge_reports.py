"""The runner's messages, among them those of merges that cannot happen and of merges that dominate the traffic."""

from __future__ import annotations

import sys
import traceback

from tally._comm import default

_MIN_MERGES = 4  # before their cost is reported


def say(message: str, rank: int = 0) -> None:
    """Prints on one rank."""
    if default().rank == rank:
        print(f"tally: {message}\n", end="", file=sys.stderr, flush=True)


def warn(message: str, rank: int = 0) -> None:
    """Prints a warning on one rank."""
    say(f"WARNING: {message}", rank)


def call_site(error: BaseException | None = None) -> str:
    """Returns the line of the program that is running, or that has got ``error``."""
    frames = list(traceback.walk_tb(error.__traceback__))[::-1] if error else traceback.walk_stack(sys._getframe())
    return next((f"{frame.f_code.co_filename.rpartition('-packages/')[2]}:{line}" for frame, line in frames
                 if str(frame.f_globals.get("__name__")).partition(".")[0] not in ("tally", "torch", "copy")), "the program's end")


class MergeReports:
    """The merges that this rank has asked for."""

    def __init__(self) -> None:
        self._skipped: set[tuple[str, str]] = set()
        self._last_step, self._merges, self._cost, self._has_reported_cost = -1, 0, 0.0, False

    def skipped(self, step: int, reason: str, rank: int = 0) -> None:
        """Reports once for each line of the program, and at most once in a step."""
        site = call_site()
        if (site, reason) not in self._skipped and step != self._last_step:
            self._last_step = step
            say(f"no merge after step {step}, so the weights at {site} lack the latest work of the other groups: {reason}", rank)
        self._skipped.add((site, reason))

    def merged(self, step: int, cost: float, rank: int) -> None:
        """Counts a merge that has sent about as much as the rounds of ``cost`` steps."""
        self._merges, self._cost = self._merges + bool(cost), self._cost + cost
        if self._merges >= _MIN_MERGES and self._cost > step and not self._has_reported_cost:
            self._has_reported_cost = True
            say(f"the program has caused {self._merges} merges of the whole model in {step} steps, the last at {call_site()}; "
                f"they send about {self._cost / step:.1f} times as much as the rounds; evaluate or save less often, "
                "read parameters() instead of state_dict() for a moving average, or pass --merge end", rank)
