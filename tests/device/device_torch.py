"""device_torch.py CASE... — PyTorch's interfaces through the library's calls for GPU memory, on the stand-in driver.

It runs under --strategy allreduce with two groups, and the cases switch the runner's strategy themselves.  The CPU poses as
a GPU while ``Gpu.is_on`` is set.  STAND_IN is the folder of the stand-in's libraries.
"""

import contextlib
import copy
import ctypes
import gc
import os
import sys
import types
import unittest
from unittest import mock

import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard
from torch.nn.parallel import DistributedDataParallel as DDP

import tally.torch
from tally._comm import default
from tally.torch import _cuda, _earlier, _flat, _segment
from tally.torch._gradients import Gradients
from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels

dist.init_process_group("gloo")
RANK, SIZE, STEPS = dist.get_rank(), dist.get_world_size(), 6
RUNNER = next(o for o in gc.get_objects() if type(o) is TwoLevels)
# By its path, and only now: PyTorch has found no driver, and the library finds this one by its name.
DRIVER = ctypes.CDLL(os.path.join(os.environ["STAND_IN"], "libcuda.so.1"))
gc.freeze()


class Gpu:
    is_on, has_room = False, True
    stream = types.SimpleNamespace(cuda_stream=0, synchronize=lambda: None)


_cuda.is_gpu, _cuda.has_room, _cuda.current_stream = lambda _: Gpu.is_on, lambda *_: Gpu.has_room, lambda _: Gpu.stream
_segment._MIN_GPU_SEND = 2000  # values; some tensors of these models are smaller, and some larger

