"""Parameters as the flat vector that one of the library's strategies trains."""

from __future__ import annotations

import hashlib
import math
import warnings
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np
import torch

from tally._comm import Comm
from tally._dist_optimizer import FlatOptimizer
from tally._library import LIBRARY, TallyError
from tally.torch import _cuda, _staging
from tally.torch._consensus import compare
from tally.torch._method import REAL_DTYPE

# At most: the flat weights and gradient, the trainer's state and messages, and an optimizer's moments that are yet to come.
_GPU_BYTES_PER_WEIGHT = 40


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


def common_device(tensors: Iterable[torch.Tensor]) -> torch.device | None:
    """Returns the device that has all of them, if there is one."""
    devices = {tensor.device for tensor in tensors}
    return devices.pop() if len(devices) == 1 else None


def _address_and_stream(tensor: torch.Tensor) -> tuple[int, int]:
    return tensor.data_ptr(), int(_cuda.current_stream(tensor.device).cuda_stream)


class _Trainer(FlatOptimizer):
    """Its steps may take the weights in a GPU's memory.  A merge and the end take those on the host.

    Attributes:
        on_gpu: The weights there, or ``None``.
    """

    on_gpu: torch.Tensor | None = None

    def move_to(self, device: torch.device) -> torch.Tensor:
        """Returns ``on_gpu``."""
        self._allocator = _cuda.Allocator()
        self._allocator.device = device
        LIBRARY.tally_dist_optimizer_allocator(self.handle, *self._allocator.callbacks, None)
        self.on_gpu = torch.from_numpy(self.weights).to(device, copy=True)
        return self.on_gpu

    def writable_weights(self) -> np.ndarray:
        """Also copies them from the GPU."""
        if self.on_gpu is not None:
            torch.from_numpy(self.weights).copy_(self.on_gpu)
        return self.weights

    def step_on_gpu(self, lr: float, gradient: torch.Tensor | None) -> None:
        """Updates ``on_gpu``."""
        assert self.on_gpu is not None
        self._call_step(LIBRARY.tally_dist_optimizer_step_cuda, lr, None if gradient is None else gradient.data_ptr(),
                        *_address_and_stream(self.on_gpu))

    def common_tensor(self) -> torch.Tensor:
        """Returns :meth:`common` in the memory that has the weights."""
        if self.on_gpu is None:
            return torch.from_numpy(self.common())
        common = torch.empty_like(self.on_gpu)
        LIBRARY.tally_dist_optimizer_common_cuda(self.handle, *_address_and_stream(common))
        return common


class FlatWeights:
    """Weights as one vector and the library's trainer that updates them, for the runner and the wrappers alike.

    The vector is in host memory.  When the trainer starts, it moves to the parameters' GPU if the method has kernels and
    that GPU has room.  The results are the same.

    Args:
        device: The one that has all parameters.

    Attributes:
        parts: Of ``weights``, one for each shape.
        has_room: Decided at the first start.  Later the peak of the GPU's memory includes the trainer's own.
    """

    def __init__(self, shapes: Mapping[str, Sequence[int]], comm: Comm, options: Mapping[str, Any],
                 device: torch.device | None = None) -> None:
        self._shapes, self._comm, self._options, self._device = shapes, comm, options, device
        self._sizes = [math.prod(shape) for shape in shapes.values()]
        with torch.inference_mode(False):  # a merge before an evaluation may restart the trainer
            self._on_host = torch.zeros(sum(self._sizes), dtype=REAL_DTYPE, device="cpu",
                                        pin_memory=device is not None and device.type == "cuda")
            self._use(self._on_host)
        self.trainer: _Trainer | None = None
        self.has_room: bool | None = None
        self._state: bytes | None = None

    def _use(self, weights: torch.Tensor) -> None:
        self.weights, self.parts = weights, weights.split(self._sizes)
        self._gradient: torch.Tensor | None = None

    @property
    def gradient(self) -> torch.Tensor:
        """A vector beside ``weights``, for the argument of :meth:`step`."""
        if self._gradient is None:
            with torch.inference_mode(False):
                self._gradient = torch.zeros_like(self.weights)
        return self._gradient

    @property
    def gradient_parts(self) -> Sequence[torch.Tensor]:
        """Of ``gradient``, one for each shape."""
        return self.gradient.split(self._sizes)

    def _choose_memory(self, trainer: _Trainer) -> None:
        device = self._device
        if device is None or not _cuda.is_gpu(device) or not LIBRARY.tally_dist_optimizer_takes_cuda(trainer.handle):
            return
        if self.has_room is None:
            size = _GPU_BYTES_PER_WEIGHT * len(self.weights)
            self.has_room = _cuda.has_room(device, size)
            if not self.has_room:
                warnings.warn(f"{device} lacks {size / 2**30:.1f} GiB of free memory for the strategy's state, so that stays on "
                              "the host, which is slower: a smaller batch would make room", stacklevel=2)
        if self.has_room:
            with torch.inference_mode(False):
                self._use(trainer.move_to(device))

    def _move_to_host(self) -> None:
        if self.weights is not self._on_host:
            with torch.inference_mode(False):
                self._use(self._on_host.copy_(self.weights))
        if self.trainer:
            self.trainer.on_gpu = None

    def open(self) -> str | None:
        """Starts from the weights of rank 0, and returns why a loaded state does not fit.  Collective."""
        self._move_to_host()
        self.trainer = _Trainer(self._shapes, self._on_host.numpy(), self._comm, self._options)
        mismatch = self._restore(self.trainer)
        self._choose_memory(self.trainer)
        return mismatch

    def _restore(self, trainer: _Trainer) -> str | None:
        state, self._state = self._state, None
        try:
            if state is not None:
                trainer.restore(state)
        except TallyError as error:
            if error.status != TallyError.MISMATCH:
                raise
            return str(error)
        return None

    def step(self, lr: float = 1.0, gradient: torch.Tensor | None = None) -> None:
        """Updates ``weights``.  Collective."""
        assert self.trainer
        if self.trainer.on_gpu is None:
            self.trainer.step(lr, None if gradient is None else gradient.numpy())
        else:
            self.trainer.step_on_gpu(lr, gradient)

    def merge(self, steps_before: int) -> None:
        """Gives all ranks the same ``weights``.  Collective."""
        assert self.trainer
        for _ in range(steps_before):
            self.step()
        self.trainer.merge()
        if self.weights is not self._on_host:
            self.weights.copy_(self._on_host)

    def common(self) -> Sequence[torch.Tensor]:
        """Returns the parts of the weights that all ranks have in common since the last round."""
        assert self.trainer
        return self.trainer.common_tensor().split(self._sizes)

    def finish(self, keeps_state: bool) -> None:
        """Gives all ranks the final ``weights``, and closes the trainer.  Collective."""
        assert self.trainer
        self._move_to_host()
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
