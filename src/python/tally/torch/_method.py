"""The method that options of ``tally train`` select, as the library resolves it, for the runner, the hook and the wrappers."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

import torch

from tally._dist_optimizer import describe
from tally._exchange import resolve_options
from tally._library import REAL, TallyError

REAL_DTYPE: torch.dtype = getattr(torch, REAL)
RECORDS = ("out", "trace", "trace_spans", "log_every")


def unrecorded(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options without those for the run folder and the trace."""
    return {key: value for key, value in resolve_options(options).items() if key not in RECORDS}


def numbered(options: Mapping[str, Any], number: int | str, prefix: str = "model-") -> dict[str, Any]:
    """Gives each model but the first, or another further exchange, a run folder and a trace of its own."""
    own = dict(options)
    if number != 1 and "out" in own:
        own["out"] = os.path.join(own["out"], f"{prefix}{number}")
    if number != 1 and "trace" in own:
        own["trace"] = f"-{number}".join(os.path.splitext(own["trace"]))
    return own


class Method:
    """A method for a program with its own optimizer, whose gradients or updates the library gets.

    Attributes:
        options: As given, without ``scale_signs``.
        scale_signs: That option; ``None`` if it was not given.
        resolved: Every option and key, such as ``"mix.every"``, with the ``derived`` values.
        has: Returns whether a component declares a capability.
        updates_weights: It has local steps or a server, and does not return a gradient.
        exact: The result is the weighted mean, without compression.
        signs: The result is +1 or -1, whatever the magnitude of the gradients.
        scales_signs: These get the gradients' magnitude, which keeps the meaning of the learning rate.
        by_rank: Each rank counts once, even if its gradient is zero (vote, robust aggregation).
        has_vote_feedback: The signs of a vote add up to the gradients over several steps.
        needs_finite: A gradient that overflowed must not be sent: it would stay in the error feedback, or in the scale.
    """

    def __init__(self, options: Mapping[str, Any], derived: Mapping[str, str] | None = None) -> None:
        self.options, self.derived = resolve_options(options), dict(derived or {})
        self.scale_signs: bool | None = self.options.pop("scale_signs", None)
        if self.options.get("strategy") == "auto":
            raise TallyError("strategy auto times the program's steps before it chooses, which only the runner does: use "
                             "python3 -m tally.torch --strategy auto, or name a strategy")
        method = describe({"optimizer": "sgd", **self.options, **self.derived})
        self.resolved, self.has = method["options"], frozenset(method["capabilities"]).__contains__
        if not self.has("synchronous") and not self.has("server_ranks"):
            raise TallyError(f"{self.options.get('strategy') or self.options['trainer']} computes the steps of Tally's own models and "
                             "takes no gradient from a program, so it exists only in tally train")
        self.updates_weights = self.has("local_steps") or self.has("server_ranks")
        self.exact, self.is_vote = self.has("exact_mean"), self.has("signs_only")
        self.signs = self.is_vote or self.has("sign_aggregate")
        self.scales_signs = self.signs and (self.scale_signs is None or bool(self.scale_signs))
        self.by_rank = self.is_vote or self.has("encoded_messages") and not self.has("plain_mean")
        self.has_vote_feedback = float(self.resolved.get("exchange.feedback", 0)) > 0
        asks_for_feedback = self.has_vote_feedback and "exchange.feedback" in method["given"]
        self.needs_finite = asks_for_feedback or self.scales_signs or not self.exact and not self.by_rank

    def scales_signs_of(self, state: Mapping[str, Any]) -> bool:
        """Returns ``scales_signs`` for a run that continues a state: its learning rate and moments suit only one scale."""
        if self.scale_signs is not None:
            return self.scales_signs
        # A state that does not say has scaled signs only if a strategy chose the vote.
        return self.signs and bool(state.get("scales_signs", "strategy" in self.options))

    def derive(self, steps: int) -> dict[str, str]:
        """Returns the keys that ``tally train`` changes for a run of so many steps; 0: unknown."""
        usual, adapted = (describe({"optimizer": "sgd", **self.options}, length)["options"] for length in (0, steps))
        return {name: value for name, value in adapted.items() if "." in name and value != usual.get(name)}

    def of_gradients(self) -> Method:
        """Returns it, for a caller that has only gradients."""
        if self.updates_weights:
            raise TallyError("local steps and the parameter server change the weights, so they need the optimizer: pass "
                             "these options to tally.torch.DistributedOptimizer")
        return self

    def bypasses(self, parameter: torch.Tensor) -> bool:
        """Returns whether the exchange would round the exact mean of a float64 parameter."""
        return self.exact and REAL_DTYPE == torch.float32 and parameter.dtype in (torch.float64, torch.complex128)
