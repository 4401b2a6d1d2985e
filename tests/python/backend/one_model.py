"""Two groups train one model, whatever the program does with its optimizers, or it is told why not.

It runs under --strategy diloco --checks strict, with groups of any size.  Each group has the data for one half of the weights, which
start at 0 and whose best value is 1.  The last case ends the job with an error.
"""

import concurrent.futures
import contextlib
import copy
import datetime
import faulthandler
import gc
import io
import itertools
import os
import sys
import time
import weakref
from collections.abc import Callable
from typing import Any
from unittest import mock

import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from torch import Tensor, nn
from torch.distributed.checkpoint.state_dict import get_state_dict, set_state_dict
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import DataParallelMeshDims, fully_shard
from torch.distributed.tensor import DTensor, Shard, distribute_module
from torch.nn.parallel import DistributedDataParallel as DDP
from torch.nn.utils import prune
from torch.utils.checkpoint import checkpoint
from torch.utils.data import DataLoader, RandomSampler

from tally import TallyError
from tally.torch import _staging
from tally.torch._rounds import _length
from tally.torch._runner import _invariants, _pauses, _replicas
from tally.torch._runner._invariants import Checks
from tally.torch._runner._merge_reports import MergeReports
from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels

TIMEOUT = datetime.timedelta(hours=3)
dist.init_process_group("gloo", timeout=TIMEOUT)
FOLDER, RANK, SIZE = sys.argv[1], dist.get_rank(), dist.get_world_size()
GROUP = 2 * RANK // SIZE
RUNNER = next(o for o in gc.get_objects() if type(o) is TwoLevels)
MESH, X = init_device_mesh("cpu", (SIZE,), mesh_dim_names=("data",)), torch.eye(8)[4 * GROUP:4 * GROUP + 4]
STRATEGIES = "--strategy diloco --mix.every 5", "--strategy sparseloco --compression.k 0.1"
gc.freeze()


