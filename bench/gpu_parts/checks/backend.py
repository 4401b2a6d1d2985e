"""Tally as the only backend: backend.py [tally]

Without the argument the program asks for NCCL, and needs the runner.  Every tensor gets its values from a kernel that
runs late, and every result is read at once, so a missing synchronization gives a wrong value.
"""

import itertools
import sys
from functools import partial

import torch
import torch.distributed as dist
import torch.distributed._functional_collectives as functional
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.tensor import Shard, distribute_tensor

import ddp
import fsdp
import harness
import tally.torch
from harness import BACKEND, CUDA, DEVICE, RANK, SIZE, Verdict, side_stream, stall
from workload import PLAIN, Case, like_reference

DTYPES = torch.float32, torch.bfloat16, torch.float16, torch.float64, torch.int64, torch.uint8
ROOT, NEXT, PREVIOUS = SIZE - 1, (RANK + 1) % SIZE, (RANK - 1) % SIZE
_seeds = itertools.count()


def values(length=1000, dtype=torch.float32):
    """Returns new small integers, indexed by rank, piece and element.  They are the same on all ranks."""
    generator = torch.Generator().manual_seed(next(_seeds))
    return torch.randint(1, 5, (SIZE, SIZE, length), generator=generator).to(dtype)


def late(*tensors):
    """Returns copies on the device, which hold zeros for the next milliseconds."""
    sources = [tensor.to(DEVICE) for tensor in tensors]
    copies = [torch.zeros_like(source) for source in sources]
    if tensors[0].dtype == torch.float32:  # the other types would only take longer
        stall()
    return [copy.copy_(source) for copy, source in zip(copies, sources)]


def is_equal(got, wanted):
    return got.device.type == DEVICE.type and torch.equal(got.clone().cpu(), wanted.to(got.dtype))


# ---- each returns its result and the right one; ``call`` runs a collective to its end ----

def all_reduce(x, call):
    mine, = late(x[RANK])
    call(dist.all_reduce, mine)
    return mine, x.sum(0)


def all_reduce_max_strided(x, call):
    mine, = late(x[RANK])
    call(dist.all_reduce, mine.t(), dist.ReduceOp.MAX)
    return mine, x.amax(0)


def broadcast(x, call):
    mine, = late(x[RANK])
    call(dist.broadcast, mine, ROOT)
    return mine, x[ROOT]


def reduce(x, call):
    mine, = late(x[RANK])
    call(dist.reduce, mine, ROOT)
    return mine, x.sum(0) if RANK == ROOT else x[RANK]


def all_gather(x, call):
    mine, out = late(x[RANK], x + 9)
    call(dist.all_gather, list(out), mine)
    return out, x


def all_gather_into_tensor(x, call):
    out, = late(x * (torch.arange(SIZE) == RANK).view(-1, 1, 1))
    call(dist.all_gather_into_tensor, out.flatten(0, 1), out[RANK])  # in place, as in FSDP
    return out, x


def reduce_scatter(x, call):
    mine, out = late(x[RANK], x[0, 0])
    call(dist.reduce_scatter, out, list(mine))
    return out, x.sum(0)[RANK]


def reduce_scatter_tensor(x, call):
    mine, out = late(x[RANK], x[0, 0])
    call(dist.reduce_scatter_tensor, out, mine.flatten())
    return out, x.sum(0)[RANK]


def gather(x, call):
    mine, out = late(x[RANK], x + 9)
    call(dist.gather, mine, list(out) if RANK == ROOT else None, ROOT)
    return out, x if RANK == ROOT else x + 9


def scatter(x, call):
    mine, out = late(x[RANK], x[0, 0] + 9)
    call(dist.scatter, out, list(mine) if RANK == ROOT else None, ROOT)
    return out, x[ROOT, RANK]


def all_to_all(x, call):
    mine, out = late(x[RANK], x[0] + 9)
    call(dist.all_to_all, list(out), list(mine))
    return out, x[:, RANK]


