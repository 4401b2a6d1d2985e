"""Makes DistributedDataParallel work inside each group, and passes its gradients on to the exchange between groups."""

from __future__ import annotations

import functools
import inspect
import threading
import weakref
from collections.abc import Callable, Collection
from typing import Any, NamedTuple

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

from tally._comm import default
from tally._library import TallyError
from tally.torch import _staging
from tally.torch._flat import find_different
from tally.torch._renormalized import find_renormalized
from tally.torch._rounds._weights import local_values
from tally.torch._runner import _invariants, _replicas
from tally.torch._runner._grouped_models import GroupedModels
from tally.torch._runner._merge_reports import warn
from tally.torch._runner._models import register_builtin_hook
from tally.torch._runner._plain_ddp import PlainReduction
from tally.torch._torch_internals import attribute, patch, patch_private, private

_SMALL_BUFFER_BYTES = 1 << 16  # a larger one, such as a causal mask, is sent only if its hashes differ


def _buffers(module: Callable[[], Any], ignored: Collection[str]) -> list[torch.Tensor]:
    """Through ``.data``, because the graph of an earlier forward pass may have saved a buffer."""
    return [] if (alive := module()) is None else [buffer.data for name, buffer in alive.named_buffers() if name not in ignored]


class _Bucket(NamedTuple):
    """A bucket of DDP whose future is not complete."""

    buffer: torch.Tensor
    replicas: list[_replicas.Replica]
    wait: Callable[[], Any]  # makes the mean of the group ready for the current stream
    future: Any


