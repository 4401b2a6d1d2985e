"""Makes FSDP2 shard inside each group, and passes the gradients of the shards on to the exchange between groups."""

from __future__ import annotations

import math
from typing import Any

import torch
import torch.distributed.fsdp
from torch.distributed.device_mesh import DeviceMesh, init_device_mesh

from tally._library import TallyError
from tally.torch import _staging, _torch_internals
from tally.torch._backend._work import is_in_backward
from tally.torch._rounds._weights import local_values
from tally.torch._runner import _cuda_fallback, _invariants, _replicas
from tally.torch._runner._grouped_models import GroupedModels
from tally.torch._torch_internals import attribute, local_tensor, patch, patch_private


class GroupedFSDP:
    """Takes over every FSDP2 model that is created from now on."""

    def __init__(self, models: GroupedModels) -> None:
        self._models, self._groups = models, models.groups
        self._meshes: dict[tuple[Any, str], DeviceMesh] = {}
        self._added: list[_replicas.Replica] = []  # in this backward pass
        _torch_internals.patch_fully_shard(self._shard)
        patch_private("fsdp_unshard", torch.compiler.disable(self._unshard))
        patch_private("fsdp_local_gradient", lambda original, *args: local_tensor(original(*args)))
        for key in "fsdp_after_backward", "fsdp_finalize_backward":
            patch_private(key, self._finish)
        patch(torch.distributed.fsdp.FSDPModule, "set_gradient_divide_factor", self._set_divide_factor)

    def _is_sharded(self, parameter: torch.Tensor) -> bool:
        return getattr(parameter, "device_mesh", None) in self._meshes.values()

    def _shard(self, original: Any, module: Any, *, mesh: Any = None, dp_mesh_dims: Any = None, **options: Any) -> Any:
        if mesh is None:  # PyTorch's default mesh, whose creation selects this rank's device
            accelerator: Any = torch.accelerator.current_accelerator() if _cuda_fallback.has_accelerator() else None
            mesh = init_device_mesh(accelerator.type if accelerator else "cpu", (self._groups.count * self._groups.size,))
        names = dp_mesh_dims and (*dp_mesh_dims.shard_names, *dp_mesh_dims.replicate_names)
        size, ranks = math.prod(mesh[name].size() for name in names) if names else mesh.size(), torch.distributed.get_world_size()
        if size != ranks:
            raise TallyError(f"a model uses FSDP2 over {size} of {ranks} ranks, but groups need data parallelism over all ranks")
        key, parts = (self._groups.inside, mesh.device_type), module if isinstance(module, list) else [module]
        if key not in self._meshes:
            self._meshes[key] = DeviceMesh.from_group(*key)
        replaced = self._make_plain(parts, options.get("ignored_params") or set()) if names else {}
        result = original(module, mesh=self._meshes[key], **options)
        _torch_internals.unshard_like(parts[0], replaced)
        for part in parts:
            self._models.add(part)
        return result

    def _make_plain(self, parts: list[Any], ignored: set[torch.Tensor]) -> dict[tuple[Any, str], torch.Tensor]:
        """With ``dp_mesh_dims`` the parameters are replicated on the program's mesh, on which it goes on computing."""
        replaced = {(module, name): parameter for part in parts for module in part.modules()
                    for name, parameter in module.named_parameters(recurse=False, remove_duplicate=False)
                    if not self._is_sharded(parameter) and parameter not in ignored}
        plain = {p: torch.nn.Parameter(local_tensor(p).detach(), p.requires_grad) for p in replaced.values()}
        for (module, name), parameter in replaced.items():
            module.register_parameter(name, plain[parameter])
        return replaced

    def _set_divide_factor(self, original: Any, module: Any, factor: float) -> None:
        """The factor is for the sum over all ranks, and the groups are averaged."""
        original(module, factor / self._groups.count if factor and module in self._models.modules else factor)

    def _unshard(self, original: Any, unit: Any, *args: Any, **kwargs: Any) -> Any:
        """Precedes every use of parameters, which may have been materialized or replaced since the last."""
        named = _torch_internals.sharded_parameters(unit)
        new = [_replicas.add(p, name, unit) for name, p in named if not _replicas.find([p]) and self._is_sharded(p)]
        for replica in new:
            parameter = replica.parameter
            if self._models.exchange is not None and parameter.is_floating_point():
                is_trained = parameter.requires_grad  # it may be unfrozen later
                parameter.requires_grad_().register_post_accumulate_grad_hook(self._add)  # type: ignore[no-untyped-call]
                parameter.requires_grad_(is_trained)
        if new:
            self._groups.copy_from_first_group([replica.values for replica in new], [None] * len(new))
        replicas = _replicas.find(parameter for _, parameter in named)
        for replica in replicas if torch.is_grad_enabled() or is_in_backward() else ():
            replica.is_gathered = not is_in_backward()
        self._models.before_forward(torch.is_grad_enabled())
        return original(unit, *args, **kwargs)

    def _add(self, parameter: torch.Tensor) -> None:
        """FSDP2 calls it on the stream that writes the gradient, which differs between modules."""
        if self._models.exchange is None:
            return
        _invariants.check_no_graph_capture(self._models.checks)
        gradient, (replica,) = local_values(parameter.grad), _replicas.find([parameter])
        replica.is_exchanged = True
        self._added.append(replica)
        if gradient.numel():
            # With CPUOffloadPolicy, the copy from the mesh's device may still be under way.
            writer = torch.device(attribute(parameter, "device_mesh").device_type) if gradient.is_cpu else None
            self._models.exchange.start((replica,), gradient, _staging.mark_written(gradient, writer))

    def _finish(self, original: Any, *args: Any) -> None:
        original(*args)
        added, self._added = self._added, []
        if added:
            self._models.finish_exchange(added)
