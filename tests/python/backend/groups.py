"""DDP and FSDP2 in two groups of two ranks, against the same methods written for one process.

It runs under --strategy sparseloco --group-size 2.  A launch takes longer than all cases, so they switch the
runner's strategy themselves.
"""

import contextlib
import copy
import faulthandler
import gc
import io
import math
import os
import sys
import threading
from unittest import mock

import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from torch import nn
from torch.distributed.algorithms.ddp_comm_hooks.default_hooks import allreduce_hook
from torch.distributed.checkpoint.state_dict import get_state_dict, set_state_dict
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard
from torch.distributed.optim import ZeroRedundancyOptimizer
from torch.nn.parallel import DistributedDataParallel as DDP

from tally import TallyError
from tally._comm import default
from tally.torch._runner import _two_levels
from tally.torch._runner._costs import Costs, sample_shapes
from tally.torch._runner._groups import Groups, equal_groups
from tally.torch._runner._strategy import Strategy
from tally.torch._runner._two_levels import TwoLevels
from tally.torch._segment import Segment

dist.init_process_group("gloo")
RANK, STEPS = dist.get_rank(), 12
GROUP = RANK // 2
RUNNER = next(o for o in gc.get_objects() if type(o) is TwoLevels)
torch.manual_seed(0)
X = torch.randn(200, 4, 6, 8)  # step, rank, sample
Y = X[..., :3].argmax(-1)
LOSSLESS = "--strategy sparseloco --compression chunk_topk:k=1,values=fp32"
TOP_K = "--exchange gather:form=all --compression topk:k=0.25"
gc.freeze()


def use(flags, merges_on_use=True):
    gc.collect()  # a model left in the middle of a round would be compared between the groups
    RUNNER._local.merges_on_use = merges_on_use
    RUNNER._use(Strategy.of_flags(flags))


def mlp(seed=1):
    torch.manual_seed(seed)
    return nn.Sequential(nn.Linear(8, 15), nn.Tanh(), nn.Linear(15, 3))


def ddp():
    return DDP(mlp(1 + RANK), bucket_cap_mb=1e-4)


def fsdp():
    model, mesh = mlp(1 + GROUP), init_device_mesh("cpu", (4,))
    for module in model[0], model[2], model:
        fully_shard(module, mesh=mesh)
    return model


def loss_of(model, step, ranks):
    return nn.functional.cross_entropy(model(X[step, ranks].flatten(0, -2)), Y[step, ranks].flatten())


def adam(model):
    return torch.optim.AdamW(model.parameters(), 0.02, eps=1e-4)


def train(model, steps=range(STEPS), optimizer=None):
    optimizer = optimizer or adam(model)
    for step in steps:
        optimizer.zero_grad()
        loss_of(model, step, RANK).backward()
        optimizer.step()
    return weights(model)


def weights(model):
    return torch.cat([(p.full_tensor() if hasattr(p, "full_tensor") else p).detach().flatten() for p in model.parameters()])


def expect(actual, expected, tolerance=2e-5):
    torch.testing.assert_close(actual, expected, rtol=0, atol=tolerance)


def of_all_ranks(values):
    everyone = [torch.empty_like(values) for _ in range(4)]
    dist.all_gather(everyone, values)
    return torch.stack(everyone)


def refuses(phrase, function):
    try:
        function()
    except TallyError as error:
        assert phrase in str(error), error
    else:
        raise AssertionError(f"no error with {phrase!r}")


# ---- references ----

def synchronous(combine):
    """combine(owner, gradients of the two groups) gives the gradients of the parameters that one rank of a group exchanges."""
    model = mlp()
    optimizer = adam(model)
    for step in range(STEPS):
        optimizer.zero_grad()
        for owner, parameters in enumerate(([model[0].weight], [model[0].bias, *model[2].parameters()])):
            gradients = [torch.autograd.grad(loss_of(model, step, ranks), parameters) for ranks in ([0, 1], [2, 3])]
            for parameter, result in zip(parameters, combine(owner, [torch.stack(pair) for pair in zip(*gradients)])):
                parameter.grad = result.view(parameter.shape)
        optimizer.step()
    return weights(model)