def all_to_all_single(x, call):
    mine, out = late(x[RANK], x[0] + 9)
    call(dist.all_to_all_single, out, mine)
    return out, x[:, RANK]


def send_recv(x, _):
    mine, out = late(x[RANK], x[0] + 9)
    for sends in (True, False) if RANK else (False, True):
        dist.send(mine, NEXT) if sends else dist.recv(out, PREVIOUS)
    return out, x[PREVIOUS]


def batch_isend_irecv(x, _):
    mine, out = late(x[RANK], x[0] + 9)
    for work in dist.batch_isend_irecv([dist.P2POp(dist.isend, mine, NEXT), dist.P2POp(dist.irecv, out, PREVIOUS)]):
        work.wait()
    return out, x[PREVIOUS]


def blocking(function, *args):
    function(*args)


def with_wait(function, *args):
    function(*args, async_op=True).wait()


def with_future(function, *args):
    function(*args, async_op=True).get_future().wait()


def in_all_forms(collective):
    forms = [*((dtype, 7, blocking) for dtype in DTYPES), (torch.float32, 200_000, blocking),
             (torch.bfloat16, 200_000, with_wait), (torch.float32, 7, with_wait),
             (torch.float32, 200_000, with_future)]
    wrong = []
    for dtype, length, call in forms:
        with side_stream(call is not blocking):
            if not is_equal(*collective(values(length, dtype), call)):
                wrong.append(f"{dtype} x {length} {call.__name__}")
    return Verdict(not wrong, ", ".join(wrong) or f"{len(forms)} forms")


# ---- each returns its result and the right one, and runs on a side stream ----

def average_and_complex(x):
    mine, pair = late(x[RANK] * SIZE, x[RANK] * 1j)
    dist.all_reduce(mine, dist.ReduceOp.AVG)
    dist.all_reduce(pair)
    return mine + pair.imag, 2 * x.sum(0)


def bool_and_scalar(x):
    count, flags = late(x[RANK, 0, 0], x[RANK] > 3)
    dist.all_reduce(flags, dist.ReduceOp.MAX)
    dist.all_reduce(count)
    return flags + count, (x > 3).any(0) + x[:, 0, 0].sum()


def many_in_flight(x):
    mine = late(*(x[RANK] * factor for factor in range(24)))
    for work in reversed([dist.all_reduce(tensor, async_op=True) for tensor in mine]):
        work.wait()
    return sum(mine), x.sum(0) * sum(range(24))


def twice_in_flight(x):
    mine, = late(x[RANK])
    dist.all_reduce(mine, async_op=True)
    dist.all_reduce(mine, async_op=True).wait()
    return mine, x.sum(0) * SIZE


def input_freed_in_flight(x):
    mine, out = late(x[RANK], x + 9)
    work = dist.all_gather(list(out), mine, async_op=True)
    del mine
    torch.full_like(out[0], 77)  # reuses its memory
    work.wait()
    return out, x


def wait_on_another_stream(x):
    mine, = late(x[RANK])
    work = dist.all_reduce(mine, async_op=True)
    stall()
    with torch.cuda.stream(torch.cuda.Stream() if CUDA else None):
        work.wait()
        return mine.cpu().to(DEVICE), x.sum(0)


def future_then(x):
    def double(future):
        stall()
        return future.value()[0] * 2

    mine, = late(x[RANK])
    return dist.all_reduce(mine, async_op=True).get_future().then(double).wait(), 2 * x.sum(0)


def functional_collective(x):
    mine, = late(x[RANK])
    return functional.all_reduce(mine, "sum", dist.group.WORLD) + 0, x.sum(0)


def dtensor(x):
    whole, = late(x[RANK])
    return distribute_tensor(whole, init_device_mesh(DEVICE.type, (SIZE,)), [Shard(1)]).full_tensor() + 0, x[0]


def sparse(x):
    mine = (x[RANK] * (x[RANK] > 3)).to(DEVICE).to_sparse()
    dist.all_reduce(mine)
    return mine.to_dense(), (x * (x > 3)).sum(0)


