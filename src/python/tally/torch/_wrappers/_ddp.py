"""Synchronous data parallelism as a module wrapper, in the style of PyTorch."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence
from typing import Any

import torch

from tally._comm import Comm
from tally._library import TallyError
from tally.torch._wrappers._broadcast import broadcast_parameters
from tally.torch._wrappers._collectives import comm_of
from tally.torch._wrappers._reducer import Ranks, Reducer
from tally.torch._wrappers._replica_check import check_of, watch_optimizers
from tally.torch._wrappers._shard import leaves
from tally.torch._wrappers._tracker import Tracker, after_backward


def _to_device(value: Any, device: torch.device) -> Any:
    if isinstance(value, torch.Tensor):
        return value.to(device)
    if isinstance(value, dict):
        return {key: _to_device(item, device) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        items = [_to_device(item, device) for item in value]
        return type(value)(*items) if hasattr(value, "_fields") else type(value)(items)
    return value


class DistributedDataParallel(torch.nn.Module):
    """Replaces ``torch.nn.parallel.DistributedDataParallel``: after each backward pass, every
    ``.grad`` is reduced over all ranks.  Creation and backward passes are collective.  A
    ``DistributedSampler`` needs its ``num_replicas`` and ``rank`` explicitly.

    Args:
        module: The module.  All ranks start from the parameters and buffers of rank 0.
        comm: The ranks; by default all.  A list in this position is PyTorch's ``device_ids``.
        device_ids: If given, inputs are moved to the device of the module's parameters.
        broadcast_buffers: Copy the buffers of rank 0 to all ranks after each reduction.
        process_group: PyTorch's name for ``comm``.
        bucket_cap_mb: The size of the buckets that gradients are sent in.
        overlap: Send gradients during the backward pass.  By default this is done between hosts,
            for the all-reduce and the vote.
        output_device: Not needed: outputs stay where they are computed.
        find_unused_parameters: Not needed: unused parameters are always found.
        gradient_as_bucket_view: Not needed: gradients are reduced in place.
        static_graph: Accepted, but not needed.
        **options: ``strategy``, ``scale_signs`` and others, as for :func:`DistributedOptimizer`.

    Attributes:
        require_backward_grad_sync: While it is ``False``, gradients accumulate on each rank.
    """

    def __init__(self, module: torch.nn.Module, comm: Comm | Sequence[Any] | None = None, *,
                 device_ids: Sequence[Any] | None = None, output_device: Any = None,
                 broadcast_buffers: bool = True, process_group: Comm | None = None,
                 bucket_cap_mb: float | None = None, find_unused_parameters: bool = False,
                 gradient_as_bucket_view: bool = False, static_graph: bool = False,
                 overlap: bool | None = None, **options: Any) -> None:
        super().__init__()
        if isinstance(comm, Sequence):
            comm, device_ids = None, comm
        if not any(parameter.requires_grad for parameter in module.parameters()):
            raise TallyError("the module has no parameter that requires a gradient")
        if bucket_cap_mb is not None:
            options.setdefault("bucket", max(1, round(bucket_cap_mb * 1024)))
        self.module, self.device_ids, self.broadcast_buffers = module, device_ids, broadcast_buffers
        self.require_backward_grad_sync = True
        self._queued = self._accumulated = False
        ranks = comm_of(comm or process_group)
        self._reducer = Reducer(Ranks(ranks), options, "the backward pass of DistributedDataParallel")
        broadcast_parameters(module, comm=ranks)
        self._reducer.track(module.named_parameters(), self)
        if overlap is None:
            overlap = ranks.local_size < ranks.size and (self._reducer.method.exact or self._reducer.method.is_vote)
        self._reducer.open(overlap)
        watch_optimizers()

    def forward(self, *inputs: Any, **options: Any) -> Any:
        """Calls the module."""
        if self.device_ids:
            inputs, options = _to_device((inputs, options), next(self.module.parameters()).device)
        if not torch.is_grad_enabled() or self._reducer.closed:
            return self.module(*inputs, **options)
        self._queued = self._accumulated = False  # a backward pass may have ended in an exception
        self._reducer.track(self.module.named_parameters(), self)
        outputs = self.module(*inputs, **options)
        # Reentrant checkpointing runs backward passes of its own inside the one that reaches these.
        for output in leaves(outputs):
            if isinstance(output, torch.Tensor) and output.grad_fn is not None:
                output.grad_fn.register_prehook(lambda _: self._queue())
        return outputs

    @contextlib.contextmanager
    def no_sync(self) -> Iterator[None]:
        """Accumulates gradients on each rank; the next backward pass outside reduces their sum."""
        before, self.require_backward_grad_sync = self.require_backward_grad_sync, False
        try:
            yield
        finally:
            self.require_backward_grad_sync = before

    def join(self, *_: Any, **__: Any) -> None:
        """Is not supported: :func:`shard` gives all ranks the same number of batches."""
        raise TallyError("join() is not supported: iterate over tally.torch.shard(loader), which gives "
                         "all ranks the same number of batches")

    def close(self) -> None:
        """Completes the run folder and removes the hooks, as the program's end does.  Collective."""
        self._reducer.close()
        check_of(self._reducer).close()

    def accumulated(self, tracker: Tracker) -> None:
        """Arranges for the reduction at the end of the backward pass that has reached ``tracker``.

        :meta private:
        """
        if not self.require_backward_grad_sync or self._reducer.closed:
            return
        self._accumulated = True
        self._queue()
        self._reducer.send(tracker)

    def _queue(self) -> None:
        if not self._queued:
            self._queued = True
            after_backward(lambda: after_backward(self._reduce))  # behind the trackers' callbacks

    def _reduce(self) -> None:
        accumulated, self._queued, self._accumulated = self._accumulated, False, False
        if not accumulated:  # as in torch.autograd.grad()
            return
        self._reducer.reduce(keep_local=True)
        check_of(self._reducer, self.module).count()
        # Through `.data`, because a graph that is kept for another pass may have saved a buffer.
        if self.broadcast_buffers and (buffers := {name: buffer.data for name, buffer in self.module.named_buffers()}):
            broadcast_parameters(buffers, comm=self._reducer.comm)