def each(combine):
    return lambda _, pairs: map(combine, pairs)


def top_k_with_feedback():
    residuals = {}

    def combine(owner, pairs):
        values = torch.cat([pair.flatten(1) for pair in pairs], 1) + residuals.get(owner, 0)
        chosen = values.abs().topk(math.ceil(values.shape[1] / 4)).indices
        sent = torch.zeros_like(values).scatter(1, chosen, values.gather(1, chosen))
        residuals[owner] = values - sent
        return sent.mean(0).split([pair[0].numel() for pair in pairs])
    return combine


def local_steps(every, overlap, outer_optimizer, skipped=None):
    models = [mlp(), mlp()]
    optimizers, common = [adam(model) for model in models], weights(models[0])
    outer, sent = outer_optimizer([common]), None
    for step in range(STEPS):
        for group, (model, optimizer) in enumerate(zip(models, optimizers)):
            optimizer.zero_grad()
            loss_of(model, step, [2 * group, 2 * group + 1]).backward()
            if (step, group) != skipped:
                optimizer.step()
        if (step + 1) % every == 0:
            sent = [weights(model) for model in models]
        if sent and (step + 1) % every == overlap:
            common.grad = common - (sent[0] + sent[1]) / 2
            outer.step()
            for model, own in zip(models, sent):
                nn.utils.vector_to_parameters(common + weights(model) - own, model.parameters())
    return weights(models[GROUP])


def nesterov(parameters):
    return torch.optim.SGD(parameters, 0.7, momentum=0.9, nesterov=True)


# ---- cases ----

def test_groups_keep_their_backend():
    model = ddp()
    train(model)
    for group in model.process_group, next(fsdp().parameters()).device_mesh.get_group():
        assert group.name() == "gloo" and dist.get_process_group_ranks(group) == [2 * GROUP, 2 * GROUP + 1]
    assert dist.group.WORLD.name() == "tally" and dist.get_backend() == "gloo"
    assert dist.new_subgroups_by_enumeration([[0, 1], [2, 3]])[0].name() == "gloo"
    assert dist.new_subgroups_by_enumeration([[0, 2], [1, 3]])[0].name() == "tally"


def test_unequal_hosts_are_divided_into_equal_groups():
    for hosts, expected in (("aabb", [[0, 1], [2, 3]]), ("aab", [[0], [1], [2]]), ("aaaabb", [[0, 1], [2, 3], [4, 5]]),
                            ("ababaa", [[0, 2], [1, 3], [4, 5]]), ("aaabbbbbb", [[0, 1, 2], [3, 4, 5], [6, 7, 8]]),
                            ("aaaabbbbbb", [[0, 1], [2, 3], [4, 5], [6, 7], [8, 9]])):
        assert equal_groups(hosts.encode()) == expected, hosts
    for hosts, named in ("aaab", {}), ("abcd", {"site": ["a", "b"]}):
        with mock.patch("socket.gethostname", return_value=hosts[RANK]):
            groups = Groups(None, named)
        assert (groups.size, groups.index, groups.peer_comm.size) == (1, RANK, 4)
        groups.peer_comm.close()
    refuses("--group-size 3 does not divide the 4 ranks", lambda: Groups(3, {}))


def test_exchanges_of_every_step():
    mean = synchronous(each(lambda pair: pair.mean(0)))
    for flags in "--strategy allreduce", "--exchange ordered":
        for create in ddp, fsdp:
            use(flags)
            expect(train(create()), mean)
    for flags, combine in (("--exchange gather:form=all --compression bf16", each(lambda pair: pair.bfloat16().float().mean(0))),
                           (TOP_K, top_k_with_feedback()),
                           ("--strategy vote --exchange vote:zero=skip,tie=zero,feedback=0", each(lambda pair: pair.sign().sum(0).sign() * pair.abs().mean()))):
        use(flags)
        expect(train(ddp()), synchronous(combine), 2e-4)


