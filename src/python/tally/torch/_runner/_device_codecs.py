"""Compressors as tensor operations, which run on the device of the gradient.

They write the messages of src/parallel/codec byte for byte.  All shapes follow from the number of
values, so no operation waits for a result.  Values are flat float32 tensors, and messages uint8 tensors.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Protocol

import torch
from torch import Tensor
from torch.nn.functional import pad


class Codec(Protocol):
    """A compressor; a biased one needs error feedback."""

    is_biased: bool

    def size(self, count: int) -> int:
        """Returns the bytes of a message of so many values."""

    def encode(self, values: Tensor) -> Tensor:
        """Returns the message."""

    def decode(self, message: Tensor, count: int) -> Tensor:
        """Returns the values that a message stands for.  It must be aligned to 4 bytes."""


def _powers(bits: int, like: Tensor) -> Tensor:
    return torch.arange(bits, dtype=like.dtype, device=like.device)


def _pack(bits: Tensor, size: int) -> Tensor:
    """Returns ``size`` bytes with these bits, the lowest first."""
    rows = pad(bits.to(torch.uint8), (0, 8 * size - bits.numel())).view(size, 8)
    return (rows << _powers(8, rows)).sum(1, dtype=torch.uint8)


def _unpack(message: Tensor, count: int) -> Tensor:
    return (message[:, None] >> _powers(8, message) & 1).view(-1)[:count]


class BFloat16:
    """Rounds to nearest even."""

    is_biased = False

    def size(self, count: int) -> int:
        return 2 * count

    def encode(self, values: Tensor) -> Tensor:
        return values.to(torch.bfloat16).view(torch.uint8)

    def decode(self, message: Tensor, count: int) -> Tensor:
        return message.view(torch.bfloat16).float()


class Sign:
    """The signs in words of 64 bits, then the mean magnitude of each block."""

    is_biased = True

    def __init__(self, block: int) -> None:
        self._block = block

    def size(self, count: int) -> int:
        return 8 * math.ceil(count / 64) + 4 * math.ceil(count / self._block)

    def encode(self, values: Tensor) -> Tensor:
        count = values.numel()
        whole, rest = divmod(count, self._block)
        magnitudes = values.abs()
        scales = magnitudes[:count - rest].view(whole, min(self._block, count)).mean(1, dtype=torch.float64)
        if rest:
            scales = torch.cat([scales, magnitudes[count - rest:].mean(0, True, dtype=torch.float64)])
        return torch.cat([_pack(values < 0, 8 * math.ceil(count / 64)), scales.float().view(torch.uint8)])

    def decode(self, message: Tensor, count: int) -> Tensor:
        first = 8 * math.ceil(count / 64)
        scales = message[first:].view(torch.float32)[:, None].expand(-1, min(self._block, count)).reshape(-1)[:count]
        return torch.where(_unpack(message[:first], count).bool(), -scales, scales)


class TopK:
    """The values of the largest magnitudes, of equal ones the first, then their ascending indices."""

    is_biased = True

    def __init__(self, fraction: float) -> None:
        self._fraction = fraction

    def _dimensions(self, count: int) -> tuple[int, int]:
        """Returns the number of entries, and the bits of an index."""
        return min(max(math.ceil(self._fraction * count), 1), count), max((count - 1).bit_length(), 1)

    def size(self, count: int) -> int:
        kept, bits = self._dimensions(count)
        return 4 * kept + math.ceil(kept * bits / 8)

    def encode(self, values: Tensor) -> Tensor:
        count = values.numel()
        kept, bits = self._dimensions(count)
        # The bits of a magnitude have its order, with NaN last.  The index decides among equal ones.
        order = (values.view(torch.int32) & 0x7fffffff).long().mul_(count).sub_(torch.arange(count, device=values.device))
        indices = order.topk(kept, sorted=False).indices.sort().values
        index_bits = (indices[:, None] >> _powers(bits, indices) & 1).view(-1)
        return torch.cat([values[indices].view(torch.uint8), _pack(index_bits, math.ceil(kept * bits / 8))])

    def decode(self, message: Tensor, count: int) -> Tensor:
        kept, bits = self._dimensions(count)
        index_bits = _unpack(message[4 * kept:], kept * bits).view(kept, bits).long()
        values = message[:4 * kept].view(torch.float32)
        return values.new_zeros(count).scatter_(0, (index_bits << _powers(bits, index_bits)).sum(1), values)


def find(name: str, options: Mapping[str, str]) -> Codec | None:
    """Returns the compressor with this name and these options, if it is one of those above."""
    if name == "sign" and options["scale"] == "mean":
        return Sign(int(options["block"]))
    if name == "topk":
        return TopK(float(options["k"]))
    return BFloat16() if name == "bf16" else None
