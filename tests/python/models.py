"""models.py — PyTorch models on several ranks: what a program may do, and what comes of it.

Started by tests/interop/python.sh under mpirun.
"""

import copy
import os
import sys
import time
import warnings

import torch
import torch.nn.functional as F
from torch import nn

import tally.torch as tally
from tally._comm import default

RANK, SIZE = tally.rank(), tally.size()
torch.set_num_threads(1)


def net(seed=0):
    torch.manual_seed(seed)
    return nn.Sequential(nn.Linear(6, 16), nn.Tanh(), nn.Linear(16, 3))


def samples(count=24):
    torch.manual_seed(5)
    return torch.randn(count, 6), torch.randint(0, 3, (count,))


def weights(model):
    return torch.cat([p.detach().float().reshape(-1) for p in model.parameters()])


def expect_alike(model, what):
    """The same bits on all ranks."""
    mine = weights(model)
    theirs = tally.broadcast_object(mine)
    assert torch.equal(mine, theirs), f"{what}: rank {RANK} differs from rank 0"


def expect_near(a, b, what):
    assert torch.allclose(a, b, rtol=1e-4, atol=1e-6), f"{what}: {(a - b).abs().max()}"


def alone(model, steps=8, **more):
    """What one process makes of the same samples."""
    optimizer = torch.optim.SGD(model.parameters(), lr=.5, momentum=.9, **more)
    x, y = samples()
    for _ in range(steps):
        optimizer.zero_grad()
        F.cross_entropy(model(x), y).backward()
        optimizer.step()
    return weights(model)


def mine(x):
    return x[RANK::SIZE]


def equals_one_process():
    x, y = samples()
    for overlap in None, True, False:
        model = net(seed=RANK)  # all begin with that of rank 0
        optimizer = tally.DistributedOptimizer(
            torch.optim.SGD(model.parameters(), lr=.5, momentum=.9), model, overlap=overlap)
        for _ in range(8):
            optimizer.zero_grad()
            F.cross_entropy(model(mine(x)), mine(y)).backward()
            optimizer.step()
        expect_alike(model, f"overlap {overlap}")
        expect_near(weights(model), alone(net()), f"overlap {overlap}")


def adds_up_passes():
    x, y = samples()
    model = net()
    optimizer = tally.DistributedOptimizer(
        torch.optim.SGD(model.parameters(), lr=.5, momentum=.9), model, passes=2)
    for _ in range(8):
        optimizer.zero_grad()
        for half in range(2):
            (F.cross_entropy(model(mine(x)[half::2]), mine(y)[half::2]) / 2).backward()
        optimizer.step()
    expect_near(weights(model), alone(net()), "two passes")


def counts_uneven_batches():
    """23 samples by batches of 4: the last round has less of them, or none."""
    x, y = samples(23)
    data = torch.utils.data.TensorDataset(x, y, torch.arange(23))
    loader = torch.utils.data.DataLoader(data, batch_size=4, shuffle=True)
    model = net()
    optimizer = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=.1), model)
    for _ in range(2):
        seen = torch.zeros(23, dtype=torch.float64)
        shard = tally.shard(loader)
        steps = 0
        for a, b, which in shard:
            optimizer.zero_grad()
            F.cross_entropy(model(a), b).backward()
            optimizer.step()
            seen[which] += 1 if default().share else 0
            steps += 1
        assert steps == len(shard), "the length of a shard"
        tally.all_reduce(seen)
        assert (seen == 1).all(), f"samples were seen {seen} times"
    expect_alike(model, "uneven batches")
    batches = list(tally.shard([torch.tensor(i) for i in range(5)]))
    assert batches == list(range(5))[tally.rank()::SIZE], "a list of batches"


