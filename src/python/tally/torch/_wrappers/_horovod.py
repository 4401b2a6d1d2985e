"""The common calls of ``horovod.torch``.

The ``name`` arguments are accepted but not needed: ranks match collectives by their order.
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any, TypeVar, cast

import torch

from tally._comm import default, use
from tally._library import TallyError
from tally.torch import _staging
from tally.torch._consensus import compare
from tally.torch._wrappers import _collectives
from tally.torch._wrappers._collectives import ReduceOp

_Function = TypeVar("_Function", bound=Callable[..., Any])
_MISSING = set("prescale_factor postscale_factor gradient_predivide_factor process_set process_sets groups num_groups sparse_as_dense".split())

Average = ReduceOp.AVG
"""Horovod's name for the mean over the ranks."""
Sum = ReduceOp.SUM
"""Horovod's name for the sum over the ranks."""
Min = ReduceOp.MIN
"""Horovod's name for the minimum over the ranks."""
Max = ReduceOp.MAX
"""Horovod's name for the maximum over the ranks."""
Product = ReduceOp.PRODUCT
"""Horovod's name for the product over the ranks."""


class Compression:
    """The values of Horovod's ``compression`` argument: ``none`` and ``fp16``, which name Tally's compressors."""

    none = None
    fp16 = "fp16"


def refuses_other_arguments(function: _Function) -> _Function:
    """Makes a function name the arguments of Horovod that it lacks."""
    @functools.wraps(function)
    def checked(*args: Any, **kwargs: Any) -> Any:
        if names := sorted(_MISSING & kwargs.keys()):
            raise TallyError(f"{function.__name__}() does not have Horovod's {' and '.join(names)}")
        return function(*args, **kwargs)

    return cast(_Function, checked)


@refuses_other_arguments
def init(comm: Any = None) -> None:
    """Connects the ranks that the launcher started, or those of an mpi4py communicator."""
    if comm is None:
        default()
    else:
        use(comm)


def shutdown() -> None:
    """Closes the default communicator and its exchanges, as the end of the program does."""
    _collectives.destroy_process_group()


def local_rank() -> int:
    """Returns the rank of this process among those on its host."""
    return default().local_rank


def local_size() -> int:
    """Returns the number of ranks on this host."""
    return default().local_size


def _reduction(average: bool | None, op: Any) -> Any:
    if average is not None and op is not None:
        raise TallyError("pass either average or op, not both")
    return op if op is not None else Sum if average is False else Average


@refuses_other_arguments
def allreduce_(tensor: torch.Tensor, average: bool | None = None, name: str | None = None,
               op: Any = None) -> torch.Tensor:
    """Reduces ``tensor`` over all ranks in place, by default to the mean, and returns it."""
    op = _reduction(average, op)
    if op != Average or tensor.is_floating_point() or tensor.is_complex():
        _collectives.all_reduce(tensor, op)
        return tensor
    total = _collectives.all_reduce(tensor.to(torch.int64, copy=True), Sum)
    return tensor.copy_(total.div(default().size, rounding_mode="floor"))


class _Allreduce(torch.autograd.Function):
    @staticmethod
    def forward(context: Any, tensor: torch.Tensor, op: Any) -> torch.Tensor:
        context.op = op
        return allreduce_(tensor.clone(), op=op)

    @staticmethod
    def backward(context: Any, *gradients: torch.Tensor) -> tuple[torch.Tensor, None]:
        if context.op not in (Average, Sum):
            raise TallyError(f"allreduce() is differentiable with Average and Sum, not {context.op}")
        return allreduce(gradients[0], op=context.op), None


@refuses_other_arguments
def allreduce(tensor: torch.Tensor, average: bool | None = None, name: str | None = None,
              op: Any = None) -> torch.Tensor:
    """Returns the reduction of ``tensor`` over all ranks, by default the mean.  Differentiable."""
    result: torch.Tensor = _Allreduce.apply(tensor, _reduction(average, op))
    return result


class _Allgather(torch.autograd.Function):
    @staticmethod
    def forward(context: Any, tensor: torch.Tensor) -> torch.Tensor:
        comm = default()
        if not compare(comm, "allgather()", repr((tensor.shape[1:], tensor.dtype)).encode()).same:
            raise TallyError("allgather() needs the same dtype and the same shape on all ranks, "
                             f"except for the first dimension; rank {comm.rank} has {tuple(tensor.shape)}")
        lengths = allgather_object(len(tensor))
        context.first, context.length = sum(lengths[:comm.rank]), len(tensor)
        result = tensor.new_empty((sum(lengths), *tensor.shape[1:]))
        with _staging.on_host(result, read=False) as host:
            _collectives.all_gather(list(host.split(lengths)), tensor)
        return result

    @staticmethod
    def backward(context: Any, *gradients: torch.Tensor) -> torch.Tensor:
        # Each rank's loss depends on this rank's rows, and the optimizer averages over the ranks.
        return allreduce(gradients[0], op=Sum).narrow(0, context.first, context.length)


@refuses_other_arguments
def allgather(tensor: torch.Tensor, name: str | None = None) -> torch.Tensor:
    """Returns the tensors of all ranks, concatenated along the first dimension.  Differentiable: the gradient
    is the sum over the ranks, so that its average is that of one process.  Horovod's is the mean."""
    result: torch.Tensor = _Allgather.apply(torch.atleast_1d(tensor))
    return result


def allgather_object(obj: Any, name: str | None = None) -> list[Any]:
    """Returns the picklable ``obj`` of every rank."""
    objects: list[Any] = []
    _collectives.all_gather_object(objects, obj)
    return objects


@refuses_other_arguments
def broadcast_(tensor: torch.Tensor, root_rank: int, name: str | None = None) -> torch.Tensor:
    """Overwrites ``tensor`` with that of ``root_rank``, and returns it."""
    _collectives.broadcast(tensor, root_rank)
    return tensor
