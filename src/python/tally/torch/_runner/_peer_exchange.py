"""Combines the gradient of a group with those of the other groups in every step, by an exchange of the library.

During the backward pass a thread waits for each gradient, stages it in host memory and passes it on.  Parameters
that get their first gradients in the same pass share a segment, whose first step begins when that pass has ended.

The library's waits do not advance the program's collectives or follow their timeout, so a collective of the peers'
process group precedes each of them.
"""

from __future__ import annotations

import concurrent.futures
import functools
import weakref
import zlib
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import torch
from torch import Tensor
from torch.optim import Optimizer

from tally._library import TallyError
from tally.torch import _loss_scale, _staging
from tally.torch._earlier import EarlierResult
from tally.torch._method import Method
from tally.torch._routes import numbered
from tally.torch._runner import _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._merge_reports import say
from tally.torch._runner._replicas import Replica
from tally.torch._runner._strategy import Strategy
from tally.torch._segment import Segment

_NARROW_CODECS = {torch.bfloat16: "bf16", torch.float16: "fp16"}  # an all-reduce keeps the width of the gradient


def _parameters(optimizer: Optimizer) -> list[Tensor]:
    return [parameter for group in optimizer.param_groups for parameter in group["params"]]


class PeerExchange:
    """The exchange of one rank with its peers, which make the same calls."""

    def __init__(self, groups: Groups, strategy: Strategy, monitoring: Mapping[str, Any]) -> None:
        self._groups, self._comm = groups, groups.peer_comm
        self.method = Method({**strategy.options, **monitoring})
        self._codecs = _NARROW_CODECS if self.method.exact and "exchange" not in strategy.options else {}
        self._thread = concurrent.futures.ThreadPoolExecutor(1, "tally-exchange")
        self._sending: list[concurrent.futures.Future[None]] = []
        self._staged: dict[Replica, tuple[Tensor, Tensor]] = {}  # each gradient, and its values on the host
        self._segments: list[Segment] = []
        self._opened = 0
        self._places: weakref.WeakKeyDictionary[Replica, tuple[Segment, int]] = weakref.WeakKeyDictionary()
        self._earlier: weakref.WeakKeyDictionary[Replica, EarlierResult] = weakref.WeakKeyDictionary()
        self._loaded: weakref.WeakKeyDictionary[Optimizer, dict[int, Any]] = weakref.WeakKeyDictionary()
        _loss_scale.watch()

    def prepare(self, replicas: Iterable[Replica]) -> None:
        """Finds what their gradients hold of earlier results.  Precedes the reduction inside the group."""
        for replica in () if self.method.exact else replicas:
            if replica not in self._earlier:
                self._earlier[replica] = EarlierResult(replica.parameter)
            self._earlier[replica].update()

    def start(self, gradients: Mapping[Replica, Tensor], wait: Callable[[], Any]) -> None:
        """Adds gradients that have their values once ``wait`` has returned.  Does not block."""
        self._sending.append(self._thread.submit(self._send, gradients, wait))

    def finish(self, replicas: Iterable[Replica]) -> None:
        """Replaces those of their gradients that were added by the combination over the groups."""
        while self._sending:
            self._sending.pop(0).result()
        mine = sorted(self._staged.keys() & replicas, key=lambda replica: replica.key)
        wide = {replica: host for replica in mine if self.method.bypasses(host := self._staged[replica][1])}
        for work in [self._groups.peers.allreduce([host.div_(self._groups.count)]) for host in wide.values()]:
            work.wait()
        new: dict[str | None, list[Replica]] = {}
        for replica in mine:
            if replica not in self._places and replica not in wide:
                new.setdefault(self._codecs.get(self._staged[replica][1].dtype), []).append(replica)
        for codec, members in new.items():
            self._open(members, {"compression": codec} if codec else {})
        for segment in dict.fromkeys(self._places[replica][0] for replica in mine if replica not in wide):
            if states := [loaded.pop(index) for loaded, index in self._find_loaded(segment)]:
                segment.feedback.load_state_dict(states[0])
            segment.complete(functools.partial(self._add_up, segment))
        for replica in mine:
            _staging.from_host(*self._staged.pop(replica))
            if replica in self._earlier:
                self._earlier[replica].after_exchange()

    def close(self) -> None:
        """Frees the exchanges and the thread.  Collective."""
        self._thread.shutdown()
        while self._segments:
            self._segments.pop().feedback.routes.close()

    def _send(self, gradients: Mapping[Replica, Tensor], wait: Callable[[], Any]) -> None:
        with _staging.on_stream(_staging.side_stream(next(iter(gradients.values())).device)):
            wait()
            for replica, gradient in gradients.items():
                replica.is_repeated |= replica in self._staged
                self._staged[replica] = gradient, _staging.to_host(gradient)
                if replica not in self._places:
                    continue
                segment, i = self._places[replica]
                if not segment.added and self.method.exact and self._comm.local_size == self._comm.size:
                    self._groups.peers.allreduce([torch.zeros(1, device="cpu")]).wait()  # a sum in shared memory waits to begin
                segment.add(i, self._staged[replica][1].view(-1), not replica.is_repeated and not self._find_loaded(segment),
                            self._earlier[replica].values if replica in self._earlier else None)

    def _open(self, members: list[Replica], options: Mapping[str, Any]) -> None:
        """Also closes the segments of freed models.  Garbage is collected at another time on each rank."""
        used = {segment for segment, _ in self._places.values()}
        counts = torch.tensor([*(segment in used for segment in self._segments), True], dtype=torch.int64, device="cpu")
        self._groups.peers.allreduce([counts]).wait()
        for segment in [segment for segment, count in zip(self._segments, counts) if not count]:
            self._segments.remove(segment)
            segment.feedback.routes.close()
        self._opened += 1
        segment = Segment({f"{i}.{replica.name}": self._staged[replica][1].shape for i, replica in enumerate(members)},
                          [replica.parameter for replica in members], self._comm,
                          numbered({**self.method.options, **options}, self._opened), self.method.signs, loss_scale=1.0)
        segment.withholds_overflow = not segment.method.exact
        segment.feedback.warn = lambda _: say("the checkpoint does not have the error feedback of every group for this exchange, "
                                              "so training continues without it")
        self._segments.append(segment)
        for i, replica in enumerate(members):
            self._places[replica] = segment, i
            segment.add(i, self._staged[replica][1].view(-1))

    def _add_up(self, segment: Segment, sums: Tensor) -> None:
        """Also compares the peers' gradients."""
        digest = zlib.crc32(repr((self._segments.index(segment), sorted(segment.added))).encode())
        message = torch.cat([sums, sums.new_tensor([digest])])
        self._groups.peers.allreduce([message]).wait()
        sums.copy_(message[:-1])
        if message[-1] != digest * self._comm.size:
            raise TallyError("the groups have computed different gradients, or in a different order", TallyError.MISMATCH)

    # ---- checkpoints: a segment's state is kept under the index of one of its parameters in the optimizer ----

    def _segment_of(self, parameters: Iterable[Tensor]) -> Segment | None:
        return next((self._places[replica][0] for replica in _replicas.find(parameters) if replica in self._places), None)

    def _find_loaded(self, segment: Segment) -> list[tuple[dict[int, Any], int]]:
        return [(loaded, index) for optimizer, loaded in list(self._loaded.items()) for index in loaded
                if self._segment_of(_parameters(optimizer)[index:index + 1]) is segment]

    def state_dict(self, optimizer: Optimizer, _: object) -> Mapping[str, Any]:
        """Returns this rank's error feedback for the parameters of an optimizer."""
        indices = {self._segment_of([parameter]): index for index, parameter in enumerate(_parameters(optimizer))}
        states = {index: state for segment, index in indices.items() if segment and (state := segment.state_dict())}
        if optimizer in self._loaded:
            states.update(self._loaded[optimizer])
        return {"position": self._groups.position, "segments": states} if states else {}

    def load_state_dict(self, optimizer: Optimizer, state: Mapping[str, Any]) -> None:
        """Keeps a result of :meth:`state_dict` for the next backward pass, since the model may not be wrapped yet."""
        self._loaded[optimizer] = dict(state["segments"]) if state.get("position") == self._groups.position else {}
