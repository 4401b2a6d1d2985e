"""Compressors, exchanges and optimizers on one rank, through C and NumPy.  The C functions are called by ctypes."""

import ctypes
import itertools
import os
from collections.abc import Iterator
from typing import Any

import numpy as np

import tally
from tally._dist_optimizer import FlatOptimizer
from width_rows import inputs, timing
from width_rows.timing import SIZES, Pair, Row, Timer, timer

CODECS = "bf16 fp16 grid sign two_mean two_bit ternary qsgd natural topk chunk_topk threshold randk randblock".split()
SPARSIFIERS = ("topk", "chunk_topk", "threshold")
EXCHANGES: dict[str, dict[str, Any]] = {
    "allreduce": {}, "vote": {"strategy": "vote"}, "powersgd": {"strategy": "powersgd"},
    "topk": {"compression": "topk:k=0.01"}, "two_mean": {"compression": "two_mean"}}
STRATEGIES = ("allreduce", "vote", "diloco", "async")
FUSED = {"fused": True}
# The class in torch.optim, and its arguments.
OPTIMIZERS: dict[str, tuple[str, dict[str, Any]]] = {
    "sgd": ("SGD", FUSED), "momentum": ("SGD", {"momentum": 0.9, **FUSED}),
    "nesterov": ("SGD", {"momentum": 0.9, "nesterov": True, **FUSED}), "adagrad": ("Adagrad", FUSED),
    "adadelta": ("Adadelta", {}), "rmsprop": ("RMSprop", {}), "adam": ("Adam", FUSED),
    "amsgrad": ("Adam", {"amsgrad": True, **FUSED}), "adamax": ("Adamax", {}), "nadam": ("NAdam", {}),
    "radam": ("RAdam", {}), "rprop": ("Rprop", {}), "muon": ("Muon", {}),
    # PyTorch lacks all but the first of these, which do about as much work.
    **dict.fromkeys("adamw adabound amsbound signsgd signum local_momentum onebit_adam lion swats lars lamb madam "
                    "int_madam lns_madam moments".split(), ("AdamW", FUSED))}


class Piece(ctypes.Structure):
    _fields_ = [("step", ctypes.c_uint64), ("first", ctypes.c_size_t), ("count", ctypes.c_size_t)]


def flat(size: str, seed: int = 0) -> np.ndarray:
    return np.concatenate([tensor.ravel() for tensor in inputs.tensors(size, seed).values()])


def two_copies(size: str) -> Timer:
    """The target is half a page off the source: at a small offset within the page, some CPUs copy ten times slower."""
    length = len(flat(size))
    source, _, target = np.split(np.ones(2 * length + 512, np.float32), [length, length + 512])
    once = timer(lambda: np.copyto(target, source), 2)
    return lambda: 2 * once()


def codec(name: str, size: str, zero_rows: bool) -> Pair:
    library, values, decoded = ctypes.CDLL(os.environ["TALLY_LIBRARY"]), flat(size), flat(size)
    if zero_rows:  # as in the gradient of an embedding
        values.reshape(-1, 64)[np.arange(len(values) // 64) % 100 > 0] = 0
    state, message = (ctypes.c_uint64 * 512)(), (ctypes.c_uint64 * (2 * len(values)))()  # more than either needs
    length, steps = ctypes.c_size_t(), itertools.count()
    source, target = (ctypes.c_void_p(array.ctypes.data) for array in (values, decoded))
    count = ctypes.c_size_t(len(values))
    if library.tally_codec_open(state, name.encode(), count, ctypes.c_uint64(1), ctypes.c_uint64(0)):
        raise RuntimeError(f"cannot open {name}")
    timing.cleanup.callback(lambda _arrays: library.tally_codec_close(state), (values, decoded))

    def round_trip() -> None:
        piece = Piece(next(steps), 0, len(values))
        if (library.tally_codec_encode(state, piece, source, message, ctypes.byref(length))
                or library.tally_codec_decode(state, piece, message, length, target)):
            raise RuntimeError(f"{name} has failed")

    return timer(round_trip, 2), two_copies(size)


def exchange(interface: str, name: str, size: str) -> Pair:
    tensors, gradient = inputs.tensors(size), flat(size)
    opened = tally.Exchange(tensors, **EXCHANGES[name])
    timing.cleanup.callback(opened.close)

    def step() -> None:
        np.copyto(opened.begin(), gradient)
        for i in reversed(range(len(tensors))):
            opened.ready(i)
        opened.finish()

    return timer(step if interface == "c" else lambda: opened.mean(tensors), 2), two_copies(size)


def torch_step(name: str, size: str) -> Timer:
    import torch

    kind, arguments = OPTIMIZERS[name]
    if not hasattr(torch.optim, kind):
        raise timing.Unavailable(f"this PyTorch has no {kind}")
    weights = [torch.from_numpy(tensor) for tensor in inputs.tensors(size, 1).values()]
    for weight, gradient in zip(weights, inputs.tensors(size).values()):
        weight.grad = torch.from_numpy(gradient)
    return timer(getattr(torch.optim, kind)(weights, lr=1e-3, **arguments).step, 2)


def optimizer(name: str, size: str) -> Pair:
    peer, gradient = torch_step(name, size), flat(size)
    shapes = {key: tensor.shape for key, tensor in inputs.tensors(size).items()}
    opened = FlatOptimizer(shapes, flat(size, 1), tally.default(), {"optimizer": name})
    timing.cleanup.callback(opened.close)
    return timer(lambda: opened.step(1e-3, gradient), 2), peer


def dist_optimizer(strategy: str, size: str) -> Pair:
    peer, gradients = torch_step("adamw", size), inputs.tensors(size)
    opened = tally.DistOptimizer(inputs.tensors(size, 1), strategy=strategy)
    timing.cleanup.callback(opened.finish)
    return timer(lambda: opened.step(gradients, 1e-3), 2), peer


def rows() -> Iterator[Row]:
    for size in SIZES:
        for name in CODECS:
            yield Row(f"c/compressor/{name}/{size}", "2 copies", codec, name, size, False)
        for name in SPARSIFIERS:
            yield Row(f"c/compressor/{name}-zero-rows/{size}", "2 copies", codec, name, size, True)
        for name, (kind, arguments) in OPTIMIZERS.items():
            if (name, size) != ("muon", "large"):  # a step takes seconds
                yield Row(f"c/optimizer/{name}/{size}", "fused " * ("fused" in arguments) + kind, optimizer, name, size)
        for name in EXCHANGES:
            yield Row(f"c/sync/{name}/{size}", "2 copies", exchange, "c", name, size)
    for size in inputs.SHAPES:
        for name in EXCHANGES:
            yield Row(f"numpy/exchange/{name}/{size}", "2 copies", exchange, "numpy", name, size)
        for name in STRATEGIES:
            yield Row(f"numpy/optimizer/{name}/{size}", "fused AdamW", dist_optimizer, name, size)
