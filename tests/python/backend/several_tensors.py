"""Calls with several tensors per process give gloo's result, or are refused.  collectives.py runs them.

A case takes a process group, and returns the tensors that it has written.
"""

import datetime
import os
from functools import partial
from unittest import mock

import torch
import torch.distributed as dist
from torch.distributed import _functional_collectives as functional

from tally import TallyError


def tensors(*lengths, dtype=torch.float32):
    """Small integers that differ between the ranks and between the tensors."""
    generator = torch.Generator().manual_seed(dist.get_rank())
    return [torch.randint(1, 9, (length,), generator=generator).to(dtype) for length in lengths]


def zeros(*lengths):
    return [torch.zeros(length) for length in lengths]


def for_each_rank(create, *lengths):
    return [create(*lengths) for _ in range(dist.get_world_size())]


def stacked(*lengths):
    return [dist.get_world_size() * length for length in lengths]


# ---- the same result as gloo ----

def all_reduce_coalesced(create, op, group):
    values = create()
    dist.all_reduce_coalesced(values, op, group)
    return values


def overlapping():
    whole, = tensors(9)
    return [whole[:6], whole[3:]]


def all_gather_coalesced(lengths, group):
    outputs = for_each_rank(zeros, *lengths)
    dist.all_gather_coalesced(outputs, tensors(*lengths), group)
    return outputs


def coalesced(call, outputs, inputs, group):
    with dist._coalescing_manager(group, async_ops=True) as manager:
        for output, source in zip(outputs, inputs):
            call(output, source, group=group)
    manager.wait()
    return outputs


def managed_all_reduce(group):
    values = tensors(2, 3000)
    return coalesced(lambda _, tensor, group: dist.all_reduce(tensor, group=group), values, values, group)


def managed_all_gather(group):
    return coalesced(dist.all_gather_into_tensor, zeros(*stacked(2, 3000)), tensors(2, 3000), group)


def managed_all_gather_in_place(group):
    outputs = tensors(*stacked(2, 3000))
    inputs = [output.chunk(group.size())[group.rank()] for output in outputs]
    return coalesced(dist.all_gather_into_tensor, outputs, inputs, group)


def managed_reduce_scatter(group):
    return coalesced(dist.reduce_scatter_tensor, zeros(2, 3000), tensors(*stacked(2, 3000)), group)


def managed_reduce_scatter_in_place(group):
    inputs = tensors(*stacked(2, 3000))
    outputs = [source.chunk(group.size())[group.rank()] for source in inputs]
    return coalesced(dist.reduce_scatter_tensor, outputs, inputs, group)


def functional_forms(group):
    results = [*functional.all_reduce_coalesced(tensors(2, 5), "sum", group),
               *functional.all_gather_into_tensor_coalesced(tensors(2, 5), group),
               *functional.reduce_scatter_tensor_coalesced(tensors(*stacked(2, 5)), "max", [0, 0], group)]
    return [result + 0 for result in results]


def broadcast_coalesced(group):
    values = [*tensors(2, 3000), *tensors(3, dtype=torch.int64)]
    dist._broadcast_coalesced(group, values, 256, 1)
    return values


def lists_with_a_tensor_for_each_rank(group):
    pieces, is_root = [4] * group.size(), group.rank() == 1
    everywhere, at_root, exchanged = zeros(*pieces), zeros(*pieces), zeros(*pieces)
    scattered, reduced = zeros(4, 4)
    dist.all_gather(everywhere, *tensors(4), group)
    dist.gather(*tensors(4), at_root if is_root else None, 1, group)
    dist.scatter(scattered, tensors(*pieces) if is_root else None, 1, group)
    dist.reduce_scatter(reduced, tensors(*pieces), group=group)
    dist.all_to_all(exchanged, tensors(*pieces), group)
    return everywhere, at_root, scattered, reduced, exchanged


LISTS = (lambda: tensors(2, 0, 3000), lambda: tensors(4, 4, dtype=torch.int64), lambda: tensors(5) * 2, overlapping,
         lambda: list(tensors(12)[0].view(4, 3).t()))
OPS = dist.ReduceOp.SUM, dist.ReduceOp.PRODUCT, dist.ReduceOp.MIN, dist.ReduceOp.MAX
EQUAL = (*(partial(all_reduce_coalesced, create, op) for create in LISTS for op in OPS),
         *(partial(all_gather_coalesced, lengths) for lengths in ((2, 3000), (4, 4, 4))),
         managed_all_reduce, managed_all_gather, managed_all_gather_in_place, managed_reduce_scatter,
         managed_reduce_scatter_in_place, functional_forms, broadcast_coalesced, lists_with_a_tensor_for_each_rank)


# ---- refused ----

def refused_calls(group):
    """Yields the words of the error, the method and its arguments."""
    one, pieces = "one tensor per process", [4] * group.size()
    yield one, group.allreduce, tensors(4, 4)  # gloo also adds the tensors of a process to each other
    yield one, group.allreduce, [tensor.to_sparse() for tensor in tensors(4, 4)]
    yield one, group.reduce, tensors(4, 4)
    yield one, group.broadcast, tensors(4, 4)
    yield one, group.allgather, [zeros(*pieces * 2), zeros(*pieces * 2)], tensors(4, 4)
    yield one, group.gather, [zeros(*pieces), zeros(*pieces)], tensors(4, 4)
    yield one, group.scatter, zeros(4, 4), [tensors(*pieces), tensors(*pieces)]
    yield one, group.reduce_scatter, zeros(4, 4), [tensors(*pieces), tensors(*pieces)]
    yield one, group.send, tensors(4, 4), 0, 0
    yield one, group.recv, zeros(4, 4), 0, 0
    yield "expected 2 outputs", group.allgather_coalesced, for_each_rank(zeros, 4, 4, 4), tensors(4, 4)
    yield "expected 2 outputs", group.allgather_into_tensor_coalesced, zeros(*stacked(4)), tensors(4, 4)
    yield "expected 2 outputs", group.reduce_scatter_tensor_coalesced, zeros(4), tensors(*stacked(4, 4))


def compare_with_gloo():
    with mock.patch.dict(os.environ, GLOO_SOCKET_IFNAME="lo"):
        gloo = dist.new_group(timeout=datetime.timedelta(seconds=60), backend="gloo")
    for words, method, *arguments in refused_calls(dist.group.WORLD):
        try:
            method(*arguments)
        except TallyError as error:
            assert words in str(error), error
        else:
            raise AssertionError(f"{method.__name__} is not refused")
    for case in EQUAL:
        torch.testing.assert_close(case(dist.group.WORLD), case(gloo), rtol=0, atol=0, msg=lambda text: f"{case}: {text}")