class Sum(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.a, self.b = nn.Parameter(torch.zeros(8, 4)), nn.Parameter(torch.zeros(8, 4))

    def forward(self, x: Tensor) -> Tensor:
        return x @ (self.a + self.b)


def use(flags: str) -> None:
    gc.collect()
    RUNNER._use(Strategy.of_flags(flags))


def ddp() -> Any:
    return DDP(Sum())


def fsdp() -> Any:
    return fully_shard(Sum(), mesh=MESH)


def sgd(parameters: Any) -> Any:
    return torch.optim.SGD(parameters, 0.2, momentum=1e-12)


def train(model: Any, steps: int, step: Callable[[], Any] | None = None) -> Any:
    step = step or sgd(model.parameters()).step
    for _ in range(steps):
        (model(X) - 1).square().mean().backward()
        step()
        model.zero_grad()
    return model


def weights(model: Any) -> Tensor:
    return torch.stack([(p.full_tensor() if isinstance(p, DTensor) else p).detach() for p in model.parameters()])


def is_common(values: Tensor) -> bool:
    everyone = [torch.empty_like(values) for _ in range(SIZE)]
    dist.all_gather(everyone, values)
    return all(torch.equal(values, other) for other in everyone)


def expect_merged(model: Any) -> None:
    first, second = (half.mean() for half in weights(model).sum(0).split(4))
    assert is_common(weights(model)) and first > 0.05 and abs(first / second - 1) < 0.2, (first, second)


def refuses(phrase: str, function: Callable[[], Any]) -> None:
    try:
        function()
    except TallyError as error:
        assert phrase in str(error), error
    else:
        raise AssertionError(f"no error with {phrase!r}")


# ---- rounds belong to the parameters ----

class OwnWeights(torch.optim.Optimizer):
    def __init__(self, parameters: Any, shape: tuple[int, ...] = (8, 4)) -> None:
        super().__init__(parameters, {})
        self.shape = shape

    def step(self, closure: Any = None) -> Any:
        for p in self.param_groups[0]["params"]:
            p.data.copy_(self.state[p].setdefault("own", p.data.clone().view(self.shape)).view(8, 4).sub_(p.grad, alpha=0.2))


class Wrapped(torch.optim.Optimizer):
    def __init__(self, parameters: Any) -> None:
        super().__init__(parameters, {})
        self.inner = sgd(self.param_groups)

    def step(self, closure: Any = None) -> Any:
        self.inner.step()


def with_masters(parameters: list[Tensor]) -> Callable[[], None]:
    masters = [p.detach().clone() for p in parameters]
    optimizer = sgd(masters)

    def step() -> None:
        for master, p in zip(masters, parameters):
            master.grad = p.grad
        optimizer.step()
        for master, p in zip(masters, parameters):
            p.data.copy_(master)
    return step


def test_all_ways_to_optimize_give_the_same_weights() -> None:
    ways: list[Callable[[Any], Any]] = [
        lambda ps: lambda: sgd(ps).step(), lambda ps: lambda: [sgd([p]).step() for p in ps], lambda ps: Wrapped(ps).step,
        lambda ps: OwnWeights(ps).step, with_masters]
    for flags in STRATEGIES[0], "--strategy sparseloco --compression chunk_topk:k=1,values=fp32":
        use(flags)
        expected = weights(train(ddp(), 23))
        for way in ways:
            model = ddp()
            torch.testing.assert_close(weights(train(model, 23, way(list(model.parameters())))), expected)
            expect_merged(model.eval())


def test_an_optimizer_with_many_passes_in_its_first_step() -> None:
    def closure() -> Tensor:
        model.zero_grad()
        (loss := (model(X) - 1).square().mean()).backward()
        return loss

    use(STRATEGIES[0])
    model = ddp()
    torch.optim.LBFGS(model.parameters(), 0.1, max_iter=10).step(closure)
    expect_merged(model.eval())


def test_added_frozen_and_rewrapped_parameters_lose_no_work() -> None:
    for flags in STRATEGIES:
        use(flags)
        model = ddp()
        optimizer = sgd([model.module.a])
        train(model, 8, optimizer.step)
        optimizer.add_param_group({"params": [model.module.b]})
        expect_merged(DDP(train(model, 8, optimizer.step).module))
        model = train(ddp(), 8)
        frozen = weights(train(model, 1, sgd([model.module.b]).step))[0]
        assert torch.equal(weights(train(model, 12, sgd([model.module.b]).step))[0], frozen) and is_common(frozen)
        expect_merged(model.eval())


def test_a_frozen_parameter_with_a_zero_gradient_stays() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 8)
    model.module.a.requires_grad_(False).grad = torch.zeros(8, 4)
    optimizer = sgd(model.parameters())
    optimizer.step()
    frozen = weights(model)[0]
    for _ in range(12):
        optimizer.step()
    assert torch.equal(weights(model)[0], frozen) and is_common(frozen)


def test_loaded_weights_are_no_update() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 13)
    expected = weights(model)
    model.module.load_state_dict(Sum().state_dict())
    assert not weights(model.eval()).any() and torch.equal(weights(train(model, 13)), expected)


def test_edits_are_no_update() -> None:
    """Without a gradient, the edited weights stay."""
    for flags, create, steps in itertools.product(STRATEGIES, (ddp, fsdp), (11, 13)):
        use(flags)
        model = train(create(), steps)
        for p in model.parameters():
            p.detach().fill_(0.25)
        train(model, 25, torch.optim.SGD(model.parameters(), 0).step)
        assert (weights(model) == 0.25).all() and (weights(model.eval()) == 0.25).all(), (flags, create, steps)


def test_rounds_restart_in_inference_mode() -> None:
    for flags in STRATEGIES:
        use(flags)
        model = train(ddp(), 3)
        model.module.a.data.mul_(0.5)
        with torch.inference_mode():
            model.eval()
        expect_merged(train(model.train(), 6).eval())