def takes_odd_models():
    """Tied weights, some that learn nothing, a branch of one rank alone, other numbers."""
    class Odd(nn.Module):
        def __init__(self):
            super().__init__()
            self.a, self.b = nn.Linear(6, 6), nn.Linear(6, 6)
            self.b.weight = self.a.weight
            self.never, self.sometimes = nn.Linear(6, 6), nn.Linear(6, 6)
            self.frozen = nn.Linear(6, 6)
            self.frozen.requires_grad_(False)
            self.scale = nn.Parameter(torch.ones(()))
            self.five = nn.Parameter(torch.ones(1, 2, 1, 3, 1))

        def forward(self, x):
            x = self.b(torch.tanh(self.a(x))) * self.scale + self.five.flatten()
            return self.sometimes(x) if RANK == 0 else x

    model = Odd()
    optimizer = tally.DistributedOptimizer(
        torch.optim.SGD(model.parameters(), lr=.1, weight_decay=.1), model)
    before = model.never.weight.detach().clone(), model.sometimes.weight.detach().clone()
    for _ in range(5):
        optimizer.zero_grad()
        model(samples()[0]).square().mean().backward()
        optimizer.step()
    expect_alike(model, "an odd model")
    assert torch.equal(before[0], model.never.weight), "what nobody uses was moved"
    assert not torch.equal(before[1], model.sometimes.weight), "what one rank uses stayed"

    for dtype in torch.bfloat16, torch.float64:
        model = nn.Linear(6, 3).to(dtype)
        optimizer = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=.1), model)
        for _ in range(4):
            optimizer.zero_grad()
            (model(samples()[0].to(dtype)).square().mean() * (RANK + 1)).backward()
            optimizer.step()
        expect_alike(model, str(dtype))


def takes_many_tensors():
    model = nn.ParameterList([nn.Parameter(torch.ones(3)) for _ in range(10000)])
    optimizer = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=.25), model)
    for _ in range(4):
        optimizer.zero_grad()
        (torch.stack(list(model)).sum() * (RANK + 1)).backward()
        optimizer.step()
    assert abs(model[77][0].item() - (1 - (SIZE + 1) / 2)) < 1e-6, "10,000 tensors"


def goes_on_from_a_checkpoint():
    x, y = samples()
    results = []
    for stop in False, True:
        model = net()
        made = tally.DistributedOptimizer(torch.optim.Adam(model.parameters(), lr=.01), model,
                                          exchange="gather", codec="topk:k=0.1")
        for step in range(12):
            made.zero_grad()
            F.cross_entropy(model(mine(x)), mine(y)).backward()
            made.step()
            if stop and step == 5:
                saved = copy.deepcopy((model.state_dict(), made.state_dict()))
                model = net(9)
                made = tally.DistributedOptimizer(torch.optim.Adam(model.parameters()), model,
                                                  exchange="gather", codec="topk:k=0.1")
                model.load_state_dict(saved[0])
                made.load_state_dict(saved[1])
        results.append(weights(model))
    assert torch.equal(*results), "a checkpoint goes on otherwise"
    with warnings.catch_warnings(record=True) as told:
        warnings.simplefilter("always")
        made.load_state_dict(tally.broadcast_object(saved[1]))
    assert bool(told) == (RANK != 0), "the state of another rank"


def has_two_players():
    """Each leaves gradients with the other, which nobody uses."""
    one, two = net(1), net(2)
    first = tally.DistributedOptimizer(torch.optim.SGD(one.parameters(), lr=.1), one)
    second = tally.DistributedOptimizer(torch.optim.SGD(two.parameters(), lr=.1), two)
    x = samples()[0]
    for _ in range(5):
        first.zero_grad()
        (one(mine(x)) * two(mine(x)).detach()).mean().backward()
        first.step()
        second.zero_grad()
        (-(one(mine(x)) * two(mine(x))).mean()).backward()
        second.step()
    expect_alike(one, "player one")
    expect_alike(two, "player two")


def asks_again():
    """An optimizer that wants the loss several times a step, and a schedule made before."""
    x, y = samples()
    model = net()
    optimizer = torch.optim.LBFGS(model.parameters(), max_iter=5, line_search_fn="strong_wolfe")
    schedule = torch.optim.lr_scheduler.StepLR(optimizer, 1, .9)
    tally.DistributedOptimizer(optimizer, model, exchange="ordered")

    def loss():
        optimizer.zero_grad()
        value = F.cross_entropy(model(mine(x)), mine(y))
        value.backward()
        return value

    with warnings.catch_warnings():
        warnings.simplefilter("error")
        first = float(optimizer.step(loss))
        schedule.step()
        last = float(optimizer.step(loss))
    assert last < first, "L-BFGS does not descend"
    expect_alike(model, "L-BFGS")


