"""What follows from the finding of a check: the runner's ``--checks``."""

from __future__ import annotations

from tally._library import TallyError
from tally.torch._runner._merge_reports import say

MODES = ("on", "strict", "warn", "off")


class Checks:
    """Ends the job or warns, once for each kind of finding."""

    def __init__(self, mode: str) -> None:
        self.mode, self.enabled = mode, mode != "off"
        self._reported: set[str] = set()

    def report(self, kind: str, message: str) -> None:
        """A correct program could cause any finding too, so only ``strict`` ends the job."""
        if self.mode == "strict":
            raise TallyError(f"{message} (to continue anyway, remove --checks strict)")
        self.advise(kind, message)

    def advise(self, kind: str, message: str, rank: int = 0) -> None:
        """Warns on one rank, and never ends the job."""
        if self.enabled and kind not in self._reported:
            self._reported.add(kind)
            say(f"WARNING: {message} (--checks off disables this check)", rank)