def test_all_groups_prune_the_same_weights() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 3)
    prune.l1_unstructured(model.module, "a", 0.5)
    assert is_common(model.module.a_mask)


def prune_unlike(model: Any) -> Any:
    kept = torch.ones(8, 4)
    kept[0, GROUP] = kept[7, GROUP] = kept[2 + GROUP] = 0
    model.module.a.data.add_(1).mul_(kept)
    return model.module.a.register_hook(lambda gradient: gradient * kept)


def test_the_mask_of_the_first_group_stays() -> None:
    for flags in STRATEGIES:
        use(flags)
        prune_unlike(model := train(ddp(), 3))
        pruned = (weights(train(model, 70).eval())[0] == 0).nonzero().tolist()
        assert pruned == [[0, 0], [2, 0], [2, 1], [2, 2], [2, 3], [7, 0]], (flags, pruned)


@mock.patch.dict(globals(), X=torch.eye(8))
def test_a_mask_is_found_among_larger_changes_and_survives_a_reset() -> None:
    use(STRATEGIES[0])
    model, kept = ddp(), torch.ones(8, 4)
    a, optimizer = model.module.a, sgd(model.parameters())
    kept[0, GROUP] = kept[0, 2] = 0
    a.data.fill_(0.01)

    def step() -> None:
        optimizer.step()
        a.data[1:].mul_(0.9)

    a.register_hook(lambda gradient: gradient * kept)
    train(model, 12, step)
    for edit in (lambda: a.data.mul_(kept)), a.data.zero_:
        edit()
        assert (weights(train(model, 12, step).eval())[0] == 0).nonzero().tolist() == [[0, 0], [0, 2]]
        model.train()


def test_a_mask_survives_a_resume_and_ends_with_the_pruning() -> None:
    use(STRATEGIES[0])
    hook = prune_unlike(model := train(ddp(), 3))
    optimizer = sgd(model.parameters())
    train(model, 14, optimizer.step)
    saved = copy.deepcopy([model.state_dict(), optimizer.state_dict()])
    prune_unlike(resumed := ddp())
    resumed.load_state_dict(saved[0])
    (other := sgd(resumed.parameters())).load_state_dict(saved[1])
    assert torch.equal(weights(train(resumed, 12, other.step).eval()), weights(train(model, 12, optimizer.step).eval()))
    hook.remove()
    assert weights(train(model.train(), 12).eval())[0, :4].all()


def test_zeros_that_only_one_group_trains_are_no_mask() -> None:
    for reset in (lambda a: a.zero_()), (lambda a: a[1:7, 1:3].zero_()), (lambda a: a.add_(torch.arange(-2, 2)).clamp_(min=0)):
        use(STRATEGIES[0])
        model = train(ddp(), 7)
        reset(model.module.a.data)
        assert weights(train(model, 20).eval()).all()


def test_a_mask_in_a_buffer_is_that_of_the_first_group() -> None:
    use(STRATEGIES[0])
    (module := Sum()).register_buffer("mask", torch.ones(8, 4))
    model = train(DDP(module), 7)
    module.mask[GROUP] = 0
    assert (train(model, 2).eval().module.mask == 1).all(1).tolist() == [False] + 7 * [True]


def test_a_change_after_every_step_is_part_of_it() -> None:
    for flags in STRATEGIES:
        use(flags)
        model = ddp()
        optimizer = sgd(model.parameters())
        train(model, 63, lambda: (optimizer.step(), model.module.a.data.clamp_(0, 0.01)))
        assert _replicas.find(model.parameters())[0].rounds.steps > 20  # only the first changes were edits
        expect_merged(model.eval())
        assert model.module.a.max() <= 0.01


