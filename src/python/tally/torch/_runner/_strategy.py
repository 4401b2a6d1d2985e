"""What goes between groups: the runner's flags, resolved as ``tally train`` resolves them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

import numpy as np

from tally._comm import Comm
from tally._dist_optimizer import FlatOptimizer, resolve
from tally._library import REAL, TallyError

NAMES = ("allreduce", "vote", "powersgd", "diloco", "sparseloco", "auto")
_FLUSH_BITS, _SPARSE_BITS = 4, 10  # for each value of a merge, and for each value and index of a round


class Spec(NamedTuple):
    """A component with all its options, such as ``topk:k=0.01``."""

    text: str

    @property
    def name(self) -> str:
        return self.text.partition(":")[0]

    @property
    def options(self) -> dict[str, str]:
        return dict(pair.split("=", 1) for pair in self.text.partition(":")[2].split(",") if "=" in pair)


class Strategy:
    """A preset and the options that change it.

    Attributes:
        options: As given, by their names in ``tally train``.
        derived: Those that the recipe adds.
        every: The steps of a round of local steps; 0 if gradients are exchanged in every step.
        overlap: The steps that are computed while the update of a round is sent.
    """

    def __init__(self, options: Mapping[str, Any], derived: Mapping[str, str] | None = None) -> None:
        self.derived = dict(derived or {})
        self.options = {name: value for name, value in options.items() if value is not None}
        if self.options.keys() & {"codec", "compression", "aggregate"} and self.options.get("strategy") in ("allreduce", "diloco"):
            self.options.setdefault("exchange", "gather")
        # The library gets gradients or updates, and the program has the optimizer.
        self.exchange, self.codec, mix = (
            Spec(resolve({"optimizer": "sgd", **self.options, **self.derived}, name)) for name in ("exchange", "codec", "mix"))
        self.every, self.overlap = (int(mix.options.get(name, 0)) for name in ("every", "overlap"))
        if "mix.overlap" not in self.options:
            self.overlap = min(self.overlap, self.every // 2)
        if self.every and self.overlap >= self.every:
            raise TallyError(f"--mix.overlap {self.overlap} must be less than --mix.every {self.every}")
        if self.exchange.name == "none":
            raise TallyError("with --exchange none every group would train alone")
        self.is_streaming = "overlap" in mix.options

    def check(self, comm: Comm) -> None:
        """Chooses the last round, and raises for options that do not combine.  Collective."""
        for last in "flush" if self.is_streaming else "average", "outer":
            self.derived = {"mix.last": last} if self.every else {}
            try:
                return FlatOptimizer({"weight": (64, 64)}, np.zeros(64 * 64, REAL), comm,
                                     self.round_options() if self.every else self.options).close()
            except TallyError as error:
                if last == "outer" or error.status != TallyError.OPTION:  # a plain mean would bypass a robust aggregate or a vote
                    raise

    def for_run(self, steps: int) -> Strategy:
        """Returns it with the rounds that ``tally train`` gives a run of so many steps; 0: unknown."""
        derived = {f"{name}.{key}": value for name in ("mix", "outer", "exchange", "codec")
                   for key, value in Spec(resolve(self.options, name, steps)).options.items()
                   if value != Spec(resolve(self.options, name)).options[key]}
        return Strategy(self.options, {**derived, **{name: value for name, value in self.derived.items() if name == "mix.last"}})

    @classmethod
    def of_flags(cls, flags: str) -> Strategy:
        """Reads flags of ``tally train``, each of which has a value."""
        words = flags.split()
        return cls({flag[2:]: value for flag, value in zip(words[::2], words[1::2])})

    def exchange_options(self) -> dict[str, Any]:
        """Returns the options of the exchange of every step.  The library chooses those that were not given."""
        given = {name: value for name, value in self.options.items()
                 if name.partition(".")[0] in ("exchange", "codec", "compression", "aggregate", "bucket", "seed")}
        return {"exchange": self.exchange.name, **given}

    @property
    def is_exact(self) -> bool:
        """Whether it computes what plain DDP does."""
        return not self.every and self.exchange.name == "allreduce"

    @property
    def density(self) -> float:
        """The fraction of the values that a message has."""
        return float(self.codec.options.get("k", 1))

    @property
    def merge_cost(self) -> float:
        """The steps whose rounds send about as much as one merge."""
        return self.every * max(1.0, _FLUSH_BITS / (_SPARSE_BITS * self.density) if self.derived.get("mix.last") == "flush" else 1.0)

    def round_options(self) -> dict[str, Any]:
        """Returns the options of a trainer that sees only the steps in which a round is sent or merged."""
        optimizer = None if self.options.get("strategy") == "vote" else "sgd"
        return {"optimizer": optimizer, **self.options, **self.derived, "mix.every": 2 if self.overlap else 1,
                "mix.overlap": min(self.overlap, 1) if self.is_streaming else None}
