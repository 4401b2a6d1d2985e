"""A communication hook that sends the gradients of PyTorch's DDP through any exchange of Tally."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from typing import Any

import torch
import torch.distributed as dist

from tally._comm import Comm, default
from tally.torch import _loss_scale, _staging
from tally.torch._earlier import EarlierResult
from tally.torch._method import Method, unrecorded
from tally.torch._segment import Segment, real_shape


class Hook:
    """A communication hook: ``ddp.register_comm_hook(None, Hook(strategy="vote"))``.

    One exchange covers all parameters of a model, so its state (error feedback, PowerSGD's
    factors) survives when DDP rebuilds its buckets.  The first backward pass discovers them.  From
    then on each bucket is sent as soon as it is ready, and the last bucket waits for all of them.

    The vote has error feedback unless it is ``"vote:feedback=0"``.  Unscaled, it returns +1 or -1, except for embedding tables.
    With error feedback, all gradients become NaN if one has overflowed on any rank; unscaled signs only with the key ``feedback``.
    Under a ``GradScaler`` nothing is then sent before the last bucket, so that a skipped step leaves the state unchanged.
    That state follows the scaler's loss scale.  Sparse gradients are averaged by the process group.
    If gradients accumulate without ``no_sync()``, each pass exchanges its own part and adds the result;
    only unscaled signs without the key ``feedback`` stay +1 or -1, and need ``no_sync()``.
    The hook also works over gloo.  It cannot follow a loss scale that the program applies itself.

    Args:
        comm: The ranks, which must be those of DDP's process group.  Default: all.
        scale_signs: Multiply each tensor of the result by the mean magnitude of the ranks'
            gradients.  An exchange that returns signs then works with the learning rate that was
            tuned for plain gradients.  It is the default if there is a ``strategy``.
        names: Names of the parameters, for the run folder and for error messages.
        **options: ``strategy``, ``exchange``, ``compression``, ``aggregate``, ``output`` and others, as for
            :class:`tally.Exchange`.
    """

    def __init__(self, comm: Comm | None = None, *, scale_signs: bool | None = None,
                 names: Mapping[torch.Tensor, str] | None = None, **options: Any) -> None:
        self.comm, self.options, self._method, self._names = comm or default(), options, Method(options).of_gradients(), names or {}
        self.scale_signs = self._method.scales_signs if scale_signs is None else scale_signs
        self.__name__ = self.__qualname__ = "tally.torch.Hook"  # PyTorch logs them
        self._keeps_signs = self._method.signs and not self.scale_signs and not self._method.given_vote_size
        self._segment: Segment | None = None
        self._saved: Mapping[str, Any] = {}  # a loaded state, until the exchange is open
        self._index: dict[torch.Tensor, int] = {}
        self._earlier: dict[torch.Tensor, EarlierResult] = {}
        self._buckets: list[tuple[torch.Tensor, list[torch.Tensor], torch.Tensor, Any]] = []  # of this step
        self._shares_memory = False
        self._bypassed: set[torch.Tensor] = set()
        if not self._method.exact:
            _loss_scale.watch()
        self._next: Hook | None = None  # for another model that this hook is registered with

    @property
    def steps(self) -> int:
        """The number of exchanges in the state, including a loaded one.  It restarts when the error feedback is reset."""
        return self._segment.exchange.steps if self._segment else 0

    def __call__(self, state, bucket):  # type: ignore[no-untyped-def]  # PyTorch reads these types
        """Returns a future of the bucket's combined gradients."""
        parameters = bucket.parameters()
        if self._segment is not None and parameters[0] not in self._index and parameters[0] not in self._bypassed:
            return self._next_hook()(state, bucket)
        buffer = bucket.buffer()
        future = _staging.future_of(buffer)
        if bucket.index() == 0:
            self._buckets = []
            if self._shares_memory:  # the exchange may wait until the others have read the last result
                dist.barrier()
        if (buffer.is_sparse or self._method.bypasses(buffer)) and self.comm.size == dist.get_world_size():
            future.set_result(self._average_in_group(buffer, parameters))
        else:
            _staging.check_dense(buffer, "a gradient")
            self._buckets.append((_staging.to_host(buffer), parameters, buffer, future))
            if self._segment is not None:
                self._add(self._segment, *self._buckets[-1][:2])
        if bucket.is_last():
            self._segment = self._segment or self._open()
            self._segment.complete(self._sum)
            for exchange in self._segment.feedback.routes.exchanges:
                exchange.is_checked_by_world = self._uses_backend() and self.comm is default()
            for host, _, gradients, waiting in self._buckets:
                _staging.from_host(gradients, host)
                waiting.set_result(gradients)
            for earlier in self._earlier.values():
                earlier.after_exchange()
            self._buckets = []
        return future

    def _add(self, segment: Segment, host: torch.Tensor, parameters: list[torch.Tensor]) -> None:
        indices = [self._index[parameter] for parameter in parameters]
        for i, parameter, gradient in zip(indices, parameters, host.split([segment.sizes[i] for i in indices])):
            if earlier := self._earlier.get(parameter):
                earlier.update()
            values = earlier.values if earlier else None
            if values is not None and self._keeps_signs:  # a sum of signs would multiply the program's learning rate
                warnings.warn("the gradients hold the signs of an earlier backward pass, which outweigh values below 1: "
                              "accumulate under no_sync(), or pass scale_signs=True", stacklevel=2)
                values = None
            segment.add(i, gradient, not (segment.withholds_overflow and _loss_scale.is_active()), values)

    def _average_in_group(self, buffer: torch.Tensor, parameters: list[torch.Tensor]) -> torch.Tensor:
        if not self._bypassed and not self._method.exact:
            warnings.warn("sparse gradients bypass Tally's exchange: they are averaged without compression or "
                          "robust aggregation", stacklevel=2)
        self._bypassed.update(parameters)
        dist.all_reduce(buffer.mul_(self.comm.share))
        return buffer

    def _sum(self, values: torch.Tensor) -> None:
        if self._uses_backend():
            dist.all_reduce(values)
        elif self.scale_signs or not self._method.exact:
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
        parameters = [p for _, in_bucket, *_ in reversed(self._buckets) for p in in_bucket]
        self._index = {parameter: i for i, parameter in enumerate(parameters)}
        self._earlier = {} if self._method.exact else {parameter: EarlierResult(parameter) for parameter in parameters}
        if self._uses_backend():
            local_size = torch.tensor(self.comm.local_size)
            dist.all_reduce(local_size, dist.ReduceOp.MAX)
            self._shares_memory = bool(local_size > 1)
        shapes = {f"{i}.{self._names.get(parameter, 'parameter')}": real_shape(parameter)
                  for i, parameter in enumerate(parameters)}
        segment = Segment(shapes, parameters, self.comm, self.options, self.scale_signs)
        if self._saved:
            segment.feedback.load_state_dict(self._saved)
            self._saved = {}
        for host, in_bucket, *_ in self._buckets:
            self._add(segment, host, in_bucket)
        return segment

    def forget_parameters(self) -> None:
        """Lets the parameters of a model that is no longer trained be freed.

        :meta private:
        """
        self._names, self._index, self._earlier, self._bypassed, self._buckets = {}, {}, {}, set(), []

    def close(self) -> None:
        """Completes the run folder and frees the exchange, as the program's end does.  Collective."""
        if self._segment is not None:
            self._segment.feedback.routes.close()
        if self._next is not None:
            self._next.close()
        self._segment, self._earlier = None, {}

    # ---- checkpoints ----

    def state_dict(self) -> dict[str, Any]:
        """Returns the exchange's state on this rank.  Every rank saves its own."""
        state = self._segment.state_dict() if self._segment else self._saved
        return {"state": torch.empty(0, dtype=torch.uint8), "loss_scale": None, "rank": self.comm.rank, **state,
                "world_size": self.comm.size, "next": self._next.state_dict() if self._next else None}

    def load_state_dict(self, state_dict: Mapping[str, Any]) -> None:
        """Restores a result of :meth:`state_dict`.  That of another rank gives a warning, and clears the state."""
        state, saved_on = state_dict["state"].numel(), (state_dict["rank"], state_dict["world_size"])
        if state and saved_on != (self.comm.rank, self.comm.size):
            warnings.warn(f"the hook's state was saved on rank {saved_on[0]} of {saved_on[1]}, so "
                          f"rank {self.comm.rank} of {self.comm.size} starts without it",
                          stacklevel=2)
        if self._segment is None:
            self._saved = dict(state_dict) if state else {}
        else:
            self._segment.feedback.load_state_dict(dict(state_dict) if state else {})
        if state_dict["next"]:
            self._next_hook().load_state_dict(state_dict["next"])

    def __getstate__(self) -> dict[str, Any]:
        return {"options": unrecorded(self.options), "scale_signs": self.scale_signs,
                "state_dict": self.state_dict()}

    def __setstate__(self, state: dict[str, Any]) -> None:
        Hook.__init__(self, scale_signs=state["scale_signs"], **state["options"])
        self.load_state_dict(state["state_dict"])
