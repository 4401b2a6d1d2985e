"""The runner's ``--strategy``: follows the steps of the program's optimizers with a strategy between groups."""

from __future__ import annotations

import argparse
import atexit
import contextlib
import sys
import time
import weakref
from collections.abc import Mapping
from typing import Any

import torch
import torch.distributed as dist
from torch.optim import Optimizer
from torch.optim.optimizer import register_optimizer_step_post_hook, register_optimizer_step_pre_hook  # type: ignore[attr-defined]

from tally._comm import default, is_open
from tally._dist_optimizer import recommend
from tally._library import TallyError
from tally.torch._backend._pending import pending
from tally.torch._method import unrecorded
from tally.torch._rounds._length import framework_progress
from tally.torch._runner import _checkpoints, _replicas
from tally.torch._runner._costs import Costs
from tally.torch._runner._grouped_ddp import GroupedDDP
from tally.torch._runner._grouped_fsdp import GroupedFSDP
from tally.torch._runner._grouped_models import GroupedModels
from tally.torch._runner._groups import Groups
from tally.torch._runner._invariants import Checks
from tally.torch._runner._local_steps import LocalSteps
from tally.torch._runner._merge_reports import say
from tally.torch._runner._peer_exchange import PeerExchange
from tally.torch._runner._rounds import peers_of
from tally.torch._runner._strategy import Strategy
from tally.torch._segment import watch_program
from tally.torch._torch_internals import check_for_groups, patch, patch_private

_TIMED_STEPS = 3  # that auto takes with all-reduce, after the first
_ASSUMED_STEPS = 2000  # for auto, if the length of the run is unknown
_ZERO = "ZeroRedundancyOptimizer"


def _trained(optimizer: Optimizer) -> list[_replicas.Replica]:
    replicas = _replicas.find(parameter for group in optimizer.param_groups for parameter in group["params"])
    return [replica for replica in dict.fromkeys(replicas) if replica.is_trained]


