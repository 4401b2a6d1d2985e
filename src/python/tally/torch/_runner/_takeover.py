"""What the runner replaces in PyTorch before the program starts."""

from __future__ import annotations

import argparse
import inspect
import os
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import torch
import torch.distributed as dist
from torch.distributed import distributed_c10d
from torch.optim.optimizer import register_optimizer_step_pre_hook  # type: ignore[attr-defined]

from tally._comm import default
from tally._library import TallyError
from tally.torch._backend import _process_group
from tally.torch._backend._pending import pending
from tally.torch._runner import _cuda_fallback
from tally.torch._runner._groups import Groups
from tally.torch._runner._invariants import Checks
from tally.torch._runner._merge_reports import warn
from tally.torch._runner._models import Models
from tally.torch._runner._strategy import Strategy
from tally.torch._torch_internals import check, patch, patch_private, private

if TYPE_CHECKING:
    from tally.torch._runner._two_levels import TwoLevels


def _named_arguments(function: Callable[..., Any], args: Any, kwargs: Any) -> dict[str, Any]:
    arguments = inspect.signature(function).bind(*args, **kwargs).arguments
    if not _cuda_fallback.has_accelerator():
        arguments.pop("device_id", None)
    return arguments


def _split_group(original: Callable[..., Any], parent_pg: Any = None, split_ranks: Any = None, *args: Any, **kwargs: Any) -> Any:
    """PyTorch splits only C++ backends, so the parts become new groups."""
    parent, mine = parent_pg or dist.group.WORLD, dist.GroupMember.NON_GROUP_MEMBER
    if not isinstance(parent, _process_group.ProcessGroup) or not split_ranks:
        return original(parent_pg, split_ranks, *args, **kwargs)
    options = dict(zip(("timeout", "pg_options", "group_desc", "backend"), args), **kwargs)
    options.update(backend=options.get("backend") or dist.get_backend(parent),
                   use_local_synchronization=parent.size() < dist.get_world_size())
    for part in split_ranks:
        ranks = [dist.get_global_rank(parent, rank) for rank in part]
        group = dist.new_group(ranks, **(options if ranks == sorted(ranks) else {**options, "sort_ranks": False}))
        mine = group if parent.rank() in part else mine
    return mine


def _monitored_barrier(_: object, group: Any = None, timeout: Any = None, wait_all_ranks: bool = False) -> None:
    """PyTorch's own function refuses every backend but gloo."""
    if group != dist.GroupMember.NON_GROUP_MEMBER:
        (group or dist.group.WORLD).monitored_barrier(timeout, wait_all_ranks)


