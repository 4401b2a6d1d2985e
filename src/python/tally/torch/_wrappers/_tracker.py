"""What the backward passes have done to the gradient of one parameter since it was reduced."""

from __future__ import annotations

import weakref
from collections.abc import Callable
from typing import Any, Protocol

import torch

from tally._comm import Comm
from tally.torch._torch_internals import private


class Listener(Protocol):
    """Is told when autograd has accumulated a gradient."""

    def accumulated(self, tracker: Tracker) -> None:
        """Is called during the backward pass, once ``tracker.parameter.grad`` is up to date."""


def after_backward(callback: Callable[[], None]) -> None:
    """Runs ``callback`` when the current backward pass ends."""
    private("queue_callback")(callback)


def _weakly(method: Any) -> Callable[..., Any]:
    """Wraps a bound method so that autograd's hook does not keep its object alive."""
    reference, function = weakref.ref(method.__self__), method.__func__

    def hook(*arguments: Any) -> Any:
        alive = reference()
        return function(alive, *arguments) if alive else None

    return hook


def _remove(handles: list[Any]) -> None:
    while handles:
        handles.pop().remove()


class Tracker:
    """The hooks of one parameter.  Wrappers that share a parameter share its tracker, and the hooks
    are removed when the last of them is closed or deleted.

    Attributes:
        passes: The number of backward passes in ``.grad`` that are not reduced yet.
        listener: A weak reference to a :class:`Listener`, or ``None``.
    """

    _all: weakref.WeakValueDictionary[int, Tracker] = weakref.WeakValueDictionary()

    def __init__(self, parameter: torch.Tensor, comm: Comm) -> None:
        self.parameter, self.comm = parameter, comm
        self.passes = 0
        self.listener: weakref.ref[Listener] | None = None
        self._share = 0.0
        self._seen = (0, 0)
        self._local: tuple[torch.Tensor, float] | None = None
        self._node: Any = None
        self._hooked_as: tuple[torch.dtype, torch.device, bool] | None = None
        self._handles: list[Any] = []
        weakref.finalize(self, _remove, self._handles).atexit = False

    @classmethod
    def of(cls, parameter: torch.Tensor, comm: Comm) -> Tracker:
        """Returns the tracker of ``parameter``, and creates it if there is none."""
        tracker = cls._all.get(id(parameter))
        if tracker is None:
            tracker = cls._all[id(parameter)] = cls(parameter, comm)
        tracker.comm = comm
        return tracker

    def attach(self) -> None:
        """Registers the hooks, again if ``Module.to()`` has replaced the accumulator node."""
        parameter = self.parameter
        kind = (parameter.dtype, parameter.device, self.listener is not None)
        if kind == self._hooked_as or not parameter.requires_grad:
            return
        if torch.is_inference_mode_enabled():
            return
        _remove(self._handles)
        with torch.enable_grad():
            expanded: Any = parameter.expand_as(parameter)
        self._node, self._hooked_as = expanded.grad_fn.next_functions[0][0], kind
        self._handles.append(self._node.register_prehook(_weakly(self._before)))
        if self.listener is not None:
            self._handles.append(self._node.register_hook(_weakly(self._after)))

    @property
    def share(self) -> float:
        """The weight of this rank's gradient in the mean over all ranks."""
        return self._share if self.passes else self.comm.share

    def modified_in_place(self) -> bool:
        """Returns whether an in-place operation other than zeroing followed the backward pass."""
        grad = self.parameter.grad
        if not self.passes or grad is None:
            return False
        address, version = self._identity()
        return address == self._seen[0] and version != self._seen[1] and bool(grad.count_nonzero())

    def keep_local(self) -> None:
        """Saves this rank's gradient, so that a later backward pass adds to it and not to the
        result of the reduction."""
        if self.passes and self.parameter.grad is not None:
            self._local = (self.parameter.grad.detach().clone(), self._share)

    def reset(self) -> None:
        """Records that ``.grad`` was reduced or cleared."""
        self.passes = 0
        if self._local:
            self._seen = self._identity()

    def _identity(self) -> tuple[int, int]:
        grad = self.parameter.grad
        if grad is None or grad.layout != torch.strided:
            return (0, 0)
        return (grad.data_ptr(), grad._version)

    def _restore_local(self, grad: torch.Tensor | None) -> None:
        local, self._local = self._local, None
        if local and grad is not None and self._identity() == self._seen and grad.count_nonzero():
            grad.detach().copy_(local[0])
            self.passes, self._share = 1, local[1]

    def _before(self, incoming: tuple[torch.Tensor | None]) -> tuple[torch.Tensor] | None:
        """Scales a pass whose batch has another share than the earlier passes in ``.grad``."""
        if incoming[0] is None:
            return None
        grad, share = self.parameter.grad, self.comm.share
        self._restore_local(grad)
        if grad is not None and self.passes and not self._share:
            grad.detach().zero_()
        if grad is None or not self.passes or not self._share:
            self.passes, self._share = self.passes if grad is not None else 0, share
        self.passes += 1
        self._seen = (0, 0)
        after_backward(self._seal)
        if share == self._share:
            return None
        return (incoming[0] * (share / self._share) if share else torch.zeros_like(incoming[0]),)

    def _after(self, *_: Any) -> None:
        listener = self.listener() if self.listener else None
        if listener is not None and self.passes:
            listener.accumulated(self)

    def _seal(self) -> None:
        # Gradients that are views of one tensor share a version counter, which is final only now.
        self._seen = self._identity()