class TwoLevels:
    """The program's backend inside each group, and a strategy between the groups.

    Args:
        strategy: ``None`` chooses one after the first steps.
        monitoring: The library's options for stalls, the run folder and the trace.
    """

    def __init__(self, groups: Groups, strategy: Strategy | None, flags: argparse.Namespace, monitoring: Mapping[str, Any],
                 checks: Checks) -> None:
        check_for_groups()
        if groups.position > 0:  # the first rank of each group keeps the records
            monitoring = unrecorded(monitoring)
        self._groups, self._monitoring = groups, monitoring
        self._local = LocalSteps(groups, checks, monitoring, flags.steps, flags.merge != "end", self._catch_up)
        self._models = GroupedModels(groups, self._local, checks)
        self._began: weakref.WeakKeyDictionary[Optimizer, int] = weakref.WeakKeyDictionary()  # its last step, at this clock
        self._stepping: weakref.WeakKeyDictionary[Optimizer, list[_replicas.Replica]] = weakref.WeakKeyDictionary()
        self._taken: weakref.WeakKeyDictionary[Optimizer, int] = weakref.WeakKeyDictionary()
        self._steps, self._is_initializing = 0, False
        self._is_choosing = strategy is None and groups.count > 1
        self._timed: Optimizer | None = None
        self._computed: list[float] = []  # a clock without the waits for other groups, after each timed step
        self._use(strategy or Strategy({}))
        GroupedDDP(self._models)
        GroupedFSDP(self._models)
        _checkpoints.extend(self._models, _trained)
        register_optimizer_step_pre_hook(torch.compiler.disable(self._before_step))
        register_optimizer_step_post_hook(torch.compiler.disable(self._after_step))
        if self._is_choosing:  # its trials run in a step hook, where no other may be registered
            watch_program()
        patch(torch.amp.GradScaler, "step", self._step_scaled)
        patch_private("initialize_optimizer_state", self._initialize_state)
        patch(dist.distributed_c10d, "destroy_process_group", self._destroy, dist)
        pending().before_collective = self._local.pauses.before_collective
        atexit.register(default().world.leave)  # before the rounds end, which waits for the other groups

    def _use(self, strategy: Strategy) -> None:
        strategy.check(self._groups.peer_comm)
        self.strategy = strategy
        self._models.is_exact = strategy.exact and not strategy.every
        self._models.is_timing = self._is_choosing
        if self._models.exchange is not None:
            self._models.exchange.close()
        monitoring = unrecorded(self._monitoring) if self._is_choosing else self._monitoring
        is_needed = self._groups.count > 1 and not strategy.every
        self._models.exchange = PeerExchange(self._groups, strategy, monitoring) if is_needed else None

    def find_misuse(self) -> str | None:
        """Returns why the strategy has had no effect so far."""
        if self._models.has_plain:
            return None
        if not self._models.count:
            return "the program uses neither DistributedDataParallel nor FSDP2"
        if self._groups.count == 1 or self._local.clock or self._local.is_stepping or self._models.exchanges:
            return None
        if self.strategy.every:
            return "no torch.optim.Optimizer has updated the model, so EACH GROUP TRAINS ALONE"
        return "the model has sent no gradient, as under no_sync()"

    # ---- the steps of an optimizer ----

    def _is_counted(self) -> bool:
        return self._groups.count > 1 and dist.is_initialized() and not self._is_initializing

    def _before_step(self, optimizer: Optimizer, *_: Any) -> None:
        if not self._is_counted() or not self.strategy.every:
            return
        if type(optimizer).__name__ == _ZERO:
            raise TallyError(f"{_ZERO} sends all weights between the groups in every step, so it cannot take local steps; "
                             "use FSDP2, or --strategy allreduce")
        if optimizer not in self._began and self._local.pauses.passes:
            trainable = [p for group in optimizer.param_groups for p in group["params"] if p.requires_grad or p.grad is not None]
            _replicas.adopt_masters([p for p in trainable if not _replicas.find([p])], _trained(optimizer))
        self._began[optimizer] = self._local.clock
        replicas = self._stepping[optimizer] = _trained(optimizer)
        if replicas:
            _replicas.broadcast_buffers(replicas if self._groups.size > 1 else ())
            self._local.before_step(optimizer, replicas, self.strategy, self._taken.get(optimizer, 0))

    def _after_step(self, optimizer: Optimizer, *_: Any) -> None:
        if not self._is_counted():
            return
        trained = _trained(optimizer)
        announced = self._stepping.pop(optimizer, trained)  # a closure may freeze and unfreeze
        if not (replicas := list(dict.fromkeys(announced + trained))):
            return
        if len(replicas) > len(announced):
            self._local.before_step(optimizer, replicas, self.strategy, self._taken.get(optimizer, 0))
        for replica in replicas:
            replica.was_trainable = False
        self._steps += 1
        self._taken[optimizer] = self._taken.get(optimizer, 0) + 1
        if self.strategy.every:
            return self._local.after_step(replicas, self._began.get(optimizer, self._local.clock))
        if self._is_choosing and self._models.exchanges and not self._models.has_plain and self._timed in (None, optimizer):
            self._time_step(optimizer)

    def _step_scaled(self, original: Any, scaler: Any, optimizer: Optimizer, *args: Any, **kwargs: Any) -> Any:
        """GradScaler skips a step only in the group whose gradient has overflowed, and the rounds must stay aligned."""
        earlier = self._steps
        result = original(scaler, optimizer, *args, **kwargs)
        if self._steps == earlier and self.strategy.every:
            self._before_step(optimizer)
            self._after_step(optimizer)
        return result

    def _catch_up(self, key: int) -> bool:
        """Counts a step that only other groups have taken."""
        optimizer = next((o for o in list(self._taken) if min((r.key for r in _trained(o)), default=None) == key), None)
        if optimizer is None or not self._is_counted():
            return False
        self._models.checks.advise("behind", "another group has taken more optimizer steps, so this one counts empty steps",
                                   self._groups.members[self._groups.index][0])
        self._before_step(optimizer)
        self._after_step(optimizer)
        return True

    def _initialize_state(self, original: Any, optimizer: Optimizer) -> None:
        """A distributed checkpoint creates an optimizer's state by a step that changes no weight."""
        self._is_initializing = True
        try:
            original(optimizer)
        finally:
            self._is_initializing = False

    # ---- the end ----

    def _destroy(self, original: Any, group: Any = None) -> None:
        error = sys.exc_info()[1]
        is_failing = error.code if isinstance(error, SystemExit) else error is not None
        if group in (None, dist.group.WORLD) and not is_failing:
            self._local.finish()
        original(group)

    def finish(self) -> None:
        """Follows a program that has ended without an error.  Collective."""
        if is_open():
            self._local.close()

    # ---- auto ----

    def _recommend(self, replicas: list[_replicas.Replica], seconds: float, length: int) -> tuple[str, str]:
        """The link carries the messages of a whole group, but each of its ranks compresses only its own part."""
        peers = peers_of(self._groups)
        own = [replica.values for replica in replicas if peers.exchanges(replica)] or [replicas[0].parameter]
        shapes = {str(i): replica.parameter.shape for i, replica in enumerate(replicas)}
        with contextlib.closing(peers.comm.split(peers.comm.rank)) as alone:
            costs = Costs(own, alone)
            return recommend(shapes, peers.comm, seconds, length, costs.of_gpu(), costs.of_method)

    def _time_step(self, optimizer: Optimizer) -> None:
        self._timed = optimizer
        if torch.cuda.is_initialized():  # type: ignore[no-untyped-call]
            torch.cuda.synchronize()
        self._computed.append(time.perf_counter() - self._models.waited)
        if len(self._computed) <= _TIMED_STEPS:
            return
        _replicas.broadcast_buffers(_trained(optimizer))
        seconds = min(after - before for before, after in zip(self._computed, self._computed[1:]))
        choice, length = None, self._local.length or framework_progress()[1] or _ASSUMED_STEPS
        if _ZERO in (type(o).__name__ for o in self._taken) or any(r.values.dtype == torch.float64 for r in _trained(optimizer)):
            choice = "--strategy allreduce", f"local steps take neither {_ZERO} nor float64"
        elif self._groups.position == 0:
            choice = self._recommend([r for r in _trained(optimizer) if r.parameter.numel()], seconds, length)
        flags, reason = default().broadcast_object(choice)
        say(f"--strategy auto chose: {flags}\ntally: because {reason}")
        self._is_choosing, self._timed = False, None
        self._use(Strategy.of_flags(flags))
