"""Parameters as the flat vector that one of the library's strategies trains."""

from __future__ import annotations

import warnings
from collections.abc import Collection, Mapping
from typing import Any

import torch

from tally._comm import Comm
from tally._dist_optimizer import DistOptimizer
from tally._library import TallyError
from tally.torch._consensus import compare
from tally.torch._segment import REAL_DTYPE, HostVector, real_shape
from tally.torch._tracker import Tracker


class FlatParameters:
    """A list of parameters, their copy in host memory, and the strategy that updates it.

    The strategy starts at the first step, so that a checkpoint may be loaded after the optimizer is
    created.  Creation checks the options, and is collective.

    Attributes:
        trackers: One for each parameter.
        weights: The vector that the strategy reads and updates.
        gradient: The vector that :meth:`step` passes to it.
        gradients: The parts of ``gradient``.
    """

    def __init__(self, names: Mapping[torch.Tensor, str], comm: Comm, options: Mapping[str, Any],
                 decay_biases: bool = False) -> None:
        for parameter, name in names.items():
            if torch.finfo(parameter.dtype).bits > torch.finfo(REAL_DTYPE).bits:
                raise TallyError(f"{name} is {parameter.dtype}, but this strategy keeps the weights as "
                                 f"{REAL_DTYPE}: convert the model, or use DistributedOptimizer")
        self._comm, self._options = comm, options
        matrix = (1, 1) if decay_biases else ()  # the library takes a vector for a bias, without weight decay
        self._shapes = {f"{i}.{name}": (*matrix, *real_shape(parameter))
                        for i, (parameter, name) in enumerate(names.items())}
        self.trackers = [Tracker.of(parameter, comm) for parameter in names]
        sizes = [parameter.numel() * (1 + parameter.is_complex()) for parameter in names]
        self.weights, self.gradient = torch.zeros(2, sum(sizes), dtype=REAL_DTYPE, device="cpu")
        self._parts = dict(zip(self.trackers, self.weights.split(sizes)))
        self.gradients = dict(zip(self.trackers, self.gradient.split(sizes)))
        self._strategy: DistOptimizer | None = None
        self._state: bytes | None = None
        self._closed = False
        DistOptimizer(self._shapes, self.gradient.numpy(), comm, options).close()
        self.reset_trackers()

    @property
    def closed(self) -> bool:
        """Whether this object or its communicator was closed."""
        return self._closed or self._comm.handle is None

    def reset_trackers(self) -> None:
        """Records that the gradients were used or cleared."""
        for tracker in self.trackers:
            tracker.attach()
            tracker.reset()

    @staticmethod
    def values(tracker: Tracker) -> HostVector:
        """Returns the current values of a parameter."""
        return HostVector(tracker.parameter, tracker.parameter)

    def read(self) -> None:
        """Copies the parameters to ``weights``.  16-bit parameters that the program has not changed
        keep their full precision there."""
        for tracker, part in self._parts.items():
            values, dtype = self.values(tracker).values, tracker.parameter.dtype
            if dtype in (torch.float16, torch.bfloat16):
                values = torch.where(part.to(dtype) == values, part, values)
            part.copy_(values)

    def write(self, skip: Collection[Tracker] = ()) -> None:
        """Copies ``weights`` to the parameters."""
        for tracker, part in self._parts.items():
            if tracker not in skip:
                self.values(tracker).store(part)

    def start(self) -> None:
        """Reads the parameters, and starts the strategy unless it runs.  Collective at first."""
        if self.closed:
            raise TallyError("step() was called after close() or destroy_process_group()")
        self.read()
        if self._strategy:
            return
        resumes = self._state is not None
        if not compare(self._comm, "the first step()", bytes([resumes])).same:
            raise TallyError("load_state_dict() was called on some ranks but not on all")
        own = self.weights.clone()
        self._strategy = DistOptimizer(self._shapes, self.weights.numpy(), self._comm, self._options)
        if self._restore(self._strategy) and "consistency" not in self._options:
            self.weights.copy_(own)  # only a parameter server starts again from those of rank 0
        if not torch.equal(self.weights, own):
            self.write()

    def _restore(self, strategy: DistOptimizer) -> bool:
        state, self._state = self._state, None
        try:
            if state is not None:
                strategy.restore(state)
        except TallyError as error:
            if error.status != TallyError.MISMATCH:
                raise
            warnings.warn(f"the strategy starts again from the weights of rank 0: {error}", stacklevel=5)
            return False
        return state is not None

    def step(self, lr: float) -> None:
        """Updates ``weights`` with ``gradient``.  Follows :meth:`start`."""
        assert self._strategy
        self._strategy.step(lr, self.gradient.numpy())
        self.reset_trackers()

    def close(self) -> None:
        """Gives the parameters the final weights of all ranks.  Collective."""
        if self.closed:
            return
        self.start()
        assert self._strategy
        self._closed = True
        try:
            self._strategy.finish()
            self._state = self._strategy.state()
        finally:
            self._strategy.free()
        self.write()
        self.trackers, self._parts, self.gradients = [], {}, {}

    def state(self) -> torch.Tensor | None:
        """Returns the strategy's state on this rank as a tensor of bytes, if it has one."""
        state = self._strategy.state() if self._strategy and self._strategy.handle else self._state
        return None if state is None else torch.frombuffer(bytearray(state), dtype=torch.uint8)

    def load(self, state: torch.Tensor | None) -> None:
        """Makes the next step start from ``state``.  Collective if steps were taken."""
        if self._strategy:
            self._strategy.close()
        self._strategy = None
        self._state = None if state is None else state.cpu().numpy().tobytes()