def objects(x):
    gathered, told, (mine,) = [None] * SIZE, [x[RANK]], late(x[RANK])
    dist.all_gather_object(gathered, mine)
    dist.broadcast_object_list(told, ROOT)
    scattered, at_root = [-1], [None] * SIZE if RANK == ROOT else None
    dist.scatter_object_list(scattered, list(range(SIZE)), ROOT)
    dist.gather_object(RANK, at_root, ROOT)
    extra = scattered[0] - RANK + (at_root not in (None, list(range(SIZE))))
    return torch.stack(gathered) + told[0].to(DEVICE) + extra, x + x[ROOT]


def subgroup(x, backend=None):
    group, (mine,) = dist.new_group([0, ROOT], backend=backend), late(x[RANK])
    if RANK not in (0, ROOT):
        return mine, x[RANK]
    dist.all_reduce(mine, group=group)
    return mine, x[0] + x[ROOT]


def once(function):
    with side_stream():
        ok = is_equal(*function(values()))
    return Verdict(ok, "equal" if ok else "differs")


# ---- promises in the documentation of tally.torch ----

def barrier_waits():
    is_idle = []
    for options in {}, {"device_ids": [DEVICE.index]} if CUDA else {}:
        with side_stream():
            for _ in range(10):
                stall()
            dist.barrier(**options)
            is_idle.append(not CUDA or torch.cuda.current_stream().query())
    return Verdict(all(is_idle), f"the stream is idle afterwards: {is_idle}")


def async_returns_early():
    harness.need_gpu()
    dist.all_reduce(mine := torch.ones(1000, device=DEVICE))  # allocates pinned memory
    for _ in range(25):
        stall()
    work = dist.all_reduce(mine, async_op=True)
    is_busy = not torch.cuda.current_stream().query()
    work.wait()
    return Verdict(is_busy and mine[0].item() == SIZE ** 2, f"the stream is still busy: {is_busy}")


def graph_capture_refused():
    harness.need_gpu()
    mine = torch.ones(1000, device=DEVICE)
    try:
        with torch.cuda.graph(torch.cuda.CUDAGraph()):
            dist.all_reduce(mine.add_(1))
    except tally.torch.TallyError as error:
        return Verdict(True, str(error))
    return Verdict(False, "no error")


def main(backend=BACKEND):
    dist.init_process_group(backend)
    checks: dict = {function.__name__: partial(in_all_forms, function) for function in (
        all_reduce, all_reduce_max_strided, broadcast, reduce, all_gather, all_gather_into_tensor, reduce_scatter,
        reduce_scatter_tensor, gather, scatter, all_to_all, all_to_all_single, send_recv, batch_isend_irecv)}
    checks.update({function.__name__: partial(once, function) for function in (
        average_and_complex, bool_and_scalar, many_in_flight, twice_in_flight, input_freed_in_flight,
        wait_on_another_stream, future_then, functional_collective, dtensor, sparse, objects, subgroup)})
    checks.update(barrier_waits=barrier_waits, async_returns_early=async_returns_early)
    checks.update({f"ddp_{name}": check for name, check in ddp.checks_of(ddp.ddp, True).items()})
    checks["ddp_own_fp16_hook"] = partial(ddp.own_fp16_hook, ddp.ddp)
    voting = partial(ddp.ddp, hook=partial(tally.torch.Hook, strategy="vote"))
    checks["ddp_vote_hook"] = partial(like_reference, Case(late=True), voting, False)
    checks["fsdp_late"] = partial(like_reference, Case(late=True), fsdp.fsdp, True, RANK, SIZE)
    checks["fsdp_plain"] = partial(like_reference, PLAIN, fsdp.fsdp, True, RANK, SIZE)
    checks["subgroup_on_nccl"] = partial(once, partial(subgroup, backend=BACKEND))
    checks["graph_capture_refused"] = graph_capture_refused
    harness.run(checks)


if __name__ == "__main__":
    main(*sys.argv[1:])
