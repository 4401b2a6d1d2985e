"""Staging of tensors through host memory, for collectives and weights; and the views and streams that it needs.

A dense CPU tensor is used in place.  Any other tensor (on a GPU, not contiguous, or a lazily
conjugated or negated view) is copied to the host before a collective and copied back after it.
The copies run on the current stream, so they are ordered after the kernels that produced the tensor
and before those that consume it.  Only ``start_copy`` does not block.

The gradients of an exchange may stay on a GPU: see ``_gradients``.
"""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import torch

from tally._library import TallyError
from tally.torch._method import REAL_DTYPE

_INTEGERS = {1: torch.int8, 2: torch.int16, 4: torch.int32, 8: torch.int64}  # by the size of a value


# ---- views ----

def memory_order(parameter: torch.Tensor) -> list[int]:
    """Returns the dimensions of ``parameter`` from the outermost in memory to the innermost."""
    dimensions = list(range(parameter.dim()))
    if parameter.is_contiguous():
        return dimensions
    return sorted(dimensions, key=lambda dimension: -parameter.stride(dimension))


def in_memory_order(tensor: torch.Tensor, parameter: torch.Tensor) -> torch.Tensor:
    """Returns a view of ``tensor`` that is contiguous if it has the strides of a dense ``parameter``, as in channels_last."""
    return tensor if parameter.is_contiguous() else tensor.permute(memory_order(parameter))


def real_shape(parameter: torch.Tensor) -> tuple[int, ...]:
    """Returns the shape of ``parameter``, with a last dimension of 2 if it is complex."""
    return (*parameter.shape, 2) if parameter.is_complex() else tuple(parameter.shape)


def as_real(tensor: torch.Tensor) -> torch.Tensor:
    """Returns a view that has the :func:`real_shape`."""
    return torch.view_as_real(tensor) if tensor.is_complex() else tensor


def bits_of(tensor: torch.Tensor) -> torch.Tensor:
    """Returns the values as flat integers of their size, which share the memory of a contiguous tensor."""
    values = as_real(tensor.detach().resolve_conj().resolve_neg())
    return values.view(_INTEGERS[values.element_size()]).reshape(-1)


# ---- copies ----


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


def check_copyable(tensor: torch.Tensor, name: str = "the tensor") -> None:
    """Raises :class:`TallyError` unless the values of ``tensor`` can be copied now."""
    check_dense(tensor, name)
    if tensor.is_cuda and torch.cuda.is_current_stream_capturing():
        raise TallyError("Tally communicates through host memory, which a CUDA graph cannot capture")


def to_host(tensor: torch.Tensor, read: bool = True) -> torch.Tensor:
    """Returns ``tensor`` as a detached contiguous CPU tensor, which shares its memory where possible.  Without
    ``read`` the result is only an output buffer, whose values are undefined."""
    check_copyable(tensor)
    if is_host_memory(tensor):
        return tensor.detach()
    host = torch.empty(tensor.shape, dtype=tensor.dtype, device="cpu", pin_memory=tensor.is_cuda)
    return host.copy_(tensor.detach()) if read else host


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


def read_scalars(scalars: Sequence[torch.Tensor]) -> list[Any]:
    """Returns the values of tensors without dimensions, and waits for their device only once."""
    return list(torch.stack([scalar.to(scalars[0].device) for scalar in scalars]).cpu().tolist()) if scalars else []


class HostVector:
    """A tensor's values as a flat, real CPU tensor in the memory order of its parameter.

    ``values`` shares the tensor's memory if that has the right device, dtype and strides.
    """

    def __init__(self, tensor: torch.Tensor, parameter: torch.Tensor, dtype: torch.dtype = REAL_DTYPE) -> None:
        self._tensor = in_memory_order(tensor, parameter)
        self._host = to_host(self._tensor)
        self._flat = as_real(self._host).view(-1)
        self.values = self._flat.to(dtype)

    def store(self, values: torch.Tensor | None = None) -> None:
        """Writes ``values``, by default ``self.values``, to the tensor."""
        values = self.values if values is None else values
        if values is not self._flat:
            self._flat.copy_(values)
        from_host(self._tensor, self._host)


def gradient_of(parameter: torch.Tensor, dtype: torch.dtype = REAL_DTYPE) -> HostVector:
    """Returns the gradient of a parameter that has one."""
    assert parameter.grad is not None
    return HostVector(parameter.grad, parameter, dtype)


# ---- streams ----

def current_stream(device: torch.device) -> Any:
    """Returns this thread's stream, or ``None`` if the device has no streams."""
    module: Any = None if device.type == "cpu" else getattr(torch, device.type, None)
    return module.current_stream(device) if hasattr(module, "current_stream") else None


@contextlib.contextmanager
def on_stream(stream: Any) -> Iterator[None]:
    """Makes a result of :func:`current_stream` and its device current."""
    if stream is None:
        yield
        return
    # A new thread is on GPU 0.  Restoring that GPU's stream would create a context there, but restoring the device does not.
    with torch.cuda.device(stream.device) if stream.device.type == "cuda" else contextlib.nullcontext():
        with getattr(torch, stream.device.type).stream(stream):
            yield


@functools.cache
def _side_stream(device: torch.device) -> Any:
    return torch.cuda.Stream(device, priority=-1)  # type: ignore[no-untyped-call]


def use_side_stream(device: torch.device) -> Any:
    """Returns the stream for a thread of Tally's own.  On a GPU, the thread moves to a stream whose work overlaps the
    program's kernels and has priority over them.  It does not move back, which would create a context on GPU 0."""
    if device.type != "cuda":
        return current_stream(device)
    torch.cuda.set_device(device)
    torch.cuda.set_stream(_side_stream(device))
    return _side_stream(device)


def offload(tensor: torch.Tensor) -> Callable[[], torch.Tensor]:
    """Returns a function that gives ``tensor`` in host memory.  A GPU copies it beside the program's kernels."""
    if not tensor.is_cuda:
        return functools.partial(to_host, tensor)
    host, stream = to_host(tensor, read=False), _side_stream(tensor.device)
    stream.wait_stream(current_stream(tensor.device))
    with on_stream(stream):
        event = start_copy(tensor, host)
    tensor.record_stream(stream)

    def wait() -> torch.Tensor:
        event.synchronize()
        return host

    return wait


def mark_written(tensor: torch.Tensor, writer: torch.device | None = None) -> Callable[[], Any]:
    """Returns a function after which any thread may read ``tensor``, on its own current stream.

    Args:
        writer: The device whose current stream has written the tensor; by default the tensor's.
    """
    stream = current_stream(writer or tensor.device)
    if stream is None:
        return lambda: None
    event = stream.record_event()
    return event.synchronize if tensor.is_cpu else event.wait  # type: ignore[no-any-return]


def synchronize(device: torch.device | None = None) -> None:
    """Waits for the current stream of an accelerator; by default for that of CUDA, if it is in use."""
    if device is None or device.type == "cpu":
        device = torch.device("cuda" if torch.cuda.is_initialized() else "cpu")  # type: ignore[no-untyped-call]
    if (stream := current_stream(device)) is not None:
        stream.synchronize()
