"""The rounds of a wrapper, in which each rank is a group.

The library's trainer sees every step, so any mix of ``tally train`` works.  Where it needs the weights, it receives the
optimizer's update as a gradient with a learning rate of 1.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NoReturn

import torch

from tally._comm import Comm
from tally._dist_optimizer import FlatOptimizer
from tally._library import LIBRARY, TallyError
from tally.torch._method import RECORDS, Method, unrecorded
from tally.torch._rounds._frozen import merge_frozen, watch_frozen
from tally.torch._rounds._rounds import Rounds
from tally.torch._rounds._weights import Peers, Weight, local_values
from tally.torch._staging import in_memory_order, real_shape
from tally.torch._wrappers._server_optimizer import APPLIES_UPDATES
from tally.torch._wrappers._wrapping import check_all_resume, merge_options, warn_of_new_start


class _InMemoryOrder(Weight):
    @property
    def values(self) -> torch.Tensor:
        return local_values(in_memory_order(self.parameter.detach(), self.parameter)).data


def _refuse(message: str) -> NoReturn:
    raise TallyError(message)


class RankRounds(Rounds[Weight, Method]):
    """Creation checks the options.  The trainer starts at the first step, so that a checkpoint may be loaded before.

    Args:
        length: The steps of the run, or 0.
    """

    def __init__(self, names: Mapping[torch.Tensor, str], frozen: Mapping[torch.Tensor, str], comm: Comm, method: Method,
                 length: int) -> None:
        records = {name: value for name, value in method.options.items() if name in RECORDS}
        super().__init__([_InMemoryOrder(*pair) for pair in names.items()], Peers(comm, comm), method, records, _refuse)
        self._frozen, self._length = [Weight(*pair) for pair in frozen.items()], length
        self._is_closed = False
        self._is_common = False  # the last step has given the trainers of all ranks the same weights
        self._loaded: Mapping[str, Any] = {}  # until the trainer starts
        FlatOptimizer(self._shapes(), self.flat.gradient.numpy(), comm, self._trainer_options()).close()

    def _shapes(self) -> Mapping[str, Sequence[int]]:
        return {f"{i}.{weight.name}": real_shape(weight.parameter) for i, weight in enumerate(self.weights)}

    def _trainer_options(self) -> Mapping[str, Any]:
        options = {**unrecorded(self.strategy.options), **self.strategy.derived}
        return merge_options({"optimizer": APPLIES_UPDATES.spec}, options)

    @property
    def closed(self) -> bool:
        """Whether this object or its communicator was closed."""
        return self._is_closed or self._peers.comm.handle is None

    # ---- steps ----

    def _start(self) -> None:
        saved, self._loaded, self._is_common = self._loaded, {}, False
        resumes = saved.get("strategy") is not None
        check_all_resume(self._peers.comm, resumes)
        self.taken, self.steps, self.assumed = saved.get("taken", 0), 0, saved.get("assumed", 0)
        if resumes:
            is_same = "derived" in saved and saved["given"] == self.strategy.options.get("strategy")
            self.strategy = Method(self.strategy.options, saved["derived"] if is_same else self.strategy.derive(self._length))
            self.flat = self._new_flat()
            self.flat.load(saved["strategy"])
        else:
            self.adapt(self._length)
        watch_frozen(self._frozen)
        if mismatch := self._open():
            warn_of_new_start(mismatch)
        if resumes and not mismatch:
            self._resume(saved)
        else:
            self._write()

    def _is_local(self) -> bool:
        """Returns whether the trainer's next step needs no weights."""
        assert self.flat.trainer
        return bool(LIBRARY.tally_dist_optimizer_is_local(self.flat.trainer.handle))

    def before_step(self) -> None:
        """Precedes the optimizer's step."""
        if self.closed:
            raise TallyError("step() was called after close() or destroy_process_group()")
        if not self.flat.trainer:
            self._start()
        super().before_step()
        if not self._is_local():
            self._read()

    def after_step(self) -> None:
        """Takes the trainer's step."""
        assert self.flat.trainer
        self._count_step()
        self.steps, self._is_common = self.steps + 1, False
        if self._is_local():
            return self.flat.trainer.step(1.0, None, is_local=True)
        for weight, before, update in zip(self.weights, self.flat.parts, self.flat.gradient_parts):
            values = weight.values
            torch.sub(before, update.view(values.shape).copy_(values).view(-1), out=update)
        own = self.flat.weights - self.flat.gradient
        self.flat.step(1.0, self.flat.gradient)
        resolved = self.strategy.resolved
        ends_round = self.strategy.has("mix_ends_round") and not int(resolved["groups"])
        self._is_common = ends_round and not int(resolved.get("mix.delay", 0))
        agrees = ends_round or self._is_agreement(self.steps)
        if (agrees or not torch.equal(self.flat.weights, own)) and self._apply_round(agrees):
            self._is_common = True
            merge_frozen(self._frozen, self._peers)

    # ---- the end ----

    def _end_round(self) -> bool:
        if not self._is_common:
            self._read()
        self.flat.finish(keeps_state=self._is_closed)
        return not self._is_common

    def _close_trainer(self) -> None:
        """The end of the round has closed it."""

    def close(self) -> None:
        """Gives all ranks the same final weights."""
        if not self.flat.trainer:
            self._start()
        assert self.flat.trainer
        self._is_closed = True
        if self.flat.trainer.failed:
            return self.flat.finish(keeps_state=False)
        self._merge()
        merge_frozen(self._frozen, self._peers)

    # ---- checkpoints ----

    def state_dict(self) -> Mapping[str, Any]:
        """Returns this rank's state without the weights."""
        if not self.flat.trainer:
            return {"strategy": None, **self._loaded}
        return {**self.progress(), "strategy": self.flat.state(), "given": self.strategy.options.get("strategy")}

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        """Keeps a result of :meth:`state_dict` for the next step.  Collective if steps were taken."""
        self.flat.load(None)
        self._loaded = state