def test_records_and_seeds_do_not_change_the_method():
    for number, flags in enumerate(("--strategy allreduce", "--strategy vote", "--compression bf16", "--compression topk:k=0.25")):
        use(flags)
        expected = train(ddp(), range(4))
        with mock.patch.object(RUNNER, "_monitoring", {"out": f"{sys.argv[1]}-run-{number}"} if RANK % 2 == 0 else {}):
            use(flags)
        expect(train(ddp(), range(4)), expected, 0)
        use(f"{flags} --seed {1 if 'vote' in flags else 7}")  # only the vote makes random choices
        expect(train(ddp(), range(4)), expected, 0)
        assert os.path.getsize(f"{sys.argv[1]}-run-{number}/metrics.jsonl")


def test_gradients_are_sent_during_the_backward_pass():
    def await_last_layer(_):
        assert not awaits or sent.wait(60), flags

    for flags in "--strategy allreduce", "--strategy vote", "--compression bf16", "--compression topk:k=0.25":
        for create in ddp, fsdp:
            use(flags)
            model, sent, ready, awaits = create(), threading.Event(), Segment.send, False
            train(model, range(2))
            first = getattr(model, "module", model)[0]
            first.register_forward_hook(lambda *call: call[-1].register_hook(await_last_layer) and None)
            awaits = create is fsdp or RANK % 2 == 1  # this position exchanges the last layer
            with mock.patch.object(Segment, "send", lambda *arguments: (ready(*arguments), sent.set())):
                train(model, range(1))
            assert sent.is_set()


def test_the_all_reduce_keeps_the_precision_of_the_gradients():
    use("--strategy allreduce")
    for dtype, value in (torch.float64, 1 + 2**-40), (torch.bfloat16, 1.5), (torch.float16, 1.5):
        model = DDP(nn.Linear(64, 1, bias=False, dtype=dtype))
        for _ in range(2):
            model.zero_grad()
            model(torch.full((64,), value * (1 + 2 * GROUP), dtype=dtype)).backward()
            assert (model.module.weight.grad == 2 * value).all(), dtype


def test_a_layer_that_fsdp_reduces_twice():
    use("--strategy allreduce")
    model, reference = fsdp(), mlp()
    for calls in 1, 2, 2:  # the second call is a surprise at first
        for net, ranks in (model, RANK), (reference, [0, 1, 2, 3]):
            net.zero_grad()
            sum(loss_of(net, step, ranks) for step in range(calls)).backward()
        for actual, expected in zip(model.parameters(), reference.parameters()):
            expect(actual.grad.full_tensor(), expected.grad)


def test_exchanges_are_freed_with_their_model():
    use("--strategy vote")
    for _ in range(3):
        train(ddp(), range(1))
        gc.collect()
    assert len(RUNNER._groups.peer_comm.exchanges) == 1


def test_vote_learns_classes_that_most_batches_lack():
    def accuracy(flags):
        def rows(count):
            labels = torch.randint(200, (count,))
            return centers[labels] + torch.randn(count, 16), labels

        use(flags)
        torch.manual_seed(0)
        centers, model = torch.randn(200, 16), DDP(nn.Linear(16, 200))
        test = rows(4000)
        optimizer = torch.optim.Adam(model.parameters(), 0.02)
        torch.manual_seed(1 + RANK)
        for inputs, labels in map(rows, [16] * 150):
            optimizer.zero_grad()
            nn.functional.cross_entropy(model(inputs), labels).backward()
            optimizer.step()
        return float((model.module(test[0]).argmax(1) == test[1]).float().mean())

    exact, voted = accuracy("--strategy allreduce"), accuracy("--strategy vote")
    assert exact > 0.55 and voted > 0.9 * exact, (exact, voted)


