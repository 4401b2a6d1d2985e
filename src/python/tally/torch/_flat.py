"""Parameters as the flat vector that one of the library's strategies trains."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import torch

from tally._comm import Comm
from tally._dist_optimizer import FlatOptimizer
from tally._library import TallyError
from tally.torch import _staging
from tally.torch._consensus import compare
from tally.torch._method import REAL_DTYPE


def check_precision(names: Mapping[torch.Tensor, str]) -> None:
    """Refuses parameters that the library would round."""
    for parameter, name in names.items():
        if torch.finfo(parameter.dtype).bits > torch.finfo(REAL_DTYPE).bits:
            raise TallyError(f"{name} is {parameter.dtype}, but this strategy keeps the weights as "
                             f"{REAL_DTYPE}: convert the model, or exchange the gradients of every step")


def find_different(tensors: Sequence[torch.Tensor], comm: Comm) -> list[torch.Tensor]:
    """Returns those whose hashes differ between the ranks.  Collective."""
    contents = (_staging.to_host(tensor).reshape(-1).view(torch.uint8).numpy().data for tensor in tensors)
    hashes = np.frombuffer(b"".join(hashlib.blake2b(content, digest_size=8).digest() for content in contents), np.int64)
    highest, inverted_lowest = comm.all_reduce(np.stack([hashes, ~hashes]), "max")
    return [tensor for tensor, differs in zip(tensors, highest != ~inverted_lowest) if differs]


def _is_mask(values: torch.Tensor) -> bool:
    return bool(values.any() and ((values == 0) | (values == 1)).all())


def average_buffers(buffers: Sequence[torch.Tensor], comm: Comm) -> None:
    """Averages those of floating-point numbers that differ.  A mask of zeros and ones gets rank 0's values.  Collective."""
    buffers = [buffer for buffer in buffers if buffer.is_floating_point() and 0 not in buffer.stride()]
    if not compare(comm, "averaging buffers", repr([buffer.shape for buffer in buffers]).encode()).same or not buffers:
        return
    if different := find_different(buffers, comm):
        values = [_staging.to_host(buffer).reshape(-1).double() for buffer in different]
        are_masks = comm.all_reduce(np.array([_is_mask(own) for own in values], np.int32), "min")
        shares = (comm.size * (comm.rank == 0) if is_mask else 1 for is_mask in are_masks)
        means = torch.cat([share * own for share, own in zip(shares, values)])
        comm.all_reduce(means.numpy(), "mean")
        for buffer, mean in zip(different, means.split([buffer.numel() for buffer in different])):
            buffer.detach().copy_(mean.view(buffer.shape))


class FlatWeights:
    """Weights in host memory and the library's trainer that updates them, for the runner and the wrappers alike.

    Attributes:
        parts: Of ``weights``, one for each shape.
    """

    def __init__(self, shapes: Mapping[str, Sequence[int]], comm: Comm, options: Mapping[str, Any], pinned: bool = False) -> None:
        self._shapes, self._comm, self._options = shapes, comm, options
        sizes = [math.prod(shape) for shape in shapes.values()]
        with torch.inference_mode(False):  # a merge before an evaluation may restart the trainer
            self.weights = torch.zeros(sum(sizes), dtype=REAL_DTYPE, device="cpu", pin_memory=pinned)
            self.parts = self.weights.split(sizes)
        self.trainer: FlatOptimizer | None = None
        self._state: bytes | None = None

    def open(self) -> str | None:
        """Starts from the weights of rank 0, and returns why a loaded state does not fit.  Collective."""
        self.trainer = FlatOptimizer(self._shapes, self.weights.numpy(), self._comm, self._options)
        state, self._state = self._state, None
        try:
            if state is not None:
                self.trainer.restore(state)
        except TallyError as error:
            if error.status != TallyError.MISMATCH:
                raise
            return str(error)
        return None

    def step(self, lr: float = 1.0, gradient: torch.Tensor | None = None) -> None:
        """Updates ``weights``.  Collective."""
        assert self.trainer
        self.trainer.step(lr, None if gradient is None else gradient.numpy())

    def merge(self, steps_before: int) -> None:
        """Gives all ranks the same ``weights``.  Collective."""
        assert self.trainer
        for _ in range(steps_before):
            self.step()
        self.trainer.merge()

    def common(self) -> Sequence[torch.Tensor]:
        """Returns the parts of the weights that all ranks have in common since the last round."""
        assert self.trainer
        return torch.from_numpy(self.trainer.common()).split([len(part) for part in self.parts])

    def finish(self, keeps_state: bool) -> None:
        """Gives all ranks the final ``weights``, and closes the trainer.  Collective."""
        assert self.trainer
        self._state = self.trainer.close(keeps_state)

    def state(self) -> torch.Tensor | None:
        """Returns the trainer's state on this rank as a tensor of bytes, if it has one."""
        state = self.trainer.state() if self.trainer and self.trainer.handle else self._state
        return None if state is None else torch.frombuffer(bytearray(state), dtype=torch.uint8)

    def load(self, state: torch.Tensor | None) -> None:
        """Makes :meth:`open` start from ``state``.  Collective if steps were taken."""
        if self.trainer:
            self.trainer.close()
        self.trainer, self._state = None, None if state is None else state.cpu().numpy().tobytes()
