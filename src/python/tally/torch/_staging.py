"""Staging of tensors through host memory, which is the only memory that the library reads.

A dense CPU tensor is used in place.  Any other tensor (on a GPU, not contiguous, or a lazily
conjugated or negated view) is copied to the host before a collective and copied back after it.
The copies are blocking and run on the current stream, so they are ordered after the kernels that
produced the tensor and before those that consume it.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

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
    """Returns a contiguous CPU tensor with the shape and dtype of ``tensor``.

    Args:
        tensor: A dense tensor on any device.
        read: If ``False``, the result is only an output buffer and its values are undefined.

    Returns:
        A detached tensor that shares the memory of ``tensor`` where possible, otherwise a copy.
    """
    check_dense(tensor)
    if is_host_memory(tensor):
        return tensor.detach()
    host = torch.empty(tensor.shape, dtype=tensor.dtype, device="cpu", pin_memory=tensor.is_cuda)
    return host.copy_(tensor.detach()) if read else host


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
