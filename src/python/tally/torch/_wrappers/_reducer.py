"""Finds the gradients that DistributedOptimizer and DistributedDataParallel pass to their segments.

Nothing is assumed about a step until it happens: each reduction first compares which parameters
have a gradient on which rank, and then reduces those in the memory that ``.grad`` has at that time.
"""

from __future__ import annotations

import contextlib
import weakref
from collections.abc import Collection, Iterable, Mapping
from typing import Any

import numpy as np
import torch

from tally._comm import Comm, default, is_open
from tally._library import TallyError
from tally.torch._consensus import compare
from tally.torch._method import Method, unrecorded
from tally.torch._segment import Segment
from tally.torch._staging import bits_of, gradient_of, in_memory_order, memory_order, read_scalars, real_shape
from tally.torch._wrappers._tracker import Listener, Tracker

Named = Iterable[tuple[str, torch.Tensor]]


class Ranks:
    """A communicator that survives ``deepcopy``, and becomes the default one when unpickled."""

    def __init__(self, comm: Comm | None = None) -> None:
        self._comm = comm

    def get(self) -> Comm:
        """Returns the communicator."""
        self._comm = self._comm or default()
        return self._comm

    def is_connected(self) -> bool:
        """Returns whether :meth:`get` is local, and does not have to connect the ranks first."""
        return self._comm is not None or is_open()

    def is_closed(self) -> bool:
        """Returns whether the communicator was closed."""
        return self._comm is not None and self._comm.handle is None

    def __deepcopy__(self, _: Any) -> Ranks:
        return self

    def __reduce__(self) -> tuple[Any, ...]:
        return (Ranks, ())


