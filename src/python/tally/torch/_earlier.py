"""The result of earlier exchanges that a program has left in ``.grad``, as when it accumulates without ``no_sync()``.

An all-reduce returns that part unchanged.  A vote or a compressor would amplify it, or its error, in each further pass.
"""

from __future__ import annotations

import weakref

import torch

from tally.torch._segment import HostVector
from tally.torch._torch_internals import local_tensor


class EarlierResult:
    """What the gradient of a parameter held before the backward passes since its last exchange.

    Attributes:
        values: A flat copy on the host, in the parameter's memory order; ``None`` for zeros.
    """

    def __init__(self, parameter: torch.Tensor) -> None:
        self.values: torch.Tensor | None = None
        self._parameter, self._is_hooked = parameter, False
        self._holds_result = False  # no backward pass has added to the gradient since the exchange

    def update(self) -> None:
        """Precedes each accumulation, and the exchange of a parameter that the pass may not have used."""
        if not self._is_hooked and self._parameter.requires_grad:
            self._hook()
        holds_result, self._holds_result = self._holds_result, False
        if not holds_result and self.values is None:
            return
        grad = self._parameter.grad
        if grad is None or grad.is_sparse or not local_tensor(grad).any():
            self.values = None
        elif holds_result:
            self.values = HostVector(local_tensor(grad).detach(), local_tensor(self._parameter)).values.clone()

    def after_exchange(self) -> None:
        """Records that the gradient is a result again."""
        self.values, self._holds_result = None, True

    def _hook(self) -> None:
        reference = weakref.ref(self)  # the hook must not keep its parameter alive

        @torch.utils.hooks.unserializable_hook  # type: ignore[untyped-decorator]  # torch.save() would warn of it
        def before_accumulation(_: torch.Tensor) -> None:
            if (alive := reference()) is not None:
                alive.update()

        handle = self._parameter.register_hook(before_accumulation)  # type: ignore[no-untyped-call]
        weakref.finalize(self, handle.remove).atexit = False
        self._is_hooked = True