# Whether this rank uses the GPU in a step.
PLACES = {"GPU": lambda step: True, "mixed ranks": lambda step: RANK < SIZE // 2, "alternating": lambda step: step % 3 == RANK % 2}


def on_host(step):
    return False


def counts():
    """Returns the bytes that the driver has copied in both directions, and its launches."""
    values = (ctypes.c_uint64 * 3)()
    DRIVER.stand_in_cuda_counts(values)
    return values[0] + values[1], values[2]


# ---- models: each takes tokens ----

class Dense(nn.Module):
    def __init__(self, width=45):
        super().__init__()
        self.layers = nn.Sequential(nn.Linear(37, width), nn.Tanh(), nn.Linear(width, width), nn.Tanh(), nn.Linear(width, 7))

    def forward(self, tokens):
        return self.layers(torch.sin(tokens[:, None] * torch.arange(37.)).to(self.layers[0].weight.dtype))


class Convolutional(nn.Module):
    def __init__(self):
        super().__init__()
        self.layers = nn.Sequential(nn.Conv2d(3, 5, 3), nn.Tanh(), nn.Conv2d(5, 7, 2)).to(memory_format=torch.channels_last)

    def forward(self, tokens):
        return self.layers(torch.sin(tokens[:, None] * torch.arange(48.)).view(-1, 3, 4, 4)).flatten(1)


def narrow():
    return Dense().bfloat16()


def with_table():
    return nn.Sequential(nn.Embedding(300, 16), nn.Linear(16, 7))


# ---- interfaces: each returns the module to call, the optimizer, and what else has a state ----

VOTE = {"strategy": "vote", "bucket": 4}


def adam(model):
    return torch.optim.Adam(model.parameters(), 0.01)


def use(options):
    RUNNER._use(Strategy.of_flags(" ".join(f"--{name} {value}" for name, value in options.items())))


def runner_with_ddp(model, options):
    use(options)
    return DDP(model, bucket_cap_mb=0.004), adam(model)


def runner_with_fsdp(model, options):
    use(options)
    return fully_shard(model, mesh=init_device_mesh("cpu", (SIZE,))), adam(model)


def hook(model, options):
    use({"strategy": "allreduce"})
    net, own = DDP(model, bucket_cap_mb=0.004), tally.torch.Hook(**options)
    net.register_comm_hook(None, own)
    return net, adam(model), own


def optimizer_wrapper(model, options):
    return model, tally.torch.DistributedOptimizer(adam(model), model, **options)


def overlapping_wrapper(model, options):
    return optimizer_wrapper(model, {**options, "overlap": True})


def module_wrapper(model, options):
    return tally.torch.DistributedDataParallel(model, overlap=True, **options), adam(model)


RUNNERS = runner_with_ddp, runner_with_fsdp
OTHERS = hook, optimizer_wrapper, overlapping_wrapper, module_wrapper


latest = []


def create(interface, model=Dense, options=VOTE):
    """Closes the exchanges of the last model, since the stand-in has room for few."""
    for part in latest:
        if hasattr(part, "close"):
            part.close()
    torch.manual_seed(1)
    latest[:] = parts = interface(model(), options)
    return parts


def train(parts, place, steps=range(STEPS), passes=1):
    """Returns this rank's weights.  Several passes accumulate without no_sync()."""
    net, optimizer, *_ = parts
    for step in steps:
        Gpu.is_on = place(step)
        optimizer.zero_grad()
        for tokens in torch.randint(300, (passes, SIZE, 8), generator=torch.Generator().manual_seed(step))[:, RANK]:
            nn.functional.cross_entropy(net(tokens), tokens % 7).backward()
        optimizer.step()
    return torch.cat([(p.to_local() if hasattr(p, "to_local") else p).detach().flatten() for p in net.parameters()])


def expect_weights_of_the_host(interface, model=Dense, options=VOTE, places=("mixed ranks",), passes=1):
    expected = train(create(interface, model, options), on_host, passes=passes)
    assert expected.isfinite().all()
    for name in places:
        case, before = f"{interface.__name__}, {model.__name__}, {options}, {passes} passes, {name}", counts()
        with mock.patch.object(Gradients, "_stage", side_effect=AssertionError(f"a dense gradient was staged: {case}")):
            assert torch.equal(train(create(interface, model, options), PLACES[name], passes=passes), expected), case
        assert (counts() != before) == any(map(PLACES[name], range(STEPS))), case


def expect_all_models(interface):
    expect_weights_of_the_host(interface, places=PLACES)
    for model in narrow, with_table, *([] if interface is runner_with_fsdp else [Convolutional]):
        expect_weights_of_the_host(interface, model)
    if interface is not overlapping_wrapper:  # it refuses a further pass
        expect_weights_of_the_host(interface, passes=2)
        expect_weights_of_the_host(interface, narrow, passes=2)


# ---- cases ----

def test_the_runner_gives_the_weights_of_the_host():
    for interface in RUNNERS:
        expect_all_models(interface)


def test_each_rank_of_a_group_exchanges_its_part():
    expect_weights_of_the_host(runner_with_ddp, narrow, passes=2)
    expect_weights_of_the_host(runner_with_ddp, with_table)
    expect_weights_of_the_host(runner_with_fsdp)
    expect_weights_of_the_host(runner_with_ddp, options=ROUNDS[0])


def test_the_hook_and_the_wrappers_give_the_weights_of_the_host():
    for interface in OTHERS:
        expect_all_models(interface)


EIGHT_BITS = "qsgd:levels=127,norm=inf"


def test_the_other_exchanges_give_the_weights_of_the_host():
    compressors = ({"compression": spec} for spec in (EIGHT_BITS, "topk:k=0.1", "ternary"))
    for options in {"strategy": "allreduce"}, {"strategy": "powersgd"}, *compressors:
        for interface in runner_with_ddp, overlapping_wrapper:
            expect_weights_of_the_host(interface, options=options)
    expect_weights_of_the_host(runner_with_ddp, narrow, {"strategy": "allreduce"})
    expect_weights_of_the_host(runner_with_ddp, with_table, {"strategy": "powersgd"}, passes=2)


ROUNDS = {"strategy": "sparseloco", "mix.every": 3}, {"strategy": "diloco", "mix.every": 2, "compression": "bf16"}


def test_rounds_give_the_weights_of_the_host():
    for options in ROUNDS:
        for interface in runner_with_ddp, optimizer_wrapper:
            for model in Dense, narrow, Convolutional:
                expect_weights_of_the_host(interface, model, options)


def train_with_resume(interface, first, second):
    """A round is in flight at the checkpoint."""
    train(parts := create(interface, options=ROUNDS[0]), first, range(4))
    states = copy.deepcopy([part.state_dict() for part in parts])
    for part, state in zip(parts := create(interface, options=ROUNDS[0]), states):
        part.load_state_dict(state)
    return train(parts, second, range(4, 10))


def test_rounds_resume_on_the_other_device():
    for interface in runner_with_ddp, optimizer_wrapper:
        expected = train_with_resume(interface, on_host, on_host)
        for first, second in (PLACES["GPU"], on_host), (on_host, PLACES["GPU"]):
            assert torch.equal(train_with_resume(interface, first, second), expected), interface.__name__


def test_a_server_gives_the_weights_of_the_host():
    """Two ranks would push in an order that varies, so each has a server of its own."""
    alone = default().split(RANK)
    for options in {}, {"compression": EIGHT_BITS}, {"compression": "topk:k=0.1", "consistency": "async"}:
        for model in Dense, narrow, Convolutional:
            expect_weights_of_the_host(optimizer_wrapper, model, {"strategy": "async", "comm": alone, **options}, ["GPU"])
    create(optimizer_wrapper)
    alone.close()


def test_weights_that_do_not_fit_stay_on_the_host():
    before = counts()
    with mock.patch.object(Gpu, "has_room", False), unittest.TestCase().assertWarnsRegex(UserWarning, "stays on the host"):
        assert train(create(optimizer_wrapper, options=ROUNDS[0]), PLACES["GPU"]).isfinite().all()
    assert counts() == before


def test_a_step_with_weights_copies_only_its_messages():
    """SparseLoCo sends 0.019 bytes per weight, and receives as many.  PyTorch itself copies none of the weights."""
    cases = [(runner_with_ddp, ROUNDS[0], 2 * 0.019 / 3), (runner_with_ddp, ROUNDS[1], 4 / 2),
             (optimizer_wrapper, {"strategy": "async"}, 8), (optimizer_wrapper, {"strategy": "async", "compression": EIGHT_BITS}, 2)]
    for interface, options, messages in cases:
        parts = create(interface, lambda: Dense(512), options)
        train(parts, PLACES["GPU"], range(5))  # no round is then in flight, whose messages may arrive at any time
        before, _ = counts()
        with mock.patch.object(_flat._Trainer, "writable_weights", side_effect=AssertionError(options)):
            weights = train(parts, PLACES["GPU"], range(5, 11))
        copied = (counts()[0] - before) / 6 / len(weights)
        assert 0.9 * messages <= copied <= 1.2 * messages, f"{options} copies {copied} bytes per weight"
    create(optimizer_wrapper)


def test_a_gpu_rank_that_holds_back_small_gradients_joins_a_sum_in_shared_memory():
    with mock.patch.object(_segment, "_MIN_GPU_SEND", 1 << 30):
        for strategy in "allreduce", "vote":
            expect_weights_of_the_host(overlapping_wrapper, options={"strategy": strategy})


def test_a_run_resumes_on_the_other_device():
    for interface in *RUNNERS, hook, optimizer_wrapper:
        expected = train(create(interface, with_table), on_host)
        for first, second in (PLACES["GPU"], on_host), (on_host, PLACES["GPU"]):
            train(parts := create(interface, with_table), first, range(3))
            states = copy.deepcopy([part.state_dict() for part in parts])
            for part, state in zip(parts := create(interface, with_table), states):
                part.load_state_dict(state)
            assert torch.equal(train(parts, second, range(3, STEPS)), expected), interface.__name__


def test_a_step_copies_only_its_messages():
    """The ties of two voters add a bit to the reply."""
    for interface in *RUNNERS, *OTHERS:
        parts = create(interface, lambda: Dense(512), {"strategy": "vote"})
        train(parts, PLACES["GPU"], range(3))
        before, _ = counts()
        weights = train(parts, PLACES["GPU"], range(3, 5))
        copied = (counts()[0] - before) / 2 / len(weights)
        assert 0.25 <= copied <= 0.4 + 1 / 8, f"{interface.__name__} copies {copied} bytes per weight"


def test_the_memory_comes_from_pytorch_and_is_returned():
    parts = create(optimizer_wrapper, lambda: Dense(512), {"strategy": "vote"})
    weights = train(parts, PLACES["GPU"], range(2))
    blocks = parts[1]._reducer.segments[0].exchanges[0]._allocator._blocks
    held = sum(block.nbytes for block in blocks.values()) / len(weights)
    assert 4 <= held <= 4.5, f"the exchange holds {held} bytes per weight"
    parts[1].close()
    assert not blocks


def test_a_lack_of_gpu_memory_is_an_error():
    model, Gpu.is_on = Dense(), True
    optimizer = tally.torch.DistributedOptimizer(adam(model), model, comm=(comm := default().split(RANK)), strategy="vote")
    model(torch.arange(8)).sum().backward()
    exhausted = types.SimpleNamespace(empty=mock.Mock(side_effect=torch.OutOfMemoryError), uint8=torch.uint8)
    with mock.patch.object(_cuda, "torch", exhausted), unittest.TestCase().assertRaisesRegex(tally.TallyError, "memory"):
        optimizer.step()
    with contextlib.suppress(tally.TallyError):  # the exchange repeats its failure
        optimizer.close()
    comm.close()


def test_other_strides_and_types_are_staged():
    """Each gradient is this rank's number times a pattern, whose mean every type holds exactly."""
    pattern = torch.arange(6.).view(2, 3) % 3
    forms = [lambda g: g.t().contiguous().t(), lambda g: g.repeat(1, 2)[:, :3], lambda g: torch.complex(g, g).conj(),
             lambda g: g.to(torch.float8_e4m3fn), lambda g: g.half()]
    parameters = [torch.empty(2, 3, dtype=form(pattern).dtype) for form in forms]
    shapes = {str(i): (2, 3, 2) if parameter.is_complex() else (2, 3) for i, parameter in enumerate(parameters)}
    segment = _segment.Segment(shapes, parameters, default(), {})
    for Gpu.is_on in False, True:
        gradients = [form(pattern * (RANK + 1)) for form in forms]
        segment.set_gradients(gradients, [1 / SIZE] * len(forms))
        segment.complete(lambda sums: None)
        for gradient, form in zip(gradients, forms):
            assert gradient.tolist() == form(pattern * (SIZE + 1) / 2).tolist(), gradient


def test_a_segment_stages_only_its_part_of_a_bucket():
    """Two segments share a bucket, whose type the library lacks."""
    parameters, Gpu.is_on = [torch.empty(size) for size in (2, 3, 0, 1, 2)], True
    bucket = (torch.arange(8.) % 3 * (RANK + 1)).to(torch.float8_e4m3fn)
    segments = [_segment.Segment({str(i): parameters[i].shape for i in own}, [parameters[i] for i in own], default(), {})
                for own in ([0, 4], [3, 1])]
    for segment in segments:
        segment.add_bucket(parameters, bucket, False)
    for segment in segments:
        segment.complete(lambda sums: None)
    assert bucket.tolist() == (torch.arange(8.) % 3 * (SIZE + 1) / 2).tolist(), bucket


def test_the_digest_sees_each_change_of_earlier_values():
    def digest(tensors):
        return _earlier.Earlier(dict(enumerate(tensors))).digest

    for dtype in torch.float32, torch.bfloat16, torch.float64:
        tensors = [torch.linspace(1, 2, size, dtype=dtype) for size in (5, 7, _earlier._CHUNK + 3, 9)]
        digests = [digest(tensors)]
        assert digests == [digest(copy.deepcopy(tensors))]
        for tensor in tensors:
            tensor[-2:] *= -1  # a plain sum of the bits would miss these two
            digests.append(digest(tensors))
            tensor[[0, -1]] = tensor[[-1, 0]]
            digests.append(digest(tensors))
        assert len(set(digests)) == len(digests), (dtype, digests)


for name in sys.argv[1:]:
    globals()[name]()
    if RANK == 0:
        print(name, "passed", flush=True)
dist.destroy_process_group()
