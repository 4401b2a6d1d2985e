"""A communication hook for PyTorch's own DistributedDataParallel."""

from __future__ import annotations

from typing import Any

import torch

from tally._comm import Comm, default
from tally._exchange import Exchange
from tally._library import REAL

_DTYPE = getattr(torch, REAL)


class Hook:
    """A communication hook: model.register_comm_hook(None, tally.torch.Hook(exchange="vote"))."""

    def __init__(self, comm: Comm | None = None, **options: Any) -> None:
        self.comm, self.options = comm or default(), options
        self._exchanges: dict[tuple[int, ...], Exchange] = {}
        self.__name__ = self.__qualname__ = "tally.torch.Hook"  # PyTorch logs them

    def __call__(self, state, bucket):  # type: ignore[no-untyped-def]  # PyTorch reads these types
        """Makes the gradients of a bucket what the ranks agree on."""
        shapes = [tuple(gradient.shape) for gradient in bucket.gradients()]
        key = (bucket.index(), *(length for shape in shapes for length in shape))
        if key not in self._exchanges:
            self._exchanges[key] = Exchange({str(i): shape for i, shape in enumerate(shapes)},
                                            self.comm, **self.options)
        whole = bucket.buffer()
        values = whole.to(_DTYPE).numpy()
        self._exchanges[key].mean([values])
        if whole.dtype != _DTYPE:
            whole.copy_(torch.from_numpy(values))
        future: torch.futures.Future[torch.Tensor] = torch.futures.Future()
        future.set_result(whole)
        return future