def test_every_method_learns():
    for flags in ("--strategy vote", "--strategy powersgd", "--compression sign", "--exchange vote:tie=zero",
                  "--strategy sparseloco --compression.k 0.1", "--strategy diloco --mix.every 5 --compression bf16"):
        for create in ddp, fsdp:
            use(flags)
            model = create()
            everyone = of_all_ranks(train(model, range(40)))
            assert loss_of(model, slice(190, 200), 0) < 0.45, (flags, create)
            assert torch.equal(everyone[0], everyone[1 if "sparseloco" in flags else 3]), (flags, create)


def test_parameter_that_one_group_uses():
    class Branches(nn.Module):
        def __init__(self):
            super().__init__()
            self.model, self.extra, self.unused = mlp(), nn.Parameter(torch.zeros(3)), nn.Parameter(torch.ones(1))

        def forward(self, x):
            return self.model(x) + self.extra if GROUP else self.model(x)

    use("--strategy allreduce")
    model = DDP(Branches(), find_unused_parameters=True)
    everyone = of_all_ranks(train(model))
    assert torch.equal(everyone[0], everyone[3]) and model.module.extra.any() and model.module.unused == 1


class Buffered(nn.Module):
    """Training reads a small and a large buffer, which begin to change in the sixth step."""

    def __init__(self):
        super().__init__()
        self.model, self.norm = mlp(), nn.BatchNorm1d(8)
        for name, size in ("shift", 8), ("table", 1 << 15), ("mask", 1 << 15):
            self.register_buffer(name, torch.zeros(size))

    def forward(self, x):
        if self.training and self.norm.num_batches_tracked >= 5:
            self.shift += x.mean(0)
            self.table[:8] += x[0]
        return self.model(self.norm(x) + self.shift + self.table[:8] + self.mask[:8])


def test_one_rank_validates_through_the_wrapper():
    def run(model, validator, mode):
        optimizer, outputs = adam(model), []
        for step in range(STEPS):
            if step % 3 == 0 and RANK == validator:
                with torch.no_grad():
                    outputs += [model.train(mode)(X[-1, 0]) for _ in range(2)]
            train(model.train(), [step], optimizer)
        return torch.cat([weights(model), *[output.flatten() for output in outputs]])

    for validator, mode in (0, False), (0, True), (3, False):
        use("--strategy allreduce")
        expect(run(DDP(Buffered()), validator, mode), run(copy.deepcopy(DDP(Buffered())), validator, mode))  # a copy is plain DDP
        for flags in "--compression bf16", "--strategy vote", "--strategy powersgd", "--strategy diloco --mix.every 4", LOSSLESS:
            use(flags)
            model = DDP(Buffered())
            run(model, validator, mode)
            everyone = of_all_ranks(weights(model.eval()))
            assert torch.equal(everyone[0], everyone[3]), flags


def test_local_steps():
    for create in ddp, fsdp:
        use("--strategy diloco --mix.every 5")
        expect(train(create()), local_steps(5, 0, nesterov))
        use(LOSSLESS)
        expect(train(create()), local_steps(5, 2, lambda parameters: torch.optim.SGD(parameters, 1.5)))


def train_scaled(overflow_at):
    model, scaler = ddp(), torch.amp.GradScaler("cpu", growth_interval=3)
    optimizer = adam(model)
    for step in range(STEPS):
        optimizer.zero_grad()
        scaler.scale(loss_of(model, step, RANK) * (math.inf if (step, RANK) == overflow_at else 1)).backward()
        scaler.step(optimizer)
        scaler.update()
    return weights(model)


def test_loss_scaling():
    use("--strategy diloco --mix.every 5")
    expect(train_scaled((4, 3)), local_steps(5, 0, nesterov, skipped=(4, 1)))
    use(TOP_K)
    expect(train_scaled(None), synchronous(top_k_with_feedback()), 2e-4)
    for flags in "--compression topk:k=0.25", "--compression sign", "--strategy vote", "--strategy powersgd":
        use(flags)
        everyone = of_all_ranks(train_scaled((4, 3)))
        assert everyone.isfinite().all() and torch.equal(everyone[0], everyone[3]), flags


