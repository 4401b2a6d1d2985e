"""What goes between groups."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np

from tally._comm import Comm
from tally._dist_optimizer import FlatOptimizer
from tally._library import REAL, TallyError
from tally.torch._method import Method

_FLUSH_BITS, _SPARSE_BITS = 4, 10  # for each value of a merge, and for each value and index of a round


class Strategy(Method):
    """A method that the runner can apply.

    Attributes:
        every: The steps of a round of local steps; 0 if gradients are exchanged in every step.
        overlap: The steps that are computed while the update of a round is sent.
        density: The fraction of the values that a message has.
        merge_cost: The steps whose rounds send about as much as one merge.
    """

    def __init__(self, options: Mapping[str, Any], derived: Mapping[str, str] | None = None) -> None:
        super().__init__(options, derived)
        if self.has("server_ranks"):
            raise TallyError("a parameter server runs the optimizer in the program's place, and without DDP: use "
                             "tally.torch.DistributedOptimizer(optimizer, model, strategy='async')")
        if self.has("no_messages"):
            raise TallyError("with --exchange none every process would train alone")
        self.every, self.overlap = (int(self.resolved.get(name, 0)) for name in ("mix.every", "mix.overlap"))
        if self.every and self.overlap >= self.every:
            raise TallyError(f"--mix.overlap {self.overlap} must be less than --mix.every {self.every}")
        self.is_streaming, self.density = "mix.overlap" in self.resolved, float(self.resolved.get("codec.k", 1))
        flushes = self.resolved.get("mix.last") == "flush"
        self.merge_cost = self.every * max(1.0, _FLUSH_BITS / (_SPARSE_BITS * self.density) if flushes else 1.0)

    @classmethod
    def of_flags(cls, flags: str) -> Strategy:
        """Reads flags of ``tally train``, each of which has a value."""
        words = flags.split()
        return cls({flag[2:]: value for flag, value in zip(words[::2], words[1::2])})

    def check(self, comm: Comm) -> None:
        """Raises for options that do not combine, before the program has loaded its data.  Collective."""
        FlatOptimizer({"weight": (64, 64)}, np.zeros(64 * 64, REAL), comm, self.trainer_options()).close()

    def trainer_options(self) -> dict[str, Any]:
        """Returns the options of a trainer that sees only the steps in which a round is sent or merged."""
        return {"optimizer": "sgd", **self.options, **self.derived, "mix.every": min(self.overlap, 1) + 1 if self.every else None,
                "mix.overlap": min(self.overlap, 1) if self.is_streaming else None}