def test_changed_frozen_weights_are_merged() -> None:
    for flags, create in itertools.product(STRATEGIES, (ddp, fsdp)):
        use(flags)
        model = create()
        frozen, adapter = model.parameters()
        frozen.requires_grad_(False)
        train(model if create is fsdp else (model := DDP(model.module)), 8)
        with torch.no_grad():
            frozen += adapter
            adapter.zero_()
        expect_merged(train(model, 8).eval())


def test_all_ranks_evaluate_a_moving_average_and_restore_their_weights() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 8)
    own = model.module.a.detach().clone()
    model.module.a.data.mul_(0.5)
    was_common = is_common(weights(model.eval()))
    model.module.a.data.copy_(own)
    model.state_dict()
    assert was_common
    expect_merged(model)


def test_rounds_are_freed_with_the_model() -> None:
    for create in ddp, fsdp:
        use(STRATEGIES[1])
        parameter = weakref.ref(next(train(create(), 6).parameters()))
        gc.collect()
        assert parameter() is None
    ddp()
    assert not RUNNER._groups.peer_comm.exchanges


def test_a_group_that_skips_steps_takes_empty_ones() -> None:
    def run(skips: bool, period: int, collective: Callable[[], Any]) -> Tensor:
        model = ddp()
        optimizer = sgd(model.parameters())
        for step in range(20):
            (model(X) - 1).square().mean().backward()
            if GROUP == 0 or step not in (4, 18):  # the first is the last of a round
                optimizer.step()
            elif not skips:
                model.zero_grad()
                optimizer.step()
            model.zero_grad()
            if step % period == period - 1:
                collective()
        expect_merged(model.eval())
        return weights(model)

    for flags in STRATEGIES:
        use(flags)
        assert torch.equal(*(run(skips, 1, lambda: dist.all_reduce(X + 0)) for skips in (False, True)))
        run(True, 2, lambda: dist.all_gather_object([None] * SIZE, RANK))
        run(True, 10, dist.barrier)


def test_a_group_stops_early() -> None:
    for flags in STRATEGIES:
        use(flags)
        model = ddp()
        optimizer = sgd(model.parameters())
        for _ in range(1 + 2 * GROUP):
            train(model, 7, optimizer.step).eval()
        dist.barrier()
        assert is_common(weights(model))


def test_parameters_in_another_order_on_each_rank() -> None:
    use(STRATEGIES[0])
    results = []
    for order in 1, (-1) ** RANK:
        model = ddp()
        model.module.b.data.fill_(0.5)
        results.append(weights(train(model, 12, sgd(list(model.parameters())[::order]).step).eval()))
    assert torch.equal(*results)


def test_rounds_have_the_timeout_of_the_program() -> None:
    use(STRATEGIES[0])
    assert _replicas.find(train(ddp(), 1).parameters())[0].rounds.flat._options["timeout"] == TIMEOUT.total_seconds()


# ---- one common model ----

def test_rank_0_evaluates_or_saves_while_the_others_wait() -> None:
    for flags in STRATEGIES:
        for create in ddp, fsdp:
            use(flags)
            model = create()
            for steps, read, wait in ((4, model.eval, dist.barrier), (6, model.state_dict, lambda: dist.broadcast(X + 0, 0)),
                                      (8, model.eval, lambda: dist.all_reduce(X + 0))):
                train(model, steps)
                dist.barrier()
                if RANK == 0:
                    read()
                wait()
                expect_merged(model)


def test_no_merge_without_the_others() -> None:
    use(STRATEGIES[0])
    expected, model = weights(train(ddp(), 13)), train(ddp(), 3)
    if RANK == 0:
        model.state_dict()  # the others train on
    train(model, 4)
    if RANK == 0:
        with mock.patch.object(_pauses, "_MIN_WAIT_SECONDS", 0.1):
            torch.save(model.state_dict(), f"{FOLDER}/awaited")
    while not os.path.exists(f"{FOLDER}/awaited"):
        time.sleep(0.01)
    dist.barrier()
    assert torch.equal(weights(train(model, 6)), expected)
    expect_merged(model.eval())


