"""The length of a run, to which its rounds are adapted."""

from __future__ import annotations

import contextlib
import gc
import math
import sys
import traceback
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from torch.optim import Optimizer

from tally.torch._torch_internals import attribute, private

FIRST_ASSUMPTION = 135  # steps: whole rounds, and so few that SparseLoCo's ranks keep all that they have not sent
_GROWTH = 4
_MIN_SCHEDULED = 50  # a shorter schedule probably counts epochs
_MAX_EPOCHS = 400  # a longer one counts steps, even if the program advances it only after a warm-up
_MAX_SAMPLED = 10 ** 6  # steps; a longer sampler stands for an endless one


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


class _Schedule(NamedTuple):
    calls: int  # so far
    total: float  # that it expects, or 0


def _is_sequential(scheduler: Mapping[str, Any]) -> bool:
    return "_milestones" in scheduler and "_schedulers" in scheduler


def _total_of(scheduler: Mapping[str, Any]) -> float:
    if _is_sequential(scheduler):
        last_start: int = max(scheduler["_milestones"], default=0)
        return last_start + _total_of(vars(scheduler["_schedulers"][-1]))
    lengths = [scheduler.get("total_steps", 0), scheduler.get("T_max", 0)]
    for function in scheduler.get("lr_lambdas", ()):
        lengths.append(getattr(function, "keywords", {}).get("num_training_steps", 0))
    return max((length for length in lengths if isinstance(length, (int, float)) and math.isfinite(length)), default=0)


def _schedulers(optimizers: Iterable[Optimizer]) -> Iterator[dict[str, Any]]:
    """Yields their attributes.  An optimizer does not know its schedulers."""
    for referrer in gc.get_referrers(*optimizers):
        attributes = referrer if isinstance(referrer, dict) else getattr(referrer, "__dict__", {})
        if "last_epoch" in attributes and ("base_lrs" in attributes or _is_sequential(attributes)):
            yield attributes


def _schedules(optimizers: Iterable[Optimizer]) -> list[_Schedule]:
    """Leaves out the phases of a SequentialLR, which count from their own start."""
    found = list(_schedulers(optimizers))
    phases = {id(vars(phase)) for one in found if _is_sequential(one) for phase in one["_schedulers"]}
    return [_Schedule(one["last_epoch"], _total_of(one)) for one in found if id(one) not in phases]


class FirstEpoch(NamedTuple):
    """What a data loader shows."""

    steps: int = 0
    is_whole_run: bool = False  # its sampler draws more samples than the data has


def first_epoch() -> FirstEpoch:
    """Looks in a run's first step.  Of several loaders in use the shortest counts, since short rounds do less harm."""
    kinds, found = (private("loader_iterator"), private("loader_iterator_with_workers")), []
    for iterator in gc.get_referrers(*kinds):
        if type(iterator) in kinds and (batches := attribute(iterator, "_num_yielded")):
            sampler, dataset = attribute(iterator, "_index_sampler"), attribute(iterator, "_dataset")
            with contextlib.suppress(Exception):  # a stream has no length, and says so in its own way
                repeats = len(getattr(sampler, "sampler", sampler)) > len(dataset)
                found.append(FirstEpoch(len(sampler) // batches, repeats))
    return min((epoch for epoch in found if epoch.steps <= _MAX_SAMPLED), default=FirstEpoch())


def _scheduled_steps(schedule: _Schedule, epoch: FirstEpoch, taken: int, ranks: int) -> float:
    """Only its pace shows that a scheduler counts epochs."""
    calls, total = schedule
    if not (0 <= 2 * calls < taken and total <= _MAX_EPOCHS):
        return total // (ranks if "accelerate" in sys.modules else 1)  # which may advance it once for each rank
    return total * (taken // (calls + 1) if calls else epoch.steps)


def shown_steps(optimizers: Iterable[Optimizer], epoch: FirstEpoch, taken: int, ranks: int) -> int:
    """Returns the length that the program's schedulers or its sampler show after so many steps, or 0.

    An ordinary epoch is no length, since a run may end long before it does.
    """
    scheduled = [_scheduled_steps(schedule, epoch, taken, ranks) for schedule in _schedules(optimizers)]
    return int(max(scheduled, default=0) or epoch.steps * epoch.is_whole_run)


def assume_length(taken: int, scheduled: int) -> int:
    """Returns the length to assume after so many steps.  It grows, so that rounds suit a run whenever it ends."""
    if scheduled > max(taken, _MIN_SCHEDULED):
        return scheduled
    length = FIRST_ASSUMPTION
    while length < 2 * taken:
        length *= _GROWTH
    return length
