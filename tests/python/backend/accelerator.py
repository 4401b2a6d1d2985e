"""A program for an accelerator, on 2 ranks of the runner with --strategy diloco --group-size 1.

The stand-in device gets streams, on which a non-blocking copy runs only when somebody waits for it, and a backend in
the role of NCCL that records its arguments.
"""

import contextlib
import copy
import gc
import os
import runpy
import threading
import time
from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Any
from unittest import TestCase, mock

import torch
import torch.distributed as dist
from torch.utils._python_dispatch import TorchDispatchMode

import standin
import tally
from standin import Remote
from tally.torch import _torch_internals
from tally.torch._backend import _work
from tally.torch._backend._pending import pending
from tally.torch._runner import _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._peer_exchange import PeerExchange
from tally.torch._runner._strategy import Strategy

RANK, DEVICE = int(os.environ["RANK"]), torch.device(standin.DEVICE)
OPTIONS, TIMEOUT = object(), timedelta(seconds=77)
thread, created = threading.local(), []


class Stream:
    """It is also its own event."""

    device = DEVICE

    def __init__(self) -> None:
        self.copies: list[Callable[[], Any]] = []
        self.idle, self.waits = threading.Event(), 0
        self.idle.set()

    def record_event(self) -> "Stream":
        return self

    def synchronize(self) -> None:
        assert self.idle.wait(60), "a call has blocked on a busy stream"
        self.waits += 1
        while self.copies:
            self.copies.pop(0)()


def current_stream(_: Any = None) -> Stream:
    return vars(thread).setdefault("stream", Stream())


@contextlib.contextmanager
def on_stream(stream: Stream) -> Iterator[Stream]:
    earlier, thread.stream = current_stream(), stream
    yield stream
    thread.stream = earlier


class AsynchronousCopies(TorchDispatchMode):
    def __torch_dispatch__(self, function: Any, _: Any, arguments: Any = (), options: Any = None) -> Any:
        if function is torch.ops.aten.copy_.default and isinstance(arguments[1], Remote):
            host, values = arguments[0].fill_(-100), arguments[1].held.clone()
            current_stream().copies.append(lambda: host.copy_(values))
            if not any(arguments[2:]):
                current_stream().synchronize()
            return host
        return function(*arguments, **options or {})


def create_backend(group: Any, options: Any) -> Any:
    created.append((group.timeout, options, group.process_group.bound_device_id, os.environ.get("GLOO_SOCKET_IFNAME")))
    return dist.ProcessGroupGloo(group.store, group.group_rank, group.group_size, group.timeout)


def mine() -> Remote:
    return Remote(torch.full((3,), RANK + 1.0))


def expect_error(text: str, call: Callable[[], Any]) -> None:
    try:
        call()
    except tally.TallyError as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"no error about {text}")


def test_sync_batch_norm_stays_in_the_group() -> None:
    layer, x = torch.nn.SyncBatchNorm(2, affine=False, track_running_stats=False), torch.randn(8, 2) + 10 * RANK
    torch.testing.assert_close(layer(Remote(x)).cpu(), torch.nn.functional.batch_norm(x, None, None, training=True))
    copy.deepcopy(layer)


def test_the_inner_backend_gets_the_arguments_of_the_program() -> None:
    assert created == [(TIMEOUT, OPTIONS, DEVICE, "lo")], created
    assert not {"GLOO_SOCKET_IFNAME", "NCCL_SOCKET_IFNAME"} & set(os.environ)
    for flag, least in (500, 500), (float("inf"), 10**6):  # --timeout 500, --timeout 0
        with mock.patch.object(pending(), "timeout", flag):
            dist.new_subgroups(1, timeout=TIMEOUT)
        assert least <= created[-1][0].total_seconds() <= flag


def test_the_default_group_has_the_device_of_its_backend() -> None:
    assert dist.distributed_c10d._get_pg_default_device().type == DEVICE.type


def test_split_group() -> None:
    assert dist.get_process_group_ranks(dist.split_group(split_ranks=[[0], [1]])) == [RANK]
    assert (dist.split_group(split_ranks=[[1]]) == dist.GroupMember.NON_GROUP_MEMBER) == (RANK == 0)
    ranks = torch.empty(2)
    dist.all_gather(list(ranks.split(1)), torch.tensor([float(RANK)]), dist.split_group(split_ranks=[[1, 0]]))
    assert ranks.tolist() == [1, 0]


