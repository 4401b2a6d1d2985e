"""cases_collectives.py — the calls that programs for torch.distributed and Horovod make."""

import torch

import tally.torch as tally
from cases import MINE, RANK, SIZE, expect_close, expect_replicas, loss_of, net, raises

TOTAL = SIZE * (SIZE + 1) // 2


def test_torch_distributed_calls():
    assert tally.is_initialized() and (tally.get_rank(), tally.get_world_size()) == (RANK, SIZE)
    for dtype in torch.bfloat16, torch.float16, torch.float64, torch.uint8, torch.int64, torch.complex64:
        mine = torch.full((2, 3), RANK + 1).to(dtype).t()
        assert (tally.all_reduce(mine.clone(), op=torch.distributed.ReduceOp.SUM) == TOTAL).all()
        parts = [torch.empty_like(mine) for _ in range(SIZE)]
        tally.all_gather(parts, mine)
        assert all((part == rank + 1).all() for rank, part in enumerate(parts))
        assert tally.broadcast(mine, SIZE - 1, async_op=True).wait() and (mine == SIZE).all()
    assert tally.all_reduce(torch.tensor(RANK == 1), tally.ReduceOp.MAX)
    for length in 0, 2**21 + 5:
        pattern = (torch.arange(length) % 7).bfloat16()
        assert torch.equal(tally.all_reduce(pattern * (RANK + 1)), pattern * TOTAL)
    own = torch.tensor(RANK)
    assert tally.broadcast(own, 1) is own and own == 1
    objects = [RANK]
    tally.broadcast_object_list(objects, src=1)
    assert objects == [1]
    assert tally.all_reduce(torch.tensor(60000., dtype=torch.float16), tally.ReduceOp.AVG) == 60000
    assert tally.all_reduce(torch.tensor([RANK + 1.]), tally.ReduceOp.AVG) == TOTAL / SIZE
    with raises("all_reduce (sum) of torch.float32 with shape (2,)"):
        tally.all_reduce(torch.ones(1 + RANK))
    with raises("broadcast from rank 0 of torch.bfloat16"):
        tally.broadcast(torch.ones(2, dtype=torch.bfloat16 if RANK else torch.float16))
    with raises("all_gather()"):
        tally.barrier() if RANK else tally.all_gather([torch.ones(1)] * SIZE, torch.ones(1))
    with raises("unsupported reduction"):
        tally.all_reduce(torch.ones(1), op=torch.distributed.ReduceOp.BXOR)


def test_horovod_calls():
    tally.init()
    assert (tally.local_rank(), tally.local_size()) == (RANK, SIZE)
    mine = torch.tensor([RANK + 1.], requires_grad=True)
    expect_close(tally.allreduce(mine, name="mean"), TOTAL / SIZE)
    assert tally.allreduce(mine, average=False) == tally.allreduce(mine, op=tally.Sum) == TOTAL
    assert tally.allreduce(torch.tensor(RANK + 1)) == TOTAL // SIZE
    assert tally.broadcast(mine, root_rank=1) == 2 and mine == RANK + 1
    gathered = tally.allgather(mine.expand(RANK, 2))
    assert gathered.tolist() == [[rank + 1] * 2 for rank in range(SIZE) for _ in range(rank)]
    (gathered.sum() + tally.allreduce(mine).sum()).backward()
    expect_close(mine.grad, 2 * RANK + 1)
    assert tally.allgather_object("x" * RANK) == ["x" * rank for rank in range(SIZE)]
    assert tally.broadcast_object(RANK, root_rank=1) == tally.broadcast_object(RANK, 1, "name") == 1
    mine.grad = None
    copy = tally.broadcast(mine, 1, "name")
    copy.backward(mine.detach())
    assert copy == 2 and mine == RANK + 1
    expect_close(mine.grad, TOTAL / SIZE * (RANK == 1))
    own = torch.tensor(RANK)
    assert tally.broadcast(own, src=1) is own and own == 1
    assert tally.allreduce(mine, None, "sum", tally.Compression.none, tally.Sum, prescale_factor=1.) == TOTAL


def test_horovod_arguments_with_another_meaning_are_refused():
    model = net()
    optimizer = torch.optim.SGD(model.parameters(), .1)
    for arguments in (tally.Compression.fp16,), (tally.Compression.none, 1, tally.Sum):
        with raises("only as keywords"):
            tally.DistributedOptimizer(optimizer, model.named_parameters(), *arguments)
    with raises("Horovod's compression"):
        tally.allreduce(torch.ones(1), None, None, tally.Compression.fp16)
    with raises("only root_rank and name"):
        tally.broadcast(torch.ones(1), 0, None, True)
    with raises("use broadcast_optimizer_state"):
        tally.broadcast_parameters(optimizer.state_dict(), 0)
    with raises("same shape on all ranks"):
        tally.allgather(torch.ones(1, 1 + RANK))


def test_horovod_program():
    model = net(RANK)
    optimizer = torch.optim.Adam(model.parameters(), lr=.01 * (1 + RANK))
    if RANK == 0:  # has loaded a checkpoint
        loss_of(model, MINE).backward()
        optimizer.step()
    optimizer = tally.DistributedOptimizer(optimizer, named_parameters=model.named_parameters(), op=tally.Average,
                                           compression=tally.Compression.fp16, backward_passes_per_step=1,
                                           gradient_predivide_factor=1.)
    tally.broadcast_parameters(model.state_dict(), root_rank=0)
    tally.broadcast_optimizer_state(optimizer, root_rank=0)
    optimizer.zero_grad()
    loss_of(model, MINE).backward()
    optimizer.synchronize()
    with optimizer.skip_synchronize():
        optimizer.step()
    expect_replicas(model)
    assert optimizer.param_groups[0]["lr"] == .01 and optimizer.state[model[0].bias]["step"] == 2
