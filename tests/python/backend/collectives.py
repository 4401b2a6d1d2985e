"""Every call of the tally backend against expected values, without the runner."""

import copy
import datetime
import functools
import os
import pickle
import threading
from collections.abc import Callable
from typing import Any
from unittest import mock

import torch
import torch.distributed as dist
from torch import Tensor, nn
from torch.distributed import ReduceOp
from torch.distributed import _functional_collectives as functional
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks, powerSGD_hook
from torch.nn.parallel import DistributedDataParallel

import tally.torch
from several_tensors import compare_with_gloo

dist.init_process_group("tally")
RANK, SIZE = dist.get_rank(), dist.get_world_size()
RANKS, LAST = range(SIZE), SIZE - 1
NEXT, PREVIOUS = (RANK + 1) % SIZE, (RANK - 1) % SIZE
INTEGERS = [torch.int8, torch.int16, torch.int32, torch.int64, torch.uint8, torch.uint16,
            torch.uint32, torch.uint64, torch.bool]
FLOATS = [torch.float32, torch.float64, torch.float16, torch.bfloat16, torch.float8_e4m3fn]


def data(rank: int, *shape: int, dtype: torch.dtype = torch.float32) -> Tensor:
    """Small integers, whose sums and products are exact in the accumulator of every dtype."""
    generator = torch.Generator().manual_seed(rank)
    return torch.randint(-3 if dtype.is_signed else 0, 4, shape, generator=generator).to(dtype)


def same(actual: Any, expected: Any, what: object = "") -> None:
    torch.testing.assert_close(actual, expected, rtol=0, atol=0, equal_nan=True,
                               msg=lambda text: f"{what}: {text}")


def raises(text: str, call: Callable[..., object], *args: object) -> None:
    try:
        call(*args)
    except RuntimeError as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no error with {text!r}")


def reductions() -> None:
    folds = {"SUM": torch.add, "AVG": torch.add, "PRODUCT": torch.mul, "MIN": torch.minimum,
             "MAX": torch.maximum, "BAND": torch.bitwise_and, "BOR": torch.bitwise_or,
             "BXOR": torch.bitwise_xor}
    for dtype in FLOATS + INTEGERS:
        for name, fold in folds.items():
            op = getattr(ReduceOp, name)
            if name[0] == "B" and dtype in FLOATS or name == "AVG" and dtype == torch.bool:
                raises("is not defined for", dist.all_reduce, data(RANK, 2, dtype=dtype), op)
                continue
            for count in (5, 9001):
                wide = torch.float64 if dtype in FLOATS else torch.int64
                total = functools.reduce(fold, [data(r, count, dtype=dtype).to(wide) for r in RANKS])
                if name == "AVG":
                    total = total.div(SIZE, rounding_mode=None if dtype in FLOATS else "trunc")
                tensor = data(RANK, count, dtype=dtype)
                dist.all_reduce(tensor, op)
                same(tensor.to(wide), total.to(dtype).to(wide), (dtype, name, count))


def unusual_reductions() -> None:
    tensor = torch.tensor([float("nan") if RANK == LAST else 1.0])
    dist.all_reduce(tensor, ReduceOp.MAX)
    assert tensor.isnan()
    for make in (lambda r: data(r, 4, dtype=torch.complex64) * 1j, lambda r: data(r, 3, 4).t(),
                 lambda r: data(r), lambda r: data(r, 0), lambda r: data(r, 4, 2).to_sparse(1)):
        tensor = make(RANK)
        dist.all_reduce(tensor)
        same(tensor.to_dense(), sum(make(r).to_dense() for r in RANKS))
    tensor = data(RANK, 6)
    dist.all_reduce(tensor, dist._make_nccl_premul_sum(0.5))
    same(tensor, sum(data(r, 6) for r in RANKS) / 2)
    tensors = [data(RANK, 2), data(RANK, 700)]
    with dist._coalescing_manager():
        for tensor in tensors:
            dist.all_reduce(tensor)
    same(tensors, [sum(data(r, n) for r in RANKS) for n in (2, 700)])


def rooted(count: int) -> None:
    parts = [data(r, count) for r in RANKS]
    for root in RANKS:
        tensor = parts[RANK].clone()
        dist.reduce(tensor, root)
        same(tensor, sum(parts) if root == RANK else parts[RANK])
        tensor = parts[RANK].clone()
        dist.broadcast(tensor, root)
        same(tensor, parts[root])
        gathered = [torch.empty(count) for _ in RANKS] if root == RANK else None
        dist.gather(parts[RANK], gathered, root)
        same(gathered, parts if root == RANK else None)
        if hasattr(dist, "gather_single"):
            stacked = torch.empty(SIZE * count) if root == RANK else None
            dist.gather_single(parts[RANK], stacked, root)
            same(stacked, torch.cat(parts) if root == RANK else None)
        dist.scatter(tensor, parts if root == RANK else None, root)
        same(tensor, parts[RANK])


