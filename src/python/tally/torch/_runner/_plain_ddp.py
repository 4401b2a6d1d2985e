"""DDP over all ranks, for a model under ``allreduce`` that starts to use a feature that groups cannot provide."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

import torch
import torch.distributed as dist

from tally.torch._backend._work import is_in_backward


class PlainReduction:
    """Does the work of DDP's reducer, whose communication hook cannot be removed or replaced.

    Attributes:
        is_active: Whether the model has left the groups.
        counts_joined: Whether the mean includes ranks that wait in ``join()``.
    """

    def __init__(self) -> None:
        self.is_active, self.counts_joined = False, True
        self._hook: Callable[[Any], Any] | None = None

    def use_hook(self, state: Any, hook: Callable[..., Any], inside: Any) -> None:
        """A program that passes its model's process group, which was ``inside``, means all ranks."""
        if getattr(state, "process_group", None) is inside:
            state.process_group = dist.group.WORLD
        self._hook = functools.partial(hook, dist.group.WORLD if state is inside else state)

    def __call__(self, bucket: Any) -> Any:
        if self._hook is not None:
            return self._hook(bucket)
        ranks = dist.get_world_size()
        if not self.counts_joined:
            training = torch.tensor(int(is_in_backward()), device="cpu")
            dist.all_reduce(training)
            ranks = int(training)
        work: Any = dist.all_reduce(bucket.buffer().div_(ranks), async_op=True)
        return work.get_future().then(lambda future: future.value()[0])
