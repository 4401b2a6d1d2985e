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

    def report(self, kind: str, message: str, is_proof: bool = False) -> None:
        """A finding is only a suspicion if a correct program could cause it too."""
        if self.mode == "strict" or is_proof and self.mode == "on":
            raise TallyError(f"{message} (to continue anyway, pass --checks warn or --checks off)")
        self.advise(kind, message)

    def advise(self, kind: str, message: str) -> None:
        """Warns, and never ends the job."""
        if self.enabled and kind not in self._reported:
            self._reported.add(kind)
            self._warn(f"{message} (--checks off disables this check)")