def unrooted(count: int) -> None:
    parts = [data(r, SIZE, count) for r in RANKS]
    mine, stacked, row = parts[RANK], torch.empty(SIZE, count), torch.empty(count)
    uneven = [torch.empty(r * count) for r in RANKS]
    dist.all_gather(uneven, data(RANK, RANK * count))
    same(uneven, [data(r, r * count) for r in RANKS])
    dist.all_gather_into_tensor(stacked, mine[0])
    same(stacked, torch.stack([part[0] for part in parts]))
    dist.reduce_scatter(row, list(mine))
    same(row, sum(parts)[RANK])
    dist.reduce_scatter_tensor(row, mine.flatten(), ReduceOp.MAX)
    same(row, torch.stack(parts).amax(0)[RANK])
    for exchange in (dist.all_to_all_single, lambda a, b: dist.all_to_all(list(a), list(b))):
        exchange(stacked.zero_(), mine)
        same(stacked, torch.stack([part[RANK] for part in parts]))
    received = torch.empty(SIZE * RANK, count)
    dist.all_to_all_single(received, torch.full((sum(RANKS), count), float(RANK)), [RANK] * SIZE,
                           list(RANKS))
    same(received[:, 0], torch.arange(float(SIZE)).repeat_interleave(RANK))
    same(functional.all_gather_tensor(mine, 0, dist.group.WORLD) + 0, torch.cat(parts))
    raises("expected a tensor of", dist.all_gather_into_tensor, row, row)
    raises("cannot split", dist.all_to_all_single, torch.ones(SIZE + 1), torch.ones(SIZE + 1))


def objects() -> None:
    everything: list[object] = [None] * SIZE
    dist.all_gather_object(everything, "x" * 1000 * RANK)
    assert everything == ["x" * 1000 * r for r in RANKS]
    box: list[object] = [{"rank": RANK}]
    dist.broadcast_object_list(box, LAST)
    assert box == [{"rank": LAST}]
    dist.scatter_object_list(box, list(RANKS))
    assert box == [RANK]
    if RANK == 0:
        dist.send_object_list(["hello"], LAST)
    elif RANK == LAST:
        assert dist.recv_object_list(box, 0) == 0 and box == ["hello"]


def point_to_point() -> None:
    received = [torch.empty(50000), torch.empty(3, 2).t()]
    for work in dist.batch_isend_irecv([
            dist.P2POp(dist.isend, data(RANK, 50000), NEXT, tag=1 << 30),
            dist.P2POp(dist.isend, data(RANK, 2, 3), NEXT, tag=7),
            dist.P2POp(dist.irecv, received[1], PREVIOUS, tag=7),
            dist.P2POp(dist.irecv, received[0], PREVIOUS, tag=1 << 30)]):
        work.wait()
    same(received, [data(PREVIOUS, 50000), data(PREVIOUS, 2, 3)])
    for i in range(40):  # the handles are dropped
        dist.isend(torch.full((5000,), float(i)), NEXT)
    tensor = torch.empty(5000)
    for i in range(40):
        assert dist.recv(tensor) == PREVIOUS and bool((tensor == i).all())


def subgroups() -> None:
    for local in (False, True):  # called by all ranks, then by the members only
        if RANK in (0, LAST) or not local:
            group = dist.new_group([0, LAST], use_local_synchronization=local)
        if RANK in (0, LAST):
            tensor = torch.tensor([RANK + 1])
            dist.all_reduce(tensor, group=group)
            assert tensor.item() == SIZE + 1
            dist.destroy_process_group(group)
    first, second = (dist.new_group(backend="tally") for _ in range(2))
    tensors = {first: torch.ones(9000), second: torch.full((9000,), 2.0)}
    for work in [dist.all_reduce(tensors[group], group=group, async_op=True)
                 for group in ((first, second) if RANK % 2 else (second, first))]:
        work.wait()
    assert (tensors[first][-1], tensors[second][0]) == (SIZE, 2 * SIZE)


def asynchronous() -> None:
    """Rank 0 releases the others only after its call has returned, and then never waits."""
    tensor, called = torch.ones(300000), threading.Event()
    if RANK:
        dist.recv(torch.empty(1), 0)
    work = dist.all_reduce(tensor, async_op=True)
    if RANK == 0:
        raises("rank 0 is waiting for rank", work.wait, datetime.timedelta(seconds=0.01))
        assert not work.is_completed()
    doubled = work.get_future().then(lambda done: 2 * done.value()[0])
    doubled.add_done_callback(lambda _: called.set())
    for rank in range(1, SIZE if RANK == 0 else 0):
        dist.send(torch.empty(1), rank)
    assert called.wait(60) and doubled.wait()[-1] == 2 * SIZE


