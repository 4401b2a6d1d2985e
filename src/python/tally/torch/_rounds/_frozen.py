"""Parameters that no optimizer trains, but that the program may change, as ReLoRA and a moving-average teacher do."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import torch

from tally.torch._rounds._weights import Peers, Weight


def _norm(weight: Weight) -> float:
    """Quantized values have no mean, and count as constant."""
    values = weight.values
    if not values.is_floating_point() or values.element_size() < 2 or values.is_meta or values.layout != torch.strided:
        return 0.0
    return float(torch.linalg.vector_norm(values, dtype=torch.promote_types(values.dtype, torch.float32)).nan_to_num())


def watch_frozen(weights: Iterable[Weight]) -> None:
    """Notes the values of those that are new."""
    for weight in weights:
        if weight.frozen_norm is None:
            weight.frozen_norm = _norm(weight)


def merge_frozen(weights: Sequence[Weight], peers: Peers) -> None:
    """Averages those that the program has changed on all ranks, or in any shard.  Collective."""
    is_changed = [_norm(weight) != (weight.frozen_norm or 0.0) for weight in weights]
    flags = peers.on_any_rank([*is_changed, *(not flag for flag in is_changed)])
    changed = [weight for weight, anywhere, not_everywhere in zip(weights, flags, flags[len(weights):])
               if anywhere and (weight.is_sharded or not not_everywhere)]
    peers.average(changed)
    peers.distribute(changed)
    for weight in changed:
        weight.frozen_norm = _norm(weight)
