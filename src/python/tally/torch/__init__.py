"""Distributed training of PyTorch models with Tally's exchanges and strategies.

    import tally.torch as tally                       # tally launch -n 4 python3 train.py

    optimizer = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=0.1), model,
                                           strategy="vote")
    for x, y in tally.shard(loader):
        optimizer.zero_grad()
        loss_of(model(x), y).backward()
        optimizer.step()                              # reduces the gradients over all ranks first

The common calls of ``torch.distributed`` and ``horovod.torch`` exist under their usual names.
The package needs PyTorch 2.11 or later.  Importing it registers the ``torch.distributed`` backend ``"tally"``, and
``python3 -m tally.torch train.py`` runs an unedited torchrun program on it.

The backend needs no master address.  It has every collective and point-to-point call, reduction and dtype:

- A reduction has the same bits on all ranks.  8- and 16-bit floats are accumulated in float32.  Sparse
  tensors have only ``all_reduce`` with SUM.
- ``new_group`` sends no message, so it also works when only the members call it.
- A thread advances asynchronous calls.  A group's collectives run in order, but on links with latency
  up to 4 all-reduces of different tensors overlap.  ``torch.profiler`` shows waits as ``tally:wait``.
- A rank that has exited is an error in every call that needs it, and the job cannot continue.
- The default store is local to each process: to share keys, create a ``TCPStore``.
- GPU tensors are staged through host memory on the stream of the call, so a CUDA graph cannot capture a
  collective.  ``async_op=True`` returns before the copy, unless an unfinished collective writes to the
  same storage or the values need a conversion.  ``barrier()`` waits for the current stream.
"""

# _runner, _backend and _wrappers are the three parts; the modules beside them are shared.

import sys as _sys

import torch as _torch

from tally import Comm, TallyError, _torchrun, rank, size, use
from tally.torch import _torch_internals  # noqa: F401 (first, since it checks the version of PyTorch)
from tally.torch._hook import Hook
from tally.torch._wrappers._broadcast import broadcast_optimizer_state, broadcast_parameters
from tally.torch._wrappers._collectives import (ReduceOp, all_gather, all_gather_object, all_reduce, barrier,
                                                broadcast_object, broadcast_object_list,
                                                destroy_process_group, get_rank, get_world_size,
                                                init_process_group, is_available, is_initialized)
from tally.torch._wrappers._ddp import DistributedDataParallel
from tally.torch._wrappers._horovod import (Average, Compression, Max, Min, Product, Sum, allgather,
                                            allgather_object, allreduce, allreduce_, broadcast, broadcast_, init,
                                            local_rank, local_size, shutdown)
from tally.torch._wrappers._local import DiLoCo, Gossip, LocalSGD, ParameterServer
from tally.torch._wrappers._optimizer import DistributedOptimizer
from tally.torch._wrappers._shard import shard
from tally.torch._wrappers._signum import Signum

# A stored pickle may name these modules without their folder.
for _name in "_broadcast", "_collectives", "_ddp", "_horovod", "_local", "_optimizer", "_reducer", "_shard", "_signum", "_tracker":
    _sys.modules[f"{__name__}.{_name}"] = _sys.modules[f"{__name__}._wrappers.{_name}"]

_torchrun.copy_from_launcher()
if _torch.distributed.is_available():
    from tally.torch._backend import _process_group  # noqa: F401 (registers the torch.distributed backend)

# In the order of the reference.
__all__ = [
    "DistributedOptimizer", "shard", "DistributedDataParallel", "Hook",
    "Signum", "LocalSGD", "DiLoCo", "Gossip", "ParameterServer",
    "rank", "size", "local_rank", "local_size", "use", "Comm", "TallyError",
    "barrier", "all_reduce", "ReduceOp", "all_gather", "all_gather_object", "broadcast", "broadcast_object",
    "broadcast_object_list", "broadcast_parameters", "broadcast_optimizer_state",
    "init_process_group", "destroy_process_group", "is_available", "is_initialized", "get_rank", "get_world_size",
    "init", "shutdown", "allreduce", "allreduce_", "allgather", "allgather_object", "broadcast_",
    "Average", "Sum", "Min", "Max", "Product", "Compression",
]