def clips_what_was_agreed():
    x, y = samples()
    whole, model = net(), net()
    plain = torch.optim.SGD(whole.parameters(), lr=.5)
    made = tally.DistributedOptimizer(torch.optim.SGD(model.parameters(), lr=.5), model)
    for _ in range(6):
        plain.zero_grad()
        F.cross_entropy(whole(x), y).backward()
        nn.utils.clip_grad_norm_(whole.parameters(), .1)
        plain.step()
        made.zero_grad()
        F.cross_entropy(model(mine(x)), mine(y)).backward()
        made.synchronize()
        nn.utils.clip_grad_norm_(model.parameters(), .1)
        made.step()
    expect_near(weights(model), weights(whole), "clipped")
    made.zero_grad()
    F.cross_entropy(model(mine(x)), mine(y)).backward()
    nn.utils.clip_grad_norm_(model.parameters(), 1e-3)
    try:
        made.step()
    except tally.TallyError as error:
        assert "optimizer.synchronize()" in str(error)
    else:
        raise AssertionError("a clip that came too late was passed over")


def streams():
    """Samples without an order or a length; and a loop that is left in the middle."""
    class Stream(torch.utils.data.IterableDataset):
        def __iter__(self):
            return iter(range(7))

    seen = torch.zeros(7, dtype=torch.float64)
    for batch in tally.shard(torch.utils.data.DataLoader(Stream(), batch_size=2)):
        seen[batch] += 1
    tally.all_reduce(seen)
    assert (seen == 1).all(), f"of a stream {seen} were seen"
    for _ in tally.shard([1] * (SIZE + 1)):
        break
    assert tally.use(default()).share == 1 / SIZE, "a loop that was left keeps its share"


def refuses():
    model = net()

    def expect(words, act):
        try:
            act()
        except tally.TallyError as error:
            assert words in str(error), f"{error} lacks {words}"
        else:
            raise AssertionError(f"nothing was said of {words}")

    sgd = torch.optim.SGD(model.parameters(), lr=.1)
    expect("did you mean vote", lambda: tally.DistributedOptimizer(sgd, model, exchange="voet"))
    expect("not the model's", lambda: tally.DistributedOptimizer(sgd, nn.Linear(2, 2)))
    if SIZE > 1:
        expect("rank 1 has another model than rank 0: ('weight', (3, 2)",
               lambda: tally.broadcast_parameters(nn.Linear(2, 2 + RANK)))
    made = tally.DistributedOptimizer(sgd, model, overlap=True)
    made.zero_grad()
    model(samples()[0]).sum().backward()
    expect("more than 1 backward pass before step", lambda: model(samples()[0]).sum().backward())
    made.step()


def stands_in_for_ddp():
    x, y = samples()
    model = tally.DistributedDataParallel(net(seed=RANK))
    optimizer = torch.optim.SGD(model.parameters(), lr=.5, momentum=.9)
    for step in range(8):
        optimizer.zero_grad()
        if step % 2:  # in halves, of which the second takes the first along
            with model.no_sync():
                (F.cross_entropy(model(mine(x)[::2]), mine(y)[::2]) / 2).backward()
            (F.cross_entropy(model(mine(x)[1::2]), mine(y)[1::2]) / 2).backward()
        else:
            F.cross_entropy(model(mine(x)), mine(y)).backward()
        optimizer.step()
    expect_near(weights(model), alone(net()), "in the place of DDP")


def hooks_into_ddp():
    torch.distributed.init_process_group("gloo", init_method=f"file://{os.environ['MEETING']}",
                                         rank=RANK, world_size=SIZE)
    x, y = samples()
    model = nn.parallel.DistributedDataParallel(net())
    model.register_comm_hook(None, tally.Hook())
    optimizer = torch.optim.SGD(model.parameters(), lr=.5, momentum=.9)
    for _ in range(8):
        optimizer.zero_grad()
        F.cross_entropy(model(mine(x)), mine(y)).backward()
        optimizer.step()
    expect_near(weights(model), alone(net()), "the hook of DDP")


for check in (equals_one_process, adds_up_passes, counts_uneven_batches, takes_odd_models,
              takes_many_tensors, goes_on_from_a_checkpoint, has_two_players, asks_again,
              clips_what_was_agreed, streams, refuses,
              stands_in_for_ddp, hooks_into_ddp):
    if len(sys.argv) < 2 or check.__name__ in sys.argv[1:]:
        begun = time.process_time()
        check()
        if RANK == 0:
            print(f"{check.__name__} is fine, {time.process_time() - begun:.1f} s")
