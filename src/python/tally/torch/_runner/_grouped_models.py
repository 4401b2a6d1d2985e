"""What the DDP and FSDP2 models of a program share: the exchange between groups, and when their weights are used."""

from __future__ import annotations

import time
import weakref
from typing import Any

import torch
from torch.nn import Module
from torch.nn.utils import prune

from tally._comm import default
from tally.torch import _staging
from tally.torch._backend._process_group import start_maximum
from tally.torch._runner import _invariants, _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._local_steps import LocalSteps
from tally.torch._runner._peer_exchange import PeerExchange
from tally.torch._torch_internals import patch


class GroupedModels:
    """The class ``Module`` is patched, because hooks would be copied and pickled with a model.

    Attributes:
        exchange: Combines the gradients of the groups; ``None`` under local steps.
        is_exact: Whether the strategy computes what plain DDP does.
        has_plain: Whether a model is left to plain DDP.
        count: The models so far.
        exchanges: The backward passes whose gradients were combined.
        waited: The seconds that these have waited for the other groups.
        is_timing: A wait begins only when the GPU has ended the backward pass, which would otherwise count as waiting.
    """

    def __init__(self, groups: Groups, local: LocalSteps, checks: _invariants.Checks) -> None:
        self.groups, self.local, self.checks = groups, local, checks
        self.is_exact = self.has_plain = self.is_timing = False
        self.exchange: PeerExchange | None = None
        self.count, self.exchanges, self.waited = 0, 0, 0.0
        self.modules: weakref.WeakSet[Module] = weakref.WeakSet()
        self._updates, self._is_in_use = _invariants.UpdateCheck(checks), False
        patch(Module, "state_dict", self._use)
        patch(Module, "__getstate__", self._use)
        patch(Module, "train", self._train)
        patch(Module, "load_state_dict", self._load)
        for name in "l1_unstructured", "ln_structured", "global_unstructured":
            patch(prune, name, self._prune)

    @property
    def has_rounds(self) -> bool:
        """Whether the groups take local steps."""
        return self.exchange is None and self.groups.count > 1

    def add(self, model: Module) -> None:
        """Watches a model and its parts."""
        self.modules.update(model.modules())
        self.count += 1

    def _use(self, original: Any, module: Module, *args: Any, **kwargs: Any) -> Any:
        if torch.compiler.is_compiling() or self._is_in_use or module not in self.modules:
            return original(module, *args, **kwargs)
        self.local.before_use()
        self._is_in_use = True  # the call reaches all submodules
        try:
            return original(module, *args, **kwargs)
        finally:
            self._is_in_use = False

    def _train(self, original: Any, module: Module, mode: bool = True) -> Any:
        return original(module, mode) if mode else self._use(original, module, mode)

    def _prune(self, original: Any, *args: Any, **kwargs: Any) -> Any:
        """Groups with different weights would choose different masks."""
        self.local.before_use()
        return original(*args, **kwargs)

    def _load(self, original: Any, module: Module, *args: Any, **kwargs: Any) -> Any:
        self.local.has_loaded |= any(part in self.modules for part in module.modules())
        return original(module, *args, **kwargs)

    def before_forward(self, is_training: bool) -> None:
        """Precedes a forward pass."""
        if self.has_rounds and is_training:
            self.local.before_training()
            self._updates.before_forward(self.count)
        elif self.has_rounds:
            self.local.before_use(is_pass=True)

    def finish_exchange(self, replicas: list[_replicas.Replica]) -> None:
        """Waits for the gradients of the other groups."""
        if self.exchange is not None:
            if self.is_timing:
                _staging.synchronize()
            begin = time.perf_counter()
            start_maximum(default().world.everyone, [0] * 3)  # a rank that has called a collective instead gets an error
            self.exchange.finish(replicas)
            if replicas:
                _invariants.compare_weights(replicas, self.groups, self.checks)
            self.waited += time.perf_counter() - begin
            self.exchanges += 1