def test_a_barrier_waits_for_the_stream() -> None:
    with on_stream(Stream()) as stream:
        dist.barrier()
    assert stream.waits == 1


def test_asynchronous_calls_do_not_wait_for_the_stream_and_keep_their_order() -> None:
    tensors = [mine(), torch.full((5,), RANK + 1.0), mine()]
    with on_stream(Stream()) as stream, AsynchronousCopies():
        if RANK == 0:
            stream.idle.clear()
        works = [dist.all_reduce(tensor, async_op=True) for tensor in tensors]
        assert RANK or not any(work.is_completed() for work in works)
        threading.Timer(0.2, stream.idle.set).start()
        pending().world.barrier()  # precedes the collectives of a tally.Comm
        works += [dist.all_reduce(tensors[0], async_op=True) for _ in range(2)]
    works[-1].wait()
    assert [tensor.cpu()[0] for tensor in tensors] == [12, 3, 3]
    expect_error("", lambda: dist.all_reduce(mine(), dist.ReduceOp.BAND))


def test_the_background_thread_uses_the_stream_of_the_call() -> None:
    tensor, seen, done = mine(), [], threading.Event()
    copy_back = _work._staging.from_host
    with mock.patch.object(_work._staging, "from_host", lambda *pair: (seen.append(current_stream()), copy_back(*pair))):
        with on_stream(Stream()) as stream:
            stream.idle.clear()
            dist.all_reduce(tensor, async_op=True).get_future().then(lambda _: (seen.append(current_stream()), done.set()))
        stream.idle.set()
        assert done.wait(60)
    assert seen == [stream, stream] and tensor.cpu()[0] == 3


def test_futures_name_their_cuda_devices() -> None:
    work, create, seen = dist.all_reduce(mine(), async_op=True), torch.futures.Future.__init__, []
    work.wait()
    with mock.patch.object(Remote, "is_cuda", True), mock.patch.object(
            torch.futures.Future, "__init__", lambda future, devices: seen.append(devices) or create(future)):
        work.get_future().then(lambda _: None)
    assert seen == [[DEVICE]] * 2


def test_gradients_of_the_device_are_staged() -> None:
    groups = next(o for o in gc.get_objects() if type(o) is Groups)
    exchange, replica = PeerExchange(groups, Strategy({"codec": "bf16"}), {}), _replicas.add(mine(), "weight", groups)
    for _ in range(2):  # the first step opens the exchange
        gradient = mine()
        exchange.start((replica,), gradient, lambda: None)
        exchange.finish([replica])
        assert gradient.cpu().tolist() == [1.5] * 3
    exchange.close()


def test_other_releases_of_pytorch() -> None:
    """The script checks the warning."""
    check = _torch_internals.check.__wrapped__
    with mock.patch.object(torch, "__version__", "2.100.0a0+git"):
        check()
    with mock.patch.object(torch, "__version__", "2.11.0a0+git"):
        runpy.run_path(_torch_internals.__file__)
    with mock.patch.object(torch, "__version__", "2.9.1"), TestCase().assertRaisesRegex(ImportError, "PyTorch 2.11 or later"):
        runpy.run_path(_torch_internals.__file__)
    with mock.patch.dict(_torch_internals._PRIVATE, gone="torch:_C._gone"):
        expect_error("needs torch._C._gone", check)
    expect_error("needs Module.gone", lambda: _torch_internals.patch(torch.nn.Module, "gone", print))


def test_own_collectives_are_reported() -> None:
    """The script checks the reports.  Rank 1 is late, and the call inside a group does not count."""
    optimizer, alone = torch.optim.SGD([torch.zeros(1)]), dist.new_subgroups(1, backend="tally")[0]
    for _ in range(8):
        optimizer.step()
        time.sleep(0.5 * RANK)
        dist.all_reduce(torch.ones(1))
        dist.all_reduce(torch.ones(1), group=alone)


torch.standin.current_stream, torch.standin.stream = current_stream, on_stream
dist.Backend.register_backend("standin_ccl", create_backend, extended_api=True, devices=[DEVICE.type])
dist.init_process_group("standin_ccl", timeout=TIMEOUT, pg_options=OPTIONS, device_id=0)
for name, test in list(globals().items()):
    if name.startswith("test_"):
        test()
dist.destroy_process_group()