class Takeover:
    """Makes the program use the tally backend and the hook, and watches that it does."""

    def __init__(self, flags: argparse.Namespace, options: dict[str, Any]) -> None:
        check()
        self._comm, self._pending = default(), pending()
        self._pending.timeout = float("inf") if flags.timeout == 0 else flags.timeout
        self._flags = flags
        self._checks = Checks(flags.checks)
        self._groups: Groups | None = None
        self._two_levels: TwoLevels | None = None
        self._models = Models(flags, options) if options else None

        patch(distributed_c10d, "init_process_group", self._init_process_group, dist)
        patch_private("new_process_group", self._new_process_group)
        patch(distributed_c10d, "split_group", _split_group, dist)
        patch(distributed_c10d, "monitored_barrier", _monitored_barrier, dist)
        patch(torch.multiprocessing, "spawn", self._spawn)
        if not _cuda_fallback.has_accelerator():
            # Otherwise accelerate and Trainer fall back to one process without a GPU.
            os.environ.setdefault("ACCELERATE_USE_CPU", "true")
            _cuda_fallback.arm(self._comm.local_size)
        self._steps = 0
        register_optimizer_step_pre_hook(private("disable_compiler")(lambda *args: self._before_step(*args)))

    def use_two_levels(self, strategy: Strategy | None, monitoring: dict[str, Any]) -> None:
        """Leaves the program's backend inside each group, and connects the groups by a strategy; None is auto."""
        from tally.torch._runner._two_levels import TwoLevels  # imports FSDP, which takes seconds

        named: dict[str, list[str]] = {}
        for name, hosts in self._flags.group or ():
            named.setdefault(name, []).extend(hosts)
        self._groups = Groups(self._flags.group_size, named)
        if self._comm.rank == 0:
            self._pending.collectives.is_local = self._groups.are_in_one
        patch(torch.nn.SyncBatchNorm, "forward", self._sync_batch_norm)
        if self._groups.count == 1:
            warn("all ranks are in one group, so the strategy between groups has no effect; on a single host, "
                 "form several with --group-size")
        self._two_levels = TwoLevels(self._groups, strategy, self._flags, monitoring, self._checks)

    # ---- process groups ----

    def _init_process_group(self, original: Callable[..., None], *args: Any, **kwargs: Any) -> None:
        arguments = _named_arguments(original, args, kwargs)
        _process_group.check_rank(arguments.get("rank", -1), arguments.get("world_size", -1))
        if arguments.get("backend") == "nccl":
            _cuda_fallback.activate()
        if self._groups is not None:
            self._groups.begin_world(arguments.get("timeout"), arguments.get("pg_options"))
        elif arguments.get("pg_options") is not None:
            warn("pg_options has no effect, since Tally replaces the program's backend; --strategy keeps it inside each host")
        original(**{**arguments, "backend": _process_group.NAME, "store": arguments.get("store") or dist.HashStore(),
                    "init_method": None, "rank": self._comm.rank, "world_size": self._comm.size})
        world: Any = dist.group.WORLD
        world.stand_in_for(str(arguments.get("backend") or "undefined").lower(), _cuda_fallback.has_accelerator())

    def _new_process_group(self, original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        arguments = _named_arguments(original, args, kwargs)
        ranks, backend = arguments["global_ranks_in_group"], str(arguments["backend"])
        if self._groups is not None and backend != _process_group.NAME and ranks and self._groups.are_in_one(ranks):
            return self._groups.keep_backend(original, arguments)
        device = arguments.pop("device_id", None)
        group, store = original(**{**arguments, "backend": dist.Backend(_process_group.NAME)})
        if isinstance(group, _process_group.ProcessGroup):
            group.stand_in_for(backend, _cuda_fallback.has_accelerator())
            group.bound_device_id = device  # new groups inherit that of the default group
        return group, store

    def _sync_batch_norm(self, original: Callable[..., Any], layer: Any, *args: Any, **kwargs: Any) -> Any:
        """Under local steps the groups have different weights, so each has its own batch statistics."""
        own = layer.process_group
        if (self._groups and self._has_local_steps() and layer.training and dist.is_initialized()
                and own in (None, dist.group.WORLD) and self._groups.count > 1):
            self._checks.advise("batch norm", "under local steps SyncBatchNorm shares its batch statistics only inside each group")
            layer.process_group = self._groups.inside
        try:
            return original(layer, *args, **kwargs)
        finally:
            layer.process_group = own  # a layer with a process group cannot be copied

    def _has_local_steps(self) -> bool:
        return self._two_levels is not None and bool(self._two_levels.strategy.every)

    def _spawn(self, original: Callable[..., Any], fn: Callable[..., Any], args: tuple[Any, ...] = (), nprocs: int = 1,
               join: bool = True, *more: Any, **options: Any) -> Any:
        """A program that starts one process per rank finds that they are already running."""
        if join and not dist.is_initialized() and nprocs in (1, self._comm.local_size):
            fn(self._comm.local_rank % nprocs, *args)
            return None
        if nprocs < 1:
            raise TallyError(f"the program starts {nprocs} processes, so it would train nothing")
        if not dist.is_initialized():
            warn(f"the program starts {nprocs} processes of its own on each rank, and "
                 f"they do not use Tally; launch it with {nprocs} ranks per host")
        return original(fn, args, nprocs, join, *more, **options)

    # ---- programs that do not train together ----

    def _check_use(self) -> None:
        has_ddp = self._models is not None and self._models.count > 0
        if self._comm.exchanges and not has_ddp:  # it calls Tally itself
            return
        misuse = self._two_levels.find_misuse() if self._two_levels else None
        if self._comm.size > 1 and not self._pending.has_communicated and (misuse or not self._two_levels):
            message = (f"the {self._comm.size} processes have exchanged no data, so EACH ONE "
                       "TRAINS ALONE.  The program must call init_process_group and use "
                       "DistributedDataParallel or FSDP; in Lightning, set strategy=\"ddp\" and "
                       f"devices={os.environ['LOCAL_WORLD_SIZE']}")
        elif misuse:
            message = f"the strategy between groups HAS NO EFFECT: {misuse}"
        elif self._models is not None and not self._models.has_exchanged:
            message = ("the exchange, compression, aggregate, output and trace flags HAVE NO "
                       "EFFECT: they apply to the gradient buckets of DistributedDataParallel, " +
                       ("and it has sent none, as under no_sync() or with the python_reducer"
                        if has_ddp else "which the program does not use"))
        else:
            return
        self._checks.report("no effect", message)

    def _check_compressor(self, optimizer: torch.optim.Optimizer) -> None:
        """Error feedback sends a coordinate rarely and in bursts, which Adam's second moment then damps."""
        method = Strategy({"codec": self._flags.codec})
        if method.has("largest_values") and method.density < 0.1 and not self._has_local_steps() and "Adam" in type(optimizer).__name__:
            warn(f"{type(optimizer).__name__} learns much more slowly from top-k gradients; --strategy sparseloco "
                 "applies top-k to the optimizer's updates instead")

    def _before_step(self, optimizer: torch.optim.Optimizer, *_: Any) -> None:
        """Checks early, so that a long job does not warn only when it is over."""
        self._steps += 1
        self._pending.collectives.before_step()
        _cuda_fallback.stop_watching()
        if self._steps == 2:
            self._check_use()
            self._check_compressor(optimizer)

    def finish(self) -> None:
        """Saves the hooks' state after the program has ended without an error."""
        self._pending.collectives.report()
        self._check_use()
        if self._models is not None:
            self._models.save()
        if self._two_levels is not None:
            self._two_levels.finish()
