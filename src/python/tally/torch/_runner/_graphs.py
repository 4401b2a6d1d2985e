"""The autograd graphs of a model whose backward pass may still come."""

from __future__ import annotations

import weakref
from typing import Any

from tally.torch._torch_internals import private


class Graphs:
    """A graph is pending until a backward pass releases it, the program drops it, or an optimizer changes its weights.

    Attributes:
        is_recording: Whether a forward pass with gradients is running.
        pending: A hook for each graph, which only that graph keeps alive.
    """

    def __init__(self) -> None:
        self.is_recording = False
        self.pending: weakref.WeakSet[_Release] = weakref.WeakSet()

    def after_forward(self, output: Any) -> None:
        """Watches the graph behind these tensors."""
        if self.is_recording:
            self.is_recording, hook = False, _Release(self)
            self.pending.add(hook)
            for tensor in private("find_tensors")(output):
                if tensor.grad_fn is not None:
                    tensor.grad_fn.register_prehook(hook)


class _Release:
    def __init__(self, graphs: Graphs) -> None:
        self._graphs = graphs

    def __call__(self, _: object) -> None:
        if not private("keeps_graph")():
            self._graphs.pending.discard(self)
