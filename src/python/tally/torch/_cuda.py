"""What the library's calls for GPU memory need from PyTorch: the stream, and memory from the caching allocator.

The library finds NVRTC among the libraries that ``import torch`` has loaded.
"""

from __future__ import annotations

from typing import Any

import torch

from tally._library import ALLOCATE, RELEASE, TallyError


def is_gpu(device: torch.device) -> bool:
    """Returns whether the library has kernels for this device.  Under ROCm, AMD's GPUs also have the type ``cuda``."""
    return device.type == "cuda" and torch.version.hip is None


def current_stream(device: torch.device) -> Any:
    """Returns the stream for a call of the library, which waits for it."""
    if torch.cuda.is_current_stream_capturing():
        raise TallyError("Tally communicates through host memory, which a CUDA graph cannot capture")
    return torch.cuda.current_stream(device)


def has_room(device: torch.device, size: int) -> bool:
    """Returns whether so many bytes fit beside the most that the program has needed so far, with a tenth of the GPU to spare."""
    free, total = torch.cuda.mem_get_info(device)
    return bool(free + torch.cuda.memory_reserved(device) - torch.cuda.max_memory_allocated(device) >= size + total // 10)


class Allocator:
    """The callbacks of ``tally_sync_allocator``.  It must outlive the exchange or the trainer that has them.

    The library allocates after the first backward pass, when PyTorch's cache may hold all of the GPU's memory.

    Attributes:
        device: Of the next allocations.
    """

    def __init__(self) -> None:
        self.device: torch.device | None = None
        self._blocks: dict[int, torch.Tensor] = {}
        self.callbacks = ALLOCATE(self._allocate), RELEASE(self._release)

    def _allocate(self, _: object, size: int) -> int | None:
        try:
            block = torch.empty(max(size, 1), dtype=torch.uint8, device=self.device)
        except RuntimeError:  # out of memory; an exception cannot pass through the library, which reports the failure
            return None
        address: int = block.data_ptr()
        self._blocks[address] = block
        return address

    def _release(self, _: object, address: int) -> None:
        """The library's work has ended, so the allocator need not know on which streams it ran."""
        self._blocks.pop(address, None)