def save(model, optimizer):
    file = io.BytesIO()
    torch.save((model.state_dict(), optimizer.state_dict()), file)
    return file.getvalue()


def resume(create, checkpoint, first):
    model = create()
    optimizer = adam(model)
    for owner, state in zip((model, optimizer), torch.load(io.BytesIO(checkpoint), weights_only=create is ddp)):
        owner.load_state_dict(state)
    return train(model, range(first, 30), optimizer)


def test_checkpoints_of_each_rank_resume_exactly():
    for flags in "--strategy sparseloco --compression.k 0.1", "--strategy diloco --mix.every 5":
        for first, merges in (11, False), (13, False), (11, True):  # with a message in flight, and without
            use(flags, merges)
            model = ddp()
            optimizer = adam(model)
            train(model, range(first), optimizer)
            checkpoint = save(model, optimizer)
            expect(resume(ddp, checkpoint, first), train(model, range(first, 30), optimizer), 0)


def test_error_feedback_is_saved_with_the_optimizer():
    for flags, create in (("--strategy vote", ddp), ("--strategy vote", fsdp), ("--strategy powersgd", ddp),
                          ("--compression topk:k=0.1", ddp), ("--compression qsgd", fsdp)):
        use(flags)
        model = create()
        optimizer = adam(model)
        train(model, range(5), optimizer)
        checkpoint = save(model, optimizer)
        expected = train(model, range(26, 30), optimizer)
        expect(resume(create, checkpoint, 26), expected, 0)
        for is_complete in True, False:  # into the running model; and as release 0.9 has saved it
            of_model, of_optimizer = torch.load(io.BytesIO(checkpoint), weights_only=False)
            model.load_state_dict(of_model)
            optimizer.load_state_dict(of_optimizer if is_complete else {key: of_optimizer[key] for key in ("state", "param_groups")})
            optimizer.load_state_dict(optimizer.state_dict())  # as Accelerate does
            assert torch.equal(train(model, range(26, 30), optimizer), expected) == is_complete, flags


def test_error_feedback_of_rank_0_is_dropped():
    use("--strategy powersgd")
    model = ddp()
    optimizer = adam(model)
    train(model, range(5), optimizer)
    state = optimizer.state_dict()
    del state["tally_exchange"]
    with mock.patch.object(optimizer, "state_dict", lambda: state):
        checkpoints = [save(model, optimizer)]
    checkpoints.append(save(model, optimizer))
    dist.broadcast_object_list(checkpoints)
    expect(*(resume(ddp, checkpoint, 26) for checkpoint in checkpoints), 0)


def test_error_feedback_in_a_distributed_checkpoint():
    def state_of(*pair):
        return dict(zip(("model_state_dict", "optim_state_dict"), get_state_dict(*pair)))

    use("--strategy vote")
    first, second = [(model, adam(model)) for model in (fsdp(), fsdp())]
    train(first[0], range(6), first[1])
    dcp.save(state_of(*first), checkpoint_id=f"{sys.argv[1]}-vote")
    state = state_of(*second)
    dcp.load(state, checkpoint_id=f"{sys.argv[1]}-vote")
    set_state_dict(*second, **state)
    expect(*(train(model, range(6, 12), optimizer) for model, optimizer in (first, second)), 0)


def test_checkpoint_of_rank_0():
    use(LOSSLESS, merges_on_use=False)
    model = ddp()
    optimizer = adam(model)
    train(model, range(11), optimizer)
    checkpoint = [save(model, optimizer) if RANK == 0 else None]
    dist.broadcast_object_list(checkpoint)
    at_checkpoint, resumed = weights(model), resume(ddp, checkpoint[0], 11)
    continued = train(model, range(11, 30), optimizer)
    assert (resumed - continued).norm() < 0.4 * (at_checkpoint - continued).norm()


