"""A communication hook that sends the gradients of PyTorch's DDP through any exchange of Tally."""

from __future__ import annotations

import warnings
from collections.abc import Callable, Mapping
from typing import Any

import torch
import torch.distributed as dist

from tally._comm import Comm, default
from tally.torch import _loss_scale, _staging
from tally.torch._earlier import Earlier
from tally.torch._method import Method, unrecorded
from tally.torch._segment import Segment


class Hook:
    """A communication hook: ``ddp.register_comm_hook(None, Hook(strategy="vote"))``.

    One exchange covers all parameters of a model, so its state (error feedback, PowerSGD's
    factors) survives when DDP rebuilds its buckets.  The first backward pass discovers them.  From
    then on each bucket is sent as soon as it is ready, and the last bucket waits for all of them.

    The vote has error feedback unless it is ``"vote:feedback=0"``.  It keeps your optimizer and learning rate.
    With error feedback, all gradients become NaN if one has overflowed on any rank; unscaled signs only with the key ``feedback``.
    Under a ``GradScaler`` nothing is then sent before the last bucket, so that a skipped step leaves the state unchanged.
    That state follows the scaler's loss scale.  Sparse gradients are averaged by the process group.
    If gradients accumulate without ``no_sync()``, each pass exchanges its own part and adds the result.
    Unscaled signs are averaged instead, because their sum would multiply the learning rate.
    The hook also works over gloo.

    Args:
        comm: The ranks, which must be those of DDP's process group.  Default: all.
        scale_signs: Multiply signs by the mean magnitude of the ranks' gradients of their tensor.  That is
            the default, unless a loaded state has unscaled signs.  With ``False`` the vote returns +1 or -1,
            except for embedding tables, so use a learning rate as for signSGD.
        names: Names of the parameters, for the run folder and for error messages.
        **options: ``strategy``, ``exchange``, ``compression``, ``aggregate``, ``output`` and others, as for
            :class:`tally.Exchange`.
    """

    def __init__(self, comm: Comm | None = None, *, scale_signs: bool | None = None,
                 names: Mapping[torch.Tensor, str] | None = None, **options: Any) -> None:
        self.comm, self.options, self._method, self._names = comm or default(), options, Method(options).of_gradients(), names or {}
        self.scale_signs = scale_signs
        self.__name__ = self.__qualname__ = "tally.torch.Hook"  # PyTorch logs them
        self._segment: Segment | None = None
        self._saved: Mapping[str, Any] = {}  # a loaded state, until the exchange is open
        self._known: set[torch.Tensor] = set()  # the parameters of its model
        self._buckets: list[tuple[list[torch.Tensor], torch.Tensor, Any]] = []  # of this step
        self._waits: list[Callable[[], Any]] = []  # for the buckets that precede the segment
        self._passes: dict[int, int] = {}  # whose unscaled signs each gradient of the segment has, if several
        self._shares_memory = self._has_bypassed = False
        if not self._method.exact:
            _loss_scale.watch()
        self._next: Hook | None = None  # for another model that this hook is registered with

    @property
    def steps(self) -> int:
        """The number of exchanges in the state, including a loaded one.  It restarts when the error feedback is reset."""
        return self._segment.exchanges[0].steps if self._segment else 0

    def __call__(self, state, bucket):  # type: ignore[no-untyped-def]  # PyTorch reads these types
        """Returns a future of the bucket's combined gradients."""
        parameters = bucket.parameters()
        if self._segment is not None and parameters[0] not in self._known:
            return self._next_hook()(state, bucket)
        if self._segment is None:
            self._known.update(parameters)
        buffer = bucket.buffer()
        future = _staging.future_of(buffer)
        if bucket.index() == 0:
            self._buckets = []
            if self._shares_memory:  # the exchange may wait until the others have read the last result
                dist.barrier()
        if (buffer.is_sparse or self._method.bypasses(buffer)) and self.comm.size == dist.get_world_size():
            future.set_result(self._average_in_group(buffer))
        else:
            _staging.check_dense(buffer, "a gradient")
            self._buckets.append((parameters, buffer, future))
            if self._segment is not None:
                self._add(self._segment, parameters, buffer)
            else:
                self._waits.append(_staging.mark_written(buffer))
        if bucket.is_last():
            self._segment = self._segment or self._open()
            earlier = self._segment.complete(self._sum)
            if self._method.signs and not self._segment.method.scales_signs:
                self._average_passes(self._segment, earlier)
            for exchange in self._segment.exchanges:
                exchange.is_checked_by_world = self._uses_backend() and self.comm is default()
            for _, gradients, waiting in self._buckets:
                waiting.set_result(gradients)
            self._buckets = []
        return future

    def _add(self, segment: Segment, parameters: list[torch.Tensor], gradients: torch.Tensor) -> None:
        segment.add_bucket(parameters, gradients, not (segment.spreads_overflow and _loss_scale.is_active()))

    def _average_passes(self, segment: Segment, earlier: Earlier) -> None:
        self._passes = {i: self._passes.get(i, 1) + 1 for i in earlier.values}
        if not earlier:
            return
        index_of = {segment.parameters[i]: i for i in earlier.values}
        for parameters, gradients, _ in self._buckets:
            for parameter, gradient in zip(parameters, gradients.split([p.numel() for p in parameters])):
                if (i := index_of.get(parameter)) is not None:
                    earlier.average(i, gradient, self._passes[i])

    def _average_in_group(self, buffer: torch.Tensor) -> torch.Tensor:
        if not self._has_bypassed and not self._method.exact:
            warnings.warn("sparse gradients bypass Tally's exchange: they are averaged without compression or "
                          "robust aggregation", stacklevel=2)
        self._has_bypassed = True
        dist.all_reduce(buffer.mul_(self.comm.share))
        return buffer

    def _sum(self, values: torch.Tensor) -> None:
        if self._uses_backend():
            dist.all_reduce(values)
        elif not self._method.exact:
            self.comm.all_reduce(values.numpy())

    def _next_hook(self) -> Hook:
        if self._next is None:
            self._next = Hook(self.comm, scale_signs=self.scale_signs, **unrecorded(self.options))
        return self._next

    def _uses_backend(self) -> bool:
        """If so, a collective of the backend precedes each wait of the exchange.  Those waits
        neither notice a rank that has exited nor advance the backend's operations."""
        return dist.group.WORLD is not None and dist.group.WORLD.name() == "tally" and self.comm.size == dist.get_world_size()

    def _open(self) -> Segment:
        parameters = [p for in_bucket, *_ in reversed(self._buckets) for p in in_bucket]
        if self._uses_backend():
            local_size = torch.tensor(self.comm.local_size)
            dist.all_reduce(local_size, dist.ReduceOp.MAX)
            self._shares_memory = bool(local_size > 1)
        shapes = {f"{i}.{self._names.get(parameter, 'parameter')}": _staging.real_shape(parameter)
                  for i, parameter in enumerate(parameters)}
        segment = Segment(shapes, parameters, self.comm, self.options, self.scale_signs)
        if self._saved:
            segment.load_state_dict(self._saved)
            self._saved = {}
        while self._waits:
            self._waits.pop()()
        for in_bucket, gradients, _ in self._buckets:
            self._add(segment, in_bucket, gradients)
        return segment

    def forget_parameters(self) -> None:
        """Lets the parameters of a model that is no longer trained be freed.

        :meta private:
        """
        self._names, self._known, self._buckets = {}, set(), []
        if self._segment is not None:
            self._segment.parameters.clear()

    def close(self) -> None:
        """Completes the run folder and frees the exchange, as the program's end does.  Collective."""
        if self._segment is not None:
            self._segment.close()
        if self._next is not None:
            self._next.close()
        self._segment = None

    # ---- checkpoints ----

    def state_dict(self) -> dict[str, Any]:
        """Returns the exchange's state on this rank.  Every rank saves its own."""
        state = self._segment.state_dict() if self._segment else self._saved
        return {"state": torch.empty(0, dtype=torch.uint8), **state, "next": self._next.state_dict() if self._next else None}

    def load_state_dict(self, state_dict: Mapping[str, Any]) -> None:
        """Restores a result of :meth:`state_dict`.  That of another rank gives a warning, and clears the state."""
        state = dict(state_dict) if state_dict["state"].numel() else {}
        if self._segment is None:
            self._saved = state
        else:
            self._segment.load_state_dict(state)
        if state_dict["next"]:
            self._next_hook().load_state_dict(state_dict["next"])

    def __getstate__(self) -> dict[str, Any]:
        return {"options": unrecorded(self.options), "scale_signs": self.scale_signs,
                "state_dict": self.state_dict()}

    def __setstate__(self, state: dict[str, Any]) -> None:
        Hook.__init__(self, scale_signs=state["scale_signs"], **state["options"])
        self.load_state_dict(state["state_dict"])
