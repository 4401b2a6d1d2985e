"""Collectives on tensors, with the names and signatures of ``torch.distributed``."""

from __future__ import annotations

import enum
import pickle
from collections.abc import MutableSequence
from typing import Any

import numpy as np
import torch

from tally import _comm
from tally._comm import Comm, default
from tally._library import TallyError
from tally.torch import _staging
from tally.torch._consensus import compare


class ReduceOp(str, enum.Enum):
    """The reduction of :func:`all_reduce`: ``SUM``, ``AVG``, ``PRODUCT``, ``MIN`` or ``MAX``."""

    SUM = "sum"
    AVG = "mean"
    PRODUCT = "product"
    MIN = "min"
    MAX = "max"


class Work:
    """The handle that ``async_op=True`` returns.  The collective has already completed."""

    def wait(self, timeout: Any = None) -> bool:
        """Returns ``True``."""
        return True

    def is_completed(self) -> bool:
        """Returns ``True``."""
        return True


def comm_of(group: Any) -> Comm:
    """Returns the communicator that a ``group`` argument stands for."""
    if group is not None and not isinstance(group, Comm):
        raise TallyError(f"group must be a tally.Comm or None, not {type(group).__name__}")
    return group or default()


def _operator(op: Any) -> str:
    if isinstance(op, str):
        return op.value if isinstance(op, ReduceOp) else op
    theirs = getattr(torch.distributed, "ReduceOp", None)
    for ours in ReduceOp:
        if theirs and isinstance(op, (theirs, theirs.RedOpType)) and op == getattr(theirs, ours.name):
            return ours.value
    raise TallyError(f"unsupported reduction {op!r}: expected one of {', '.join(ReduceOp.__members__)}")


def bytes_of(host: torch.Tensor) -> np.ndarray:
    """Returns the memory of a contiguous CPU tensor as an array of bytes."""
    if not host.numel():
        return np.empty(0, np.uint8)
    flat = host.as_strided((host.numel(),), (1,))
    return (torch.view_as_real(flat).view(-1) if flat.is_complex() else flat).view(torch.uint8).numpy()


def all_reduce(tensor: torch.Tensor, operator: Any = ReduceOp.SUM, group: Comm | None = None,
               async_op: bool = False, *, op: Any = None) -> Any:
    """Reduces ``tensor`` over all ranks, in place.

    Args:
        tensor: A dense tensor.  16-bit floats are accumulated in float32.
        operator: A :class:`ReduceOp`, or ``"sum"``, ``"mean"``, ``"product"``, ``"min"`` or ``"max"``.
        group: The ranks; by default all.
        async_op: Return a :class:`Work` instead of the tensor.
        op: PyTorch's name for ``operator``.
    """
    comm, name = comm_of(group), _operator(operator if op is None else op)
    if tensor.is_complex() and name not in ("sum", "mean"):
        raise TallyError(f"complex tensors support sum and mean, not {name}")
    with _staging.on_host(tensor) as host:
        values = torch.view_as_real(host) if host.is_complex() else host
        comm.reduce_memory(bytes_of(values), str(values.dtype).removeprefix("torch."), name,
                           f"all_reduce ({name}) of {tensor.dtype} with shape {tuple(tensor.shape)}")
    return Work() if async_op else tensor


def broadcast(tensor: torch.Tensor, src: int = 0, group: Comm | None = None, async_op: bool = False) -> Any:
    """Overwrites ``tensor`` with that of rank ``src``, and returns it."""
    comm = comm_of(group)
    with _staging.on_host(tensor, read=comm.rank == src) as host:
        comm.broadcast_memory(bytes_of(host), src, f"{tensor.dtype} with shape {tuple(tensor.shape)}")
    return Work() if async_op else tensor


def all_gather(tensor_list: MutableSequence[torch.Tensor], tensor: torch.Tensor,
               group: Comm | None = None, async_op: bool = False) -> Work | None:
    """Copies the ``tensor`` of rank r to ``tensor_list[r]`` on all ranks."""
    comm = comm_of(group)
    fits = (len(tensor_list) == comm.size and tensor_list[comm.rank].numel() == tensor.numel()
            and all(out.dtype == tensor.dtype for out in tensor_list))
    error = None if fits else (f"all_gather() on rank {comm.rank} needs a list of {comm.size} tensors "
                               f"of {tensor.dtype}, its own with {tensor.numel()} elements")
    sizes = repr([(out.numel(), out.dtype) for out in tensor_list])
    if not compare(comm, "all_gather()", sizes.encode(), error).same:
        raise TallyError("all_gather() has different output sizes on different ranks")
    mine = bytes_of(_staging.to_host(tensor))
    for rank, out in enumerate(tensor_list):
        with _staging.on_host(out, read=False) as host:
            content = bytes_of(host)
            if rank == comm.rank:
                content[:] = mine
            elif np.may_share_memory(content, mine):
                mine = mine.copy()
            comm.broadcast(content, rank)
    return Work() if async_op else None


def all_gather_object(object_list: MutableSequence[Any], obj: Any, group: Comm | None = None) -> None:
    """Fills ``object_list`` with the picklable ``obj`` of every rank."""
    comm = comm_of(group)
    compare(comm, "all_gather_object()")
    content, sizes = np.frombuffer(pickle.dumps(obj), np.uint8), np.zeros(comm.size, np.int64)
    sizes[comm.rank] = len(content)
    contents = [comm.broadcast(content if rank == comm.rank else np.empty(size, np.uint8), rank)
                for rank, size in enumerate(comm.all_reduce(sizes).tolist())]
    object_list[:] = [pickle.loads(content.data) for content in contents]


def broadcast_object(value: Any = None, root: int = 0, name: str | None = None, *, obj: Any = None,
                     root_rank: int | None = None) -> Any:
    """Returns the picklable ``value`` of rank ``root``.  The keywords are Horovod's names."""
    return default().broadcast_object(value if obj is None else obj,
                                      root if root_rank is None else root_rank)


def broadcast_object_list(object_list: MutableSequence[Any], src: int = 0,
                          group: Comm | None = None) -> None:
    """Fills ``object_list`` with the objects of rank ``src``."""
    object_list[:] = comm_of(group).broadcast_object(list(object_list), src)


def barrier(group: Comm | None = None, async_op: bool = False, device_ids: Any = None) -> Work | None:
    """Waits for all ranks."""
    _staging.synchronize()
    comm_of(group).barrier()
    return Work() if async_op else None


def get_rank(group: Comm | None = None) -> int:
    """Returns the rank of this process."""
    return comm_of(group).rank


def get_world_size(group: Comm | None = None) -> int:
    """Returns the number of ranks."""
    return comm_of(group).size


def is_available() -> bool:
    """Returns ``True``."""
    return True


def is_initialized() -> bool:
    """Returns whether the default communicator is open."""
    return _comm.is_open()


def init_process_group(*_: Any, **__: Any) -> None:
    """Connects the ranks that the launcher started.  PyTorch's backend arguments are not needed."""
    default()


def destroy_process_group() -> None:
    """Closes the default communicator and its exchanges, as the end of the program does."""
    if is_initialized():
        default().close()