def test_rank_0_alone_saves_the_weights_of_the_last_round() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 10)
    common = weights(model)
    train(model, 3)
    if RANK == 0:
        assert torch.equal(torch.stack(list(model.state_dict().values())), common)
    assert torch.equal(weights(train(model, 4)), weights(train(ddp(), 17)))


def test_the_first_group_alone_saves_what_both_have_learned() -> None:
    for flags, create in itertools.product(STRATEGIES, (ddp, fsdp)):
        use(flags)
        model = train(create(), 63)
        step = sgd(model.parameters()).step
        if RANK == 0 or GROUP == 0 and create is fsdp:
            saved = [value.full_tensor() if isinstance(value, DTensor) else value for value in model.state_dict().values()]
            first, second = (half.mean() for half in sum(saved).split(4))
            assert first > 0.05 and abs(first / second - 1) < 0.05, (flags, first, second)
        if GROUP == 0 and create is fsdp:
            with torch.no_grad():
                model(X)
        assert torch.equal(weights(train(model, 4, step)), weights(train(create(), 67)))


def test_rank_0_alone_evaluates_other_weights_and_restores_its_backup() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 8)
    if RANK == 0:
        backup = copy.deepcopy(model.state_dict())
        model.module.a.data.mul_(0.5)
        model.eval()
        model.load_state_dict(backup)
    assert torch.equal(weights(train(model.train(), 8)), weights(train(ddp(), 16)))


def test_a_backward_pass_in_another_thread_repeats_the_forward_pass() -> None:
    use(STRATEGIES[0])
    model = fully_shard(nn.Sequential(fsdp()), mesh=MESH)
    model.forward = lambda x: checkpoint(model[0], x.clone().requires_grad_(), use_reentrant=True)
    optimizer = sgd(model.parameters())
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        for _ in range(8):
            thread.submit((model(X) - 1).square().mean().backward).result()
            optimizer.step()
            model.zero_grad()
    expect_merged(model.eval())


def test_a_moving_average_gets_no_merge_in_each_step() -> None:
    use(STRATEGIES[0])
    model = ddp()
    train(model, 4, lambda: (sgd(model.parameters()).step(), model.state_dict()))
    assert not is_common(weights(model))
    assert is_common(weights(copy.deepcopy(model.module)))


@contextlib.contextmanager
def says(phrase: str, rank: int = 0) -> Any:
    with mock.patch.object(RUNNER._local, "_reports", MergeReports()), contextlib.redirect_stderr(io.StringIO()) as output:
        yield
    assert output.getvalue().count(phrase) == (RANK == rank), output.getvalue()


def test_merge_between_accumulated_batches() -> None:
    for create in ddp, fsdp:
        use(STRATEGIES[0])
        model = train(create(), 4)
        for _ in range(1 + GROUP):
            loss = model(X).sum()
            loss.backward()
        if create is ddp:
            model.module.a.square()  # a dropped graph
        aliases = [p.detach() for p in model.parameters()]
        if RANK == 0:
            model.state_dict()
        dist.barrier()
        expect_merged(model)
        del aliases


def test_no_merge_before_a_pending_backward_pass() -> None:
    for create, forward in (ddp, lambda m: m(X) @ m.module.a.t()), (fsdp, lambda m: m(X)), (ddp, lambda m: m.module.a.square()):
        use(STRATEGIES[0])
        model = train(create(), 4)
        before, loss = weights(model), forward(model).sum()
        other = train(ddp(), 1)
        with says("a pending backward pass needs them"):
            other.eval()
        loss.backward()
        assert torch.equal(weights(model), before)
        expect_merged(model.eval())


def test_an_idle_model_keeps_the_weights_that_a_backward_pass_needs() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 4)
    before, loss = weights(model), model.module.a.square().sum()
    loss.backward(retain_graph=True)
    train(ddp(), 62)  # would merge the idle model
    loss.backward()
    assert torch.equal(model.module.a.grad, 4 * before[0]) and torch.equal(weights(model), before)
    expect_merged(model.eval())