class GroupedDDP:
    """Takes over every DDP model that is created from now on."""

    def __init__(self, models: GroupedModels) -> None:
        self._models, self._groups = models, models.groups
        self._buckets: dict[PlainReduction, list[_Bucket]] = {}
        self._plain: weakref.WeakKeyDictionary[Any, PlainReduction] = weakref.WeakKeyDictionary()  # of those with our hook
        self._optional: weakref.WeakKeyDictionary[Any, list[_replicas.Replica]] = weakref.WeakKeyDictionary()  # may be unused
        patch(DistributedDataParallel, "__init__", self._create)
        patch(DistributedDataParallel, "register_comm_hook", self._register_own_hook)
        patch(DistributedDataParallel, "join_hook", self._join)
        patch_private("register_builtin_hook", register_builtin_hook)
        patch_private("check_default_group", lambda *_: None)  # a copy works over all ranks
        patch_private("ddp_before_forward", torch.compiler.disable(self._before_forward))
        patch_private("ddp_broadcast_buffers", torch.compiler.disable(self._broadcast_buffers))

    def _create(self, original: Any, ddp: Any, *args: Any, **kwargs: Any) -> None:
        arguments = inspect.signature(original).bind(ddp, *args, **kwargs).arguments
        ranks, exchange = arguments.pop("device_mesh", None) or arguments.get("process_group"), self._models.exchange
        if ranks is not None and ranks.size() != dist.get_world_size():
            self._allow_plain(f"a model uses DDP over {ranks.size()} of {dist.get_world_size()} ranks")
            return original(ddp, *args, **kwargs)
        for option in "skip_all_reduce_unused_params", "mixed_precision":
            if exchange is not None and arguments.get(option):
                self._allow_plain(f"a model has {option}", "diloco, sparseloco, or allreduce")
                return original(ddp, *args, **kwargs)
        if exchange is not None and private("compiler_settings").optimize_ddp == "python_reducer":  # it calls no hook
            self._allow_plain("the program uses DDP's python_reducer", "diloco, sparseloco, or allreduce")
            return original(ddp, *args, **kwargs)
        # DDP gives no gradient to a parameter that its process group has not used, so that must be all ranks.
        has_unused = exchange is not None and (arguments.get("find_unused_parameters") or arguments.get("static_graph"))
        inside = self._groups.inside
        # Delayed gradients would bypass the buckets, which give the same result.
        arguments.update(process_group=None if has_unused else inside, delay_all_reduce_named_params=None,
                         param_to_hook_all_reduce=None)
        self._models.local.before_wrapping(_replicas.find(arguments["module"].parameters()))
        original(arguments.pop("self"), **arguments)
        self._attach(ddp, arguments.get("init_sync", True))

    def _attach(self, ddp: Any, copies_weights: bool) -> None:
        ignored = attribute(ddp, "parameters_to_ignore")
        named = {name: parameter for name, parameter in ddp.module.named_parameters() if name not in ignored}
        _replicas.divide([_replicas.add(parameter, name, ddp.module.get_submodule(name.rpartition(".")[0]))
                          for name, parameter in named.items() if not _replicas.find([parameter])], self._groups.size)
        replicas, buffers = _replicas.find(named.values()), functools.partial(_buffers, weakref.ref(ddp.module), ignored)
        frozen = [replica for replica in replicas if not replica.parameter.requires_grad]
        for replica in replicas:
            if ddp.will_sync_module_buffers():
                replica.buffers, replica.broadcaster = buffers, weakref.ref(ddp)
            replica.may_be_unused, replica.left_out = ddp.find_unused_parameters, frozen if replica.parameter.requires_grad else ()
        find_renormalized(ddp.module)
        for part in ddp.module.modules():
            if isinstance(part, (torch.nn.Embedding, torch.nn.EmbeddingBag)):
                for replica in _replicas.find(part.parameters()):
                    replica.is_sparse |= part.sparse
        if ddp.find_unused_parameters:
            self._optional[ddp] = replicas
        if copies_weights:
            self._groups.copy_from_first_group([*map(local_values, [*named.values(), *buffers()])],
                                               [*(replica.owner for replica in replicas), *[0] * len(buffers())])
        if self._models.exchange is not None:
            self._plain[ddp] = PlainReduction()
            private("register_comm_hook")(attribute(ddp, "reducer"), self._plain[ddp], self._reduce_bucket)
        self._models.add(ddp)

    # ---- features that need plain DDP ----

    def _allow_plain(self, reason: str, strategies: str = "allreduce") -> None:
        if not self._models.is_exact:
            raise TallyError(f"{reason}, which needs --strategy {strategies} without compression")
        if not self._models.has_plain:
            warn(f"{reason}, so that model runs as plain DDP: each rank sends whole gradients, which are not recorded")
        self._models.has_plain = True

    def _make_plain(self, ddp: Any) -> PlainReduction:
        if ddp.process_group is self._groups.inside:
            private("ddp_update_group")(ddp, dist.group.WORLD)
        for replica in _replicas.find(ddp.parameters()):
            replica.is_exchanged = True
        self._plain[ddp].is_active = True
        return self._plain[ddp]

    def _join(self, original: Any, ddp: Any, **options: Any) -> Any:
        if self._groups.count > 1:
            self._allow_plain("the program uses DDP's join()")
        if ddp in self._plain:
            self._make_plain(ddp).counts_joined = options.get("divide_by_initial_world_size", True)
        return original(ddp, **options)

    def _register_own_hook(self, original: Any, ddp: Any, state: object, hook: Callable[..., Any]) -> None:
        if ddp in self._plain:
            self._allow_plain("the program registers a DDP communication hook of its own", "diloco, sparseloco, or allreduce")
            return self._make_plain(ddp).use_hook(state, hook, self._groups.inside)
        if self._models.has_rounds:
            warn("the program's DDP communication hook sends whole gradients between the groups, unless it "
                 "uses the model's process_group")
        original(ddp, state, hook)

    # ---- forward and backward ----

    def _before_forward(self, original: Any, ddp: Any, /, *args: Any, **kwargs: Any) -> Any:
        self._models.before_forward(torch.is_grad_enabled())
        for replica in self._optional.get(ddp, ()) if torch.is_grad_enabled() else ():
            replica.was_trainable |= replica.parameter.requires_grad
        return original(ddp, *args, **kwargs)

    def _broadcast_buffers(self, original: Any, ddp: Any, buffers: list[torch.Tensor], *args: Any) -> None:
        """Extends DDP's broadcast to all groups.  One rank may be validating while the others are in their next
        training pass, so nothing here may depend on the model's mode."""
        if self._models.exchange is None or ddp not in self._plain or ddp.process_group.size() > self._groups.size:
            return original(ddp, buffers, *args)
        sent = [buffer for buffer in buffers if buffer.nbytes <= _SMALL_BUFFER_BYTES]
        if large := [buffer for buffer in buffers if buffer.nbytes > _SMALL_BUFFER_BYTES]:
            sent += find_different(large, default())
        if sent:
            private("broadcast_coalesced")(dist.group.WORLD, sent, *args)

    def _reduce_bucket(self, plain: PlainReduction, bucket: Any) -> Any:
        """The last bucket completes the futures of all."""
        _invariants.check_no_graph_capture(self._models.checks)
        if plain.is_active:
            return plain(bucket)
        buffer, replicas = bucket.buffer(), _replicas.find(bucket.parameters())
        future = _staging.future_of(buffer)
        for replica in replicas:
            replica.is_exchanged = True
        if buffer.is_sparse:
            dist.all_reduce(buffer.div_(dist.get_world_size()))
            future.set_result(buffer)
        else:
            wait = self._start_group_mean(buffer)
            if self._models.exchange is not None:
                self._models.exchange.start(tuple(replicas), local_values(buffer).view(-1), wait)
            self._buckets.setdefault(plain, []).append(_Bucket(buffer, replicas, wait, future))
        if bucket.is_last():
            self._finish(self._buckets.pop(plain, []))
        return future

    def _start_group_mean(self, buffer: torch.Tensor) -> Callable[[], Any]:
        """Returns a function that makes the mean ready for the current stream.  The exchange's thread calls it too."""
        if self._groups.size == 1:
            return _staging.mark_written(buffer)
        work: Any = dist.all_reduce(buffer.div_(self._groups.size), group=self._groups.inside, async_op=True)
        lock = threading.Lock()  # a backend may copy the result in the first wait, which a second must not overtake

        def wait() -> None:
            with lock:
                work.wait()

        return wait

    def _finish(self, buckets: list[_Bucket]) -> None:
        for bucket in buckets:
            bucket.wait()
        self._models.finish_exchange([replica for bucket in buckets for replica in bucket.replicas])
        for buffer, replicas, _, future in buckets:
            if self._models.exchange is not None and self._groups.size > 1:
                parts = local_values(buffer).view(-1).split([replica.values.numel() for replica in replicas])
                self._groups.share(parts, [replica.owner for replica in replicas])
            future.set_result(buffer)
