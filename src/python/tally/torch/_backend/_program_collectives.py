"""Counts the collectives that the program itself makes between groups, and reports their call sites and cost."""

from __future__ import annotations

import dataclasses
import inspect
import sys
import time
from collections.abc import Callable, Sequence

# Modules that communicate on behalf of their caller.
_HELPERS = ("tally.torch._backend._process_group", "tally.torch._runner._cuda_fallback", "tally.torch._runner._takeover",
            "tally.torch._torch_internals", __name__,
            "torch._", "torch.autograd", "torch.distributed", "torch.overrides", "torch.utils", "torchmetrics",
            "accelerate.accelerator", "accelerate.utils", "transformers.trainer_pt_utils", "lightning.fabric",
            "lightning_fabric", "lightning_utilities",
            *(f"{package}.{module}" for package in ("lightning.pytorch", "pytorch_lightning")
              for module in ("core", "strategies", "trainer.connectors")))
# The setting that removes the collectives of a function.
_SETTINGS = {"_get_num_items_in_batch": "average_tokens_across_devices=False",
             "_track_num_input_tokens": 'include_num_input_tokens_seen="no"',
             "_maybe_log_save_evaluate": "a larger logging_steps", "store_flos": "a larger logging_steps"}
_MIN_STEPS, _MIN_SECONDS, _MIN_SHARE = 5, 1.0, 0.1  # for a report during the run
_MAX_SITES = 10


@dataclasses.dataclass
class CallSite:
    """The calls from one line, and the time that this rank was blocked in them."""

    kind: str = ""
    calls: int = 0
    seconds: float = 0.0


class ProgramCollectives:
    """The counts of this rank from the first optimizer step on.  Sends no message."""

    def __init__(self) -> None:
        self.is_local: Callable[[Sequence[int]], bool] = lambda _: True  # whether these ranks are in one group
        self.calls = 0
        self._sites: dict[tuple[str, int, str], CallSite] = {}
        self._steps, self._begin, self._has_reported = 0, 0.0, False

    def count(self, ranks: Sequence[int]) -> CallSite | None:
        """Counts the running call, unless Tally has made it."""
        if not self._steps or self.is_local(ranks):
            return None
        frame = inspect.currentframe()
        while frame and frame.f_back and frame.f_globals.get("__name__", "").startswith(_HELPERS):
            frame = frame.f_back
        if not frame or frame.f_globals.get("__name__", "").startswith("tally."):
            return None
        site = self._sites.setdefault((frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_name), CallSite())
        site.calls += 1
        self.calls += 1
        return site

    def before_step(self) -> None:
        """Reports once, as soon as the cost matters."""
        self._begin = self._begin or time.monotonic()
        if not self._has_reported and self._steps >= _MIN_STEPS:
            seconds = sum(site.seconds for site in list(self._sites.values()))
            if seconds >= max(_MIN_SECONDS, _MIN_SHARE * (time.monotonic() - self._begin)):
                self.report()
        self._steps += 1

    def report(self) -> None:
        """Prints the totals, the most expensive call sites, and those that a setting removes."""
        sites = sorted(self._sites.items(), key=lambda item: -item[1].seconds)
        if not sites:
            return
        seconds = sum(site.seconds for _, site in sites)
        lines = [f"the program's own collectives between groups: {self.calls} in {self._steps} optimizer steps; rank 0 waited "
                 f"{seconds:.1f} s for them, {100 * seconds / (time.monotonic() - self._begin):.0f} % of its time"]
        for (path, line, function), site in sites[:_MAX_SITES] + [item for item in sites[_MAX_SITES:] if item[0][2] in _SETTINGS]:
            setting = f"; use {_SETTINGS[function]}" if function in _SETTINGS else ""
            lines.append(f"{site.seconds:7.2f} s {site.calls:6} x {site.kind} at {path.rpartition('-packages/')[2]}:{line} "
                         f"in {function}{setting}")
        lines.append("to remove them in Trainer, TRL and Lightning, see docs/pytorch.md")
        print("".join(f"tally: {line}\n" for line in lines), end="", file=sys.stderr, flush=True)
        self._has_reported = True
