"""What follows from the finding of a check: the runner's ``--checks``."""

from __future__ import annotations

from collections.abc import Callable

from tally._library import TallyError

MODES = ("on", "strict", "warn", "off")


class Checks:
    """Ends the job or warns, once for each kind of finding."""

    def __init__(self, mode: str, warn: Callable[[str], None]) -> None:
        self.mode, self._warn = mode, warn
        self._reported: set[str] = set()

    @property
    def enabled(self) -> bool:
        """Whether checks should run at all."""
        return self.mode != "off"

    def report(self, kind: str, message: str) -> None:
        """A correct program could cause any finding too, so only ``strict`` ends the job."""
        if self.mode == "strict":
            raise TallyError(f"{message} (to continue anyway, remove --checks strict)")
        self.advise(kind, message)

    def advise(self, kind: str, message: str) -> None:
        """Warns, and never ends the job."""
        if self.enabled and kind not in self._reported:
            self._reported.add(kind)
            self._warn(f"{message} (--checks off disables this check)")