def train(model: nn.Module, steps: range) -> Tensor:
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
    for step in steps:
        optimizer.zero_grad()
        model(data(100 * step + RANK, 4, 32)).square().mean().backward()
        optimizer.step()
    return nn.utils.parameters_to_vector(model.parameters()).detach()


def wrapped(hook: Any = None, state: object = None, module: nn.Module | None = None,
            **options: Any) -> DistributedDataParallel:
    torch.manual_seed(0)
    module = module or nn.Sequential(nn.Linear(32, 32), nn.Tanh(), nn.Linear(32, 32))
    model = DistributedDataParallel(module, bucket_cap_mb=0.002, **options)
    if hook:
        model.register_comm_hook(state, hook)
    return model


def hooks() -> None:
    plain, steps = train(wrapped(), range(5)), range(5)
    low_rank = powerSGD_hook.PowerSGDState(None, 4, start_powerSGD_iter=2)
    for model, tolerance in ((wrapped(static_graph=True), 1e-7), (wrapped(tally.torch.Hook()), 1e-7),
                             (wrapped(find_unused_parameters=True), 1e-7),
                             (wrapped(default_hooks.fp16_compress_hook), 1e-5),
                             (wrapped(powerSGD_hook.powerSGD_hook, low_rank), 1e-2)):
        torch.testing.assert_close(train(model, steps), plain, rtol=0, atol=tolerance)

    joined = []
    for model in (wrapped(), wrapped(tally.torch.Hook())):
        with model.join():
            train(model, range(2 + RANK))
        joined.append(train(model, range(0)))
    torch.testing.assert_close(*joined, rtol=0, atol=1e-7)


def hook_state() -> None:
    hook = tally.torch.Hook(exchange="gather", codec="topk:k=0.1")
    model = wrapped(hook)
    train(model, range(3))
    saved, module = pickle.dumps(hook), copy.deepcopy(model.module)
    forgetful = wrapped(tally.torch.Hook(**hook.options), module=copy.deepcopy(module))
    expected = train(model, range(3, 6))
    same(train(wrapped(pickle.loads(saved), module=module), range(3, 6)), expected)
    assert not torch.equal(train(forgetful, range(3, 6)), expected)


def hook_state_of_rank_0_with_the_replies_of_an_earlier_release() -> None:
    old, new = (tally.torch.Hook(compression="bf16", exchange__back=back) for back in ("full", None))
    expected = train(wrapped(old), range(2))
    states = [old.state_dict()]
    dist.broadcast_object_list(states)
    with mock.patch("warnings.warn"):
        new.load_state_dict(states[0])
    same(train(wrapped(new), range(2)), expected)


def blocking_call_returns_work() -> None:
    options = dist.AllreduceOptions()
    options.asyncOp = False
    for group in dist.group.WORLD, dist.new_subgroups(1)[0]:  # one rank always finishes within the call
        work = group.allreduce([torch.ones(2)], options)
        assert work.wait() and work.is_completed() and work.exception() is None
        for result in work.result(), work.get_future().wait():
            same(result, [torch.ones(2) * group.size()])


def gloo_groups() -> None:
    """Precedes groups that only their members create, after which PyTorch's group names differ between ranks."""
    with mock.patch.dict(os.environ, GLOO_SOCKET_IFNAME="lo"):
        for ranks in list(RANKS), list(RANKS), list(RANKS)[-2:]:
            group = dist.new_group(ranks, datetime.timedelta(seconds=60), "gloo")
            if RANK in ranks:
                total = torch.tensor(RANK + 1)
                dist.all_reduce(total, group=group)
                assert total == sum(ranks) + len(ranks) and dist.get_backend(group) == "gloo"


def exit_before_barrier() -> None:
    dist.destroy_process_group()
    dist.init_process_group("tally")
    with mock.patch.dict(os.environ, GLOO_SOCKET_IFNAME="lo"):
        remaining = dist.new_group(list(RANKS)[:-1], datetime.timedelta(seconds=60), "gloo")
    dist.barrier()
    if RANK != LAST:
        dist.barrier(remaining)  # one rank's failure also ends the first barrier of a slower rank
        raises(f"rank {LAST} has exited", dist.barrier)


reductions()
unusual_reductions()
for length in (3, 20001):
    rooted(length)
    unrooted(length)
for check in (objects, point_to_point, gloo_groups, compare_with_gloo, subgroups, asynchronous, hooks, hook_state,
              hook_state_of_rank_0_with_the_replies_of_an_earlier_release, blocking_call_returns_work, exit_before_barrier):
    check()
print(f"rank {RANK} passed")
