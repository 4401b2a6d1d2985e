"""conformance.py equal|large: the library's results for GPU tensors.

equal   Two ranks take the same steps with host and with GPU tensors.  Results, the memory between the tensors and
        saved states must have equal bits, and so must the weights of rounds and of a server.
        Without a GPU, host tensors at other addresses replace the GPU's.
large   One rank exchanges a tensor of more than 2^31 values, whose signs must come back.
"""
import functools
import itertools
import math
import sys

import torch

import tally
from calls import TYPES, Sync
from models import CUDA, DEVICE, report
from tally.torch._flat import FlatWeights

SHAPES = [(1,), (63,), (65,), (7, 9), (257, 24), (4099,), (3, 5, 7, 11), (300_007,), (64, 64), (31,)]
STEPS = "normal", "normal", "zeros", "subnormal", "normal", "spike", "nan", "normal", "inf", "unused", "normal"
EIGHT_BITS = "qsgd:levels=127,norm=inf"
WITHOUT_FEEDBACK = "fp32", "bf16", EIGHT_BITS  # these leave an overflow to the caller
METHODS = "vote", "sign:block=64", "sign:block=24", "powersgd", "topk:k=0.01", "chunk_topk", *WITHOUT_FEEDBACK
TRAINERS = ["strategy=sparseloco", "strategy=diloco mix.every=2", "strategy=diloco mix.every=2 compression=bf16",
            "strategy=async", f"strategy=async compression={EIGHT_BITS}", "strategy=async compression=topk:k=0.01"]
LARGE = 2**31 + 4099


def views(flat):
    """The tensors of SHAPES, at odd and even offsets, with gaps between them."""
    tensors, offset = [], 1
    for i, shape in enumerate(SHAPES):
        tensors.append(flat[offset:offset + math.prod(shape)].view(shape))
        offset += math.prod(shape) + i % 4
    return tensors


def gradient(kind, length, dtype, generator):
    values = torch.randn(length, generator=generator) * torch.randn(length, generator=generator).exp()
    tensors = views(values)
    if kind == "zeros":
        values[torch.rand(length, generator=generator) < 0.5] *= 0  # of both signs
        tensors[4][10:] = 0
    elif kind == "subnormal":
        values[:length // 2] *= torch.finfo(dtype).tiny / 16
    elif kind == "spike":
        tensors[5] *= 100
    elif kind == "unused":
        tensors[5].zero_()
    elif kind in ("nan", "inf") and tally.rank() == 1:
        tensors[7][-1] = float(kind)
    return values.to(dtype)


def differences(method, dtype, device):
    """Yields what differs from the host's on this rank."""
    length, generator = sum(math.prod(shape) + 4 for shape in SHAPES), torch.Generator().manual_seed(tally.rank())
    wanted, got = torch.empty(length, dtype=dtype), torch.empty(length + 3, dtype=dtype, device=device)[3:]
    host, other = Sync(method, views(wanted)), Sync(method, views(got))
    bits = torch.int32 if dtype == torch.float32 else torch.int16
    for step, kind in enumerate(STEPS):
        if kind in ("nan", "inf") and method in WITHOUT_FEEDBACK:
            continue
        values = gradient(kind, length, dtype, generator)
        wanted.copy_(values)
        host.reduce()
        got.copy_(values)
        other.reduce()
        if count := int((got.cpu().view(bits) != wanted.view(bits)).sum()):
            yield f"step {step} ({kind}): {count} values differ"
        if kind == "normal" and (torch.equal(wanted, values) or not wanted.isfinite().all()):
            yield f"step {step}: the host's result is its input, or not finite"
        if step % 5 == 0 and host.exchange.state() != other.exchange.state():
            yield f"step {step} ({kind}): the saved states differ"
    other.exchange.close()
    host.exchange.close()


def trained(trainer, comm, device):
    """Returns the weights after some steps, and whether these took them on a GPU."""
    options = {"optimizer": "sgd", **dict(pair.split("=", 1) for pair in trainer.split())}
    flat = FlatWeights({str(i): shape for i, shape in enumerate(SHAPES)}, comm, options, torch.device(device))
    generator = torch.Generator().manual_seed(tally.rank())
    flat.open()
    for _ in STEPS:
        flat.step(0.25, flat.gradient.copy_(torch.randn(len(flat.weights), generator=generator)))
    weights, is_cuda = flat.weights.to("cpu", copy=True), flat.weights.is_cuda
    flat.finish(keeps_state=False)
    return torch.cat([weights, flat.weights]), is_cuda


def trainer_differences(trainer, device, alone):
    """Two ranks would push in an order that varies, so each has a server of its own."""
    comm = alone if "async" in trainer else tally._comm.default()
    (wanted, _), (got, is_cuda) = trained(trainer, comm, "cpu"), trained(trainer, comm, device)
    if is_cuda != (torch.device(device).type == "cuda"):
        yield "the weights have stayed on the host"
    if count := int((got.view(torch.int32) != wanted.view(torch.int32)).sum()):
        yield f"{count} weights differ"


def check(name, is_mixed, find):
    found = list(find("cpu" if is_mixed and tally.rank() else DEVICE))
    found += tally._comm.default().broadcast_object(found, 1)
    if tally.rank() == 0:
        where = "one GPU rank and one host rank" if is_mixed else "GPU" if CUDA else "host, at another address"
        report(check=f"{name}, {where}", ok=not found, said=found[0] if found else "equal bits")


def equal():
    alone = tally._comm.default().split(tally.rank())
    for is_mixed in (False, True) if CUDA else (False,):
        for method, dtype in itertools.product(METHODS, [torch.float32] if is_mixed else TYPES):
            check(f"{method}, {str(dtype).removeprefix('torch.')}", is_mixed, functools.partial(differences, method, dtype))
        for trainer in TRAINERS:
            check(trainer, is_mixed, functools.partial(trainer_differences, trainer, alone=alone))
    alone.close()


def large(count=LARGE):
    for method in "vote", "sign:block=64":
        check = f"{method}, {count:,} values"
        if CUDA and torch.cuda.mem_get_info()[0] < 16 * count:
            report(check=check, ok=None, said=f"needs {16 * count / 2**30:.0f} GiB of free GPU memory")
            continue
        values = torch.empty(count, dtype=torch.bfloat16, device=DEVICE).uniform_(-1, 1)
        is_negative = values < 0
        values.fill_(2).masked_fill_(is_negative, -2)
        values[::2] *= 3  # so the mean magnitude of a block is 4, except in the last one
        sync = Sync(method, [values])
        sync.reduce()
        sync.exchange.close()
        size, whole = 1 if method == "vote" else 4, count // 64 * 64
        wrong = sum(int((part.signbit() != signs).sum())
                    for part, signs in zip(values.split(2**27), is_negative.split(2**27)))
        wrong += sum(int((part.abs() != size).sum()) for part in values[:whole].split(2**27))
        report(check=check, ok=not wrong, said=f"{wrong} wrong signs or magnitudes")
        del values, is_negative
        torch.cuda.empty_cache()


if __name__ == "__main__":
    with torch.cuda.stream(torch.cuda.Stream() if CUDA else None):
        equal() if sys.argv[1] == "equal" else large()
