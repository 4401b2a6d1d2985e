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
from tally.torch._wrappers import _collectives
from tally.torch._wrappers._collectives import ReduceOp

_Function = TypeVar("_Function", bound=Callable[..., Any])
_DEFAULTS = {"prescale_factor": 1, "postscale_factor": 1, "gradient_predivide_factor": 1, "process_set": None,
             "process_sets": None, "groups": None, "num_groups": 0, "sparse_as_dense": False}
_is_horovod_script = False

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
    """Makes a function accept the arguments of Horovod that it lacks at their defaults, and name them otherwise."""
    @functools.wraps(function)
    def checked(*args: Any, **kwargs: Any) -> Any:
        if names := [name for name in sorted(_DEFAULTS.keys() & kwargs.keys()) if kwargs.pop(name) != _DEFAULTS[name]]:
            raise TallyError(f"{function.__name__}() does not have Horovod's {' and '.join(names)}")
        return function(*args, **kwargs)

    return cast(_Function, checked)


@refuses_other_arguments
def init(comm: Any = None) -> None:
    """Connects the ranks that the launcher started, or those of an mpi4py communicator."""
    global _is_horovod_script
    _is_horovod_script = True
    use(default() if comm is None else comm)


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
    return op if op is not None else Average if average is None or average else Sum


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


class _Differentiable(torch.autograd.Function):
    """Calls a collective that returns a new tensor, and another one on its gradient."""

    @staticmethod
    def forward(context: Any, tensor: torch.Tensor, collective: Any, of_gradient: Any) -> Any:
        context.of_gradient = of_gradient
        return collective(tensor)

    @staticmethod
    def backward(context: Any, *gradients: torch.Tensor) -> tuple[torch.Tensor, None, None]:
        return context.of_gradient(gradients[0]), None, None


@refuses_other_arguments
def allreduce(tensor: torch.Tensor, average: bool | None = None, name: str | None = None, compression: Any = None,
              op: Any = None) -> Any:
    """Returns the reduction of ``tensor`` over all ranks, by default the mean.  Differentiable."""
    if compression is not Compression.none:
        raise TallyError("allreduce() does not have Horovod's compression: convert the tensor, as in tensor.half()")
    op = _reduction(average, op)

    def of_gradient(gradient: torch.Tensor) -> Any:
        if op not in (Average, Sum):
            raise TallyError(f"allreduce() is differentiable with Average and Sum, not {op}")
        return allreduce(gradient, op=op)

    return _Differentiable.apply(tensor, lambda own: allreduce_(own.clone(), op=op), of_gradient)


@refuses_other_arguments
def allgather(tensor: torch.Tensor, name: str | None = None) -> Any:
    """Returns the tensors of all ranks, concatenated along the first dimension.  Its gradient is the ranks' mean."""
    tensor, rank = torch.atleast_1d(tensor), default().rank
    lengths, kinds = zip(*allgather_object((len(tensor), (tensor.shape[1:], tensor.dtype))))
    if len(set(kinds)) > 1:
        raise TallyError("allgather() needs the same dtype and the same shape on all ranks, "
                         f"except for the first dimension; rank {rank} has {tuple(tensor.shape)}")

    def gather(own: torch.Tensor) -> torch.Tensor:
        result = own.new_empty((sum(lengths), *own.shape[1:]))
        with _staging.on_host(result, read=False) as host:
            _collectives.all_gather(list(host.split(lengths)), own)
        return result

    return _Differentiable.apply(tensor, gather, lambda gradient: allreduce(gradient).split(lengths)[rank])


@refuses_other_arguments
def broadcast(tensor: torch.Tensor, *arguments: Any, root_rank: int | None = None, name: str | None = None, **options: Any) -> Any:
    """Overwrites ``tensor`` with that of another rank, and returns it.  The arguments are ``src=0``, ``group`` and ``async_op``.

    With the keyword ``root_rank``, or a positional rank after :func:`init`, it is Horovod's call: ``tensor`` is
    unchanged, and the result is a new one.  The root's gradient is then the ranks' mean, and that of the others is zero.
    """
    if root_rank is None and (options or not arguments or not _is_horovod_script):
        return _collectives.broadcast(tensor, *arguments, **options)
    root = arguments[0] if root_rank is None else root_rank
    if options or not all(isinstance(argument, (str, type(None))) for argument in arguments[root_rank is None:]):
        raise TallyError("Horovod's broadcast() takes only root_rank and name: pass src= for that of torch.distributed")
    return _Differentiable.apply(tensor, lambda own: broadcast_(own.clone(), root),
                                 lambda gradient: allreduce(gradient) * (default().rank == root))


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
