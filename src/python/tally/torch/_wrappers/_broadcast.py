"""Copying the state of a model or an optimizer from one rank to all."""

from __future__ import annotations

import io
from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
import torch

from tally._comm import Comm
from tally._library import TallyError
from tally.torch import _staging
from tally.torch._consensus import compare
from tally.torch._wrappers._collectives import bytes_of, comm_of

_SMALL = 4096  # elements; smaller tensors share one message


def _named_tensors(parameters: Any) -> dict[str, torch.Tensor]:
    if isinstance(parameters, torch.nn.Module):
        parameters = parameters.state_dict()
    items = parameters.items() if isinstance(parameters, Mapping) else parameters
    pairs = (item if isinstance(item, tuple) else (str(i), item) for i, item in enumerate(items))
    return {name: value for name, value in pairs if isinstance(value, torch.Tensor)}


def _check_same_model(tensors: Mapping[str, torch.Tensor], root: int, comm: Comm) -> None:
    for name, tensor in tensors.items():
        if torch.nn.parameter.is_lazy(tensor):
            raise TallyError(f"{name} is not initialized: run one forward pass first")
        _staging.check_dense(tensor, name)
    mine = [(name, tuple(tensor.shape), str(tensor.dtype)) for name, tensor in tensors.items()]
    if compare(comm, "broadcast_parameters()", repr((root, mine)).encode()).same:
        return
    theirs = comm.broadcast_object(mine)
    expected, found = next((pair for pair in zip(theirs, mine) if pair[0] != pair[1]),
                           (f"{len(theirs)} tensors", f"{len(mine)} tensors"))
    comm.agree(None if theirs == mine
               else f"rank {comm.rank} has another model than rank 0: {found} instead of {expected}")
    raise TallyError("broadcast_parameters() has different root ranks on different ranks")


def _broadcast_together(tensors: list[torch.Tensor], root: int, comm: Comm) -> None:
    """Broadcasts tensors in one message."""
    if not tensors:
        return
    # An expanded buffer has one value along each dimension whose stride is 0.
    tensors = [tensor.detach()[tuple(slice(None if stride else 1) for stride in tensor.stride())]
               for tensor in tensors]
    hosts = [_staging.to_host(tensor, read=comm.rank == root) for tensor in tensors]
    parts = [bytes_of(host) for host in hosts]
    message = comm.broadcast(np.concatenate(parts) if len(parts) > 1 else parts[0], root)
    if comm.rank == root:
        return
    first = 0
    for tensor, host, part in zip(tensors, hosts, parts):
        if part is not message:
            part[:] = message[first:first + len(part)]
        first += len(part)
        _staging.from_host(tensor, host)


def broadcast_parameters(parameters: torch.nn.Module | Mapping[str, Any] | Iterable[Any], root: int = 0,
                         comm: Comm | None = None, *, root_rank: int | None = None) -> None:
    """Overwrites tensors with those of one rank.

    Args:
        parameters: A module, a ``state_dict()``, ``named_parameters()`` or ``parameters()``.
        root: The rank whose values are kept.
        comm: The ranks; by default all.
        root_rank: Horovod's name for ``root``.

    Raises:
        TallyError: If the names, shapes or dtypes differ between ranks.
    """
    comm, root = comm_of(comm), root if root_rank is None else root_rank
    if isinstance(parameters, Mapping) and "param_groups" in parameters:
        raise TallyError("broadcast_parameters() got the state of an optimizer: use broadcast_optimizer_state()")
    tensors = _named_tensors(parameters)
    _check_same_model(tensors, root, comm)
    small = [tensor for tensor in tensors.values() if tensor.numel() < _SMALL]
    for batch in [small, *([tensor] for tensor in tensors.values() if tensor.numel() >= _SMALL)]:
        _broadcast_together(batch, root, comm)


def broadcast_optimizer_state(optimizer: torch.optim.Optimizer, root_rank: int = 0,
                              comm: Comm | None = None) -> None:
    """Gives all ranks the optimizer state and hyperparameters of ``root_rank``.

    Error feedback and worker momentum belong to one rank and are not copied.
    """
    comm = comm_of(comm)
    compare(comm, "broadcast_optimizer_state()")
    saved, reducer = io.BytesIO(), getattr(optimizer, "_reducer", None)
    segments = reducer.segments if reducer and not reducer.closed else []
    loads = [segment.loaded for segment in segments]
    if comm.rank == root_rank:
        torch.save((getattr(optimizer, "_shared_state_dict", optimizer.state_dict)(), loads), saved)
    content = comm.broadcast_object(saved.getvalue(), root_rank)
    if comm.rank != root_rank:
        state, of_root = torch.load(io.BytesIO(content), map_location="cpu", weights_only=False)
        optimizer.load_state_dict(state)
        for segment, own, other in zip(segments, loads, of_root):
            segment.loaded = own or other  # the root's state does not fit, but selects the method that saved it
