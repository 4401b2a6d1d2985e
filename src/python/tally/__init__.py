"""Training, collectives, gradient synchronization and inference for NumPy programs: see docs/libraries.md.

    import numpy, tally                              # tally launch -n 4 python3 program.py

    total = tally.all_reduce(numpy.ones(10))         # in place
    exchange = tally.Exchange({"w": w.shape}, exchange="vote")
    exchange.mean([gradient])                        # in place: the combined gradient
    optimizer = tally.DistOptimizer({"w": w}, strategy="async")
    params = optimizer.step({"w": gradient}, lr=0.001)

    model = tally.train(X, y, ranks=4)               # in a plain script or a notebook
    tally.load("runs/a").predict(samples)            # inference with a trained model

The library's errors raise TallyError, and an uncaught exception ends all ranks.  A late rank is named after
`stall_timeout` seconds (5) and awaited for up to `timeout` (600).  If a rank exits while others take another step,
the job ends with code 8.

For PyTorch: tally.torch.  For scikit-learn: tally.sklearn.  `tally.__version__` is the library's version.
"""

from __future__ import annotations

from typing import Any

from tally._comm import Comm, default, use
from tally._exchange import Exchange
from tally._inference import Model, load
from tally._library import LIBRARY, TallyError
from tally._optimizer import DistOptimizer
from tally._plugins import load_plugin
from tally._train import train

# In the order of the reference.
__all__ = ["train", "load", "Model", "DistOptimizer", "Exchange", "load_plugin", "rank", "size", "barrier",
           "all_reduce", "broadcast", "broadcast_object", "use", "Comm", "TallyError"]
__version__ = LIBRARY.tally_version().decode()


def rank() -> int:
    """Returns this process's rank in the default communicator."""
    return default().rank


def size() -> int:
    """Returns the number of ranks in the default communicator."""
    return default().size


def barrier() -> None:
    """Blocks until all ranks have called it."""
    default().barrier()


def all_reduce(array: Any, operator: str = "sum") -> Any:
    """Reduces `array` over all ranks in place, by sum, mean, product, min or max, and returns it.  Takes scalars too."""
    return default().all_reduce(array, operator)


def broadcast(array: Any, root: int = 0) -> Any:
    """Overwrites `array` with that of rank `root`, and returns it.  Takes scalars too."""
    return default().broadcast(array, root)


def broadcast_object(value: Any, root: int = 0) -> Any:
    """Returns the `value` of rank `root` on all ranks.  It is sent with pickle."""
    return default().broadcast_object(value, root)
