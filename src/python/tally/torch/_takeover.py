"""What the runner replaces in PyTorch before the program starts."""

from __future__ import annotations

import argparse
import functools
import inspect
import itertools
import os
import pathlib
import sys
from collections.abc import Callable
from typing import Any

import torch
import torch.distributed as dist
from torch.distributed import distributed_c10d
from torch.nn.parallel import DistributedDataParallel
from torch.optim.optimizer import register_optimizer_step_pre_hook  # type: ignore[attr-defined]

from tally._comm import default
from tally._library import TallyError
from tally.torch import _backend, _cuda_fallback
from tally.torch._hook import Hook
from tally.torch._pending import pending


def _replace(name: str, adjust: Callable[[dict[str, Any]], None]) -> None:
    """Wraps a function of torch.distributed so that ``adjust`` can change its arguments."""
    original = getattr(distributed_c10d, name)
    signature = inspect.signature(original)

    @functools.wraps(original)
    def wrapper(*args: Any, **kwargs: Any) -> Any:
        arguments = signature.bind(*args, **kwargs).arguments
        adjust(arguments)
        return original(**arguments)

    setattr(distributed_c10d, name, wrapper)
    if hasattr(dist, name):
        setattr(dist, name, wrapper)


def _monitored_barrier(group: Any = None, timeout: Any = None, wait_all_ranks: bool = False) -> None:
    """PyTorch's own function refuses every backend but gloo."""
    if group != dist.GroupMember.NON_GROUP_MEMBER:
        (group or dist.group.WORLD).monitored_barrier(timeout, wait_all_ranks)


def _metrics_folder(flags: argparse.Namespace) -> str:
    """A run that resumes in its own folder writes the new manifest and metrics to a subfolder."""
    if os.path.realpath(flags.out) != os.path.realpath(flags.resume):
        return str(flags.out)
    paths = (os.path.join(flags.out, f"resume-{number}") for number in itertools.count(1))
    return next(path for path in paths if not os.path.exists(path))


