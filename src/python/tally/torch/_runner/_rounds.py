"""The rounds of DiLoCo or SparseLoCo between the runner's groups.

The library gets the weights only in the steps that send or merge the update of a round.  Its
trainer takes one step for each of those, without a gradient.  With overlap, its even steps send and its odd steps merge.
"""

from __future__ import annotations

import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from tally._comm import default
from tally.torch._consensus import compare
from tally.torch._rounds._rounds import Rounds
from tally.torch._rounds._weights import Peers
from tally.torch._runner._groups import Groups
from tally.torch._runner._last_common import LastCommon
from tally.torch._runner._replicas import Replica
from tally.torch._runner._strategy import Strategy
from tally.torch._torch_internals import attribute


def peers_of(groups: Groups) -> Peers:
    """Returns the ranks as rounds see them."""
    return Peers(default(), groups.peer_comm, groups.position, groups.share)


class GroupRounds(Rounds[Replica, Strategy]):
    """The methods that only read are local, and so are :meth:`lend_common` and :meth:`take_back`.

    Attributes:
        weights: Empty once this rank has freed their model.
        frozen: The keys of those that were frozen at the start.
        unmerged: The last steps, which the other groups lack in whole or in part.
        length: The steps of the run, or 0.
    """

    def __init__(self, replicas: Sequence[Replica], groups: Groups, strategy: Strategy, options: Mapping[str, Any],
                 refuse: Callable[[str], None], lends: bool) -> None:
        super().__init__(replicas, peers_of(groups), strategy, options, refuse)
        self._groups, self._common = groups, LastCommon()
        self._lends, self._has_common = lends, False  # the last round's weights, to a rank that saves alone
        self._has_new_shards = False  # since the last training pass, other than by a step
        self._sizes = [replica.parameter.shape for replica in replicas]
        self.unmerged = self.last_clock = self.length = 0
        self.frozen = {r.key for r in replicas if not r.parameter.requires_grad}
        self._holders = [weakref.ref(holder, self._release) for holder in {r.holder() for r in replicas} - {None}]
        for replica in replicas:
            replica.rounds = self

    def _release(self, _: object) -> None:
        if all(holder() is None for holder in self._holders):
            self.weights, self._mine, self._common = [], [], LastCommon()
            vars(self).pop("changes", None)

    def _shapes(self) -> Mapping[str, Sequence[int]]:
        return {str(i): replica.values.shape for i, replica in enumerate(self._mine)}

    def _trainer_options(self) -> Mapping[str, Any]:
        return self.strategy.trainer_options()

    def _awaits_merge(self) -> bool:
        return self.steps % self.strategy.every < self.strategy.overlap

    # ---- steps ----

    def start(self, steps: int) -> None:
        """Starts from the weights of the first group, so many steps into a round."""
        self._open()
        self._write()
        self.steps = steps
        if self.strategy.overlap and not self._awaits_merge():
            self._with_weights(self.flat.step)

    def after_step(self) -> bool:
        """Counts a step, and sends or merges a round if that is due.  Returns whether the groups have merged."""
        self._count_step()
        self.unmerged += 1
        may_end = self.taken == self.assumed and not self.strategy.is_streaming  # a flush costs many rounds
        if self.taken == self.length or may_end:
            self.merge()
            return True
        self.steps += 1
        phase, overlap = self.steps % self.strategy.every, self.strategy.overlap
        if phase in (0, overlap):
            self._with_weights(self.flat.step)
        if phase != overlap:
            return False
        self.unmerged *= self.strategy.is_streaming
        has_merged = self._apply_round(not self.strategy.is_streaming or self._is_agreement(self.steps - overlap))
        self._keep_common()
        return has_merged

    def is_intact(self) -> bool:
        """Returns whether the program has neither freed the parameters nor changed their shapes."""
        return [replica.parameter.shape for replica in self.weights] == self._sizes

    def has_new_edit(self) -> bool:
        """Returns whether the model has other weights than training has left, such as their moving average."""
        return self.is_intact() and self.changes.has_new_edit()

    def awaits_backward(self) -> bool:
        """Returns whether a merge would change weights that a backward pass needs."""
        return bool(self.unmerged) and any(replica.awaits_backward for replica in self.weights)

    # ---- one common model ----

    def _end_round(self) -> bool:
        is_needed = self.unmerged > 0
        if is_needed:
            self._with_weights(lambda: self.flat.merge(steps_before=self._awaits_merge()))
        self.steps = self.unmerged = 0
        return is_needed

    def merge(self) -> None:
        """Ends the round like the last one of ``tally train``: all groups get the same weights, with the work of all."""
        self.take_back(is_final=True)
        if self._merge():
            self._restart()
        self._keep_common()
        self._has_new_shards = True

    def _restart(self) -> None:
        super()._restart()
        self._has_common = False

    def _keep_common(self) -> None:
        if not self._lends:
            return
        self._common.collect(self.weights, self._common_values() if self._groups.position else {}, self._groups)
        self._has_common = True

    def lend_common(self) -> bool:
        """Gives the model the weights of the last round until :meth:`take_back`, and returns whether it could."""
        if not (self._has_common and self.unmerged and self.is_intact()):
            return False
        if any(self.changes.edited()) or self.has_new_edit():
            return False
        self._has_new_shards = True
        return self._common.lend(self.weights, self._common_values())

    def take_back(self, is_final: bool) -> None:
        """Gives the model this group's weights again."""
        self._common.take_back(is_final)

    def before_training(self) -> None:
        """Precedes a forward pass with gradients.  FSDP2 would use what it has gathered for a pass without them."""
        self.take_back(is_final=True)
        for unit in {r.holder() for r in self.weights if r.is_sharded} - {None} if self._has_new_shards else ():
            attribute(unit, "_to_sharded")()
        self._has_new_shards = False

    # ---- the end ----

    def _close_trainer(self) -> None:
        if self.flat.trainer and self.flat.trainer.handle:
            if self._awaits_merge() and self.steps:
                self.flat.step()
            if "out" in self._options or "trace" in self._options:
                self.flat.trainer.close()
            else:
                self.flat.trainer.free()

    def close(self) -> None:
        """Completes the messages in flight and the records.  The parameters stay as they are."""
        self._close_trainer()
        for replica in self.weights:
            replica.rounds = None
        self._holders = []

    # ---- checkpoints ----

    def _place(self) -> list[int]:
        groups = self._groups
        return [groups.position, groups.size, groups.count, self.strategy.every, self.strategy.overlap]

    def state_dict(self) -> dict[str, Any]:
        """Returns this rank's common weights, outer optimizer and error feedback."""
        return {**self.progress(), "place": self._place(), "state": self.flat.state(), "unmerged": self.unmerged}

    def restore(self, saved: Mapping[str, Any]) -> bool:
        """Starts from a result of :meth:`state_dict`, and returns whether that of every rank fits."""
        fits = saved.get("place") == self._place() and (saved["state"] is not None) == bool(self._mine)
        same, (any_unfit,) = compare(default(), "the first optimizer step", repr(saved.get("steps")).encode(), flags=[not fits])
        if any_unfit or not same:
            return False
        self.flat.load(saved["state"])
        if compare(default(), "the first optimizer step", flags=[bool(self._open())]).flags[0]:
            return False
        self._resume(saved)
        self.unmerged = saved.get("unmerged", saved["steps"])
        self._keep_common()
        return True
