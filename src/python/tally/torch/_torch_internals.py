"""The only module that patches PyTorch or uses its private names, and the versions that these work with.

A name that a release has removed is an error at start-up: ``check`` looks up every private name, and ``patch``
refuses to replace what does not exist.  Importing this module refuses a PyTorch that is too old.
"""

from __future__ import annotations

import functools
import inspect
import os
import pkgutil
import sys
import weakref
from collections.abc import Callable
from typing import Any

import torch

from tally._library import TallyError

OLDEST_VERSION = "2.11"
TESTED_VERSION = "2.16"


def _release(version: str) -> list[int]:
    return [int(part) for part in version.split(".")[:2]]


if _release(torch.__version__) < _release(OLDEST_VERSION):
    raise ImportError(f"tally.torch needs PyTorch {OLDEST_VERSION} or later, but this is {torch.__version__}: "
                      f"pip install 'torch>={OLDEST_VERSION}'")

_C10D = "torch.distributed.distributed_c10d"
_PRIVATE = {
    "broadcast_coalesced": "torch.distributed:_broadcast_coalesced",
    "check_default_group": "torch.nn.parallel:DistributedDataParallel._check_default_group",
    "create_store": "torch.distributed.rendezvous:_create_c10d_store",
    "current_autograd_node": "torch:_C._current_autograd_node",
    "current_function_mode": "torch.overrides:_get_current_function_mode",
    "disable_compiler": "torch:_disable_dynamo",  # unlike torch.compiler.disable, it defers a slow import
    "foreach_norm": "torch:_foreach_norm",
    "is_alias_of": "torch:_C._is_alias_of",
    "loader_iterator": "torch.utils.data.dataloader:_SingleProcessDataLoaderIter",
    "loader_iterator_with_workers": "torch.utils.data.dataloader:_MultiProcessingDataLoaderIter",
    "new_process_group": f"{_C10D}:_new_process_group_helper",
    "profiler_enabled": "torch.autograd:_profiler_enabled",
    "queue_callback": "torch.autograd:Variable._execution_engine.queue_callback",
    "register_builtin_hook": "torch.nn.parallel:DistributedDataParallel._register_builtin_comm_hook",
    "register_comm_hook": "torch.distributed:_register_comm_hook",
    "rendezvous_handlers": "torch.distributed.rendezvous:_rendezvous_handlers",
    "run_module_as_main": "runpy:_run_module_as_main",
    "run_thread": "threading:Thread._bootstrap_inner",
    "world": f"{_C10D}:_world",
}
_FSDP, _STATE_DICT = "torch.distributed.fsdp._fully_shard", "torch.distributed.checkpoint.state_dict"
# Only --strategy imports these modules.  It looks up all of them before the program starts.
_PRIVATE_FOR_GROUPS = {
    "compiler_settings": "torch._dynamo:config",
    "ddp_before_forward": "torch.nn.parallel:DistributedDataParallel._pre_forward",
    "ddp_broadcast_buffers": "torch.nn.parallel:DistributedDataParallel._distributed_broadcast_coalesced",
    "ddp_update_group": "torch.nn.parallel:DistributedDataParallel._update_process_group",
    "fsdp_after_backward": f"{_FSDP}._fsdp_state:FSDPState._root_post_backward_final_callback",
    "fsdp_finalize_backward": f"{_FSDP}._fsdp_param_group:FSDPParamGroup.finalize_backward",
    "fsdp_local_gradient": f"{_FSDP}._fsdp_param:FSDPParam._get_grad_inner_tensor",
    "fsdp_unshard": f"{_FSDP}._fsdp_param_group:FSDPParamGroup.unshard",
    "get_optimizer_state": f"{_STATE_DICT}:_get_optim_state_dict",
    "initialize_optimizer_state": f"{_STATE_DICT}:_init_optim_state",
    "reference_count": "torch:Tensor._use_count",
    "set_optimizer_state": f"{_STATE_DICT}:_load_optim_state_dict",
}


def _path(key: str) -> str:
    return _PRIVATE.get(key) or _PRIVATE_FOR_GROUPS[key]


def _missing(name: str) -> TallyError:
    return TallyError(f"Tally needs {name}, which is missing with PyTorch {torch.__version__}; install the tested "
                      f"version: pip install 'torch=={TESTED_VERSION}.*'")


@functools.cache
def private(key: str) -> Any:
    """Returns the object that has this key in the table of private names."""
    try:
        return pkgutil.resolve_name(_path(key))
    except (ImportError, AttributeError):
        raise _missing(_path(key).replace(":", ".")) from None


def attribute(owner: object, name: str) -> Any:
    """Returns an undocumented attribute, such as the ``reducer`` of a DDP model."""
    if not hasattr(owner, name):
        raise _missing(f"{getattr(owner, '__name__', type(owner).__name__)}.{name}")
    return getattr(owner, name)


def has_step_hooks(optimizer: torch.optim.Optimizer) -> bool:
    """Returns whether the program has registered any with this optimizer."""
    return any(attribute(optimizer, name) for name in ("_optimizer_step_pre_hooks", "_optimizer_step_post_hooks"))


