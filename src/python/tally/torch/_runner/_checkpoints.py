"""Adds the state of the rounds, or the error feedback, to a program's checkpoints.  They also load without Tally."""

from __future__ import annotations

import functools
import operator
from collections.abc import Callable, Sequence
from typing import Any

from torch.distributed.checkpoint import DefaultLoadPlanner, DefaultSavePlanner
from torch.optim import Optimizer

from tally._comm import default
from tally.torch._runner._grouped_models import GroupedModels
from tally.torch._runner._merge_reports import say
from tally.torch._runner._replicas import Replica
from tally.torch._torch_internals import check_arguments, patch, patch_private

_ROUNDS, _EXCHANGE = "tally_rounds", "tally_exchange"


def extend(models: GroupedModels, trained: Callable[[Optimizer], list[Replica]]) -> None:
    """Patches ``Optimizer`` and ``torch.distributed.checkpoint``, which keeps each key of one rank only."""
    rank = default().rank

    def owners() -> dict[str, Any]:
        """Returns the object that has a state, if there is one, by its key."""
        if models.has_rounds:
            return {_ROUNDS: models.local}
        return {_EXCHANGE: models.exchange} if models.exchange and not models.exchange.method.exact else {}

    def save(original: Any, optimizer: Optimizer) -> Any:
        if replicas := trained(optimizer):
            models.local.before_use()
        ours = {key: state for key, owner in owners().items() if (state := owner.state_dict(optimizer, replicas))}
        return {**original(optimizer), **ours} if ours else original(optimizer)

    def load(original: Any, optimizer: Optimizer, state_dict: Any) -> None:
        original(optimizer, state_dict)
        for key, owner in owners().items():
            owner.load_state_dict(optimizer, state_dict.get(key) or {})

    def get_distributed(original: Any, model: Any, optimizers: Sequence[Optimizer], info: Any) -> Any:
        state = original(model, optimizers, info)
        for key, owner in owners().items() if state and not info.full_state_dict else ():  # a tuple is saved as one object
            state[f"{key}_{rank}"] = tuple(owner.state_dict(optimizer, trained(optimizer)) for optimizer in optimizers)
        return state

    def set_distributed(original: Any, model: Any, optimizers: Sequence[Optimizer], state: Any, info: Any) -> None:
        original(model, optimizers, {key: value for key, value in state.items() if not key.startswith((_ROUNDS, _EXCHANGE))}, info)
        for key, owner in owners().items():
            for optimizer, saved in zip(optimizers, state.get(f"{key}_{rank}", ())):
                owner.load_state_dict(optimizer, saved)
        if models.has_rounds and optimizers and not state.get(f"{_ROUNDS}_{rank}"):
            say("the checkpoint has no state of the rounds, so the groups start a new round from its weights")

    def plan_loading(original: Any, planner: Any) -> Any:
        for key, (*path, name) in getattr(planner, "mappings", {}).items():
            if name in (f"{_ROUNDS}_{rank}", f"{_EXCHANGE}_{rank}") and key not in planner.metadata.state_dict_metadata:
                del planner.state_dict[key], functools.reduce(operator.getitem, path, planner.original_state_dict)[name]
        return original(planner)

    def plan_saving(original: Any, planner: Any, plans: Any) -> Any:
        planner.dedup_save_to_lowest_rank = True  # the weights of groups that have not merged must not be mixed
        return original(planner, plans)

    patch(Optimizer, "state_dict", save)
    patch(Optimizer, "load_state_dict", load)
    patch_private("get_optimizer_state", get_distributed)
    patch_private("set_optimizer_state", set_distributed)
    patch(DefaultLoadPlanner, "create_local_plan", plan_loading)
    check_arguments(DefaultSavePlanner, "dedup_save_to_lowest_rank")
    patch(DefaultSavePlanner, "create_global_plan", plan_saving)
