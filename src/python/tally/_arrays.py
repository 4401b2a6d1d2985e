"""The arrays of other libraries, as NumPy sees them."""

from __future__ import annotations

from typing import Any

import numpy as np

from tally._library import TallyError

_GPU_MEMORY = 2, 10, 13  # DLPack's device types for CUDA, ROCm and CUDA's managed memory


def is_on_gpu(value: Any) -> bool:
    """Returns whether DLPack reports that an array is in the memory of a GPU."""
    try:
        return value.__dlpack_device__()[0] in _GPU_MEMORY
    except (AttributeError, BufferError, RuntimeError, TypeError, ValueError):  # no array, or one on several devices
        return False


def as_array(value: Any, name: str = "the array") -> np.ndarray:
    """Like ``np.asanyarray``, with an error that says what to do.  JAX copies its arrays from a GPU; PyTorch and CuPy do not."""
    try:
        return np.asanyarray(value)
    except (TypeError, RuntimeError) as error:
        if is_on_gpu(value):
            raise TallyError(f"{name} is in GPU memory, but this call takes arrays in host memory: use tally.torch for "
                             "PyTorch's tensors, or copy it to the host, as .cpu() and CuPy's .get() do") from None
        if hasattr(value, "__dlpack_device__"):
            raise TallyError(f"NumPy cannot read {name}; for PyTorch's tensors, use tally.torch ({error})") from None
        raise
