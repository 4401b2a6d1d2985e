"""Synchronous data parallelism as an optimizer wrapper, in the style of Horovod."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np
import torch

from tally._comm import Comm
from tally._library import TallyError
from tally.torch._consensus import compare
from tally.torch._method import Method
from tally.torch._wrappers._broadcast import broadcast_parameters
from tally.torch._wrappers._collectives import ReduceOp
from tally.torch._wrappers._horovod import refuses_other_arguments
from tally.torch._wrappers._local import wrap_local
from tally.torch._wrappers._reducer import Ranks, Reducer
from tally.torch._wrappers._replica_check import check_of
from tally.torch._wrappers._tracker import Tracker
from tally.torch._wrappers._wrapping import Wrapper, check_unwrapped, extend, extended_class, name_parameters


class _Distributed(Wrapper):
    """The methods that :func:`DistributedOptimizer` adds to an optimizer."""

    _reducer: Reducer
    _names: dict[torch.Tensor, str]
    _passes: int
    _tracked: list[int] | None = None  # the ids of the parameters that the reducer has
    _reduced: list[torch.Tensor | None] | None = None  # the gradients that synchronize() left

    @property
    def closed(self) -> bool:
        """Whether the optimizer or its communicator was closed."""
        return self._reducer.closed

    def _track(self) -> None:
        """Follows changes of ``param_groups``, of ``requires_grad`` and of devices."""
        if self.closed:
            return
        parameters = self._parameters()
        identities = list(map(id, parameters))
        if identities == self._tracked and not self._reducer.overlap:
            for tracker in self._reducer.names:
                tracker.attach()
            return
        self._tracked = identities
        current = dict.fromkeys(parameters)
        names = {parameter: name for parameter, name in self._names.items() if parameter in current}
        for parameter in current:
            names.setdefault(parameter, f"parameter{len(names)}")
        self._names = names
        self._reducer.track(((name, parameter) for parameter, name in names.items()),
                            self if self._reducer.overlap else None)

    def accumulated(self, tracker: Tracker) -> None:
        """With ``overlap=True``, sends a gradient once its last backward pass has reached it."""
        if self.closed:
            return
        if tracker in self._reducer.sent:
            raise TallyError(f"{self._reducer.names[tracker]} got a gradient from more than {self._passes} "
                             f"backward pass{'es' if self._passes > 1 else ''} before step(): pass "
                             "passes=N, or overlap=False if the number varies")
        if tracker.passes == self._passes:
            self._reducer.send(tracker)

    def _needs_reduction(self) -> bool:
        """Returns whether the gradients may differ between ranks.  Collective."""
        if self._reduced is None or self.closed:
            return True
        grads = [parameter.grad for parameter in self._names]
        replaced = len(grads) != len(self._reduced) or any(a is not b for a, b in zip(grads, self._reduced))
        # A new tensor is either a function of the reduced gradient, or this rank's next gradient.
        sums = [None if grad is None else (grad.sum().item(), grad.flatten()[:64].tolist())
                for grad in grads if replaced]
        same, (accumulated,) = compare(self._reducer.comm, "optimizer.step() after synchronize()",
                                       repr(sums).encode(),
                                       flags=[any(tracker.passes for tracker in self._reducer.names)])
        return accumulated or not same

    def _reduce(self, keep_local: bool = False) -> None:
        self._track()
        if self._needs_reduction():
            self._reducer.reduce(keep_local)
        self._reduced = None

    def synchronize(self) -> None:
        """Reduces the gradients now, so that they can be clipped or inspected.  Collective.

        The next :meth:`step` uses them as they are then.
        """
        self._reduce(keep_local=True)
        self._reduced = [parameter.grad for parameter in self._names]

    def _mean_loss(self, loss: Any) -> Any:
        """Returns the loss of all ranks, so that a line search decides alike on each."""
        comm = self._reducer.comm
        scalar = loss.numel() == 1 if isinstance(loss, torch.Tensor) else isinstance(loss, (int, float))
        value = loss.item() if scalar and isinstance(loss, torch.Tensor) else loss
        share = comm.share if scalar else 0.0
        total, shares = comm.all_reduce(np.array([value * share if share else 0.0, share]))
        if not shares or not (scalar or loss is None):
            return loss
        mean = float(total / shares)
        return torch.full_like(loss, mean) if isinstance(loss, torch.Tensor) else mean

    def _reducing(self, closure: Callable[[], Any]) -> Callable[[], Any]:
        def evaluate() -> Any:
            with torch.enable_grad():
                loss = closure()
            self._reduce()
            return self._mean_loss(loss)

        return evaluate

    def _check_unscaled_signs(self, scaler: Any) -> None:
        method = self._reducer.method
        if self._reduced is None or not method.signs or method.scales_signs or scaler.get_scale() == 1:
            return
        largest = max((float(grad.abs().max()) for grad in self._reduced if grad is not None), default=0)
        if abs(largest * scaler.get_scale() - 1) < 1e-3:
            raise TallyError("GradScaler has divided the signs of the vote by its scale: call "
                             "scaler.unscale_(optimizer) before optimizer.synchronize()")

    def step(self, closure: Callable[[], Any] | None = None, *arguments: Any, grad_scaler: Any = None,
             **options: Any) -> Any:
        """Reduces the gradients and takes the wrapped optimizer's step.  Collective.

        Args:
            closure: As for the wrapped optimizer; gradients and loss are reduced after each call.
            grad_scaler: Is passed by ``GradScaler.step()``.  If one rank overflows, all skip the step.
        """
        if grad_scaler is not None:
            overflowed = self._unscale(grad_scaler, self._reducer.comm)
            self._check_unscaled_signs(grad_scaler)
            if overflowed:
                self._reducer.discard()
                self._reduced = None
                return None
        if closure is None:
            self._reduce()
        (check := check_of(self._reducer)).count()
        loss = super().step(*([closure and self._reducing(closure), *arguments] if closure or arguments else []), **options)
        check.after_step(self)
        return loss

    def zero_grad(self, set_to_none: bool = True) -> None:
        """Clears the gradients."""
        if self._reducer.sent:
            raise TallyError("zero_grad() follows a backward pass whose gradients were already sent: "
                             "call step() first, or pass overlap=False")
        self._reduced = None
        super().zero_grad(set_to_none=set_to_none)
        self._track()
        for tracker in self._reducer.names:
            tracker.reset()

    def add_param_group(self, param_group: dict[str, Any]) -> None:
        """Adds parameters, and gives them the values of rank 0.  Collective."""
        super().add_param_group(param_group)
        if hasattr(self, "_reducer") and not self.closed:
            broadcast_parameters(self.param_groups[-1]["params"], comm=self._reducer.comm)
            self._track()

    def state_dict(self) -> dict[str, Any]:
        """Returns the optimizer's state and, under ``"tally"``, this rank's error feedback."""
        ours = self._reducer.state_dict()
        return {**self._shared_state_dict(), **({"tally": ours} if ours else {})}

    def load_state_dict(self, state_dict: dict[str, Any]) -> None:
        """Loads a state.  That of another rank, of another number of ranks or of a plain optimizer
        loads too, and clears the error feedback."""
        if "weights" in (state_dict.get("tally") or ()):
            raise TallyError("this state is of local steps or a parameter server, whose ranks have different weights: pass that "
                             "strategy, or load one model on all ranks and delete the state's key 'tally'")
        self._load_shared_state_dict(state_dict)
        if not self.closed:  # stored residuals without a rate of their own are multiples of this one
            self._reducer.load_state_dict(state_dict.get("tally"), float(self.param_groups[0].get("lr") or 0.0))

    def metric(self, name: str, value: float) -> None:
        """Logs a value of the last step, such as ``"train/loss"``, to the run folder of ``out``."""
        if self.closed:
            raise TallyError("metric() was called after close() or destroy_process_group()")
        if self._reducer.segments:
            self._reducer.segments[0].exchanges[0].metric(name, float(value))

    def close(self) -> None:
        """Completes the run folder and removes the hooks, as the program's end does.  Collective."""
        self._reducer.close()
        check_of(self._reducer).close()

    def __reduce_ex__(self, _: Any) -> tuple[Any, ...]:
        ours = {name: getattr(self, name) for name in ("_reducer", "_names", "_passes")}
        return (_new_optimizer, (self._plain_class,), {**self.__getstate__(), **ours})

    def __setstate__(self, state: dict[str, Any]) -> None:
        super().__setstate__(state)
        if "_reducer" in state and not self._reducer.segments and self._reducer.ranks.is_connected():
            self._track()