def test_distributed_checkpoint():
    use("--strategy sparseloco --compression.k 0.1", merges_on_use=False)
    model = fsdp()
    optimizer = adam(model)
    first_group = of_all_ranks(train(model, range(14), optimizer))[0]
    dcp.save(dict(zip("mo", get_state_dict(model, optimizer))), checkpoint_id=sys.argv[1])
    model = fsdp()
    optimizer = adam(model)
    state = dict(zip("mo", get_state_dict(model, optimizer)))
    dcp.load(state, checkpoint_id=sys.argv[1])
    set_state_dict(model, optimizer, model_state_dict=state["m"], optim_state_dict=state["o"])
    expect(weights(model), first_group, 0)
    train(model, range(14, 40), optimizer)
    assert loss_of(model, slice(190, 200), 0) < 0.45


def test_unfrozen_parameters_join_the_rounds():
    use("--strategy diloco --mix.every 4")
    model = fsdp()
    model[0].requires_grad_(False)
    optimizer = adam(model)
    train(model, range(6), optimizer)
    model[0].requires_grad_(True)
    everyone = of_all_ranks(train(model, range(6, 16), optimizer))
    assert torch.equal(everyone[0], everyone[3])


def test_auto_keeps_the_all_reduce_for_what_local_steps_refuse():
    def with_hook(model):
        model.register_comm_hook(None, allreduce_hook)
        return adam(model)

    mean = synchronous(each(lambda pair: pair.mean(0)))
    for create in with_hook, lambda model: ZeroRedundancyOptimizer(model.parameters(), torch.optim.AdamW, lr=0.02, eps=1e-4):
        with mock.patch.multiple(RUNNER, _is_choosing=True, _computed=[]), contextlib.redirect_stderr(io.StringIO()), \
                mock.patch.object(RUNNER._models, "has_plain", False), \
                mock.patch.object(_two_levels, "recommend", return_value=("--strategy diloco", "")):
            use("--strategy allreduce")
            model = ddp()
            expect(train(model, optimizer=create(model)), mean)


def test_auto_times_a_sample_and_leaves_the_program_as_it_is():
    assert sample_shapes([(3, 4), ()], 13) == [(3, 4), ()]
    assert sample_shapes([(50, 2, 5), (250,), (1, 250)], 160) == [(2, 10)] * 4 + [(20,)] * 2 + [(1, 20)] * 2
    model = mlp()
    before, state = weights(model), torch.get_rng_state()
    with contextlib.closing(default().split(RANK)) as alone, contextlib.redirect_stderr(io.StringIO()) as said:
        costs = Costs([parameter.detach() for parameter in model.parameters()], alone)
        for flags in "--strategy allreduce", "--strategy vote", TOP_K, "--strategy sparseloco --mix.every 8 --mix.overlap 0":
            assert 0 < costs.of_method(flags) < math.inf, said.getvalue()
        assert costs.of_method("--strategy async") == math.inf and ("leaves out" in said.getvalue()) == (RANK == 0)
        assert costs.of_gpu() == (0, 0) and not alone.exchanges
    assert torch.equal(weights(model), before) and torch.equal(torch.get_rng_state(), state)


def test_copy_and_refusals():
    use("--strategy vote")
    model = ddp()
    expect(weights(copy.deepcopy(model)), weights(model), 0)
    refuses("hook of its own", lambda: model.register_comm_hook(None, print))
    refuses("join()", model.join)
    refuses("over 2 of 4 ranks", lambda: DDP(mlp(), process_group=dist.new_subgroups(2)[0]))
    refuses("--exchange", lambda: use("--strategy vote --compression topk"))
    refuses("less than --mix.every", lambda: use("--strategy sparseloco --mix.overlap 5"))


for name, case in list(globals().items()):
    if name.startswith("test_") and name in (sys.argv[2:] or [name]):
        faulthandler.dump_traceback_later(300, exit=True)  # a hang
        case()
        if RANK == 0:
            print(name, "passed", flush=True)
dist.destroy_process_group()
