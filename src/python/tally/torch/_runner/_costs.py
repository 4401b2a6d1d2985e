"""What each method costs on the device that has the program's tensors, for ``--strategy auto``.

A rank runs the method's real exchange or round alone, on a sample of its tensors' shapes with values of its own, and
scales the time to all its tensors.  The library adds what depends on the links and on the number of groups.
"""

from __future__ import annotations

import bisect
import contextlib
import functools
import itertools
import math
import time
from collections.abc import Callable, Sequence

import numpy as np
import torch
from torch import Tensor

from tally._comm import Comm
from tally._library import TallyError
from tally.torch import _cuda, _staging
from tally.torch._flat import FlatWeights, common_device
from tally.torch._method import REAL_DTYPE
from tally.torch._runner._merge_reports import say
from tally.torch._runner._strategy import Strategy
from tally.torch._segment import Segment

_HOST_VALUES, _GPU_VALUES = 1 << 20, 1 << 24  # of a sample; on a GPU, the launches would dominate a smaller one
_PARTS = 8  # of a sample
_WARM_UP, _REPEATS = 2, 2  # the first exchange opens the device, and the second is the first that sends early


def sample_shapes(shapes: Sequence[Sequence[int]], limit: int) -> list[tuple[int, ...]]:
    """Returns at most ``limit`` values: equal parts of the tensors that lie at equal distances among all values."""
    ends = list(itertools.accumulate(map(math.prod, shapes)))
    if ends[-1] <= limit:
        return [tuple(shape) for shape in shapes]
    size, sample = limit // _PARTS, []
    for part in range(_PARTS):
        rows, *others = shapes[bisect.bisect(ends, (2 * part + 1) * ends[-1] // (2 * _PARTS))] or (1,)
        columns = min(math.prod(others), size)
        rows = min(rows, size // columns)
        sample.append((rows, columns) if others else (rows,))
    return sample


class _Sample:
    """The seconds that work on tensors of these shapes takes."""

    def __init__(self, shapes: Sequence[Sequence[int]], device: torch.device, alone: Comm) -> None:
        self._shapes, self._device, self._alone = {str(i): shape for i, shape in enumerate(shapes)}, device, alone
        self._sizes = [math.prod(shape) for shape in shapes]
        self.count = sum(self._sizes)

    @functools.cached_property
    def _noise(self) -> Tensor:
        count = self.count
        values = torch.from_numpy(np.random.default_rng(0).standard_normal(min(count, _HOST_VALUES), np.float32))
        return values.to(self._device, REAL_DTYPE).repeat(math.ceil(count / len(values)))[:count]

    def _time(self, work: Callable[[], object], prepare: Callable[[], object] = lambda: None) -> float:
        times = []
        for _ in range(_WARM_UP + _REPEATS):
            prepare()
            _staging.synchronize(self._device)
            begin = time.perf_counter()
            work()
            _staging.synchronize(self._device)
            times.append(time.perf_counter() - begin)
        return min(times[_WARM_UP:])

    def time_copy(self, is_to_host: bool) -> float:
        """A copy within the device, or to the host."""
        noise = self._noise
        target = torch.empty_like(noise, device="cpu", pin_memory=noise.is_cuda) if is_to_host else torch.empty_like(noise)
        return self._time(lambda: target.copy_(noise))

    def time_method(self, strategy: Strategy) -> float:
        """One exchange or round."""
        return self._time_round(strategy) if strategy.every else self._time_exchange(strategy)

    def _time_exchange(self, strategy: Strategy) -> float:
        gradients = torch.empty_like(self._noise)
        parts = [part.view(shape) for part, shape in zip(gradients.split(self._sizes), self._shapes.values())]
        segment = Segment(self._shapes, parts, self._alone, strategy.options, strategy.signs)

        def exchange() -> None:
            segment.add_bucket(parts, gradients, True)
            segment.complete(lambda _: None)

        with contextlib.closing(segment):
            return self._time(exchange, lambda: gradients.copy_(self._noise))

    def _time_round(self, strategy: Strategy) -> float:
        weights = torch.zeros_like(self._noise)
        options = strategy.trainer_options()
        flat = FlatWeights(self._shapes, self._alone, options, self._device)

        def take_round() -> None:
            for _ in range(options["mix.every"]):  # with overlap, one step sends and the other merges
                flat.weights.copy_(weights)
                flat.step()
            weights.copy_(flat.weights)

        flat.open()
        try:
            return self._time(take_round, lambda: weights.add_(self._noise))
        finally:
            assert flat.trainer
            flat.trainer.free()


class Costs:
    """The seconds that work on some tensors takes on this rank.  It only reads their shapes and devices.  Local.

    A GPU's launches and waits do not grow with the tensors, so a second, smaller sample separates their time.

    Args:
        alone: A communicator of only this rank.
    """

    def __init__(self, tensors: Sequence[Tensor], alone: Comm) -> None:
        device = common_device(tensors) or torch.device("cpu")  # as a segment stages them
        shapes = [tensor.shape for tensor in tensors]
        self._is_gpu, self._count = _cuda.is_gpu(device), sum(tensor.numel() for tensor in tensors)
        self._sample = _Sample(sample_shapes(shapes, _GPU_VALUES if self._is_gpu else _HOST_VALUES), device, alone)
        needs_two = self._is_gpu and self._sample.count < self._count
        self._smaller = _Sample(sample_shapes(shapes, max(self._sample.count // _PARTS, _PARTS)), device, alone) if needs_two else None

    def _extrapolate(self, time_of: Callable[[_Sample], float]) -> float:
        seconds, count = time_of(self._sample), self._sample.count
        less, fewer = (time_of(self._smaller), self._smaller.count) if self._smaller else (0.0, 0)
        return seconds + max(seconds - less, 0.0) * (self._count - count) / max(count - fewer, 1)

    def of_gpu(self) -> tuple[float, float]:
        """Returns those of a copy within the GPU and of a copy to the host; zeros without a GPU, or without memory on it."""
        if self._is_gpu:
            with contextlib.suppress(torch.cuda.OutOfMemoryError):
                return self._extrapolate(lambda s: s.time_copy(False)), self._extrapolate(lambda s: s.time_copy(True))
        return 0.0, 0.0

    def of_method(self, flags: str) -> float:
        """Returns those of one exchange or round, which are infinite if the method cannot run here."""
        try:
            strategy = Strategy.of_flags(flags)
            return self._extrapolate(lambda sample: sample.time_method(strategy))
        except (TallyError, torch.cuda.OutOfMemoryError) as error:
            say(f"--strategy auto leaves out {flags}: {error}")
            return math.inf