def _new_optimizer(plain: Any) -> Any:
    return object.__new__(extended_class(_Distributed, plain))


@refuses_other_arguments
def DistributedOptimizer(optimizer: torch.optim.Optimizer, model: Any = None, comm: Comm | None = None,
                         passes: int = 1, overlap: bool | None = None, *, named_parameters: Any = None,
                         backward_passes_per_step: int | None = None, op: ReduceOp = ReduceOp.AVG,
                         steps: int = 0, **options: Any) -> Any:
    """Makes ``optimizer.step()`` use the gradients of all ranks.  Collective.

    All ranks start from the parameters and buffers of rank 0.  ``step()`` reduces whatever ``.grad``
    holds at that time, so any number of backward passes may precede it.  With ``strategy="async"`` it is a
    :func:`ParameterServer`, and with local steps it behaves like :func:`LocalSGD`.  Otherwise:

    - To clip, call ``optimizer.synchronize()`` first, after ``scaler.unscale_(optimizer)`` if there is a
      ``GradScaler``.  An earlier in-place change raises an error.  A change through ``.grad.data``, or a
      new ``.grad``, counts as this rank's own gradient.  If one rank overflows, all skip the step.
    - Every method keeps the optimizer and its learning rate: the vote scales its signs to the gradients.  With
      ``scale_signs=False``, ``.grad`` holds plain signs, so use a learning rate as for signSGD.  The vote has error
      feedback unless it is ``"vote:feedback=0"``.  Embedding tables are compressed separately, to about that scale.
    - Parameters may be tied, unused, frozen or added at any time.  One that no rank used keeps ``.grad = None``.
    - Gradients are sent as float32, or float64 with the plain all-reduce.  Sparse ones raise an error.
    - With ``overlap``, a gradient that changes later is sent again.
    - ``state_dict()`` includes this rank's error feedback, so save one file per rank.  Another rank's state
      clears it.  A copy or pickle is distributed too, but writes no run folder.
    - Buffers, such as batch-norm statistics, stay per rank.

    Args:
        optimizer: The optimizer, which is modified and returned.
        model: The module that owns the parameters, or its ``named_parameters()``.
        comm: The ranks; by default all.
        passes: With ``overlap``, the number of backward passes per step.
        overlap: Send each gradient as soon as the backward pass has computed it.  This hides slow
            links, and keeps a copy of the gradients on their device.
        named_parameters: Horovod's name for ``model``.
        backward_passes_per_step: Horovod's name for ``passes``.
        op: Horovod's reduction, which must be ``Average``.
        steps: The length of the run, to which the rounds of a strategy are adapted as in ``tally train``.  By default a
            scheduler's, or the rounds start short and grow.
        **options: ``strategy``, ``exchange``, ``compression``, ``aggregate``, ``output`` and the other options of
            :class:`tally.DistOptimizer`, except ``optimizer``.

    Example::

        optimizer = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=0.1), model)
    """
    check_unwrapped(optimizer)
    if isinstance(comm, str) or isinstance(overlap, ReduceOp):
        raise TallyError("DistributedOptimizer() takes Horovod's compression and op only as keywords")
    if op != ReduceOp.AVG:
        raise TallyError("DistributedOptimizer supports only op=Average: scale the loss to get a sum")
    passes = passes if backward_passes_per_step is None else backward_passes_per_step
    if not isinstance(passes, int) or passes < 1:
        raise TallyError(f"passes must be a positive integer, not {passes!r}")
    model = named_parameters if model is None else model
    if Method(options).updates_weights:
        if overlap:
            raise TallyError("overlap sends gradients during the backward pass, but this strategy sends only in step()")
        return wrap_local(optimizer, model, comm, options, steps=steps)
    names = name_parameters(optimizer, model)
    if not any(parameter.requires_grad for parameter in names):
        raise TallyError("the optimizer has no parameter that requires a gradient")
    reducer = Reducer(Ranks(comm), options, "optimizer.step()")
    broadcast_parameters(model if isinstance(model, torch.nn.Module) else list(names), comm=reducer.comm)
    reducer.track((name, parameter) for parameter, name in names.items())
    reducer.open(overlap=bool(overlap), verify=True)
    check_of(reducer, model)
    extend(optimizer, _Distributed)
    assert isinstance(optimizer, _Distributed)
    optimizer._reducer, optimizer._names, optimizer._passes = reducer, names, passes
    optimizer._tracked = optimizer._reduced = None
    optimizer._track()
    return optimizer
