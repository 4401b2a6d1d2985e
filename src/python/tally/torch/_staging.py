"""Staging of tensors through host memory, which is the only memory that the library reads.

A dense CPU tensor is used in place.  Any other tensor (on a GPU, not contiguous, or a lazily
conjugated or negated view) is copied to the host before a collective and copied back after it.
The copies run on the current stream, so they are ordered after the kernels that produced the tensor
and before those that consume it.  Only ``start_copy`` does not block.
"""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Iterator
from typing import Any

import torch

from tally._library import TallyError


def is_host_memory(tensor: torch.Tensor) -> bool:
    """Returns whether the library can read and write ``tensor`` at ``tensor.data_ptr()``."""
    return (tensor.is_cpu and tensor.layout == torch.strided
            and tensor.is_contiguous() and not tensor.is_conj() and not tensor.is_neg())


def check_dense(tensor: torch.Tensor, name: str = "the tensor") -> None:
    """Raises :class:`TallyError` unless ``tensor`` is dense and has data."""
    if tensor.layout != torch.strided:
        raise TallyError(f"{name} has layout {tensor.layout}, but Tally communicates only dense "
                         "tensors: call to_dense(), or create the layer with sparse=False")
    if tensor.is_meta:
        raise TallyError(f"{name} is on the meta device and has no data: materialize it first")


def to_host(tensor: torch.Tensor, read: bool = True) -> torch.Tensor:
    """Returns ``tensor`` as a detached contiguous CPU tensor, which shares its memory where possible.  Without
    ``read`` the result is only an output buffer, whose values are undefined."""
    check_dense(tensor)
    if is_host_memory(tensor):
        return tensor.detach()
    if tensor.is_cuda and torch.cuda.is_current_stream_capturing():
        raise TallyError("Tally communicates through host memory, which a CUDA graph cannot capture")
    host = torch.empty(tensor.shape, dtype=tensor.dtype, device="cpu", pin_memory=tensor.is_cuda)
    return host.copy_(tensor.detach()) if read else host


def current_stream(device: torch.device) -> Any:
    """Returns this thread's stream, or ``None`` if the device has no streams."""
    module: Any = None if device.type == "cpu" else getattr(torch, device.type, None)
    return module.current_stream(device) if hasattr(module, "current_stream") else None


@functools.cache
def side_stream(device: torch.device) -> Any:
    """Returns a stream whose copies overlap the program's kernels, or ``None`` if the device is not CUDA."""
    return torch.cuda.Stream(device) if device.type == "cuda" else None  # type: ignore[no-untyped-call]


def on_stream(stream: Any) -> Any:
    """Returns a context in which a result of :func:`current_stream` and its device are current."""
    return contextlib.nullcontext() if stream is None else getattr(torch, stream.device.type).stream(stream)


def synchronize(device: torch.device | None = None) -> None:
    """Waits for the current stream of an accelerator; by default for that of CUDA, if it is in use."""
    if device is None or device.type == "cpu":
        device = torch.device("cuda" if torch.cuda.is_initialized() else "cpu")  # type: ignore[no-untyped-call]
    if (stream := current_stream(device)) is not None:
        stream.synchronize()


def start_copy(tensor: torch.Tensor, host: torch.Tensor) -> Any:
    """Copies ``tensor`` to ``host``, and returns the event that ends the copy; ``None`` if it is complete."""
    stream = current_stream(tensor.device)
    host.copy_(tensor.detach().resolve_conj().resolve_neg(), non_blocking=stream is not None)
    return None if stream is None else stream.record_event()


def future_of(tensor: torch.Tensor) -> Any:
    """Returns a future whose consumer waits for the stream that has written ``tensor``."""
    return torch.futures.Future(devices=[tensor.device] if tensor.is_cuda else [])


def from_host(tensor: torch.Tensor, host: torch.Tensor) -> None:
    """Copies ``host``, a result of :func:`to_host`, back to ``tensor`` unless they share memory."""
    if not (is_host_memory(tensor) and tensor.data_ptr() == host.data_ptr()):
        tensor.detach().copy_(host)


@contextlib.contextmanager
def on_host(tensor: torch.Tensor, read: bool = True) -> Iterator[torch.Tensor]:
    """Yields ``to_host(tensor, read)`` and copies it back if the block raises no exception."""
    host = to_host(tensor, read)
    yield host
    from_host(tensor, host)
