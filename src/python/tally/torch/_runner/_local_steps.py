"""Keeps the rounds of all trained parameters, whatever the program does with its optimizers, and merges them.

A merge on demand is skipped, with a message, if another rank trains on or is late by 10 s plus two rounds, if a backward
pass needs the weights, or if the program has changed them since the last step.  A call inside an optimizer step, or in
every step or every other, is skipped silently.
"""

from __future__ import annotations

import collections
import sys
import traceback
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import torch.distributed as dist
from torch.optim import Optimizer

from tally._comm import default
from tally.torch._backend._process_group import start_maximum
from tally.torch._consensus import compare
from tally.torch._flat import average_buffers
from tally.torch._method import numbered
from tally.torch._runner import _invariants, _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._merge_reports import MergeReports, say, warn
from tally.torch._runner._pauses import Pauses
from tally.torch._runner._replicas import Replica
from tally.torch._runner._rounds import Rounds
from tally.torch._runner._strategy import Strategy

_NEW_ROUND = "the checkpoint does not have the state of every rank, so the groups start a new round from its weights"
_PENDING = "a pending backward pass needs them; if none follows, compute under torch.no_grad()"
_CHANGED = "the program has changed the weights since the last step, as by clipping them or by loading their moving average"
# A run of unknown length may be short.  A model whose messages stay below about 60 kB begins with the density for that.
_SHORT_STEPS, _SMALL_WEIGHTS = 150, 1 << 20
_MAX_IDLE_STEPS = 30  # for each set of rounds, before parameters without updates are merged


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


def _rounds_of(replicas: Iterable[Replica]) -> collections.Counter[Rounds]:
    return collections.Counter(replica.rounds for replica in replicas if replica.rounds)


def _on_any_rank(flags: Sequence[bool]) -> list[int]:
    return start_maximum(default().world.everyone, flags).result()[0].tolist() if flags else []