def test_a_pending_backward_pass_of_a_waiting_rank() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 4)
    before, loss = weights(model), model.module.a.square().sum() if GROUP else None
    with says("on some rank"):
        if RANK == 0:
            model.state_dict()
        dist.barrier()
    assert torch.equal(weights(model), before)
    del loss
    expect_merged(train(model, 4).eval())


def test_skipped_and_frequent_merges_are_reported() -> None:
    use(STRATEGIES[0])
    model = train(ddp(), 4)
    model.module.a.data.clamp_(0, 0.01 if GROUP == 0 else 1)
    before = weights(model)
    with says("the program has changed the weights"):
        model.state_dict()
    assert torch.equal(weights(model), before)
    with says(f"rank {SIZE - 1} evaluates or saves while", SIZE - 1):
        train(model, 3)
        if RANK == SIZE - 1:
            model.state_dict()
        train(model, 1)
    use("--strategy diloco --mix.every 10000")
    model = ddp()
    with says("4 merges of the whole model"):
        for _ in range(6):
            train(model, 5).state_dict()


def test_the_length_of_the_run() -> None:
    for flags in "--strategy diloco", "--strategy sparseloco":
        for length in 7, 10, 11, 15:
            use(flags)
            with mock.patch.object(RUNNER._local, "length", length):
                expect_merged(train(ddp(), length))
    assert RUNNER.strategy.derive(90)["codec.k"] == "0.05" and RUNNER.strategy.resolved["mix.last"] == "flush"
    use("--strategy diloco --aggregate median")
    assert Strategy(RUNNER.strategy.options, RUNNER.strategy.derive(90)).resolved["mix.last"] == "outer"


def strategy_of(model: Any) -> Any:
    return _replicas.find(model.parameters())[0].rounds.strategy


def test_the_rounds_of_a_run_of_unknown_length_grow() -> None:
    for flags, key, values in ("--strategy sparseloco", "codec.k", ("0.05", "0.0144")), ("--strategy diloco", "mix.every", ("15", "30")):
        use(flags)
        model = ddp()
        for value in values:
            with mock.patch.object(_length, "_GROWTH", 64):
                assert strategy_of(train(model, 80)).resolved[key] == value, flags
        expect_merged(model.eval())


def test_a_scheduler_shows_the_length() -> None:
    use("--strategy diloco")
    for length, every in (750, 25), (5000, 30):
        model = ddp()
        optimizer = sgd(model.parameters())
        schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, length)
        assert strategy_of(train(model, 6, optimizer.step)).every == every and schedule
        expect_merged(model.eval())


def test_a_scheduler_that_follows_a_warm_up_counts_steps() -> None:
    use("--strategy diloco")
    model, schedules = ddp(), torch.optim.lr_scheduler
    optimizer = sgd(model.parameters())
    phases = [schedules.LinearLR(optimizer), schedules.CosineAnnealingLR(optimizer, 200)]
    schedule = schedules.SequentialLR(optimizer, phases, [10])
    train(model, 2, lambda: (optimizer.step(), schedule.step()))
    assert _replicas.find(model.parameters())[0].rounds.assumed == 210
    train(model, 10, lambda: (optimizer.step(), schedule.step()))
    assert _length.shown_steps([optimizer], _length.FirstEpoch(2000), 12, SIZE) == 210


def test_a_scheduler_with_milestones_shows_at_least_the_last() -> None:
    optimizer, schedules = sgd(Sum().parameters()), torch.optim.lr_scheduler
    own = schedules.ConstantLR(optimizer)
    own._milestones = [30, 60]
    assert _length.shown_steps([optimizer], _length.FirstEpoch(), 0, SIZE) == 0
    sequence = schedules.SequentialLR(optimizer, [schedules.CosineAnnealingLR(optimizer, 5000), own], [5000])
    assert _length.shown_steps([sequence.optimizer], _length.FirstEpoch(), 0, SIZE) == 5000