class Reducer:
    """Replaces gradients by their reduction over all ranks.

    Parameters that get their first gradient later than the others are put in a further segment, so
    the existing ones keep their error feedback.  A copy opens its exchanges at its first reduction,
    and writes no run folder.

    Args:
        ranks: The ranks that take part.
        options: The keyword arguments of :class:`tally.Exchange`, and ``scale_signs``.
        owner: The name of the calling operation, for error messages.
    """

    def __init__(self, ranks: Ranks, options: Mapping[str, Any], owner: str) -> None:
        self.ranks, self.method, self.owner = ranks, Method(options).of_gradients(), owner
        self.names: dict[Tracker, str] = {}
        self.segments: list[Segment] = []
        self.overlap = self._verifies = False
        self.sent: dict[Tracker, tuple[int, torch.Tensor | None]] = {}  # early: after so many passes, with these bits
        self._members: list[dict[Tracker, int]] = []  # of each segment
        self._structure = b""
        self._pending_state: dict[str, Any] | None = None
        self._closed = False

    def __reduce__(self) -> tuple[Any, ...]:
        state = self._pending_state if self.closed else self.state_dict()
        options = {**unrecorded(self.method.options), "scale_signs": self.method.scale_signs}
        return (Reducer, (self.ranks, options, self.owner), {"_pending_state": state})

    @property
    def comm(self) -> Comm:
        """The communicator."""
        return self.ranks.get()

    @property
    def closed(self) -> bool:
        """Whether the reducer or its communicator was closed."""
        return self._closed or self.ranks.is_closed()

    def track(self, named: Named, listener: Listener | None = None) -> None:
        """Sets the parameters, frozen ones included.  Local."""
        names = {Tracker.of(parameter, self.comm): name for name, parameter in named if parameter.numel()}
        if list(names) != list(self.names):
            self._structure = repr([(tuple(t.parameter.shape), memory_order(t.parameter))
                                    for t in names]).encode()
        self.names = names
        for tracker in names:
            if listener is not None:
                tracker.listener = weakref.ref(listener)
            tracker.attach()

    def open(self, overlap: bool = False, verify: bool = False) -> None:
        """Opens the exchange for the parameters that require gradients now.  Collective.

        With ``overlap``, :meth:`send` is used.  Unless ``verify`` keeps a copy of what it has sent, only a further
        backward pass counts as a change.
        """
        trainable = [tracker.parameter.requires_grad for tracker in self.names]
        used = self._gather(trainable, compare(self.comm, self.owner, self._describe(trainable)).same)
        self._cover([tracker for tracker, ranks in zip(self.names, used) if ranks])
        self.overlap, self._verifies = overlap, verify

    def close(self) -> None:
        """Closes the exchanges and removes the hooks.  Collective."""
        self._closed, self.overlap, self.names, self._members, self.sent = True, False, {}, [], {}
        for segment in reversed(self.segments):
            segment.close()

    # ---- which gradients exist ----

    def _describe(self, flags: list[bool]) -> bytes:
        return self._structure + bytes(flags)

    def _gather(self, flags: list[bool], same: bool) -> list[tuple[int, ...]]:
        """Returns, for each flag, the ranks that set it."""
        comm = self.comm
        if same:
            everyone = tuple(range(comm.size))
            return [everyone if flag else () for flag in flags]
        if not compare(comm, self.owner, self._structure).same:
            raise TallyError(f"{self.owner} has different parameters on different ranks: their "
                             "number, order, shapes and memory formats must be the same")
        table = np.zeros((len(flags), comm.size), np.int32)
        table[:, comm.rank] = flags
        return [tuple(np.flatnonzero(row).tolist()) for row in comm.all_reduce(table)]

    def _segment(self, trackers: list[Tracker], comm: Comm, options: Mapping[str, Any]) -> Segment:
        scale_signs = self.segments[0].method.scales_signs if self.segments else self.method.scale_signs
        return Segment({f"{i}.{self.names[t]}"[:63]: real_shape(t.parameter) for i, t in enumerate(trackers)},
                       [tracker.parameter for tracker in trackers], comm, options, scale_signs)

    def _cover(self, trackers: list[Tracker]) -> None:
        """Opens a segment for those parameters that are in none."""
        new = [tracker for tracker in trackers
               if not any(tracker in members for members in self._members) and not self.method.bypasses(tracker.parameter)]
        if new or not self.segments:
            options = unrecorded(self.method.options) if self.segments else self.method.options
            self.segments.append(self._segment(new, self.comm, options))
            self.method = self.segments[0].method  # which a loaded state may change
            self._members.append({tracker: i for i, tracker in enumerate(new)})
        if self._pending_state:
            state, self._pending_state = self._pending_state, None
            self.load_state_dict(state)

    def _weight(self, tracker: Tracker) -> float:
        share = tracker.share
        return 1 / self.comm.size if share and self.method.by_rank else share

    @staticmethod
    def _contributes(tracker: Tracker) -> bool:
        grad = tracker.parameter.grad
        if grad is None or not tracker.share:
            return False
        return bool(tracker.passes or grad.count_nonzero())  # zero_grad(set_to_none=False) leaves zeros

    def _find_error(self) -> str | None:
        for tracker, name in self.names.items():
            grad = tracker.parameter.grad
            if grad is not None and grad.layout != torch.strided:
                return f"{name} has a sparse gradient: create its layer with sparse=False"
            if tracker.modified_in_place():
                return (f"the gradient of {name} was modified between backward() and step(), before "
                        "it was reduced over the ranks: call optimizer.synchronize() before "
                        "clipping or scaling gradients")
        return None

    # ---- sending during the backward pass ----

    @staticmethod
    def _dense_gradient(tracker: Tracker) -> torch.Tensor | None:
        grad = tracker.parameter.grad
        return grad if grad is not None and grad.layout == torch.strided else None

    def _bits(self, tracker: Tracker) -> torch.Tensor | None:
        """Bits are compared, because NaN is not equal to itself.  They stay on the gradient's device."""
        grad = self._dense_gradient(tracker)
        return None if grad is None else bits_of(in_memory_order(grad, tracker.parameter))

    def send(self, tracker: Tracker) -> None:
        """May start to send a gradient of the first segment.  The result is discarded if the gradient changes."""
        if not self.overlap or tracker not in self._members[0] or tracker in self.sent:
            return
        if (grad := self._dense_gradient(tracker)) is not None:
            bits = self._bits(tracker) if self._verifies else None
            self.sent[tracker] = tracker.passes, None if bits is None else bits.clone()
            self.segments[0].send_early(self._members[0][tracker], grad, self._weight(tracker))

    def _has_sent_changed(self) -> bool:
        differences = []  # on accelerators, which are waited for only once
        for tracker, (passes, sent) in self.sent.items():
            if passes != tracker.passes:
                return True
            if sent is None:
                continue
            bits = self._bits(tracker)
            if bits is None or (bits.shape, bits.device) != (sent.shape, sent.device):
                return True
            if not bits.is_cpu:
                differences.append((bits != sent).any())
            elif not torch.equal(bits, sent):
                return True
        return any(read_scalars(differences))

    # ---- the reduction ----

    def _find_used(self, flags: list[bool], same: bool) -> dict[Tracker, tuple[int, ...]]:
        """Returns the ranks that contribute to each gradient.  An unused gradient stays only if
        every rank has its zeros, or else the optimizer would skip it on some ranks alone.

        Args:
            flags: For each parameter whether this rank contributes; then for each whether it has a
                gradient that no backward pass has touched.
        """
        table = self._gather(flags, same)
        for tracker, ranks, untouched in zip(self.names, table, table[len(self.names):]):
            if not ranks and len(untouched) < self.comm.size:
                tracker.parameter.grad = None
        return dict(zip(self.names, table))

    def _prepare(self, used: Mapping[Tracker, tuple[int, ...]]) -> None:
        """Gives each used parameter a gradient with memory of its own, zero if it must not count."""
        rank, addresses = self.comm.rank, set()
        for tracker, ranks in used.items():
            parameter, grad = tracker.parameter, tracker.parameter.grad
            if not ranks:
                continue
            if grad is None or rank not in ranks:
                parameter.grad = torch.zeros_like(parameter if grad is None else grad)
            elif grad.data_ptr() in addresses or 0 in grad.stride():
                parameter.grad = grad.detach().clone()
            else:
                addresses.add(grad.data_ptr())

    def _reduce_in_float64(self, weights: Mapping[Tracker, float]) -> None:
        vectors = [gradient_of(tracker.parameter, torch.float64) for tracker in weights]
        flat = torch.cat([vector.values * weight for vector, weight in zip(vectors, weights.values())])
        self.comm.all_reduce(flat.numpy())
        for vector, part in zip(vectors, flat.split([len(vector.values) for vector in vectors])):
            vector.store(part)

    def _open_among(self, trackers: list[Tracker], comm: Comm) -> Segment:
        seed = int(self.method.options.get("seed", 0)) + self.segments[0].exchanges[0].steps
        options = {**unrecorded(self.method.options), "seed": seed, **({"exchange.feedback": 0} if self.method.is_vote else {})}
        try:
            return self._segment(trackers, comm, options)
        except TallyError as error:
            if error.status != TallyError.OPTION:
                raise
        # The options need more ranks, as Krum and a list of weights do.
        fallback = {"exchange": "vote:feedback=0"} if self.method.signs else {"aggregate": "median"}
        return self._segment(trackers, comm, {**fallback, "seed": seed})

    def _complete(self, segment: Segment, trackers: Collection[Tracker], weights: Mapping[Tracker, float], comm: Comm,
                  has_overflowed: bool = False) -> None:
        """Reduces the gradients that have a weight."""
        segment.set_gradients([tracker.parameter.grad if tracker in weights else None for tracker in trackers],
                              [weights.get(tracker, 0.0) for tracker in trackers])
        needs_sums = self.overlap or not self.method.exact
        segment.complete(lambda sums: needs_sums and comm.all_reduce(sums.numpy()), has_overflowed)

    def _reduce_among(self, ranks: tuple[int, ...], trackers: list[Tracker]) -> None:
        """Gives all ranks the result of ``ranks`` alone: a vote or a median would count the zeros of the others."""
        with contextlib.closing(self.comm.split(int(self.comm.rank in ranks))) as group:
            if self.comm.rank in ranks:
                segment = self._open_among(trackers, group)
                segment.avoid_gpu()
                self._complete(segment, trackers, dict.fromkeys(trackers, 1 / len(ranks)), group)
        for vector in (gradient_of(tracker.parameter) for tracker in trackers):
            self.comm.broadcast(vector.values.numpy(), ranks[0])
            vector.store()

    def _exchange(self, used: Mapping[Tracker, tuple[int, ...]]) -> None:
        comm, segments = self.comm, [(segment, list(members)) for segment, members in zip(self.segments, self._members)]
        tables = {members[i] for segment, members in segments for i in segment.tables}
        weights: dict[Tracker, float] = {}
        wide: dict[Tracker, float] = {}
        partial: dict[tuple[int, ...], list[Tracker]] = {}
        for tracker, ranks in used.items():
            if self.method.by_rank and not self.method.scales_signs and 0 < len(ranks) < comm.size and tracker not in tables:
                partial.setdefault(ranks, []).append(tracker)
            elif ranks:
                (wide if self.method.bypasses(tracker.parameter) else weights)[tracker] = self._weight(tracker)
        for segment, members in segments:
            self._complete(segment, members, weights, comm)
        if wide:
            self._reduce_in_float64(wide)
        for ranks, trackers in partial.items():
            self._reduce_among(ranks, trackers)

    def reduce(self, keep_local: bool = False) -> None:
        """Reduces every gradient that exists on any rank.  Collective.
        With ``keep_local``, further backward passes may follow without ``zero_grad()``."""
        if self.closed:
            raise TallyError(f"{self.owner} was called after close() or destroy_process_group()")
        error = self._find_error()
        if self.sent:
            self.segments[0].is_stale |= bool(error) or self._has_sent_changed()
        self.sent, mine = {}, [] if error else [self._contributes(tracker) for tracker in self.names]
        mine += [tracker.parameter.grad is not None and not tracker.passes for tracker in self.names]
        used = self._find_used(mine, compare(self.comm, self.owner, self._describe(mine), error).same)
        self._cover([tracker for tracker, ranks in used.items() if ranks])
        self._prepare(used)
        repeats = self.method.by_rank and not self.method.scales_signs
        if keep_local and repeats:  # an unscaled vote or a median is repeated with the sum of this rank's passes
            for tracker in used:
                tracker.keep_local()
        self._exchange(used)
        for segment in self.segments:
            segment.holds_results = keep_local and not repeats
        for tracker in used:
            tracker.reset()

    def discard(self) -> None:
        """Ends a step that has overflowed.  Collective."""
        if self.overlap:
            self._complete(self.segments[0], self._members[0], {}, self.comm, has_overflowed=True)
            self.sent, self.segments[0].holds_results = {}, False

    # ---- checkpoints ----

    def state_dict(self) -> dict[str, Any] | None:
        """Returns this rank's error feedback and step count; ``None`` if there are none.  Local."""
        if self.closed or not self.segments:
            return self._pending_state
        first, *more = (segment.state_dict() for segment in self.segments)
        return {**first, "later": more} if first else None

    def load_state_dict(self, state: dict[str, Any] | None, rate: float = 0.0) -> None:
        """Restores :meth:`state_dict` in the next reduction; ``None`` clears the state.  Local.
        ``rate`` is the unit of the residuals, if the state does not have one."""
        if not self.segments:
            self._pending_state = state
            return
        saved = [state, *state.get("later", [])] if state else []
        for segment, part in zip(self.segments, saved + [{}] * len(self.segments)):
            part = {"state": part} if isinstance(part, torch.Tensor) else part
            segment.load_state_dict({"rate": 0.0 if self.method.is_vote else rate, **part} if part else {})
        if len(saved) > len(self.segments) and not self.method.exact:
            self.segments[0].warn("a part of it belongs to parameters that were added or unfrozen later")
