"""The hooks that the runner attaches to a program's DDP models, and their saved state.

A second model writes to DIR/model-2 and FILE-2.  If --resume and --output name one folder, new metrics go to DIR/resume-N.
"""

from __future__ import annotations

import argparse
import dataclasses
import functools
import itertools
import os
import pathlib
import weakref
from collections.abc import Callable
from typing import Any

import numpy as np
import torch
import torch.distributed as dist
from torch.distributed.algorithms.ddp_comm_hooks import default_hooks
from torch.nn.parallel import DistributedDataParallel

from tally._comm import default
from tally._library import TallyError
from tally.torch._hook import Hook
from tally.torch._method import numbered
from tally.torch._runner._merge_reports import warn
from tally.torch._torch_internals import attribute, patch, patch_private, private


@dataclasses.dataclass(eq=False)
class _Model:
    number: int
    hook: Hook
    own_hook: Callable[[Any], Any] | None = None  # the program's, which replaces ours
    lacks_state: bool = False
    is_dropped: bool = False

    def drop(self) -> None:
        self.is_dropped = True
        self.hook.forget_parameters()


def _resumes_in_place(flags: argparse.Namespace) -> bool:
    return bool(flags.out) and os.path.realpath(flags.out) == os.path.realpath(flags.resume)


def _may_exist(*parts: str) -> bool:
    """What cannot be read is not missing."""
    try:
        os.lstat(os.path.join(*parts))
    except OSError as error:
        return not isinstance(error, FileNotFoundError)
    return True


def _metrics_folder(flags: argparse.Namespace) -> str:
    """A run that resumes in its own folder writes the new manifest and metrics to a subfolder."""
    if not _resumes_in_place(flags) or not any(_may_exist(flags.out, name)
                                               for name in ("manifest.json", "metrics.jsonl", "exchange")):
        return str(flags.out)
    paths = (os.path.join(flags.out, f"resume-{number}") for number in itertools.count(1))
    return next(path for path in paths if not os.path.exists(path))


def register_builtin_hook(_: object, ddp: Any, kind: Any) -> None:
    """Replaces a C++ hook by the same in Python."""
    ddp.register_comm_hook(ddp.process_group, default_hooks.fp16_compress_hook
                           if kind.name == "FP16_COMPRESS" else default_hooks.allreduce_hook)


class Models:
    """Sends the gradients of every DDP model that is created from now on through an exchange.

    Attributes:
        count: The models that have got a hook.
        has_exchanged: Whether any of these hooks was called.
    """

    def __init__(self, flags: argparse.Namespace, options: dict[str, Any]) -> None:
        self._flags, self._options, self._comm = flags, options, default()
        self._only_records = not (flags.exchange or flags.codec or flags.aggregate)
        self._by_ddp: weakref.WeakKeyDictionary[DistributedDataParallel, _Model] = weakref.WeakKeyDictionary()
        self._training: list[_Model] = []  # by first backward pass, which is alike on all ranks
        self.count, self.has_exchanged = 0, False
        self._restores = False
        if flags.resume:
            has_state = not _resumes_in_place(flags) or _may_exist(flags.out, "exchange")
            self._restores = bool(self._comm.all_reduce(np.array([float(has_state)]))[0])
            self._comm.agree(None if os.path.isdir(flags.resume) or not self._restores
                             else f"--resume: {flags.resume} is not a folder")
            if not self._restores and _may_exist(flags.out, "manifest.json"):
                warn(f"--resume: {flags.out} has no state of an exchange yet, so that starts anew")
            if flags.out:
                self._options = {**options, "out": self._comm.broadcast_object(_metrics_folder(flags))}
        for name in ("__init__", "__setstate__"):
            patch(DistributedDataParallel, name, self._create)
        patch(DistributedDataParallel, "register_comm_hook", self._register)
        patch_private("register_builtin_hook", register_builtin_hook)

    def _cannot_attach(self, reason: str) -> None:
        if not self._only_records:
            raise TallyError(f"{reason}, so it cannot use the exchange that the runner's flags ask for")
        warn(f"{reason}, so its gradient exchange is not recorded")

    def _register(self, original: Callable[..., None], ddp: Any, state: object, hook: Callable[..., Any]) -> None:
        """DDP accepts one hook only, so ours passes the buckets on to the program's."""
        if ddp not in self._by_ddp:
            return original(ddp, state, hook)
        self._cannot_attach("the program registers a DDP communication hook of its own")
        self._by_ddp[ddp].own_hook = functools.partial(hook, state)

    def _create(self, original: Callable[..., None], ddp: Any, *args: Any, **kwargs: Any) -> None:
        original(ddp, *args, **kwargs)
        if ddp.process_group.size() != self._comm.size:
            self._cannot_attach(f"a model does not use DDP over all ranks, but a group of "
                                f"{ddp.process_group.size()} of {self._comm.size}")
            return
        if getattr(ddp, "skip_all_reduce_unused_params", False):
            self._cannot_attach("a model has skip_all_reduce_unused_params")
            return
        self.count += 1
        names = {parameter: name for name, parameter in ddp.module.named_parameters()}
        model = _Model(self.count, Hook(names=names, **numbered(self._options, self.count)))
        if self._restores:
            self._restore(model)
        self._by_ddp[ddp] = model
        weakref.finalize(ddp, model.drop).atexit = False
        private("register_comm_hook")(attribute(ddp, "reducer"), model, self._exchange)

    def _exchange(self, model: _Model, bucket: Any) -> Any:
        if model.own_hook is not None:
            return model.own_hook(bucket)
        if model not in self._training:
            self._begin(model)
        future, every = model.hook(None, bucket), self._flags.checkpoint_every
        if every and bucket.is_last() and model.hook.steps % every == 0:
            self._save(model)
        return future

    def _begin(self, model: _Model) -> None:
        if model.lacks_state:
            warn(f"--resume: {self._flags.resume} has no state of model {model.number}, which starts anew")
        if self._training:
            self._close_dropped()
        self._training.append(model)
        self.has_exchanged = True

    def _close_dropped(self) -> None:
        """Closing is collective, and garbage is collected at another time on each rank."""
        dropped = torch.tensor([int(model.is_dropped) for model in self._training], device="cpu")
        dist.all_reduce(dropped, dist.ReduceOp.MIN)
        for model in list(itertools.compress(self._training, dropped.tolist())):
            self._save(model)
            model.hook.close()
            self._training.remove(model)

    # ---- the state of the exchanges ----

    def _state_path(self, folder: str, number: int | str) -> pathlib.Path:
        return pathlib.Path(folder, "exchange", f"model-{number}-rank-{self._comm.rank}.pt")

    def _restore(self, model: _Model) -> None:
        """A model that has taken no step, such as a moving average, has no file."""
        path = self._state_path(self._flags.resume, model.number)
        if path.is_file():
            model.hook.load_state_dict(torch.load(path, weights_only=True))
        elif any(path.parent.glob(self._state_path("", "*").name)):
            model.lacks_state = True
        else:
            raise TallyError(f"--resume: {path} does not exist; the earlier run needs --output "
                             "and the same number of ranks", 3)

    def _save(self, model: _Model) -> None:
        if not self._flags.out or not model.hook.steps:
            return
        path = self._state_path(self._flags.out, model.number)
        path.parent.mkdir(parents=True, exist_ok=True)
        torch.save(model.hook.state_dict(), path.with_suffix(".tmp"))
        path.with_suffix(".tmp").replace(path)

    def save(self) -> None:
        """Writes the state of every open exchange to the run folder, if there is one."""
        for model in self._training:
            self._save(model)
