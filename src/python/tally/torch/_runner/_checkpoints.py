"""Adds the state of the rounds to a program's checkpoints.  PyTorch ignores it, so they also load without Tally."""

from __future__ import annotations

import functools
import operator
from collections.abc import Callable, Sequence
from typing import Any

from torch.distributed.checkpoint import DefaultLoadPlanner, DefaultSavePlanner
from torch.optim import Optimizer

from tally._comm import default
from tally.torch._runner._local_steps import LocalSteps
from tally.torch._runner._merge_reports import say
from tally.torch._runner._replicas import Replica
from tally.torch._torch_internals import check_arguments, patch, patch_private

_KEY = "tally_rounds"


def extend(local: LocalSteps, trained: Callable[[Optimizer], list[Replica]], has_rounds: Callable[[], bool]) -> None:
    """Patches ``Optimizer`` and ``torch.distributed.checkpoint``, which keeps each key of one rank only."""
    own_key = f"{_KEY}_{default().rank}"

    def save(original: Any, optimizer: Optimizer) -> Any:
        if replicas := trained(optimizer):
            local.before_use()
        ours = local.state_dict(optimizer, replicas)
        return {**original(optimizer), _KEY: ours} if ours else original(optimizer)

    def load(original: Any, optimizer: Optimizer, state_dict: Any) -> None:
        original(optimizer, state_dict)
        if has_rounds():
            local.loaded[optimizer] = state_dict.get(_KEY) or {}

    def get_distributed(original: Any, model: Any, optimizers: Sequence[Optimizer], info: Any) -> Any:
        state = original(model, optimizers, info)
        if state and has_rounds() and not info.full_state_dict:  # a tuple is saved as one object
            state[own_key] = tuple(local.state_dict(optimizer, trained(optimizer)) for optimizer in optimizers)
        return state

    def set_distributed(original: Any, model: Any, optimizers: Sequence[Optimizer], state: Any, info: Any) -> None:
        original(model, optimizers, {key: value for key, value in state.items() if not key.startswith(_KEY)}, info)
        if has_rounds() and optimizers:
            local.loaded.update(zip(optimizers, state.get(own_key, ())))
            if not state.get(own_key):
                say("the checkpoint has no state of the rounds, so the groups start a new round from its weights")

    def plan_loading(original: Any, planner: Any) -> Any:
        for key, (*path, name) in getattr(planner, "mappings", {}).items():
            if name == own_key and key not in planner.metadata.state_dict_metadata:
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