class LocalSteps:
    """A strategy with rounds.  Garbage is collected at another time on each rank, so they agree on what exists.

    Attributes:
        length: The steps of a run, or 0.
        loaded: The saved states of rounds, until the next step of the optimizer that has loaded them.
        has_loaded: Whether a model or an optimizer has loaded a state since the last step.
        clock: The steps of all optimizers.
    """

    def __init__(self, groups: Groups, checks: _invariants.Checks, options: Mapping[str, Any], length: int, merges_on_use: bool,
                 catch_up: Callable[[int], bool]) -> None:
        self._groups, self._options, self.length, self.merges_on_use = groups, options, length, merges_on_use
        self._checks, self._reports = checks, MergeReports()
        self.pauses = Pauses(self._merge_unchanged, lambda key: not self.is_stepping and catch_up(key))
        self.loaded: weakref.WeakKeyDictionary[Optimizer, Mapping[str, Any]] = weakref.WeakKeyDictionary()
        self.has_loaded = self.is_stepping = False
        self._all: list[Rounds] = []
        self.clock = self._opened = self._late = self._lost = self._finished = 0

    # ---- steps ----

    def before_step(self, optimizer: Optimizer, replicas: list[Replica], strategy: Strategy, taken: int) -> None:
        """Gives rounds to the parameters of a step, which the optimizer has updated so many times.  Collective."""
        _invariants.check_no_graph_capture(self._checks)
        earlier = next(iter(_rounds_of(replicas)), None)
        states = [self.loaded.pop(o) for o in list(self.loaded) if o is optimizer or o.param_groups is optimizer.param_groups]
        saved = max(states, key=len, default=None)  # a wrapper leaves loading to the optimizer inside it
        if not self.is_stepping and self.pauses.before_step(min(r.key for r in replicas), self.has_loaded or saved is not None):
            if not compare(default(), "the first optimizer step", repr(saved.get("cohorts") if saved else 0).encode()).same:
                saved = {}  # as with more ranks than have saved
                say(_NEW_ROUND)
            self._close(_rounds_of(replicas) if saved else [])
            self._close_replaced()
        else:
            saved = None
        self.has_loaded, self.is_stepping = False, True
        self._close_outdated(replicas)
        if saved or not all(replica.rounds for replica in replicas):
            self._open_missing(replicas, strategy, saved, earlier.taken if earlier else taken)
        for rounds in _rounds_of(replicas):
            rounds.optimizers.add(optimizer)

    def after_step(self, replicas: list[Replica], began: int) -> None:
        """Advances their rounds, unless an inner optimizer has done so since the clock was ``began``.  Collective."""
        _replicas.after_update(replicas)
        if all(rounds.last_clock > began for rounds in _rounds_of(replicas)):
            for rounds in _rounds_of(replicas):
                rounds.check.latest = _invariants.sample(rounds.replicas)
            return
        self.clock, self.is_stepping = self.clock + 1, False
        for replica in replicas:
            replica.is_exchanged = True
        for rounds in _rounds_of(replicas):
            if rounds.last_clock > began:
                continue
            rounds.last_clock = self.clock
            rounds.check.after_step(rounds.replicas, self._checks)
            rounds.after_step()
            if rounds.taken == rounds.length:
                self._merge([rounds])
        if idle := [r for r in self._all if r.unmerged and self.clock - r.last_clock == _MAX_IDLE_STEPS * len(self._all)]:
            self._merge_unchanged(idle)
        self.pauses.after_step([r.strategy.every for r in self._all if self.clock - r.last_clock <= len(self._all)])

    # ---- opening and closing ----

    def _close_outdated(self, replicas: list[Replica]) -> None:
        """Ends rounds of which a step updates only a part, since the outer optimizer would move the frozen rest, and
        those that have assumed a shorter run."""
        for rounds, count in _rounds_of(replicas).items():
            is_too_dense = not rounds.length and rounds.taken >= _SHORT_STEPS and "codec.k" in rounds.strategy.derived
            # These keep a gradient, if only of zeros, so the optimizer may still change them: they get new rounds.
            frozen = {r for r in rounds.replicas if not r.parameter.requires_grad and r.key not in rounds.frozen}
            if is_too_dense or frozen or count < len(rounds.replicas):
                rest = set(rounds.replicas) - set(replicas) | frozen
                for part in rest, set(rounds.replicas) - rest:
                    cohort = 1 + min((replica.key for replica in part), default=0)
                    for replica in part:
                        replica.cohort = cohort
                self._merge([rounds])
                self._close([rounds])

    def _open_missing(self, replicas: list[Replica], strategy: Strategy, saved: Mapping[str, Any] | None, taken: int) -> None:
        self.close_freed()
        if not compare(default(), "the first optimizer step", repr([replica.key for replica in replicas]).encode()).same:
            replicas = sorted(replicas, key=lambda replica: replica.key)  # the optimizer has them from a set
        states: list[Mapping[str, Any]] = [saved, *saved.get("later", [])] if saved else []
        labels = saved.get("cohorts", [0] * len(replicas)) if saved else []
        cohorts: dict[int, list[Replica]] = {}
        for replica, label in zip(replicas, labels if len(labels) == len(replicas) else [r.cohort for r in replicas]):
            if not replica.rounds:
                cohorts.setdefault(label, []).append(replica)
        phase = next((rounds.steps for rounds in _rounds_of(replicas)), 0)
        done, length = framework_progress()
        for members in cohorts.values():
            state = states.pop(0) if states else {}
            taken = done if length else state.get("taken", state.get("steps", taken))
            rounds = self._restore(members, strategy, state) if state else None
            if rounds is None:
                is_small = sum(replica.parameter.numel() for replica in members) <= _SMALL_WEIGHTS
                assumed = _SHORT_STEPS if strategy.is_streaming and is_small and taken < _SHORT_STEPS else 0
                rounds = self._create(members, strategy.for_run(self.length or length or assumed))
                rounds.start(phase)
                if state:
                    say(_NEW_ROUND)
            rounds.taken, rounds.length = taken, self.length or length

    def _create(self, replicas: list[Replica], strategy: Strategy) -> Rounds:
        self._opened += 1
        for replica in replicas:
            replica.cohort = 1 + replicas[0].key
            if replica.is_sparse:
                self._checks.advise("sparse", f"the sparse embedding {replica.name} can learn much more slowly under local steps, "
                                    "above all with SparseAdam or Adagrad: the update of a row that one group has looked up is "
                                    "divided by the number of groups, and compression delays it; --strategy allreduce sends "
                                    "only the rows in use")
        options = {**self._options, "timeout": self._groups.timeout}  # another group may validate for so long
        self._all.append(Rounds(replicas, self._groups, strategy, numbered(options, self._opened)))
        return self._all[-1]

    def _restore(self, replicas: list[Replica], strategy: Strategy, state: Mapping[str, Any]) -> Rounds | None:
        fits = Strategy(state.get("given", strategy.options)).resolved == strategy.resolved
        rounds = self._create(replicas, Strategy(strategy.options, state.get("derived") if fits else None))
        if rounds.restore(state):
            return rounds
        self._close([rounds])
        self._opened -= rounds.flat.trainer is None  # it has written no records
        return None

    def _close(self, chosen: Iterable[Rounds]) -> None:
        for rounds in chosen:
            rounds.close()
            self._all.remove(rounds)

    def close_freed(self) -> None:
        """Frees the rounds of the models that no rank has any more.  Collective."""
        freed = [rounds for rounds, exists in zip(self._all, _on_any_rank([bool(r.replicas) for r in self._all])) if not exists]
        self._lost = max([self._lost, *(rounds.unmerged for rounds in freed)])
        self._close(freed)

    def _close_replaced(self) -> None:
        """Weights that all groups have loaded are a new start, not an update for the outer optimizer."""
        for rounds in list(self._all):
            replicas = rounds.replicas
            weights = _invariants.sample(replicas).cpu().numpy().tobytes() if replicas else b""
            differs, is_new = _on_any_rank([not compare(self._groups.peer_comm, "loading", weights).same, not rounds.is_unchanged()])
            self._close([rounds] if is_new and not differs else [])

    def before_wrapping(self, replicas: list[Replica]) -> None:
        """DDP is about to overwrite these parameters with those of the first group.  Collective."""
        self.pauses.before_collective(waits=True)
        self._merge_unchanged(list(_rounds_of(replicas)), is_last=True)
        self._close(_rounds_of(replicas))
        self.close_freed()

    def state_dict(self, optimizer: Optimizer, replicas: list[Replica]) -> Mapping[str, Any]:
        """Returns the state of the rounds of an optimizer's parameters."""
        states = [{**rounds.state_dict(), "given": rounds.strategy.options} for rounds in _rounds_of(replicas)]
        if optimizer in self.loaded or not states:
            return self.loaded.get(optimizer, {})
        return {**states[0], "later": states[1:], "cohorts": [replica.cohort for replica in replicas]}

    def load_state_dict(self, optimizer: Optimizer, state: Mapping[str, Any]) -> None:
        """Keeps a result of :meth:`state_dict` for the optimizer's next step."""
        self.loaded[optimizer] = state

    # ---- one common model ----

    def _merge(self, chosen: list[Rounds]) -> None:
        for rounds in chosen:
            rounds.merge()
        for buffers in dict.fromkeys(replica.buffers for rounds in chosen for replica in rounds.replicas):
            average_buffers(buffers(), self._groups.peer_comm)

    def _merge_unchanged(self, among: list[Rounds] | None = None, is_last: bool = False) -> None:
        holders = list(_replicas.held)  # no model is freed meanwhile
        chosen = [rounds for rounds in (self._all if among is None else among) if rounds.steps or rounds.unmerged]
        refused = _on_any_rank([not (dist.is_initialized() and r.is_unchanged()) or r.awaits_backward() and not is_last for r in chosen])
        self._merge([rounds for rounds, is_refused in zip(chosen, refused) if not is_refused])
        del holders

    def _unmerged(self) -> int:
        return max((rounds.unmerged for rounds in self._all), default=0)

    def before_use(self, is_pass: bool = False) -> None:
        """This rank saves, evaluates, or begins a pass without gradients.  The merge comes first, or the user is told why not."""
        self._late = 0
        if not self.merges_on_use or self.is_stepping or not (self.pauses.is_open and self.pauses.may_wait()):
            return
        due = [rounds for rounds in self._all if rounds.replicas and (rounds.steps or rounds.unmerged)]
        cost = sum(rounds.strategy.merge_cost for rounds in due if rounds.unmerged)
        reason, rank = None, 0
        if any(rounds.awaits_backward() for rounds in due):
            reason = None if is_pass else _PENDING  # activation checkpointing runs such passes during training
        elif not any(rounds.is_unchanged() for rounds in due):
            reason = _CHANGED
        elif self.pauses.request():
            reason, rank = f"on some rank, {_CHANGED}, or {_PENDING}", self.pauses.requester
        else:
            rank = self.pauses.requester
            reason = (f"rank {rank} evaluates or saves while other ranks go on; a barrier of all ranks after that code lets "
                      "them merge first")
        if not any(rounds.replicas and rounds.unmerged for rounds in due):
            self._reports.merged(self.clock, cost, rank)
        elif reason:
            self._reports.skipped(self.clock, reason, rank)

    def finish(self) -> None:
        """Ends the last round once all ranks are here.  Collective, if there were local steps since the last call."""
        if self.clock > self._finished:
            self.pauses.before_collective(waits=True)
            self.pauses.is_open, self._late, self._finished = False, self._unmerged(), self.clock
            self._merge_unchanged(is_last=True)

    def close(self) -> None:
        """Says what the program has not seen, and completes the records.  Collective."""
        self.finish()
        advice = "; with --steps N, the last of N steps merges the groups"
        if lost := max(self._lost, self._unmerged()):
            warn(f"the last {lost} steps of a model were never fully merged, because the program has changed or freed its "
                 f"weights first{advice}")
        elif self._late:
            warn(f"the last {self._late} steps were fully merged only when the program ended, so weights that it has used "
                 f"before lack work of the other groups{advice}")
        for rounds in self._all[-1:]:
            if not rounds.length and rounds.strategy.for_run(rounds.taken).resolved != rounds.strategy.resolved:
                say(f"with --steps {rounds.taken} the rounds would be adapted to this short run")
        self._close(self._all[::-1])
