"""Keeps the rounds of all trained parameters, whatever the program does with its optimizers, and merges them.

A merge on demand is skipped, with a message, if another rank trains on or is late by 10 s plus two rounds, if a backward
pass needs the weights, or if only some groups have edited them since the last step.  A call inside an optimizer step, or in
every step or every other, is skipped silently.
"""

from __future__ import annotations

import collections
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
from tally.torch._rounds._frozen import merge_frozen, watch_frozen
from tally.torch._rounds._length import FIRST_ASSUMPTION, framework_progress
from tally.torch._runner import _invariants, _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._merge_reports import MergeReports, say, warn
from tally.torch._runner._pauses import Pauses
from tally.torch._runner._replicas import Replica
from tally.torch._runner._rounds import GroupRounds, peers_of
from tally.torch._runner._strategy import Strategy

_NEW_ROUND = "the checkpoint does not have the state of every rank, so the groups start a new round from its weights"
_PENDING = "a pending backward pass needs them; if none follows, compute under torch.no_grad()"
_CHANGED = "the program has changed the weights since the last step, and on others it has not"
_MAX_IDLE_STEPS = 30  # for each set of rounds, before parameters without updates are merged


def _rounds_of(replicas: Iterable[Replica]) -> collections.Counter[GroupRounds]:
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
        self.pauses = Pauses(self._merge_possible, lambda key: not self.is_stepping and catch_up(key))
        self.loaded: weakref.WeakKeyDictionary[Optimizer, Mapping[str, Any]] = weakref.WeakKeyDictionary()
        self.has_loaded = self.is_stepping = False
        self._all: list[GroupRounds] = []
        self.clock = self._opened = self._late = self._lost = self._finished = 0

    # ---- steps ----

    def before_step(self, optimizer: Optimizer, replicas: list[Replica], strategy: Strategy, taken: int) -> None:
        """Gives rounds to the parameters of a step, which the optimizer has updated so many times.  Collective."""
        _invariants.check_no_graph_capture(self._checks)
        self._take_back(is_final=True)
        earlier = next(iter(_rounds_of(replicas)), None)
        states = [self.loaded.pop(o) for o in list(self.loaded) if o is optimizer or o.param_groups is optimizer.param_groups]
        saved = max(states, key=len, default=None)  # a wrapper leaves loading to the optimizer inside it
        if not self.is_stepping and self.pauses.before_step(min(r.key for r in replicas), self.has_loaded or saved is not None):
            if not compare(default(), "the first optimizer step", repr(saved.get("cohorts") if saved else 0).encode()).same:
                saved = {}  # as with more ranks than have saved
                say(_NEW_ROUND)
            self._close(_rounds_of(replicas) if saved else [])
        else:
            saved = None
        self.has_loaded, self.is_stepping = False, True
        self._close_outdated(replicas)
        if saved or not all(replica.rounds for replica in replicas):
            self._open_missing(optimizer, replicas, strategy, saved, earlier.taken if earlier else taken)
        for rounds in _rounds_of(replicas):
            rounds.optimizers.add(optimizer)
            rounds.before_step()

    def before_training(self) -> None:
        """Precedes a forward pass that records gradients."""
        for rounds in self._all:
            rounds.before_training()
        self.pauses.before_training()

    def after_step(self, replicas: list[Replica], began: int) -> None:
        """Advances their rounds, unless an inner optimizer has done so since the clock was ``began``.  Collective."""
        _replicas.after_update(replicas)
        if all(rounds.last_clock > began for rounds in _rounds_of(replicas)):
            for rounds in _rounds_of(replicas):
                rounds.changes.accept()
            return
        self.clock, self.is_stepping = self.clock + 1, False
        for replica in replicas:
            replica.is_exchanged = True
        for rounds in _rounds_of(replicas):
            if rounds.last_clock > began:
                continue
            rounds.last_clock = self.clock
            if rounds.after_step():
                self._merge_untrained([rounds])
        if idle := [r for r in self._all if r.unmerged and self.clock - r.last_clock == _MAX_IDLE_STEPS * len(self._all)]:
            self._merge_possible(idle)
        self.pauses.after_step([r.strategy.every for r in self._all if self.clock - r.last_clock <= len(self._all)])

    # ---- opening and closing ----

    def _close_outdated(self, replicas: list[Replica]) -> None:
        """Ends rounds of which a step updates only a part, since the outer optimizer would move the frozen rest."""
        for rounds, count in _rounds_of(replicas).items():
            # These keep a gradient, if only of zeros, so the optimizer may still change them: they get new rounds.
            frozen = {r for r in rounds.weights if not r.parameter.requires_grad and r.key not in rounds.frozen}
            if frozen or count < len(rounds.weights):
                rest = set(rounds.weights) - set(replicas) | frozen
                for part in rest, set(rounds.weights) - rest:
                    cohort = 1 + min((replica.key for replica in part), default=0)
                    for replica in part:
                        replica.cohort = cohort
                self._merge([rounds])
                self._close([rounds])

    def _open_missing(self, optimizer: Optimizer, replicas: list[Replica], strategy: Strategy, saved: Mapping[str, Any] | None,
                      taken: int) -> None:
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
                rounds = self._create(members, strategy)
                rounds.optimizers.add(optimizer)
                rounds.taken = taken
                rounds.adapt(self.length or length)
                rounds.start(phase)
                if state:
                    say(_NEW_ROUND)
            elif not (self.length or length):
                rounds.assumed = state.get("assumed", FIRST_ASSUMPTION if rounds.strategy.derived else 0)
            rounds.taken, rounds.length = taken, self.length or length
        watch_frozen(replica for replica in _replicas.everything() if not replica.rounds)

    def _create(self, replicas: list[Replica], strategy: Strategy) -> GroupRounds:
        self._opened += 1
        for replica in replicas:
            replica.cohort = 1 + replicas[0].key
            if replica.is_sparse:
                self._checks.advise("sparse", f"the sparse embedding {replica.name} can learn much more slowly under local steps, "
                                    "above all with SparseAdam or Adagrad: the update of a row that one group has looked up is "
                                    "divided by the number of groups, and compression delays it; --strategy allreduce sends "
                                    "only the rows in use")
        options = {**self._options, "timeout": self._groups.timeout}  # another group may validate for so long
        self._all.append(GroupRounds(replicas, self._groups, strategy, numbered(options, self._opened), self._checks.refuse,
                                     lends=self.merges_on_use))
        return self._all[-1]

    def _restore(self, replicas: list[Replica], strategy: Strategy, state: Mapping[str, Any]) -> GroupRounds | None:
        fits = Strategy(state.get("given", strategy.options)).resolved == strategy.resolved
        rounds = self._create(replicas, Strategy(strategy.options, state.get("derived") if fits else None))
        if rounds.restore(state):
            return rounds
        self._close([rounds])
        self._opened -= rounds.flat.trainer is None  # it has written no records
        return None

    def _close(self, chosen: Iterable[GroupRounds]) -> None:
        for rounds in chosen:
            rounds.close()
            self._all.remove(rounds)

    def close_freed(self) -> None:
        """Frees the rounds of the models that no rank has any more.  Collective."""
        freed = [rounds for rounds, exists in zip(self._all, _on_any_rank([bool(r.weights) for r in self._all])) if not exists]
        self._lost = max([self._lost, *(rounds.unmerged for rounds in freed)])
        self._close(freed)

    def before_wrapping(self, replicas: list[Replica]) -> None:
        """DDP is about to overwrite these parameters with those of the first group.  Collective."""
        self.pauses.before_collective(waits=True)
        self._merge_possible(list(_rounds_of(replicas)), is_last=True)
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

    def _take_back(self, is_final: bool = False) -> None:
        for rounds in self._all:
            rounds.take_back(is_final)

    def _merge(self, chosen: list[GroupRounds]) -> None:
        for rounds in chosen:
            rounds.merge()
        if chosen:
            self._merge_untrained(chosen)

    def _merge_untrained(self, merged: list[GroupRounds]) -> None:
        """Averages buffers, and the parameters without rounds that all ranks still have."""
        for buffers in dict.fromkeys(replica.buffers for rounds in merged for replica in rounds.weights):
            average_buffers(buffers(), self._groups.peer_comm)
        frozen = {replica.key: replica for replica in _replicas.everything() if not replica.rounds}
        peers = peers_of(self._groups)
        keys = peers.everyone.broadcast_object(sorted(frozen))
        is_missing = peers.on_any_rank([key not in frozen for key in keys]) if keys else []
        if common := [frozen[key] for key, missing in zip(keys, is_missing) if not missing]:
            merge_frozen(common, peers)

    def _editors(self, rounds: GroupRounds) -> list[bool]:
        """Returns the ranks whose model this rank knows to be edited since the last step.  A shard stands for its group."""
        is_sharded = any(replica.is_sharded for replica in rounds.weights)
        ranks = self._groups.members[self._groups.index] if is_sharded else [default().rank]
        is_edited = rounds.has_new_edit()
        return [is_edited and rank in ranks for rank in range(default().size)]

    def _merge_possible(self, among: list[GroupRounds] | None = None, is_last: bool = False) -> bool:
        """Merges what every rank can, and returns whether that includes edited weights."""
        holders = list(_replicas.held)  # no model is freed meanwhile
        self._take_back()
        chosen, has_edits = [], False
        for rounds in list(self._all if among is None else among):
            is_unable = not (dist.is_initialized() and rounds.is_intact()) or rounds.awaits_backward() and not is_last
            is_refused, *editors = _on_any_rank([is_unable, *self._editors(rounds)])
            if not is_refused and (all(editors) or not any(editors) and (rounds.steps or rounds.unmerged)):
                chosen.append(rounds)
                has_edits |= all(editors)
        self._merge(chosen)
        del holders
        return has_edits

    def _unmerged(self) -> int:
        return max((rounds.unmerged for rounds in self._all), default=0)

    def before_use(self, is_pass: bool = False) -> None:
        """This rank saves, evaluates, or begins a pass without gradients.  The merge comes first, or the user is told why not."""
        self._late = 0
        if not self.merges_on_use or self.is_stepping or not (self.pauses.is_open and self.pauses.may_wait()):
            return
        self._take_back()
        due = [rounds for rounds in self._all if rounds.weights and (rounds.steps or rounds.unmerged or rounds.has_new_edit())]
        if not due:
            return
        cost = sum(rounds.strategy.merge_cost for rounds in due if rounds.unmerged)
        reason, rank = None, 0
        if any(rounds.awaits_backward() for rounds in due):
            reason = None if is_pass else _PENDING  # activation checkpointing runs such passes during training
        elif self.pauses.request():
            reason, rank = f"on some rank, {_CHANGED}, or {_PENDING}", self.pauses.requester
        else:
            rank = self.pauses.requester
            reason = (f"rank {rank} evaluates or saves while other ranks go on; a barrier of all ranks after that code lets "
                      "them merge first")
            if any([rounds.lend_common() for rounds in due]):
                reason = f"they are those of the last round, since {reason}"
        if not any(rounds.weights and rounds.unmerged for rounds in due):
            self._reports.merged(self.clock, cost, rank)
        elif reason:
            self._reports.skipped(self.clock, reason, rank)

    def finish(self) -> None:
        """Ends the last round once all ranks are here.  Collective, if there were local steps since the last call."""
        if self.clock > self._finished:
            self.pauses.before_collective(waits=True)
            self.pauses.is_open, self._late, self._finished = False, self._unmerged(), self.clock
            self._merge_possible(is_last=True)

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
        self._close(self._all[::-1])
