"""Gradients that accumulate without no_sync(), on 2 or 4 ranks of the runner with a strategy and two groups.

Each backward pass must add what it would return on its own.  An exchange must not see its earlier results again.
"""

import gc
import io
import warnings
import weakref

import torch
import torch.distributed as dist
from torch import nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard
from torch.nn.parallel import DistributedDataParallel as DDP

from tally.torch import Hook
from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels

dist.init_process_group("gloo")
RANK, SIZE = dist.get_rank(), dist.get_world_size()
RUNNER = next(o for o in gc.get_objects() if type(o) is TwoLevels)
torch.manual_seed(RANK)
X = torch.randn(4, 2, 2, 3, 3)  # a batch for each pass
gc.freeze()


class Net(nn.Module):
    def __init__(self, memory_format=torch.channels_last):
        super().__init__()
        torch.manual_seed(0)
        self.first, self.last = nn.Conv2d(2, 4, 2).to(memory_format=memory_format), nn.Linear(16, 3)
        self.extra = nn.Parameter(torch.zeros(3))

    def forward(self, x, uses_extra=True):
        return (self.last(self.first(x).flatten(1)) + (self.extra if uses_extra else 0)).square().mean()


def ddp(flags="--strategy vote", **options):
    RUNNER._use(Strategy.of_flags(flags))
    return DDP(Net(), **options)


def fsdp():
    RUNNER._use(Strategy.of_flags("--strategy vote"))
    model, mesh = Net(torch.contiguous_format), init_device_mesh("cpu", (SIZE,))
    fully_shard(model.last, mesh=mesh)
    return fully_shard(model, mesh=mesh)


def hooked(**options):
    model = ddp("--strategy allreduce")
    model.register_comm_hook(None, Hook(**options))
    return model


def gradient(model):
    return torch.cat([(p.grad.full_tensor() if hasattr(p.grad, "full_tensor") else p.grad).flatten() for p in model.parameters()])


def backward(model, x):
    model(x).backward()


def expect_sum(create, one_pass=backward, decay=1.0, set_to_none=True):
    """The program multiplies the accumulated gradient by `decay`, as clipping does."""
    model, expected = create(), 0
    for x in X:
        model.zero_grad(set_to_none)
        one_pass(model, x)
        expected = decay * (expected + gradient(model))
    model = create()
    for x in X:
        one_pass(model, x)
        for parameter in model.parameters():
            parameter.grad.mul_(decay)
    torch.testing.assert_close(gradient(model), expected)


def test_the_runner():
    expect_sum(ddp)
    expect_sum(fsdp)
    expect_sum(lambda: ddp(gradient_as_bucket_view=True), set_to_none=False)
    for compressor in "topk:k=0.25", "qsgd":
        expect_sum(lambda: ddp(f"--strategy allreduce --compression {compressor}"))


def test_the_hook():
    expect_sum(lambda: hooked(exchange="vote"))
    expect_sum(lambda: hooked(exchange="vote:feedback=0.8", scale_signs=True))


def test_unscaled_signs_are_averaged():
    """The signs of a short tensor may all cancel, which looks like a cleared gradient."""
    def matrices(model):
        return torch.cat([p.grad.flatten() for p in model.parameters() if p.dim() > 1])

    apart, together = (hooked(exchange="vote", scale_signs=False) for _ in range(2))
    for _ in range(2):
        signs = []
        together.zero_grad()
        for x in X:
            apart.zero_grad()
            backward(apart, x)
            signs.append(matrices(apart))
            assert signs[-1].unique().tolist() == [-1, 0, 1]  # two voters tie often
            backward(together, x)
            torch.testing.assert_close(matrices(together), torch.stack(signs).mean(0))


def test_a_program_that_scales_the_result():
    expect_sum(ddp, decay=0.5)
    expect_sum(fsdp, decay=0.5)


def test_some_passes_under_no_sync():
    def twice(model, x):
        with model.no_sync():
            backward(model, x.flip(1))
        backward(model, x)

    expect_sum(ddp, twice)


def test_a_parameter_that_one_group_uses():
    expect_sum(lambda: ddp(find_unused_parameters=True, gradient_as_bucket_view=True),
               lambda model, x: model(x, RANK < SIZE // 2).backward())


def test_a_result_that_is_cleared_after_a_local_pass():
    results = []
    for has_local_pass in False, True:
        model = ddp()
        for x in X:
            model.zero_grad(set_to_none=False)
            backward(model, x)
            result = gradient(model)
            if has_local_pass:  # as the generator's loss reaches the critic of a GAN
                backward(model.module, x)
        results.append(result)
    assert torch.equal(*results)


def test_values_that_one_rank_adds_are_exchanged():
    model = ddp("--strategy allreduce --compression bf16")
    backward(model, X[0])
    before = gradient(model)
    for parameter in model.parameters():
        parameter.grad += SIZE * (RANK == 0)
    (0 * model(X[1])).backward()
    torch.testing.assert_close(gradient(model), before + 1, rtol=0, atol=0.03)


def test_the_parameters_are_saved_without_a_warning():
    model = fsdp()
    backward(model, X[0])
    with warnings.catch_warnings():
        warnings.filterwarnings("error", "backward hook")
        torch.save(list(model.parameters()), io.BytesIO())


def test_the_parameters_are_freed():
    model = ddp()
    for x in X:
        backward(model, x)
    reference = weakref.ref(model.module.extra)
    del model
    for _ in range(2):  # the records of a model go after it
        gc.collect()
    assert reference() is None


for name, case in list(globals().items()):
    if name.startswith("test_"):
        case()
dist.destroy_process_group()