def test_a_sampler_shows_the_length() -> None:
    use("--strategy diloco")
    for samples, epochs, assumed in (400, 0, 540), (400, 10, 2000), (6000, 0, 3000), (10 ** 10, 0, 540):
        model = ddp()
        optimizer = sgd(model.parameters())
        schedule = epochs and torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, epochs)
        batches = iter(DataLoader(range(400), sampler=RandomSampler(range(400), True, samples)))
        with mock.patch.object(_length, "FIRST_ASSUMPTION", 5), mock.patch.object(_length, "_GROWTH", 108):
            for _ in range(6):
                next(batches), next(batches)
                train(model, 1, optimizer.step)
        found = _replicas.find(model.parameters())[0].rounds.assumed
        assert abs(found / assumed - 1) < 0.2, (samples, schedule, found)
        del batches, schedule


def test_all_ranks_evaluate_with_the_same_statistics() -> None:
    for flags in "--strategy allreduce", *STRATEGIES:
        use(flags)
        model = train(DDP(nn.Sequential(nn.BatchNorm1d(8), Sum())), 10).eval()
        with torch.no_grad():
            assert is_common(model(torch.eye(8))), flags


def test_distributed_checkpoints_resume_exactly() -> None:
    def state_of(*pair: Any) -> Any:
        return dict(zip(("model_state_dict", "optim_state_dict"), get_state_dict(*pair)))

    for create in ddp, fsdp:
        use(STRATEGIES[0])
        first, second = [(model, sgd(model.parameters())) for model in (create(), create())]
        train(first[0], 12, first[1].step)
        saved = state_of(*first)
        dcp.save(saved, checkpoint_id=f"{FOLDER}/with")
        del saved["optim_state_dict"][f"tally_rounds_{RANK}"]
        dcp.save(saved, checkpoint_id=f"{FOLDER}/without")
        expected = weights(train(first[0], 12, first[1].step))
        for name in "with", "without":
            state = state_of(*second)
            dcp.load(state, checkpoint_id=f"{FOLDER}/{name}")
            set_state_dict(*second, **state)
            assert torch.allclose(weights(train(second[0], 12, second[1].step)), expected) == (name == "with")


# ---- gradients ----

def test_habits_of_fsdp() -> None:
    use("--strategy allreduce")
    for habit in "prefetch", "assign", "sum", "manual", "not last", "named":
        model: Any = fsdp() if habit != "named" else fully_shard(
            distribute_module(Sum(), MESH), mesh=MESH, dp_mesh_dims=DataParallelMeshDims(shard="data"))
        if habit in ("prefetch", "assign"):
            model.unshard()
        if habit == "assign":
            model.reshard()
            model.load_state_dict({name: value.clone() for name, value in model.state_dict().items()}, assign=True)
        if habit == "sum":
            model.set_gradient_divide_factor(1.0)
            model.set_force_sum_reduction_for_comms(True)
        model.set_manual_backward_finalization(habit == "manual")
        model.set_is_last_backward(habit != "not last")
        (model(DTensor.from_local(X, MESH, [Shard(0)])).to_local() if habit == "named" else model(X)).sum().backward()
        if habit == "manual":
            model.finalize_backward()
        assert (model.a.grad.full_tensor() == (SIZE if habit == "sum" else 1) / 2).all(), habit


def test_each_shard_waits_for_the_stream_that_wrote_it() -> None:
    use("--strategy allreduce")
    loss, streams = fsdp()(X).sum(), [mock.Mock(), mock.Mock()]
    with mock.patch.object(_staging, "current_stream", side_effect=streams), \
            mock.patch.object(_staging, "use_side_stream", return_value=None):  # that of the thread that sends
        loss.backward()
    assert all(stream.record_event.return_value.synchronize.called for stream in streams)  # the shards are in host memory


