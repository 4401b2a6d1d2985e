"""The parameters and gradients of a wrapper, as the flat vectors of one of the library's strategies."""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping
from typing import Any

import torch

from tally._comm import Comm
from tally._dist_optimizer import FlatOptimizer
from tally._library import TallyError
from tally.torch._flat import FlatWeights, check_precision, common_device
from tally.torch._method import Method, unrecorded
from tally.torch._staging import as_real, check_copyable, in_memory_order, real_shape
from tally.torch._wrappers._server_optimizer import LibraryOptimizer
from tally.torch._wrappers._tracker import Tracker
from tally.torch._wrappers._wrapping import check_all_resume, merge_options, warn_of_new_start


def _declared_shape(parameter: torch.Tensor, decayed: Collection[torch.Tensor] | None) -> tuple[int, ...]:
    """The library applies weight decay to matrices, and not to vectors."""
    shape = tuple(real_shape(parameter))
    if decayed is None:
        return shape
    return (1, 1, *shape) if parameter in decayed else (math.prod(shape),)


def _values_like(tensor: torch.Tensor, parameter: torch.Tensor, part: torch.Tensor) -> torch.Tensor:
    """Returns a parameter or its gradient as a part of a flat vector has it.  That may share its memory."""
    check_copyable(tensor)
    ordered = in_memory_order(tensor.detach(), parameter).to(part.device)
    return as_real(ordered.resolve_conj().resolve_neg()).reshape(-1).to(part.dtype)


class FlatParameters(FlatWeights):
    """The weights of a wrapper.  Creation checks the options, and is collective.

    The trainer starts at the first step, so that a checkpoint may be loaded after the optimizer is created.
    """

    def __init__(self, names: Mapping[torch.Tensor, str], comm: Comm, options: dict[str, Any], optimizer: LibraryOptimizer) -> None:
        check_precision(names)
        super().__init__({f"{i}.{name}": real_shape(p) for i, (p, name) in enumerate(names.items())}, comm, options,
                         common_device(names))
        self.trackers = [Tracker.of(parameter, comm) for parameter in names]
        self._closed = False
        self.use(optimizer)
        FlatOptimizer(self._shapes, self.gradient.numpy(), comm, unrecorded(merge_options({"optimizer": optimizer.spec}, options))).close()
        self.reset_trackers()

    def use(self, optimizer: LibraryOptimizer) -> None:
        """Sets the optimizer of the trainer that starts next."""
        self.optimizer, self._options = optimizer, {**self._options, "optimizer": optimizer.spec}
        self._shapes = {name: _declared_shape(t.parameter, optimizer.decayed) for name, t in zip(self._shapes, self.trackers)}

    @property
    def closed(self) -> bool:
        """Whether this object or its communicator was closed."""
        return self._closed or self._comm.handle is None

    @property
    def resumes(self) -> bool:
        """Whether a loaded state awaits :meth:`start`."""
        return self._state is not None

    def reset_trackers(self) -> None:
        """Records that the gradients were used or cleared."""
        for tracker in self.trackers:
            tracker.attach()
            tracker.reset()

    def write(self, skip: Collection[Tracker] = ()) -> None:
        """Copies ``weights`` to the parameters."""
        for tracker, part in zip(self.trackers, self.parts):
            if tracker not in skip:
                values = as_real(in_memory_order(tracker.parameter.detach(), tracker.parameter))
                values.copy_(part.view(values.shape))

    def start(self) -> None:
        """Reads the parameters, and starts the strategy unless it runs.  Collective at first."""
        if self.closed:
            raise TallyError("step() was called after close() or destroy_process_group()")
        for tracker, part in zip(self.trackers, self.parts):
            values, dtype = _values_like(tracker.parameter, tracker.parameter, part), tracker.parameter.dtype
            if dtype in (torch.float16, torch.bfloat16):  # what the program has not changed keeps its full precision
                values = torch.where(part.to(dtype) == values, part, values)
            part.copy_(values)
        if self.trainer:
            return
        resumes = self.resumes
        check_all_resume(self._comm, resumes)
        own = self.weights.clone()
        if mismatch := self.open():
            warn_of_new_start(mismatch)
        elif resumes and not Method(self._options).has("server_ranks"):
            self.weights.copy_(own)  # only a parameter server starts again from those of rank 0
        if not torch.equal(self.weights, own.to(self.weights.device)):
            self.write()

    def apply_gradients(self, lr: float, skip: Collection[Tracker] = ()) -> None:
        """Takes a step with each ``.grad``, weighted by the size of this rank's batch.  Follows :meth:`start`."""
        for tracker, part in zip(self.trackers, self.gradient_parts):
            if tracker.parameter.grad is None or not tracker.share:
                part.zero_()
            else:
                torch.mul(_values_like(tracker.parameter.grad, tracker.parameter, part), tracker.share * self._comm.size, out=part)
        self._update(lr, skip)

    def apply_changes(self, share: float) -> None:
        """Takes a step with what the program's optimizer has subtracted.  Follows :meth:`start`."""
        for tracker, update, part in zip(self.trackers, self.gradient_parts, self.parts):
            now = tracker.parameter
            torch.sub(part if now.is_complex() else part.to(now.dtype), _values_like(now, now, part), out=update)
        self._update(share)

    def _update(self, lr: float, skip: Collection[Tracker] = ()) -> None:
        self.step(lr, self.gradient)
        self.reset_trackers()
        self.write(skip)

    def close(self, writes: bool = True) -> None:
        """Ends the strategy.  With ``writes``, the parameters get the final weights of all ranks.  Collective."""
        if self.closed:
            return
        if writes or not self.trainer:
            self.start()
        self._closed = True
        self.finish(keeps_state=True)
        self.write(skip=() if writes else set(self.trackers))
        self.trackers, self._gradient = [], None