class Takeover:
    """Makes the program use the tally backend and the hook, and watches that it does."""

    def __init__(self, flags: argparse.Namespace, options: dict[str, Any]) -> None:
        self._flags, self._options = flags, options
        self._comm, self._pending = default(), pending()
        self._pending.timeout = float("inf") if flags.timeout == 0 else flags.timeout
        self._hooks: list[Hook] = []
        self._has_warned = False
        if flags.resume:
            self._comm.agree(None if os.path.isdir(flags.resume)
                             else f"--resume: {flags.resume} is not a folder")
            if flags.out:
                self._options = {**options, "out": self._comm.broadcast_object(_metrics_folder(flags))}

        _replace("init_process_group", self._adjust_init)
        _replace("_new_process_group_helper", self._adjust_group)
        dist.monitored_barrier = distributed_c10d.monitored_barrier = _monitored_barrier
        self._replace_spawn()
        if options:
            self._attach_hooks()
        if not _cuda_fallback.has_accelerator():
            # Otherwise accelerate and Trainer fall back to one process without a GPU.
            os.environ.setdefault("ACCELERATE_USE_CPU", "true")
            _cuda_fallback.arm(self._warn, self._comm.local_size)
        self._steps = 0
        register_optimizer_step_pre_hook(self._before_step)

    def _warn(self, message: str) -> None:
        if self._comm.rank == 0:
            print(f"tally: WARNING: {message}", file=sys.stderr, flush=True)

    # ---- process groups ----

    def _adjust_init(self, arguments: dict[str, Any]) -> None:
        _backend.check_rank(arguments.get("rank", -1), arguments.get("world_size", -1))
        if arguments.get("backend") == "nccl":
            _cuda_fallback.activate()
        for name in ("init_method", "pg_options", "device_id"):
            arguments.pop(name, None)
        arguments.update(backend=_backend.NAME, store=arguments.get("store") or dist.HashStore(),
                         rank=self._comm.rank, world_size=self._comm.size)

    @staticmethod
    def _adjust_group(arguments: dict[str, Any]) -> None:
        arguments["backend"] = dist.Backend(_backend.NAME)
        arguments.pop("device_id", None)

    def _replace_spawn(self) -> None:
        """A program that starts one process per rank finds that they are already running."""
        original = torch.multiprocessing.spawn

        @functools.wraps(original)
        def spawn(fn: Callable[..., Any], args: tuple[Any, ...] = (), nprocs: int = 1,
                  join: bool = True, *more: Any, **options: Any) -> Any:
            if join and not dist.is_initialized() and nprocs in (1, self._comm.local_size):
                fn(self._comm.local_rank % nprocs, *args)
                return None
            if nprocs < 1:
                raise TallyError(f"the program starts {nprocs} processes, so it would train nothing")
            if not dist.is_initialized():
                self._warn(f"the program starts {nprocs} processes of its own on each rank, and "
                           f"they do not use Tally; launch it with {nprocs} ranks per host")
            return original(fn, args, nprocs, join, *more, **options)

        torch.multiprocessing.spawn = spawn  # type: ignore[assignment]

    # ---- the hook ----

    def _attach_hooks(self) -> None:
        def attaching(method: Callable[..., None]) -> Callable[..., None]:
            @functools.wraps(method)
            def wrapper(model: DistributedDataParallel, *args: Any, **kwargs: Any) -> None:
                method(model, *args, **kwargs)
                self._attach(model)
            return wrapper

        def refuse(*_: Any, **__: Any) -> None:
            raise TallyError("the program registers a DDP communication hook of its own, so it "
                             "cannot use the exchange that the runner's flags ask for")

        for name in ("__init__", "__setstate__"):
            setattr(DistributedDataParallel, name, attaching(getattr(DistributedDataParallel, name)))
        for name in ("register_comm_hook", "_register_builtin_comm_hook"):
            setattr(DistributedDataParallel, name, refuse)

    def _attach(self, model: DistributedDataParallel) -> None:
        if model.process_group.size() != self._comm.size:
            raise TallyError("the runner's exchange needs DDP over all ranks, but this model uses "
                             f"a group of {model.process_group.size()} of {self._comm.size}")
        if getattr(model, "skip_all_reduce_unused_params", False):
            raise TallyError("the runner's exchange does not support skip_all_reduce_unused_params")
        number, options = len(self._hooks), dict(self._options)
        if number and "out" in options:
            options["out"] = os.path.join(options["out"], f"model-{number + 1}")
        if number and "trace" in options:
            options["trace"] = f"-{number + 1}".join(os.path.splitext(options["trace"]))
        hook = Hook(names={p: name for name, p in model.module.named_parameters()}, **options)
        if self._flags.resume:
            self._restore(hook, self._state_path(self._flags.resume, number))
        self._hooks.append(hook)

        def run(state: object, bucket: Any) -> Any:
            future, every = hook(state, bucket), self._flags.checkpoint_every
            if every and bucket.is_last() and hook.steps % every == 0:
                self._save(number)
            return future

        dist._register_comm_hook(model.reducer, None, run)

    def _state_path(self, folder: str, number: int) -> pathlib.Path:
        return pathlib.Path(folder, "exchange", f"model-{number + 1}-rank-{self._comm.rank}.pt")

    def _restore(self, hook: Hook, path: pathlib.Path) -> None:
        if not path.is_file():
            raise TallyError(f"--resume: {path} does not exist; the earlier run needs --output "
                             "and the same number of ranks", 3)
        hook.load_state_dict(torch.load(path, weights_only=True))

    def _save(self, number: int) -> None:
        path = self._state_path(self._flags.out, number)
        path.parent.mkdir(parents=True, exist_ok=True)
        torch.save(self._hooks[number].state_dict(), path.with_suffix(".tmp"))
        path.with_suffix(".tmp").replace(path)

    # ---- programs that do not train together ----

    def _check_use(self) -> None:
        if self._has_warned or self._comm.exchanges and not self._hooks:  # it calls Tally itself
            return
        self._has_warned = True
        if self._comm.size > 1 and not self._pending.has_communicated:
            self._warn(f"the {self._comm.size} processes have exchanged no data, so EACH ONE "
                       "TRAINS ALONE.  The program must call init_process_group and use "
                       "DistributedDataParallel or FSDP; in Lightning, set strategy=\"ddp\" and "
                       f"devices={os.environ['LOCAL_WORLD_SIZE']}")
        elif self._options and not self._hooks:
            self._warn("the exchange, compression, aggregate, output and trace flags HAVE NO "
                       "EFFECT: they apply to DistributedDataParallel, which the program does not "
                       "use")
        else:
            self._has_warned = False

    def _before_step(self, *_: Any) -> None:
        """Checks early, so that a long job does not warn only when it is over."""
        self._steps += 1
        if self._steps == 2:
            self._check_use()

    def finish(self) -> None:
        """Saves the hooks' state after the program has ended without an error."""
        self._check_use()
        for number, hook in enumerate(self._hooks):
            if self._flags.out and hook.steps:
                self._save(number)
