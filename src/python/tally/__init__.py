"""Tally's exchanges in programs of your own: see docs/reference/python-api.md.

    import numpy, tally                              # tally launch -n 4 python3 program.py

    total = tally.all_reduce(numpy.ones(10))         # in place
    exchange = tally.Exchange({"w": w.shape}, exchange="vote")
    exchange.mean([gradient])                        # becomes what the ranks agree on

    tally.load("runs/a").predict(samples)            # inference with a trained model

For PyTorch: tally.torch.
"""

from __future__ import annotations

from typing import Any

import numpy as np

from tally._comm import Comm, default, use
from tally._exchange import Exchange
from tally._inference import Model, load
from tally._library import LIBRARY, TallyError

__all__ = ["Comm", "Exchange", "Model", "TallyError", "all_reduce", "barrier", "broadcast",
           "broadcast_object", "load", "rank", "size", "use"]
__version__ = LIBRARY.tally_version().decode()


def rank() -> int:
    """The number of this process among all, from 0."""
    return default().rank


def size() -> int:
    """How many processes there are."""
    return default().size


def barrier() -> None:
    """Waits for all ranks."""
    default().barrier()


def all_reduce(array: np.ndarray, operator: str = "sum") -> np.ndarray:
    """Makes `array` the sum, mean, product, min or max of all ranks, in place."""
    return default().all_reduce(array, operator)


def broadcast(array: np.ndarray, root: int = 0) -> np.ndarray:
    """Makes `array` that of rank `root`, in place."""
    return default().broadcast(array, root)


def broadcast_object(value: Any, root: int = 0) -> Any:
    """What rank `root` passes, on all ranks."""
    return default().broadcast_object(value, root)
