"""Combines the gradient of a group with those of the other groups in every step, by an exchange of the library.

During the backward pass a thread waits for each gradient and passes it on, on a stream of its own.  Parameters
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
from tally.torch._method import Method, numbered
from tally.torch._runner import _replicas
from tally.torch._runner._groups import Groups
from tally.torch._runner._merge_reports import say
from tally.torch._runner._replicas import Replica
from tally.torch._runner._strategy import Strategy
from tally.torch._segment import Segment

_NARROW_CODECS = {torch.bfloat16: "bf16", torch.float16: "fp16"}  # an all-reduce keeps the width of the gradient
Bucket = tuple[Replica, ...]  # their gradients follow each other in one tensor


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
        self._gradients: dict[Bucket, Tensor] = {}
        self._segments: list[Segment] = []
        self._opened = 0
        self._places: weakref.WeakKeyDictionary[Replica, Segment] = weakref.WeakKeyDictionary()
        self._loaded: weakref.WeakKeyDictionary[Optimizer, dict[int, Any]] = weakref.WeakKeyDictionary()
        _loss_scale.watch()

    def start(self, bucket: Bucket, gradients: Tensor, wait: Callable[[], Any]) -> None:
        """Adds the gradients of a bucket.  ``wait`` makes them ready for the current stream of its caller.  Does not block."""
        self._sending.append(self._thread.submit(self._send, bucket, gradients, wait))

    def finish(self, replicas: Iterable[Replica]) -> None:
        """Replaces those of their gradients that this rank exchanges by the combination over the groups."""
        while self._sending:
            self._sending.pop(0).result()
        chosen = set(replicas)
        buckets = sorted((bucket for bucket in self._gradients if bucket[0] in chosen), key=lambda bucket: bucket[0].key)
        new: dict[str | None, list[Replica]] = {}
        for bucket in buckets:
            gradients = self._gradients[bucket]
            if self.method.bypasses(gradients):
                self._average(bucket, gradients)
            elif members := [r for r in bucket if self._is_own(r) and r not in self._places and r.values.numel()]:
                new.setdefault(self._codecs.get(gradients.dtype), []).extend(members)
        for codec, members in new.items():
            segment = self._open(sorted(members, key=lambda replica: replica.key), {"compression": codec} if codec else {})
            for bucket in buckets:
                segment.add_bucket([replica.parameter for replica in bucket], self._gradients[bucket], False)
        for segment in self._segments_of(replica for bucket in buckets for replica in bucket):
            if states := [loaded.pop(index) for loaded, index in self._find_loaded(segment)]:
                segment.load_state_dict(states[0])
            segment.complete(functools.partial(self._add_up, segment))
        for bucket in buckets:
            del self._gradients[bucket]

    def close(self) -> None:
        """Frees the exchanges and the thread.  Collective."""
        self._thread.shutdown()
        while self._segments:
            self._segments.pop().close()

    def _segments_of(self, replicas: Iterable[Replica]) -> list[Segment]:
        return list(filter(None, dict.fromkeys(map(self._places.get, replicas))))

    def _is_own(self, replica: Replica) -> bool:
        return replica.owner in (None, self._groups.position)

    def _send(self, bucket: Bucket, gradients: Tensor, wait: Callable[[], Any]) -> None:
        """Runs in the thread.  When it returns, the gradients are ready for every stream."""
        stream = _staging.use_side_stream(gradients.device)
        wait()
        is_stale = bucket in self._gradients and not bucket[0].is_repeated
        bucket[0].is_repeated |= is_stale
        self._gradients[bucket] = gradients
        for segment in self._segments_of(bucket):
            if self.method.exact and self._comm.local_size == self._comm.size and not segment.has_gradient.any():
                self._groups.peers.allreduce([torch.zeros(1, device="cpu")]).wait()  # a sum in shared memory waits to begin
            segment.is_stale |= is_stale
            segment.add_bucket([replica.parameter for replica in bucket], gradients,
                               not bucket[0].is_repeated and not self._find_loaded(segment))
        if stream is not None:
            stream.synchronize()

    def _average(self, bucket: Bucket, gradients: Tensor) -> None:
        """Takes the exact mean of gradients that an exchange would round."""
        parts = [gradients]
        if not all(map(self._is_own, bucket)):
            everything = gradients.view(-1).split([replica.values.numel() for replica in bucket])
            parts = [part for replica, part in zip(bucket, everything) if self._is_own(replica)]
        for part in parts:
            self._groups.peers.allreduce([part.div_(self._groups.count)]).wait()

    def _open(self, members: list[Replica], options: Mapping[str, Any]) -> Segment:
        """Also closes the segments of freed models.  Garbage is collected at another time on each rank."""
        used = set(self._places.values())
        counts = torch.tensor([*(segment in used for segment in self._segments), True], dtype=torch.int64, device="cpu")
        self._groups.peers.allreduce([counts]).wait()
        for segment in [segment for segment, count in zip(self._segments, counts) if not count]:
            self._segments.remove(segment)
            segment.close()
        self._opened += 1
        segment = Segment({f"{i}.{replica.name}": replica.values.shape for i, replica in enumerate(members)},
                          [replica.parameter for replica in members], self._comm,
                          numbered({**self.method.options, **options}, self._opened), self.method.signs)
        segment.spreads_overflow = not segment.method.exact
        segment.warn = lambda _: say("the checkpoint does not have the error feedback of every group for this exchange, "
                                     "so training continues without it")
        self._segments.append(segment)
        for i, replica in enumerate(members):
            self._places[replica] = segment
            weakref.finalize(replica, segment.parameters.pop, i).atexit = False
        return segment

    def _add_up(self, segment: Segment, sums: Tensor) -> None:
        """Also compares the peers' gradients."""
        digest = zlib.crc32(segment.has_gradient.data, self._segments.index(segment))
        message = torch.cat([sums, sums.new_tensor([digest])])
        self._groups.peers.allreduce([message]).wait()
        sums.copy_(message[:-1])
        if message[-1] != digest * self._comm.size:
            raise TallyError("the groups have computed different gradients, or in a different order", TallyError.MISMATCH)

    # ---- checkpoints: a segment's state is kept under the index of one of its parameters in the optimizer ----

    def _segment_of(self, parameters: Iterable[Tensor]) -> Segment | None:
        return next(iter(self._segments_of(_replicas.find(parameters))), None)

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
