"""The ``tally`` backend of ``torch.distributed``.

    import tally.torch                                # registers the backend
    torch.distributed.init_process_group("tally")     # tally launch -n 4 python3 train.py

Each method passes the addresses of its tensors to the library and returns at once.
"""

# PyTorch declares these methods as overloads, one for each form of their arguments.
# mypy: disable-error-code="override"

from __future__ import annotations

import collections
import inspect
import itertools
import json
import os
import threading
import weakref
from collections.abc import Callable, Iterator, Sequence
from datetime import timedelta
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor
from torch.distributed.algorithms.join import Join

from tally import _comm, _torchrun
from tally._library import TallyError
from tally.torch import _staging, _torch_internals
from tally.torch._backend import _store
from tally.torch._backend._pending import THREAD_NAME, pending
from tally.torch._backend._program_collectives import CallSite
from tally.torch._backend._work import Transfer, Work, is_in_backward, run_in_place

NAME = "tally"

# The enumerations of tally/process_group.h.
(_BARRIER, _BROADCAST, _ALL_REDUCE, _REDUCE, _REDUCE_SCATTER, _ALL_GATHER, _GATHER, _SCATTER,
 _ALL_TO_ALL, _SEND, _RECEIVE) = range(11)
_DTYPES = {getattr(torch, name): code for name, code in _comm.DTYPES.items()}
_REDUCTIONS = {name: code for code, name in enumerate(
    ("SUM", "AVG", "PRODUCT", "MIN", "MAX", "BAND", "BOR", "BXOR"))}
_SUM = dist.ReduceOp.SUM
_ANY_RANK = -1
_ARRIVAL_TAG = -2**31
_ENDPOINT_BYTES = 512  # a host name and a port


def _listed(tensors: Tensor | Sequence[Tensor]) -> list[Tensor]:
    return list(tensors) if isinstance(tensors, list) or not isinstance(tensors, Tensor) else [tensors]


def _only(tensors: Any) -> Any:
    """Removes the outer list, which once held one entry for each GPU of a process."""
    if isinstance(tensors, Tensor):
        return tensors
    if len(tensors) != 1:
        raise TallyError(f"expected one tensor per process, got {len(tensors)}")
    return tensors[0]


def _per_rank(tensors: Any) -> list[Tensor]:
    return list(_only(tensors) if tensors and not isinstance(tensors[0], Tensor) else tensors)


def _check_count(tensors: Sequence[Any], count: int, what: str) -> None:
    if len(tensors) != count:
        raise TallyError(f"expected {count} {what}, got {len(tensors)}")


def _find_shared(tensors: Sequence[Tensor]) -> list[bool]:
    """Returns for each tensor whether another one has the same storage, so that they may overlap."""
    storages = [tensor if tensor.is_sparse else tensor.untyped_storage() for tensor in tensors]
    counts = collections.Counter(storages)
    return [counts[storage] > 1 for storage in storages]


def _root(options: Any) -> int:
    return int(getattr(options, "rootRank", options or 0))


def _waits(options: Any) -> bool:
    return not getattr(options, "asyncOp", True)


def _reduction(options: Any) -> tuple[int, Any]:
    """Returns the code of a reduction, and the factor of PREMUL_SUM or ``None``."""
    op = getattr(options, "reduceOp", options)
    if op is None or op == _SUM:  # faster than reading its name
        return _REDUCTIONS["SUM"], None
    name = getattr(op, "op", op).name
    if name == "PREMUL_SUM":
        return _REDUCTIONS["SUM"], op.__getstate__()[1]
    return _REDUCTIONS[name], None


def _dtype_of(tensors: Sequence[Tensor]) -> int:
    for tensor in tensors:
        if tensor.dtype != tensors[0].dtype:
            raise TallyError("the tensors of a collective must have one dtype, got "
                             f"{tensors[0].dtype} and {tensor.dtype}")
    return _DTYPES.get(tensors[0].dtype, 0)


