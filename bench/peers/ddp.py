"""ddp.py — DistributedDataParallel with its fastest settings."""
from __future__ import annotations

from typing import Any

import torch


def distributed(net: Any) -> Any:
    options: dict[str, Any] = {"gradient_as_bucket_view": True}
    if next(net.buffers(), None) is not None:
        options["broadcast_buffers"] = False
    return torch.nn.parallel.DistributedDataParallel(net, **options)
