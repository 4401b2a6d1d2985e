"""The rounds of parameters that are updated together.  The library's trainer computes them, as in ``tally train``.

A round carries only what training has changed.  A tensor that the program has edited takes no result of a round.  When
the ranks next agree, it gets the plain mean of the groups, and the trainer starts again, without the outer momentum and
the error feedback that belong to the earlier weights.
"""

from __future__ import annotations

import abc
import itertools
import math
import weakref
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Generic, TypeVar

import numpy as np
from torch import Tensor
from torch.optim import Optimizer

from tally.torch._flat import FlatWeights, check_precision, common_device
from tally.torch._method import Method, numbered
from tally.torch._rounds._changes import Changes
from tally.torch._rounds._length import FirstEpoch, assume_length, first_epoch, shown_steps
from tally.torch._rounds._masks import agree_on_masks, copy_first_zeros
from tally.torch._rounds._weights import Peers, Weight, moving_copies

_AGREEMENT_STEPS = 30  # at least, between two agreements on edits if rounds do not wait for all ranks
W = TypeVar("W", bound=Weight)
M = TypeVar("M", bound=Method)


class Rounds(abc.ABC, Generic[W, M]):
    """A subclass decides which steps the trainer sees.  The public methods are collective, except :meth:`progress`.

    Args:
        options: Those of the trainer that do not belong to the strategy.
        refuse: Ends the job with a message.

    Attributes:
        optimizers: Those that have updated the weights.
        steps: Since the trainer's start or the last merge.
        taken: The steps of the run, including those before a checkpoint.
        assumed: The length of the run to which the strategy is adapted, until it is reached; 0: the strategy stays.
    """

    changes: Changes

    def __init__(self, weights: Sequence[W], peers: Peers, strategy: M, options: Mapping[str, Any],
                 refuse: Callable[[str], None]) -> None:
        check_precision({weight.values: weight.name for weight in weights})
        self.weights, self._peers, self.strategy, self._options, self._refuse = list(weights), peers, strategy, options, refuse
        self._mine = [weight for weight in weights if peers.exchanges(weight)]
        self.optimizers: weakref.WeakSet[Optimizer] = weakref.WeakSet()
        self.steps = self.taken = self.assumed = self._restarts = 0
        self._has_mask = [False] * len(weights)
        self._epoch = FirstEpoch()
        self.flat = self._new_flat()

    @abc.abstractmethod
    def _shapes(self) -> Mapping[str, Sequence[int]]:
        """Returns the tensors that the trainer has on this rank."""

    @abc.abstractmethod
    def _trainer_options(self) -> Mapping[str, Any]:
        """Returns those of the strategy."""

    @abc.abstractmethod
    def _end_round(self) -> bool:
        """Gives ``flat`` the same weights in all groups, with the work of all.  Returns whether that was needed."""

    @abc.abstractmethod
    def _close_trainer(self) -> None:
        """Completes the messages in flight and the records."""

    # ---- between the parameters and the trainer ----

    def _new_flat(self) -> FlatWeights:
        options = {**self._trainer_options(), **numbered(self._options, 1 + self._restarts, "restart-")}
        return FlatWeights(self._shapes(), self._peers.comm, options, common_device(weight.values for weight in self._mine))

    def _read(self) -> None:
        for weight, part in zip(self._mine, self.flat.parts):
            values = weight.values
            part.view(values.shape).copy_(values)

    def _with_weights(self, action: Callable[[], Any]) -> Any:
        self._read()
        return action() if self._mine else None

    def _with_first_mask(self, parts: Sequence[Tensor]) -> dict[W, Tensor]:
        """Returns the trainer's values for each weight that this rank exchanges.  The first group keeps its pruned ones."""
        values = {weight: part.view(weight.values.shape) for weight, part in zip(self._mine, parts)}
        if self._peers.comm.rank == 0 and any(self._has_mask):
            for weight, has_mask, holds in zip(self.weights, self._has_mask, self.changes.masked()):
                if has_mask and holds and weight in values:
                    values[weight] = values[weight].masked_fill((weight.values == 0).to(values[weight].device), 0)
        return values

    def _common_values(self) -> dict[W, Tensor]:
        """Returns those that this rank exchanges, as all groups have them since the last round."""
        return self._with_first_mask(self.flat.common() if self._mine else ())

    def _write(self, skipped: Sequence[bool] = (), averaged: Sequence[bool] | None = None) -> None:
        """Gives the weights the trainer's values.  A merge also passes the weights that get the groups' plain mean."""
        unwritten = set(itertools.compress(self.weights, skipped))
        with moving_copies(self.optimizers, [weight.updated for weight in self.weights]):
            for weight, values in self._with_first_mask(self.flat.parts).items():
                if weight not in unwritten:
                    weight.values.copy_(values)
            if averaged is not None:
                for weight in filter(self._peers.exchanges, itertools.compress(self.weights, self._has_mask)):
                    copy_first_zeros(weight.values, self._peers.comm)
                self._peers.average(list(itertools.compress(self.weights, averaged)))
            self._peers.distribute(self.weights)
        self.changes.after_round()

    # ---- the start ----

    def adapt(self, length: int) -> None:
        """Adapts the strategy to a run of so many steps; 0: unknown.  Precedes the trainer's start."""
        self.strategy, self.assumed = self._adapted(length)
        self.flat = self._new_flat()

    def _adapted(self, length: int) -> tuple[M, int]:
        """A user who names the length of a round has decided what the link can carry."""
        options, assumed = self.strategy.options, 0
        names_rounds = any(name.replace("__", ".") in ("mix", "mix.every") for name in options)
        if not length and "strategy" in options and not names_rounds:
            self._epoch = self._epoch if self.taken else first_epoch()
            shown = shown_steps(self.optimizers, self._epoch, self.taken, self._peers.everyone.size)
            (shortest,) = self._peers.everyone.all_reduce(np.array([shown], np.int64), "min")
            assumed = assume_length(self.taken, int(shortest))
        derived = self.strategy.derive(length or assumed)
        return type(self.strategy)(options, derived), assumed if derived else 0

    def _open(self) -> str | None:
        """Starts the trainer, and returns why a loaded state does not fit."""
        self.changes = Changes(self.weights, self._refuse)
        mismatch: str | None = self._with_weights(self.flat.open)
        return mismatch

    def _restart(self) -> None:
        """Follows :meth:`_merge`."""
        self._close_trainer()
        self._restarts, self.steps = self._restarts + 1, 0
        had_room, self.flat = self.flat.has_room, self._new_flat()
        self.flat.has_room = had_room
        self._with_weights(self.flat.open)

    # ---- steps ----

    def before_step(self) -> None:
        """Looks for edits, and lengthens the rounds of a run that is longer than assumed."""
        self.changes.observe()
        if 0 < self.assumed <= self.taken:
            strategy, self.assumed = self._adapted(0)
            if strategy.derived != self.strategy.derived:
                self._merge()
                self.strategy = strategy
                self._restart()

    def _count_step(self) -> None:
        self.taken += 1
        self.changes.after_step()

    def _is_agreement(self, step: int) -> bool:
        every = int(self.strategy.resolved.get("mix.every", 1))
        return step > 0 and step % (every * math.ceil(_AGREEMENT_STEPS / every)) == 0

    def _apply_round(self, agrees: bool) -> bool:
        """Writes the trainer's result, and returns whether edits have caused a merge."""
        edited = self._peers.on_any_rank(self.changes.edited()) if agrees else self.changes.edited()
        self._write(edited)
        if not (agrees and any(edited)):
            return False
        self._merge()
        self._restart()
        return True

    def _merge(self) -> bool:
        """Gives all groups the same weights, and returns whether the trainer must start again.

        The plain mean also keeps a bound or the zeros that the program has imposed after the last step.
        """
        self.changes.observe()
        has_result = self._end_round()
        changed = self._peers.on_any_rank(self.changes.changed() if has_result else self.changes.edited())
        agreed = agree_on_masks(self.changes.masked(), self._has_mask, self._peers.comm)
        self._has_mask = self._peers.on_any_rank(agreed)
        if has_result or any(changed) or any(self._has_mask):
            self._write(changed if has_result else [True] * len(changed), averaged=changed)
        self.changes.forget_edits()
        return any(changed)

    # ---- checkpoints ----

    def progress(self) -> dict[str, Any]:
        """Returns the state beside that of the trainer."""
        return {"steps": self.steps, "taken": self.taken, "derived": self.strategy.derived, "assumed": self.assumed,
                "changes": self.changes.state_dict(), "has_mask": self._has_mask, "epoch": list(self._epoch)}

    def _resume(self, saved: Mapping[str, Any]) -> None:
        """Follows :meth:`_open` with the trainer's state."""
        self.steps, self._epoch = saved.get("steps", 0), FirstEpoch(*saved.get("epoch", ()))
        self._has_mask = saved.get("has_mask", self._has_mask)
        if "changes" in saved:
            self.changes.load_state_dict(saved["changes"])
