"""The runner's ``--strategy``: attaches a strategy between groups to the program's own optimizers."""

from __future__ import annotations

import atexit
import functools
import sys
import time
import weakref
from collections.abc import Callable, Mapping
from typing import Any

import torch
from torch.optim import Optimizer
from torch.optim.optimizer import register_optimizer_step_post_hook, register_optimizer_step_pre_hook  # type: ignore[attr-defined]

from tally._comm import default
from tally._dist_optimizer import recommend
from tally._library import TallyError
from tally.torch import _peer_exchange, _replicas
from tally.torch._grouped_models import GroupedModels
from tally.torch._groups import Groups
from tally.torch._rounds import Rounds
from tally.torch._strategy import Strategy

_STATE_KEY = "tally_rounds"  # in an optimizer's state_dict()
_TIMED_STEPS = 3  # that auto takes with all-reduce, after the first
_ASSUMED_STEPS = 2000  # the length of the run for auto; no program tells it


def _trained(optimizer: Optimizer) -> list[torch.Tensor]:
    return [parameter for group in optimizer.param_groups for parameter in group["params"]
            if parameter.requires_grad and _replicas.is_replicated(parameter)]


class TwoLevels:
    """The program's backend inside each group, and a strategy between the groups.

    Args:
        strategy: ``None`` chooses one after the first steps.
        monitoring: The library's options ``patience`` and ``timeout``.
    """

    def __init__(self, groups: Groups, strategy: Strategy | None, monitoring: Mapping[str, Any],
                 warn: Callable[[str], None]) -> None:
        self._groups, self._monitoring = groups, monitoring
        self._models = GroupedModels(groups, None, warn)
        self._rounds: weakref.WeakKeyDictionary[Optimizer, Rounds] = weakref.WeakKeyDictionary()
        self._loaded: weakref.WeakKeyDictionary[Optimizer, Mapping[str, Any]] = weakref.WeakKeyDictionary()
        self._stepping: Optimizer | None = None  # an optimizer may call another one
        self._steps, self._has_rounds = 0, False
        self._is_choosing = strategy is None and groups.count > 1
        self._timed: Optimizer | None = None
        self._computed: list[float] = []  # a clock without the waits for other groups, after each timed step
        self._use(strategy or Strategy({}))
        register_optimizer_step_pre_hook(self._before_step)
        register_optimizer_step_post_hook(self._after_step)
        self._count_skipped_steps()
        self._extend_state_dicts()
        atexit.register(default().world.leave)  # before the rounds end, which waits for the other groups

    def _use(self, strategy: Strategy) -> None:
        strategy.check(self._groups.peer_comm)
        self.strategy = strategy
        is_needed = self._groups.count > 1 and not strategy.every
        self._models.exchange = _peer_exchange.create(self._groups, strategy, self._monitoring) if is_needed else None

    def _say(self, message: str) -> None:
        if default().rank == 0:
            print(f"tally: {message}", file=sys.stderr, flush=True)

    def find_misuse(self) -> str | None:
        """Returns why the strategy has had no effect so far."""
        if not self._models.count:
            return "the program uses neither DistributedDataParallel nor FSDP2"
        if self._groups.count == 1 or self._has_rounds or self._models.exchanges:
            return None
        if self.strategy.every:
            return "no torch.optim.Optimizer has updated the model, so EACH GROUP TRAINS ALONE"
        return "the model has sent no gradient, as under no_sync() or with the python_reducer"

    # ---- the steps of an optimizer ----

    def _before_step(self, optimizer: Optimizer, *_: Any) -> None:
        if self._stepping is not None:
            return
        self._stepping = optimizer
        if not self.strategy.every or self._groups.count == 1:
            return
        rounds = self._rounds.get(optimizer)
        if rounds is not None and optimizer not in self._loaded and not rounds.is_complete:
            return
        parameters = _trained(optimizer)
        if rounds is not None and optimizer not in self._loaded and list(map(id, parameters)) == list(map(id, rounds.parameters)):
            return
        if rounds is not None:
            self._rounds.pop(optimizer).close()
        if parameters:
            self._start_rounds(optimizer, parameters)

    def _start_rounds(self, optimizer: Optimizer, parameters: list[torch.Tensor]) -> None:
        if type(optimizer).__name__ == "ZeroRedundancyOptimizer":
            raise TallyError("ZeroRedundancyOptimizer sends all weights between the groups in every step, so it cannot "
                             "take local steps; use FSDP2, or --strategy allreduce")
        saved = self._loaded.pop(optimizer, None)
        rounds = self._rounds[optimizer] = Rounds(parameters, self._groups, self.strategy, self._monitoring, saved)
        self._has_rounds = True
        if saved and not rounds.is_restored:
            self._say("the checkpoint does not have the state of every rank, so the groups start a new round from its weights")

    def _after_step(self, optimizer: Optimizer, *_: Any) -> None:
        if self._stepping is not optimizer:
            return
        self._stepping = None
        self._steps += 1
        if optimizer in self._rounds:
            self._rounds[optimizer].after_step()
        if self._is_choosing and self._models.exchanges and self._timed in (None, optimizer):
            self._time_step(optimizer)

    def _count_skipped_steps(self) -> None:
        """GradScaler skips a step only in the group whose gradient has overflowed, and the rounds must stay aligned."""
        scaler: Any = torch.amp.GradScaler
        original = scaler.step

        @functools.wraps(original)
        def step(own: Any, optimizer: Optimizer, *args: Any, **kwargs: Any) -> Any:
            earlier = self._steps
            result = original(own, optimizer, *args, **kwargs)
            if self._steps == earlier and self.strategy.every:
                self._before_step(optimizer)
                self._after_step(optimizer)
            return result

        scaler.step = step

    def _extend_state_dicts(self) -> None:
        """PyTorch ignores the further key, so a checkpoint also loads without Tally."""
        owner: Any = Optimizer
        save, load = owner.state_dict, owner.load_state_dict

        @functools.wraps(save)
        def state_dict(optimizer: Optimizer) -> Any:
            state = save(optimizer)
            if optimizer in self._loaded or optimizer in self._rounds:
                state[_STATE_KEY] = self._loaded[optimizer] if optimizer in self._loaded else self._rounds[optimizer].state_dict()
            return state

        @functools.wraps(load)
        def load_state_dict(optimizer: Optimizer, state_dict: Any) -> None:
            load(optimizer, state_dict)
            if self.strategy.every or self._is_choosing:
                self._loaded[optimizer] = state_dict.get(_STATE_KEY) or {}

        owner.state_dict, owner.load_state_dict = state_dict, load_state_dict

    # ---- auto ----

    def _time_step(self, optimizer: Optimizer) -> None:
        self._timed = optimizer
        if torch.cuda.is_initialized():  # type: ignore[no-untyped-call]
            torch.cuda.synchronize()
        self._computed.append(time.perf_counter() - self._models.waited)
        if len(self._computed) <= _TIMED_STEPS:
            return
        seconds = min(after - before for before, after in zip(self._computed, self._computed[1:]))
        choice = None
        if self._groups.position == 0:
            shapes = {str(i): p.shape for i, p in enumerate(_trained(optimizer)) if p.numel()}
            choice = recommend(shapes, self._groups.peer_comm, seconds, _ASSUMED_STEPS)
        flags, reason = default().broadcast_object(choice)
        self._say(f"--strategy auto chose: {flags}\ntally: because {reason}")
        self._is_choosing, self._timed = False, None
        self._loaded.clear()  # the steps so far have left that state behind
        self._use(Strategy.of_flags(flags))
