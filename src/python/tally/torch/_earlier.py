"""What the gradients hold before a backward pass, if the program accumulates them without ``no_sync()``.

Those values are results, which all ranks have already.  A compressor would amplify them, so the library subtracts them
from the gradients, and adds them to the new results.  They stay on their device.
"""

from __future__ import annotations

import functools
import zlib
from collections.abc import Iterable, Iterator, Mapping

import numpy as np
import torch

from tally.torch import _staging
from tally.torch._gradients import TYPES
from tally.torch._method import REAL_DTYPE
from tally.torch._torch_internals import local_tensor, private

_CHUNK = 1 << 20  # integers that the digest reads at once


class Earlier:
    """The earlier values of a segment's gradients.

    Attributes:
        values: By index, as flat real tensors in the memory order of their parameters.
    """

    def __init__(self, values: Mapping[int, torch.Tensor] | None = None) -> None:
        self.values = values or {}

    def __bool__(self) -> bool:
        return bool(self.values)

    @classmethod
    def copy_from(cls, parameters: Mapping[int, torch.Tensor]) -> Earlier:
        """Returns a copy of the gradients that the program has not cleared."""
        return cls({i: _flat_copy(gradient, local_tensor(parameters[i])) for i, gradient in _nonzero_gradients(parameters).items()})

    def without_cleared(self, parameters: Mapping[int, torch.Tensor]) -> Earlier:
        """Returns the values of those gradients that the program has still not cleared."""
        kept = _nonzero_gradients({i: parameter for i, parameter in parameters.items() if i in self.values})
        return self if len(kept) == len(self.values) else Earlier({i: self.values[i] for i in kept})

    def average(self, i: int, gradient: torch.Tensor, passes: int) -> None:
        """``gradient`` is the earlier values, which are a mean, plus a new result.  Makes it the mean of all ``passes``."""
        values = _staging.as_real(gradient).view(-1)
        values.add_(self.values[i].to(values), alpha=passes - 2).div_(passes)

    @functools.cached_property
    def digest(self) -> int:
        """A hash of 32 bits, which is the same on every device; 0 if there are no values.

        Each chunk of the values' bits is multiplied by fixed random integers and summed.  Integer sums wrap around, and
        do not depend on their order.
        """
        if not self.values:
            return 0
        sums = [(chunk * _multipliers(chunk.device)[:len(chunk)]).sum() for chunk in _chunks(self.values.values())]
        return zlib.crc32(np.array([*self.values, *_staging.read_scalars(sums)], np.int64).tobytes())


def _nonzero_gradients(parameters: Mapping[int, torch.Tensor]) -> dict[int, torch.Tensor]:
    gradients = {i: local_tensor(gradient).detach() for i, parameter in parameters.items()
                 if (gradient := parameter.grad) is not None and not gradient.is_sparse}
    norms = _staging.read_scalars(private("foreach_norm")(list(gradients.values()))) if gradients else []
    return {i: gradient for (i, gradient), norm in zip(gradients.items(), norms) if norm}


def _flat_copy(gradient: torch.Tensor, parameter: torch.Tensor) -> torch.Tensor:
    copy = _staging.in_memory_order(gradient, parameter).clone(memory_format=torch.contiguous_format)
    values = _staging.as_real(copy).view(-1)
    return values if values.dtype in TYPES else values.to(REAL_DTYPE)


@functools.cache
def _multipliers(device: torch.device) -> torch.Tensor:
    """NumPy keeps the raw stream of a seed the same in all its releases."""
    return torch.from_numpy((np.random.PCG64(0).random_raw(_CHUNK) | np.uint64(1)).view(np.int64)).to(device)


def _chunks(tensors: Iterable[torch.Tensor]) -> Iterator[torch.Tensor]:
    """Yields the bits of flat tensors in chunks of at most ``_CHUNK`` integers.  Small tensors share a chunk."""
    pieces: list[torch.Tensor] = []
    length = 0
    for tensor in tensors:
        # A product with 64 bits would lose a change of the sign.
        bits = tensor.view(torch.int16 if tensor.element_size() == 2 else torch.int32)
        for piece in bits.split(_CHUNK) if len(bits) > _CHUNK else [bits]:
            if length + len(piece) > _CHUNK:
                yield _join(pieces)
                pieces, length = [], 0
            pieces.append(piece)
            length += len(piece)
    yield _join(pieces)


def _join(pieces: list[torch.Tensor]) -> torch.Tensor:
    return pieces[0] if len(pieces) == 1 else torch.cat([piece.to(pieces[0].device) for piece in pieces])