def check_arguments(function: Callable[..., Any], *names: str) -> None:
    """Raises unless ``function`` has arguments of these names."""
    for name in names:
        if name not in inspect.signature(function).parameters:
            raise _missing(f"the argument {name} of {function.__qualname__}")


@functools.cache
def check() -> None:
    """Raises if a private name is missing, and warns once if PyTorch is newer than the tested version."""
    if _release(torch.__version__) > _release(TESTED_VERSION) and os.environ.get("RANK", "0") == "0":
        print(f"tally: WARNING: Tally relies on internals of PyTorch and is tested up to version {TESTED_VERSION}, but "
              f"this is {torch.__version__}; compare a short run with one under torchrun", file=sys.stderr, flush=True)
    for key in _PRIVATE:
        private(key)
    attribute(private("world"), "pg_map")
    check_arguments(private("new_process_group"), "global_ranks_in_group", "backend", "store", "timeout")


def check_for_groups() -> None:
    """Raises if a private name is missing that only --strategy needs."""
    for key in _PRIVATE_FOR_GROUPS:
        if not key.startswith("fsdp_"):  # patch_private looks these up
            private(key)


def patch(owner: object, name: str, replacement: Callable[..., Any], *exporters: object) -> None:
    """Makes the function or method ``owner.name`` call ``replacement(original, *args, **kwargs)``.

    Args:
        exporters: Modules that have imported the function under the same name.
    """
    original = attribute(owner, name)

    @functools.wraps(original)
    def wrapper(*args: Any, **kwargs: Any) -> Any:
        return replacement(original, *args, **kwargs)

    is_static = isinstance(inspect.getattr_static(owner, name, None), staticmethod)
    for target in owner, *exporters:
        setattr(target, name, staticmethod(wrapper) if is_static else wrapper)


def patch_private(key: str, replacement: Callable[..., Any]) -> None:
    """Like ``patch``, for a function in the table of private names."""
    private(key)
    module, _, path = _path(key).partition(":")
    owner, _, name = path.rpartition(".")
    patch(pkgutil.resolve_name(f"{module}:{owner}"), name, replacement)


def patch_renormalization(replacement: Callable[..., Any]) -> None:
    """Like ``patch``, for the function with which ``F.embedding`` and ``F.embedding_bag`` apply ``max_norm``."""
    name = "_no_grad_embedding_renorm_"
    patch(torch.nn.functional, name, replacement)
    if builtins := sys.modules.get("torch.jit._builtins"):  # TorchScript knows the function by its identity
        attribute(builtins, "_register_builtin")(getattr(torch.nn.functional, name), f"aten::{name}")


def local_tensor(tensor: torch.Tensor) -> Any:
    """Returns the shard of a DTensor, and any other tensor itself."""
    return attribute(tensor, "_local_tensor") if hasattr(tensor, "device_mesh") else tensor


def patch_fully_shard(replacement: Callable[..., Any]) -> None:
    """Like ``patch``, in all modules that export FSDP2."""
    exporters = (sys.modules[name] for name in (_FSDP, "torch.distributed._composable.fsdp") if name in sys.modules)
    patch(sys.modules["torch.distributed.fsdp"], "fully_shard", replacement, *exporters)


def sharded_parameters(unit: Any) -> list[tuple[str, torch.Tensor]]:
    """Returns the named parameters that FSDP2 gathers together, also while their module has the gathered ones."""
    return [(record._param_fqn or record._module_info.param_name, record.sharded_param) for record in attribute(unit, "fsdp_params")]


def unshard_like(module: Any, originals: dict[tuple[Any, str], torch.Tensor]) -> None:
    """Makes FSDP2 compute with DTensors like these, which are given by their module and name."""
    for unit in attribute(module._get_fsdp_state(), "_fsdp_param_groups") if originals else ():
        for record in unit.fsdp_params:
            original = originals[record._module_info.module, record._module_info.param_name]
            if attribute(record, "_unsharded_dtensor_spec") is None and hasattr(original, "device_mesh"):
                record._unsharded_dtensor_spec = attribute(original, "_spec")


def renew_scheduled_step(optimizer: torch.optim.Optimizer) -> None:
    """A scheduler has wrapped the step() of an earlier class to set a flag when it is called."""
    reference = weakref.ref(optimizer)

    @functools.wraps(type(optimizer).step)
    def step(*arguments: Any, **options: Any) -> Any:
        alive: Any = reference()
        alive._opt_called = True
        return type(alive).step(alive, *arguments, **options)

    step._wrapped_by_lr_sched = True  # type: ignore[attr-defined]
    optimizer.step = step  # type: ignore[method-assign]


def initializing_backend() -> str:
    """Returns the backend argument of the running ``init_process_group``, which a rendezvous handler is not given."""
    frame = inspect.currentframe()
    while frame is not None and not (frame.f_code.co_name == "init_process_group" and "backend" in frame.f_locals):
        frame = frame.f_back
    return str(frame.f_locals["backend"]) if frame else ""


def patch_env_rendezvous(replacement: Callable[..., Any]) -> None:
    """Like ``patch``, for the handler of ``env://``."""
    handlers = private("rendezvous_handlers")
    handlers["env"] = functools.partial(replacement, handlers["env"])