def _reducible(work: Work, tensor: Tensor, reduction: int, factor: Any, write: bool, copy: bool = False) -> Tensor:
    """Returns ``tensor``, or a stand-in whose dtype the library can reduce, times ``factor``.  ``copy`` demands a stand-in."""
    if tensor.is_complex():
        if reduction > _REDUCTIONS["AVG"]:
            raise TallyError("complex tensors can be reduced only with SUM or AVG")
        tensor = torch.view_as_real(tensor)
    if tensor.dtype in _DTYPES and factor is None and not copy:
        return tensor
    work.finish_earlier()
    values = tensor.detach().to("cpu", None if tensor.dtype in _DTYPES else torch.float32,
                                memory_format=torch.contiguous_format, copy=True)
    if factor is not None:
        values.mul_(torch.as_tensor(factor).cpu().reshape(()))
    if write:
        work.copy_backs.append((tensor, values))
    return values


def _split(buffer: tuple[int, int], weights: Sequence[int]) -> list[tuple[int, int]]:
    """Divides a buffer into consecutive pieces whose sizes are proportional to ``weights``."""
    address, size = buffer
    unit = size // max(sum(weights), 1)
    return [(address + first * unit, weight * unit)
            for first, weight in zip(itertools.accumulate(weights, initial=0), weights)]


def start_maximum(channel: int | None, values: Sequence[int], timeout: float = float("inf")) -> Work:
    """Starts an all-reduce of Tally's own, which needs no process group of PyTorch."""
    tensor = torch.tensor(values, dtype=torch.int64, device="cpu")
    work = Work(pending(), channel, timeout, [tensor])
    return work.start((_ALL_REDUCE, _DTYPES[tensor.dtype], _REDUCTIONS["MAX"], 0, 0), (), (work.buffer(tensor, True, True),))


