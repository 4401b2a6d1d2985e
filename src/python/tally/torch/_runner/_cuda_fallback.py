"""Runs a program that asks for a GPU on the CPU, on a machine that has no accelerator.

Many torchrun programs hard-code ``torch.cuda.set_device(local_rank)``, ``model.to(rank)`` and
``DDP(model, device_ids=[rank])``.  Each of these would raise here.  The first such request prints a
warning and activates a mode in which every CUDA device means the CPU.  Tensors are watched for such a
request only until training begins, so a program that never asks for a GPU does not pay for it.
"""

from __future__ import annotations

import functools
import sys
import threading
from collections.abc import Callable
from typing import Any

import torch
from torch.distributed.device_mesh import DeviceMesh
from torch.nn.parallel import DistributedDataParallel
from torch.overrides import TorchFunctionMode

from tally.torch._runner._merge_reports import warn
from tally.torch._torch_internals import patch, patch_private, private

_is_armed = _is_watching = False  # it is armed until it is activated
_thread = threading.local()  # PyTorch's modes belong to a thread


def has_accelerator() -> bool:
    """Returns whether PyTorch can use a GPU or another accelerator."""
    return bool(torch.accelerator.is_available())


def _is_gpu(device: object) -> bool:
    if isinstance(device, (str, torch.device)):
        return str(device).partition(":")[0] == "cuda"
    return type(device) is int


def _on_cpu(args: tuple[Any, ...], kwargs: dict[str, Any], position: int) -> tuple[Any, ...]:
    """Replaces a GPU at ``args[position]`` or ``kwargs["device"]``, and returns the new args."""
    if _is_gpu(kwargs.get("device")):
        activate()
        kwargs["device"] = "cpu"
    if position < len(args) and _is_gpu(args[position]):
        activate()
        return (*args[:position], "cpu", *args[position + 1:])
    return args


class _Mode(TorchFunctionMode):
    def __torch_function__(self, func: Any, types: Any, args: tuple[Any, ...] = (),
                           kwargs: dict[str, Any] | None = None) -> Any:
        kwargs = dict(kwargs or {})
        if _is_armed and "-packages" in sys._getframe(1).f_code.co_filename:
            return func(*args, **kwargs)  # a library may be testing for a GPU
        if func is torch.Tensor.cuda or func is torch.Tensor.pin_memory:
            activate()
            return args[0]
        if func is torch.device and len(args) == 1 and type(args[0]) is int:
            activate()
            return func("cpu")
        if kwargs.get("pin_memory"):
            kwargs["pin_memory"] = False
        return func(*_on_cpu(args, kwargs, 1 if func is torch.Tensor.to else len(args)), **kwargs)


def _enter_mode() -> None:
    if getattr(_thread, "mode", None) is None:
        _thread.mode = _Mode().__enter__()  # type: ignore[no-untyped-call]


def stop_watching() -> None:
    """Leaves the mode unless the program has asked for a GPU."""
    global _is_watching
    if not _is_armed or not _is_watching or getattr(_thread, "mode", None) is None:
        return
    if private("current_function_mode")() is _thread.mode:
        _thread.mode.__exit__(None, None, None)
        _thread.mode, _is_watching = None, False


def _run_thread(original: Callable[..., None], thread: threading.Thread) -> None:
    if _is_watching or not _is_armed:
        _enter_mode()
    original(thread)


def _ignore(*_: Any, **__: Any) -> None:
    activate()


def activate() -> None:
    """Makes CUDA devices mean the CPU from now on, if the fallback is armed."""
    global _is_armed
    if not _is_armed:
        return
    _is_armed = False
    warn("the program asks for a GPU, but this machine has none: it runs on the CPU")
    _enter_mode()
    torch.serialization.register_package(
        0, lambda _: None, lambda storage, location: storage if _is_gpu(location) else None)
    for name in ("synchronize", "reset_peak_memory_stats"):
        _patch_device_modules(name, _ignore)
    for name, answer in (("current_device", 0), ("current_device_index", 0), ("get_device_name", "CPU"),
                         ("current_accelerator", torch.device("cpu"))):
        _patch_device_modules(name, functools.partial(_answer_program, answer))


def _patch_device_modules(name: str, replacement: Callable[..., Any]) -> None:
    for module in torch.cuda, torch.accelerator:
        if hasattr(module, name):
            patch(module, name, replacement)


def _answer_program(answer: object, original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    """The program sees a device.  Libraries get the true answer, or they would use CUDA."""
    caller = sys._getframe(2).f_code.co_filename
    return original(*args, **kwargs) if "-packages" in caller else answer


def _count_devices(count: int, original: Callable[[], int]) -> int:
    """A program that has asked for a GPU, or counts them to spawn its processes, sees one per rank."""
    caller = sys._getframe(2).f_code
    if "-packages" in caller.co_filename or _is_armed and "spawn" not in caller.co_names:
        return original()
    activate()
    return count


def _move_module(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    return original(*_on_cpu(args, kwargs, 1), **kwargs)


def _keep_module(_: object, module: torch.nn.Module, device: object = None) -> torch.nn.Module:
    activate()
    return module


def _create_ddp(original: Callable[..., None], model: object, module: torch.nn.Module,
                device_ids: object = None, output_device: object = None, *args: Any,
                **kwargs: Any) -> None:
    stop_watching()
    original(model, module, None, None, *args, **kwargs)


def _create_mesh(original: Callable[..., None], mesh: object, device_type: str, *args: Any,
                 **kwargs: Any) -> None:
    original(mesh, *_on_cpu((device_type,), {}, 0), *args, **kwargs)


def arm(local_size: int) -> None:
    """Intercepts the calls with which a program first asks for a GPU."""
    global _is_armed, _is_watching
    _is_armed = _is_watching = True
    _enter_mode()
    patch_private("run_thread", _run_thread)  # subclasses override run()
    patch(torch.cuda, "set_device", _ignore)
    _patch_device_modules("set_device_index", _ignore)
    _patch_device_modules("device_count", functools.partial(_count_devices, local_size))
    patch(torch.nn.Module, "to", _move_module)
    patch(torch.nn.Module, "cuda", _keep_module)
    patch(DistributedDataParallel, "__init__", _create_ddp)
    patch(DeviceMesh, "__init__", _create_mesh)
