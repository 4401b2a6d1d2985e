"""PyTorch models trained by many processes, with the exchanges of Tally.

    import tally.torch as tally                       # tally launch -n 4 python3 train.py

    optimizer = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=0.1), model,
                                           exchange="allreduce")
    for x, y in tally.shard(loader):
        optimizer.zero_grad()
        loss_of(model(x), y).backward()               # gradients leave as they come
        optimizer.step()                              # with what all ranks agree on

A gradient is written where the exchange reads it as soon as PyTorch has it, and `.grad` shows what
came back.
"""

from tally import Comm, TallyError, barrier, broadcast_object, rank, size, use
from tally.torch._optimizer import (DistributedDataParallel, DistributedOptimizer, Hook, all_reduce,
                                    broadcast_parameters, destroy_process_group, get_rank,
                                    get_world_size, init_process_group, shard)

__all__ = ["Comm", "DistributedDataParallel", "DistributedOptimizer", "Hook", "TallyError", "all_reduce", "barrier",
           "broadcast_object", "broadcast_parameters", "destroy_process_group", "get_rank",
           "get_world_size", "init_process_group", "rank", "shard", "size", "use"]