def test_an_offloaded_gradient_is_awaited() -> None:
    """The device that has computed it may still be copying it to the host."""
    use("--strategy allreduce")
    loss = fsdp()(X).sum()
    with mock.patch.object(_staging, "mark_written", wraps=_staging.mark_written) as mark:
        loss.backward()
    assert [call.args[1] for call in mark.call_args_list] == 2 * [torch.device(MESH.device_type)]


def test_delayed_gradients_are_exchanged() -> None:
    use("--strategy allreduce")
    module = Sum()
    expect_merged(train(DDP(module, delay_all_reduce_named_params=[("a", module.a)], param_to_hook_all_reduce=module.b), 3))


def test_compiled_model_and_optimizer() -> None:
    use(STRATEGIES[0])
    model = ddp()
    optimizer = sgd(model.parameters())
    with torch._dynamo.config.patch(fail_on_recompile_limit_hit=True):
        train(torch.compile(model, backend="eager"), 12, torch.compile(lambda: optimizer.step(), backend="eager"))
    torch.testing.assert_close(weights(model), weights(train(ddp(), 12)))


# ---- violations ----

def test_only_strict_checks_end_the_job() -> None:
    refuses("--checks strict", lambda: Checks("strict").report("kind", "finding"))
    for mode, warnings in ("on", 1), ("warn", 1), ("off", 0):
        checks = Checks(mode)
        with contextlib.redirect_stderr(io.StringIO()) as output:
            for _ in range(2):
                checks.report("kind", "finding")
        assert output.getvalue().count("WARNING: finding") == warnings * (RANK == 0)


def test_one_rank_validates_between_backward_and_step() -> None:
    """It waits in DDP's broadcast of buffers, also in a step that ends a round."""
    for flags in STRATEGIES:
        use(flags)
        module = Sum()
        module.register_buffer("rank", torch.zeros(1))
        model, optimizer = DDP(module), torch.optim.SGD(module.parameters(), 0.1)
        for _ in range(12):
            optimizer.zero_grad()
            module.rank.fill_(RANK)
            (model(X) - 1).square().mean().backward()
            if RANK == 0:
                with torch.no_grad():
                    model(X)
            optimizer.step()
            assert module.rank == GROUP * SIZE // 2
        dist.barrier()
        model.eval()


def test_violations_name_their_cause() -> None:
    use("--strategy allreduce")
    module = Sum()
    module.b.requires_grad_(False)
    refuses("b is trained, but its gradient is not", lambda: train(DDP(module).requires_grad_(), 3))
    module.b.data.zero_()
    model = ddp()
    refuses("a differs between the groups", lambda: train(model, 9, torch.optim.SGD(model.parameters(), 0.1 + GROUP).step))
    use(STRATEGIES[0])
    with mock.patch.object(_invariants, "is_capturing", lambda: True):
        refuses("CUDA graph", lambda: train(ddp(), 1))
    model = ddp()
    with mock.patch.object(RUNNER._models.checks, "mode", "on"):
        refuses("not by a torch.optim", lambda: train(model, 10, lambda: model.module.a.data.sub_(model.module.a.grad, alpha=0.1)))
        for flags in STRATEGIES:
            use(flags)
            model = ddp()
            refuses("overwrites the merged values of", lambda: train(model, 60, OwnWeights(model.parameters(), (32,)).step))
        use("--strategy vote")
        with torch._dynamo.config.patch(optimize_ddp="python_reducer"):
            refuses("python_reducer", ddp)


for name, case in list(globals().items()):
    if name.startswith("test_") and name in (sys.argv[2:] or [name]):
        faulthandler.dump_traceback_later(300, exit=True)  # a hang
        case()
        if RANK == 0:
            print(name, "passed", flush=True)
use(STRATEGIES[0])
models = train(ddp(), 1), train(ddp(), 1)
train(models[GROUP], 10)
dist.barrier()
