"""Makes DDP and FSDP2 work inside each group, and passes their gradients on to the exchange between groups."""

from __future__ import annotations

import functools
import inspect
import sys
import time
from collections.abc import Callable
from typing import Any

import torch
import torch.distributed as dist
import torch.distributed.fsdp
from torch.distributed.checkpoint import DefaultSavePlanner
from torch.distributed.device_mesh import DeviceMesh
from torch.nn.parallel import DistributedDataParallel

from tally._library import TallyError
from tally.torch import _cuda_fallback, _replicas
from tally.torch._groups import Groups
from tally.torch._peer_exchange import PeerExchange

_MESSAGE_VALUES = 1 << 18  # of FSDP2's gradients that are sent together
_FSDP_MODULES = ("torch.distributed.fsdp", "torch.distributed.fsdp._fully_shard", "torch.distributed._composable.fsdp")


def _stream_position(tensor: torch.Tensor) -> Callable[[], Any]:
    """Returns a function that makes its caller's stream wait for what the current stream has been given."""
    return torch.cuda.current_stream(tensor.device).record_event().wait if tensor.is_cuda else lambda: None


class GroupedModels:
    """Takes over every DDP and FSDP2 model that is created from now on.

    Attributes:
        exchange: Combines the gradients of the groups; ``None`` under local steps.
        count: The models so far.
        exchanges: The backward passes whose gradients were combined.
        waited: The seconds that these have waited for the other groups.
    """

    def __init__(self, groups: Groups, exchange: PeerExchange | None, warn: Callable[[str], None]) -> None:
        self._groups, self.exchange, self._warn = groups, exchange, warn
        self.count, self.exchanges, self.waited = 0, 0, 0.0
        self._buckets: list[tuple[torch.Tensor, list[torch.Tensor], list[int | None], Any, Any]] = []
        self._shards: dict[int, torch.Tensor] = {}
        self._has_callback = False
        self._meshes: dict[tuple[Any, str], DeviceMesh] = {}
        self._replace_ddp()
        self._replace_fsdp()

    def _finish_exchange(self) -> None:
        if self.exchange is not None:
            begin = time.perf_counter()
            self.exchange.finish()
            self.waited += time.perf_counter() - begin
            self.exchanges += 1

    @staticmethod
    def _check_all_ranks(what: str, size: int) -> None:
        if size != dist.get_world_size():
            raise TallyError(f"a model uses {what} over {size} of {dist.get_world_size()} ranks, but groups "
                             "need data parallelism over all ranks")

    # ---- DistributedDataParallel ----

    def _replace_ddp(self) -> None:
        ddp: Any = DistributedDataParallel
        create, register, signature = ddp.__init__, ddp.register_comm_hook, inspect.signature(ddp.__init__)

        @functools.wraps(create)
        def create_in_group(*args: Any, **kwargs: Any) -> None:
            arguments = signature.bind(*args, **kwargs).arguments
            model = arguments.pop("self")
            self._choose_process_group(arguments)
            create(model, **arguments)
            self._attach(model, arguments.get("init_sync", True))

        def register_own_hook(model: Any, state: object, hook: Callable[..., Any]) -> None:
            if self.exchange is not None:
                raise TallyError("the program registers a DDP communication hook of its own, so it can use only "
                                 "the strategies diloco and sparseloco")
            self._warn("the program's DDP communication hook sends whole gradients between the groups, unless it "
                       "uses the model's process_group")
            register(model, state, hook)

        def refuse_join(*_: Any, **__: Any) -> None:
            raise TallyError("all groups must take the same number of steps, so DDP's join() is not available")

        ddp.__init__, ddp.register_comm_hook, ddp.join_hook = create_in_group, register_own_hook, refuse_join
        ddp._check_default_group = lambda _: None  # a copy works over all ranks

    def _choose_process_group(self, arguments: dict[str, Any]) -> None:
        ranks = arguments.pop("device_mesh", None) or arguments.get("process_group")
        self._check_all_ranks("DDP", dist.get_world_size() if ranks is None else ranks.size())
        if self.exchange is not None and arguments.get("skip_all_reduce_unused_params"):
            raise TallyError("with skip_all_reduce_unused_params a model can use only the strategies diloco and sparseloco")
        # DDP gives no gradient to a parameter that its process group has not used, so that must be all ranks.
        has_unused = self.exchange is not None and (arguments.get("find_unused_parameters") or arguments.get("static_graph"))
        inside = self._groups.inside
        arguments["process_group"] = None if has_unused else inside

    def _attach(self, ddp: Any, copies_weights: bool) -> None:
        parameters, buffers = ([tensor for name, tensor in named if name not in ddp.parameters_to_ignore]
                               for named in (ddp.module.named_parameters(), ddp.module.named_buffers()))
        _replicas.add_whole(parameters, self._groups.size)
        if copies_weights:
            self._groups.copy_from_first_group([_replicas.local_values(tensor) for tensor in parameters + buffers],
                                               [*map(_replicas.owner, parameters), *[0] * len(buffers)])
        if self.exchange is not None:
            dist._register_comm_hook(ddp.reducer, None, self._reduce_bucket)
        self.count += 1

    def _reduce_bucket(self, _: None, bucket: Any) -> Any:
        """The last bucket completes the futures of all."""
        buffer, future = bucket.buffer(), torch.futures.Future()  # type: ignore[var-annotated]
        if buffer.is_sparse:
            dist.all_reduce(buffer.div_(dist.get_world_size()))
            future.set_result(buffer)
        else:
            work: Any = dist.all_reduce(buffer.div_(self._groups.size), group=self._groups.inside, async_op=True)
            parameters = bucket.parameters()
            shapes = [_replicas.local_values(parameter).shape for parameter in parameters]
            parts = _replicas.local_values(buffer).view(-1).split([shape.numel() for shape in shapes])
            gradients = [part.view(shape) for part, shape in zip(parts, shapes)]
            owners = [_replicas.owner(parameter) for parameter in parameters]
            mine = {_replicas.key(parameter): gradient for parameter, gradient, owner in zip(parameters, gradients, owners)
                    if owner == self._groups.position and gradient.numel()}
            if mine and self.exchange is not None:
                self.exchange.start(mine, work.wait)
            self._buckets.append((buffer, gradients, owners, work, future))
        if bucket.is_last():
            self._finish_buckets()
        return future

    def _finish_buckets(self) -> None:
        buckets, self._buckets = self._buckets, []
        for *_, work, _ in buckets:
            work.wait()
        self._finish_exchange()
        for buffer, gradients, owners, _, future in buckets:
            if self.exchange is not None:
                self._groups.share(gradients, owners)
            future.set_result(buffer)

    # ---- FSDP2 ----

    def _replace_fsdp(self) -> None:
        shard: Any = getattr(torch.distributed.fsdp, "fully_shard", None)
        if shard is None:
            return
        begin = torch.compiler.disable(self._before_first_forward)

        @functools.wraps(shard)
        def shard_in_group(module: Any, *, mesh: DeviceMesh | None = None, **options: Any) -> Any:
            result = shard(module, mesh=self._mesh_of_group(mesh), **options)
            for part in module if isinstance(module, list) else [module]:
                handles: list[Any] = []
                handles.append(part.register_forward_pre_hook(functools.partial(begin, handles), prepend=True))
            return result

        for name in _FSDP_MODULES:
            if name in sys.modules:
                setattr(sys.modules[name], "fully_shard", shard_in_group)
        # Between two rounds the groups have different weights, and a checkpoint must not mix them.
        planner: Any = DefaultSavePlanner
        planner.__init__ = functools.partialmethod(planner.__init__, dedup_save_to_lowest_rank=True)

    def _mesh_of_group(self, mesh: DeviceMesh | None) -> DeviceMesh:
        if not dist.is_initialized():
            dist.init_process_group()
        self._check_all_ranks("FSDP2", dist.get_world_size() if mesh is None else mesh.size())
        accelerator: Any = torch.accelerator.current_accelerator() if _cuda_fallback.has_accelerator() else None
        device = mesh.device_type if mesh is not None else accelerator.type if accelerator else "cpu"
        key = self._groups.inside, device
        if key not in self._meshes:
            self._meshes[key] = DeviceMesh.from_group(*key)
        return self._meshes[key]

    def _before_first_forward(self, handles: list[Any], module: torch.nn.Module, _: Any) -> None:
        """Only now do the parameters of a model that was created on the meta device have their values."""
        handles.pop().remove()
        new = [p for p in module.parameters()
               if getattr(p, "device_mesh", None) in self._meshes.values() and not _replicas.is_replicated(p)]
        if not new:
            return
        for parameter in new:
            _replicas.add_shard(parameter)
            if self.exchange is not None and parameter.is_floating_point():
                is_trained = parameter.requires_grad  # it may be unfrozen later
                parameter.requires_grad_().register_post_accumulate_grad_hook(self._add_shard)  # type: ignore[no-untyped-call]
                parameter.requires_grad_(is_trained)
        self._groups.copy_from_first_group([_replicas.local_values(p) for p in new], [None] * len(new))
        self.count += 1

    def _add_shard(self, parameter: torch.Tensor) -> None:
        """FSDP2 calls it after the reduce-scatter."""
        gradient = _replicas.local_values(parameter.grad)
        if self.exchange is None or not gradient.numel():
            return
        if not self._has_callback:
            torch.autograd.Variable._execution_engine.queue_callback(self._finish_shards)
            self._has_callback = True
        self._shards[_replicas.key(parameter)] = gradient
        if sum(shard.numel() for shard in self._shards.values()) >= _MESSAGE_VALUES:
            self._send_shards()

    def _send_shards(self) -> None:
        shards, self._shards = self._shards, {}
        if shards and self.exchange is not None:
            self.exchange.start(shards, _stream_position(next(iter(shards.values()))))

    def _finish_shards(self) -> None:
        self._has_callback = False
        self._send_shards()
        self._finish_exchange()
