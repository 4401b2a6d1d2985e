"""The length of a run, to which its rounds are adapted."""

from __future__ import annotations

import gc
import sys
import traceback
from collections.abc import Iterable, Iterator
from typing import Any

from torch.optim import Optimizer

FIRST_ASSUMPTION = 135  # steps: whole rounds, and so few that SparseLoCo's ranks keep all that they have not sent
_GROWTH = 4
_MIN_SCHEDULED = 50  # a shorter schedule probably counts epochs


def framework_progress() -> tuple[int, int]:
    """Returns the steps so far and in all of the Hugging Face or Lightning trainer that is calling, or zeros."""
    for frame, _ in traceback.walk_stack(sys._getframe()):
        package = str(frame.f_globals.get("__name__"))
        trainer = frame.f_locals.get("self") if package.endswith(".trainer") else None
        if trainer is not None and package == "transformers.trainer":
            return trainer.state.global_step, trainer.state.max_steps
        if trainer is not None and "lightning" in package and 0 < trainer.estimated_stepping_batches < sys.maxsize:
            return trainer.global_step // len(trainer.optimizers), int(trainer.estimated_stepping_batches)
    return 0, 0


def _schedulers(optimizers: Iterable[Optimizer]) -> Iterator[dict[str, Any]]:
    """Yields their attributes.  An optimizer does not know its schedulers."""
    for referrer in gc.get_referrers(*optimizers):
        attributes = referrer if isinstance(referrer, dict) else getattr(referrer, "__dict__", {})
        if "base_lrs" in attributes and "last_epoch" in attributes:
            yield attributes


def scheduled_steps(optimizers: Iterable[Optimizer], ranks: int) -> int:
    """Returns the steps that the schedulers of these optimizers show at least, or 0."""
    lengths = [0]
    for scheduler in _schedulers(optimizers):
        lengths += [scheduler.get("total_steps", 0), scheduler.get("T_max", 0)]
        for function in scheduler.get("lr_lambdas", ()):
            lengths.append(getattr(function, "keywords", {}).get("num_training_steps", 0))
    calls_per_step = ranks if "accelerate" in sys.modules else 1  # it may advance a scheduler once for each rank
    return int(max(length for length in lengths if isinstance(length, (int, float))) // calls_per_step)


def assume_length(taken: int, scheduled: int) -> int:
    """Returns the length to assume after so many steps.  It grows, so that rounds suit a run whenever it ends."""
    if scheduled > max(taken, _MIN_SCHEDULED):
        return scheduled
    length = FIRST_ASSUMPTION
    while length < 2 * taken:
        length *= _GROWTH
    return length