class ProcessGroup(dist.ProcessGroup):
    """A process group whose operations run in libtally."""

    def __init__(self, ranks: Sequence[int], rank: int, name: str, timeout: timedelta,
                 is_default: bool) -> None:
        super().__init__(rank, len(ranks))  # type: ignore[arg-type, call-arg]
        self._pending = pending()
        world = self._pending.world
        self._handle = world.everyone if is_default else world.open_group(ranks)
        # A message that nobody has received must not reach the next default group.
        self._transfers = world.open_group(ranks) if is_default else self._handle
        self._background: int | None = None
        self._ranks, self._creator = ranks, threading.get_ident()
        self._rank, self._size, self._name, self._description = rank, len(ranks), name, ""
        self._has_all_ranks = len(ranks) == _comm.default().size
        self._devices = [torch.device("cpu")]
        self.set_timeout(timeout)

    def stand_in_for(self, backend: str, has_accelerator: bool) -> None:
        """Reports the name and the devices of the backend that the program has asked for.

        With a backend for each device, programs let another thread communicate CPU tensors during
        training, as ``async_save`` does.  Its collectives then have an order of their own.
        """
        groups = _torch_internals.private("world").pg_map
        groups[self] = dist.Backend(backend), groups[self][1]
        if has_accelerator and backend != NAME:
            self._devices = [*map(torch.device, dist.BackendConfig(dist.Backend(backend)).get_device_backend_map())]
        if "," in backend:
            self._background = self._pending.world.open_group(self._ranks)

    def _channel(self, kind: type[Work]) -> int | None:
        if kind is Transfer:
            return self._transfers
        if (self._background is None or threading.get_ident() == self._creator or is_in_backward()
                or threading.current_thread().name == THREAD_NAME):
            return self._handle
        return self._background

    def _announce(self, has_tensors: bool, kind: type[Work], waits: bool) -> CallSite | None:
        if kind is Work and self._has_all_ranks:
            self._pending.before_collective(waits, self._timeout)
        self._pending.has_communicated |= has_tensors
        return self._pending.collectives.count(self._ranks)

    def _work(self, result: list[Tensor], kind: type[Work] = Work, waits: bool = False) -> Work:
        site = self._announce(bool(result), kind, waits)
        return kind(self._pending, self._channel(kind), self._timeout, result, site)

    def _in_place(self, tensor: Tensor, call: tuple[int, int, int, int], waits: bool, read: bool, write: bool) -> Work:
        """Starts a collective of one tensor whose dtype needs no conversion."""
        site, channel = self._announce(True, Work, waits), self._channel(Work)
        work = run_in_place(self._pending, channel, self._timeout, tensor, call) if waits and site is None else None
        if work is None:
            work = Work(self._pending, channel, self._timeout, [tensor], site)
            work.start((*call, 0), (), (work.buffer(tensor, read, write),))
        return work

    # ---- reductions ----

    def _reduce(self, kind: int, tensors: list[Tensor], options: Any, root: int) -> Work:
        waits, (reduction, factor) = _waits(options), _reduction(options)
        write = kind == _ALL_REDUCE or root == self._rank
        if len(tensors) == 1 and factor is None and (dtype := _DTYPES.get(tensors[0].dtype)) and not tensors[0].is_sparse:
            return self._in_place(tensors[0], (kind, dtype, reduction, root), waits, True, write)
        work = self._work(tensors, waits=waits)
        for tensor, is_shared in zip(tensors, _find_shared(tensors)):  # in place, an overlap would be reduced twice
            if tensor.is_sparse and kind == _ALL_REDUCE and reduction == _REDUCTIONS["SUM"]:
                self._sum_sparse(tensor)
                continue
            values = _reducible(work, tensor, reduction, factor, write, copy=is_shared)
            work.start((kind, _DTYPES[values.dtype], reduction, root, 0), (),
                       (work.buffer(values, True, write),))
        return work

    def _sum_sparse(self, tensor: Tensor) -> None:
        """Gathers the nonzero entries of all ranks and adds them up.  Blocks."""
        mine = tensor.detach().coalesce()
        counts = torch.empty(self._size, dtype=torch.int64)
        self._allgather_base(counts, torch.tensor([len(mine.values())])).wait()
        gathered = []
        for part in (mine.indices().t(), mine.values()):
            gathered.append(part.new_empty((int(counts.sum()), *part.shape[1:])))
            self.allgather(list(gathered[-1].split(counts.tolist())), part).wait()
        with torch.no_grad():
            tensor.copy_(torch.sparse_coo_tensor(gathered[0].t(), gathered[1],
                                                 tensor.shape).coalesce())

    def allreduce(self, tensors: Any, opts: Any = None, op: Any = None) -> Work:
        return self._reduce(_ALL_REDUCE, [_only(tensors)], op if opts is None else opts, 0)

    def allreduce_coalesced(self, tensors: Any, opts: Any = None) -> Work:
        return self._reduce(_ALL_REDUCE, _listed(tensors), opts, 0)

    def reduce(self, tensors: Any, opts: Any = None, op: Any = None) -> Work:
        has_op = hasattr(opts, "reduceOp")
        return self._reduce(_REDUCE, [_only(tensors)], opts if has_op else op, _root(opts))

    def _reduce_scatter(self, work: Work, output: Tensor, inputs: Tensor | list[Tensor],
                        options: Any) -> Work:
        reduction, factor = _reduction(options)
        _dtype_of([output, *_listed(inputs)])
        pieces = [work.buffer(_reducible(work, tensor, reduction, factor, False), True, False)
                  for tensor in _listed(inputs)]
        if isinstance(inputs, Tensor):
            self._check_stacked("reduce_scatter_tensor", inputs, output)
            pieces = _split(pieces[0], [1] * self._size)
        values = _reducible(work, output, reduction, None, True)
        return work.start((_REDUCE_SCATTER, _DTYPES[values.dtype], reduction, 0, 0), pieces,
                          (work.buffer(values, False, True),))

    def reduce_scatter(self, outputs: Any, inputs: Any, opts: Any = None) -> Work:
        return self._reduce_scatter(self._work(_listed(outputs)), _only(outputs),
                                    _per_rank(inputs), opts)

    def reduce_scatter_tensor_coalesced(self, outputs: list[Tensor], inputs: list[Tensor],
                                        opts: Any = None) -> Work:
        _check_count(outputs, len(inputs), "outputs")
        work = self._work(outputs)
        for output, stacked in zip(outputs, inputs):
            self._reduce_scatter(work, output, stacked, opts)
        return work

    def _reduce_scatter_base(self, output: Tensor, stacked: Tensor, opts: Any = None) -> Work:
        return self.reduce_scatter_tensor_coalesced([output], [stacked], opts)

    # ---- collectives that move data ----

    def _move(self, work: Work, kind: int, inputs: list[Tensor], outputs: list[Tensor],
              root: int = 0) -> Work:
        return work.start((kind, _dtype_of(inputs + outputs), 0, root, 0),
                          [work.buffer(tensor, True, False) for tensor in inputs],
                          [work.buffer(tensor, False, True) for tensor in outputs])

    def _check_stacked(self, call: str, stacked: Tensor, piece: Tensor) -> None:
        if stacked.numel() != self._size * piece.numel():
            raise TallyError(f"{call}: expected a tensor of {self._size} x {piece.numel()} "
                             f"elements, got {stacked.numel()}")

    def broadcast(self, tensors: Any, opts: Any = None, root: Any = None) -> Work:
        tensor, source = _only(tensors), _root(root if opts is None else opts)
        waits, sends = _waits(opts), source == self._rank
        return self._in_place(tensor, (_BROADCAST, _DTYPES.get(tensor.dtype, 0), 0, source), waits, sends, not sends)

    def allgather(self, outputs: Any, inputs: Any, opts: Any = None) -> Work:
        pieces = _per_rank(outputs)
        return self._move(self._work(pieces, waits=_waits(opts)), _ALL_GATHER, [_only(inputs)], pieces)

    def allgather_coalesced(self, output_lists: list[list[Tensor]], inputs: list[Tensor],
                            opts: Any = None) -> Work:
        for outputs in output_lists:
            _check_count(outputs, len(inputs), "outputs for each rank")
        work = self._work([tensor for outputs in output_lists for tensor in outputs])
        for i, tensor in enumerate(inputs):
            self._move(work, _ALL_GATHER, [tensor], [outputs[i] for outputs in output_lists])
        return work

    def _gather_stacked(self, work: Work, kind: int, stacked: Tensor, piece: Tensor, root: int = 0) -> Work:
        return work.start((kind, _dtype_of([piece, stacked]), 0, root, 0), (work.buffer(piece, True, False),),
                          _split(work.buffer(stacked, False, True), [1] * self._size))

    def allgather_into_tensor_coalesced(self, outputs: list[Tensor], inputs: list[Tensor],
                                        opts: Any = None) -> Work:
        _check_count(outputs, len(inputs), "outputs")
        work = self._work(outputs, waits=_waits(opts))
        for stacked, piece in zip(outputs, inputs):
            self._check_stacked("all_gather_into_tensor", stacked, piece)
            self._gather_stacked(work, _ALL_GATHER, stacked, piece)
        return work

    def _allgather_base(self, stacked: Tensor, piece: Tensor, opts: Any = None) -> Work:
        return self.allgather_into_tensor_coalesced([stacked], [piece], opts)

    def gather(self, outputs: Any, inputs: Any, opts: Any = None) -> Work:
        pieces = _per_rank(outputs)
        return self._move(self._work(pieces, waits=_waits(opts)), _GATHER, [_only(inputs)], pieces, _root(opts))

    def gather_single(self, stacked: Tensor, piece: Tensor, opts: Any = None) -> Work:
        if _root(opts) != self._rank:
            return self.gather([], piece, opts)
        self._check_stacked("gather_single", stacked, piece)
        return self._gather_stacked(self._work([stacked], waits=_waits(opts)), _GATHER, stacked, piece, self._rank)

    def scatter(self, outputs: Any, inputs: Any, opts: Any = None) -> Work:
        result = [_only(outputs)]
        return self._move(self._work(result, waits=_waits(opts)), _SCATTER, _per_rank(inputs), result, _root(opts))

    def alltoall(self, outputs: list[Tensor], inputs: list[Tensor], opts: Any = None) -> Work:
        return self._move(self._work(outputs), _ALL_TO_ALL, list(inputs), list(outputs))

    def _row_counts(self, tensor: Tensor, sizes: Sequence[int] | None) -> Sequence[int]:
        rows = tensor.shape[0] if tensor.dim() else 1
        counts = sizes or [rows // self._size] * self._size
        if len(counts) != self._size or sum(counts) != rows or min(counts) < 0:
            raise TallyError(f"all_to_all_single: cannot split {rows} rows into "
                             f"{list(sizes) if sizes else 'equal parts'} for {self._size} ranks")
        return counts

    def alltoall_base(self, output: Tensor, source: Tensor, output_sizes: list[int],
                      input_sizes: list[int], opts: Any = None) -> Work:
        work = self._work([output])
        return work.start(
            (_ALL_TO_ALL, _dtype_of([source, output]), 0, 0, 0),
            _split(work.buffer(source, True, False), self._row_counts(source, input_sizes)),
            _split(work.buffer(output, False, True), self._row_counts(output, output_sizes)))

    def barrier(self, opts: Any = None) -> Work:
        _staging.synchronize(getattr(opts, "device", None))
        return self._work([], waits=_waits(opts)).start((_BARRIER, 0, 0, 0, 0), (), ())

    def monitored_barrier(self, timeout: timedelta | float | None = None,
                          wait_all_ranks: bool = False) -> None:
        """A barrier whose error names a rank that has not arrived within ``timeout``.  With
        ``wait_all_ranks``, the error on rank 0 names them all."""
        arrivals = {}
        if wait_all_ranks and self._rank == 0:
            arrivals = {self._ranks[peer]: self.recv([torch.empty(1, device="cpu")], peer, _ARRIVAL_TAG)
                        for peer in range(1, self._size)}
        elif wait_all_ranks:
            self.send([torch.zeros(1, device="cpu")], 0, _ARRIVAL_TAG)
        limit = timedelta(seconds=timeout) if isinstance(timeout, (int, float)) else timeout
        try:
            self.barrier().wait(None if limit is None else max(limit, timedelta.resolution))  # for wait, 0 is no limit
        except TallyError as error:
            late = [str(rank) for rank, work in arrivals.items() if not work.is_completed()]
            if not late:
                raise
            raise TallyError(f"ranks {', '.join(late)} have not reached monitored_barrier", error.status) from error

    # ---- the names that recent releases of PyTorch call ----

    all_gather_single = _allgather_base
    all_gather_single_coalesced = allgather_into_tensor_coalesced
    all_to_all_single = alltoall_base
    gather_into_tensor = gather_single
    reduce_scatter_single = _reduce_scatter_base
    reduce_scatter_single_coalesced = reduce_scatter_tensor_coalesced

    # ---- point-to-point ----

    def send(self, tensors: list[Tensor], destination: int, tag: int = 0) -> Work:
        work, tensor = self._work(_listed(tensors), Transfer), _only(tensors)
        return work.start((_SEND, 0, 0, destination, tag), (work.buffer(tensor, True, False),), ())

    def recv(self, tensors: list[Tensor], source: int, tag: int = 0) -> Work:
        work, tensor = self._work(_listed(tensors), Transfer), _only(tensors)
        return work.start((_RECEIVE, 0, 0, source, tag), (), (work.buffer(tensor, False, True),))

    def recv_anysource(self, tensors: list[Tensor], tag: int = 0) -> Work:
        return self.recv(tensors, _ANY_RANK, tag)

    # ---- attributes that PyTorch keeps in the C++ backend of a group ----

    supports_coalescing = supports_splitting = False

    def _get_backend(self, device: torch.device) -> ProcessGroup:
        return self

    def set_timeout(self, timeout: timedelta) -> None:
        self._timeout = self._pending.timeout or timeout.total_seconds()

    def shutdown(self) -> None:
        """Finishes the group's collectives, for ``destroy_process_group``."""
        Work(self._pending, self._handle, self._timeout, []).finish_earlier()

    def getBackendName(self) -> str:  # noqa: N802 (called from C++)
        return NAME

    def getGroupName(self) -> str:  # noqa: N802
        return self._name

    def getGroupDesc(self) -> str:  # noqa: N802
        return self._description

    def _set_group_name(self, name: str) -> None:
        self._name = name

    def _set_group_desc(self, desc: str) -> None:
        self._description = desc

    group_name = property(getGroupName)
    group_desc = property(getGroupDesc)

    @property
    def _device_types(self) -> list[torch.device]:
        """Empty while the group is created, or PyTorch would attach a flight recorder to a C++
        backend that does not exist."""
        return self._devices if self in _torch_internals.private("world").pg_map else []


# C++ objects such as DDP's reducer refer to a group without keeping its Python half alive.
_groups: list[ProcessGroup] = []


def _create(options: Any, _: object) -> ProcessGroup:
    _torch_internals.check()
    ranks = list(options.global_ranks_in_group)
    if not ranks:
        check_rank(options.group_rank, options.group_size)
        ranks = list(range(options.group_size))
    elif not isinstance(dist.group.WORLD, ProcessGroup) and len(ranks) != dist.get_world_size():
        raise TallyError("a subgroup can use the tally backend only if the default group does")
    _groups.append(ProcessGroup(ranks, options.group_rank, options.group_id, options.timeout,
                                is_default=not options.global_ranks_in_group))
    return _groups[-1]


def check_rank(rank: int, size: int) -> None:
    """Raises unless these are the rank and the world size of the MPI job; -1 matches any."""
    comm = _comm.default()
    if rank not in (-1, comm.rank) or size not in (-1, comm.size):
        raise TallyError(
            f"the program expects to be rank {rank} of {size}, but this process is rank "
            f"{comm.rank} of {comm.size}.  The tally backend needs an MPI launcher instead of "
            f"torchrun: use `tally launch -n {size if size > 0 else 'N'} python3 ...`")


_local_stores: list[Any] = []  # of the default groups
# For each list of ranks: their store, and the numbers that keep the keys of their groups apart.
_shared_stores: dict[tuple[int, ...], tuple[Any, Iterator[int]]] = {}


def _shared_store(ranks: tuple[int, ...], timeout: timedelta) -> Any:
    """Returns an empty store of these ranks.  Only they call it."""
    comm = _comm.default()

    def broadcast(endpoint: Any) -> Any:
        text = bytearray(json.dumps(endpoint).ljust(_ENDPOINT_BYTES).encode())
        group = ProcessGroup(ranks, ranks.index(comm.rank), "", timeout, is_default=False)
        group.broadcast(torch.frombuffer(text, dtype=torch.uint8), 0).wait()
        return json.loads(text)

    if ranks not in _shared_stores:
        _shared_stores[ranks] = _store.connect(comm.rank == ranks[0], comm.local_size == comm.size, broadcast), itertools.count()
    store, numbers = _shared_stores[ranks]
    store.set_timeout(timeout)
    return dist.PrefixStore(str(next(numbers)), store)


def _new_process_group(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    """Replaces the store of one process for backends whose ranks meet in the store."""
    arguments = inspect.signature(original).bind(*args, **kwargs).arguments
    backends = {part.rpartition(":")[2] for part in str(arguments["backend"]).split(",")}
    store = arguments["store"]
    while isinstance(store, dist.PrefixStore):
        store = store.underlying_store
    if store in _local_stores and backends - {NAME, "fake"}:
        ranks = tuple(arguments["global_ranks_in_group"] or range(_comm.default().size))
        if _comm.default().rank in ranks:
            arguments["store"] = _shared_store(ranks, arguments.get("timeout") or dist.default_pg_timeout)
    return original(**arguments)


def _local_store() -> Any:
    if not _local_stores:
        _torch_internals.patch_private("new_process_group", _new_process_group)
    _local_stores.append(dist.HashStore())
    return _local_stores[-1]


def _rendezvous(original: Callable[..., Any], url: str, **options: Any) -> Iterator[tuple[Any, int, int]]:
    """Handles ``env://``.  MPI has connected the ranks, so this backend needs no master address."""
    if NAME not in _torch_internals.initializing_backend():
        if "MASTER_ADDR" not in os.environ and _torchrun.has_launcher():
            _comm.default()  # chooses a master address, for gloo
        return original(url, **options)  # type: ignore[no-any-return]
    query = dict(pair.split("=", 1) for pair in url.partition("?")[2].split("&") if pair)
    check_rank(int(query.get("rank", os.environ.get("RANK", -1))),
               int(query.get("world_size", os.environ.get("WORLD_SIZE", -1))))
    return iter([(_local_store(), _comm.default().rank, _comm.default().size)])


# DDP's reducer asks this operation for its future later, without keeping its Python half alive.
_join_works: weakref.WeakKeyDictionary[Any, Work] = weakref.WeakKeyDictionary()


def _notify_join_context(original: Callable[..., Any], joinable: Any) -> Any:
    work = original(joinable)
    if isinstance(work, Work):
        _join_works[joinable] = work
    return work


_torch_internals.patch(Join, "notify_join_context", _notify_join_context)
_torch_internals.patch_env_rendezvous(_rendezvous)
_torch_internals.patch_private("create_store", _store.create_for_rendezvous)
dist.Backend.register_backend(NAME, _create, extended_api=True, devices=["cpu", "cuda"])
