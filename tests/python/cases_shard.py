"""cases_shard.py — shard counts every sample once, whatever the sampler and the ranks' seeds."""

import itertools
import random
import warnings

import torch
from torch import nn
from torch.utils.data import DataLoader, DistributedSampler, IterableDataset, random_split

import tally.torch as tally
from cases import RANK, SIZE, expect_close, loss_of, net, raises, sgd, weights
from tally._comm import default


class Shuffled(IterableDataset):
    def __iter__(self):
        return iter(random.sample(range(23), 23))


def test_shard_sees_each_sample_once():
    torch.manual_seed(RANK)
    random.seed(RANK)
    for loader in (DataLoader(range(23), 4, shuffle=True, generator=torch.Generator().manual_seed(RANK)),
                   DataLoader(range(23), 4, sampler=Shuffled()), DataLoader(range(23), None, shuffle=True),
                   DataLoader(Shuffled(), 4), list(torch.randperm(23).split(5)),
                   DataLoader(range(23), 4, shuffle=True, num_workers=1, persistent_workers=True)):
        sharded = tally.shard(loader)
        for _ in range(2):
            seen = torch.zeros(23)
            with warnings.catch_warnings():
                warnings.filterwarnings("ignore", "shard.. reads different batches")
                for batch in sharded:
                    seen[batch] += bool(default().share)
            assert tally.all_reduce(seen).tolist() == [1] * 23
    assert sharded.dataset == range(23) and sharded.batch_size == 4


class Stream(IterableDataset):
    def __init__(self, rows):
        self.rows = rows

    def __iter__(self):
        return iter(range(self.rows))


def loaders(rows):
    return (DataLoader(range(rows), 4), DataLoader(range(rows), 1), DataLoader(Stream(rows), 4),
            list(torch.arange(rows).split(4)), torch.arange(rows).numpy()[:, None])


def test_an_evaluation_is_exact():
    model = net()
    optimizer = tally.DistributedOptimizer(sgd(model), model)
    for rows, has_gradients in itertools.product((1, 4, 4 * SIZE + 1, 4 * SIZE + 4, 4 * SIZE + 7), (False, True)):
        for loader in loaders(rows):
            seen, total = torch.zeros(rows), torch.zeros(())
            with torch.set_grad_enabled(has_gradients):
                for batch in tally.shard(loader):
                    assert len(batch)
                    seen[batch] += 1
                for batch in tally.shard(loader):
                    total += tally.all_reduce(torch.tensor(len(batch)))
            assert tally.all_reduce(seen).tolist() == [1] * rows and total == rows
    optimizer.close()


def test_a_collective_in_the_last_round_alone():
    for rows in 1, 4 * SIZE + 1:
        for loader in loaders(rows):
            sharded, seen, gathered = tally.shard(loader), [], []
            for number, batch in enumerate(sharded):
                seen += batch.tolist()
                if number == (rows - 1) // (SIZE * len(next(iter(loader)))):
                    gathered = tally.allgather_object(seen)
            assert sorted(sum(gathered, [])) == list(range(rows))
    assert tally.all_reduce(torch.tensor(len(next(iter(tally.shard([torch.ones(3)])))))) == 3
    assert sum(tally.all_reduce(torch.tensor(len(words))) for words in tally.shard([["a", "b"]])) == 2
    pairs = list(zip(tally.shard([torch.ones(3)]), tally.shard([torch.ones(3)])))
    assert tally.all_reduce(torch.tensor(len(pairs))) == 1


def test_training_takes_the_steps_of_one_process():
    """The model refuses empty batches, and the last round has from one sample to a whole batch."""
    for rows in 1, 4 * SIZE + 1, 4 * SIZE + 4:
        for loader in DataLoader(range(rows), 4), DataLoader(Stream(rows), 4), list(torch.arange(rows).split(4)):
            whole, model = net(), net()
            plain, optimizer = sgd(whole), tally.DistributedOptimizer(sgd(model), model)
            for batch, all_rows in zip(tally.shard(loader), torch.arange(rows).split(4 * SIZE)):
                for module, its_optimizer, its_rows in (model, optimizer, batch.view(len(batch), -1)), (whole, plain, all_rows):
                    its_optimizer.zero_grad()
                    loss_of(module, its_rows.flatten()).backward()
                    its_optimizer.step()
            expect_close(weights(model), weights(whole))
            optimizer.close()
    assert [len(batch) for batch in tally.shard(DataLoader(range(2 * SIZE), 8))] == [2]


def test_shard_has_the_order_of_one_process():
    loader = DataLoader(range(24), 2, shuffle=True)
    torch.manual_seed(3)
    expected = [batch.tolist() for _ in range(2) for batch in loader][RANK::SIZE]
    torch.manual_seed(3)
    assert [batch.tolist() for _ in range(2) for batch in tally.shard(loader)] == expected
    endless = tally.shard(DataLoader(range(4), 2, sampler=itertools.cycle(range(4))))
    assert len(list(itertools.islice(endless, 1030))) == 1030


def test_shard_weights_uneven_batches():
    """One short batch in the last round, with a validation loop before the backward pass."""
    rows = 4 * SIZE + 3
    for loader in DataLoader(range(rows), 4), list(torch.arange(rows).split(4)):
        for wrap in "optimizer", "ddp":
            whole, model = net(), net()
            ((loss_of(whole, slice(4 * SIZE)) + loss_of(whole, slice(4 * SIZE, rows))) / 2).backward()
            sgd(whole).step()
            optimizer = sgd(model) if wrap == "ddp" else tally.DistributedOptimizer(sgd(model), model)
            model = tally.DistributedDataParallel(model) if wrap == "ddp" else model
            for number, batch in enumerate(tally.shard(loader)):
                list(tally.shard(range(SIZE + 1)))
                model.require_backward_grad_sync = number == 1
                (loss_of(model, batch) / (2 if default().share else 0)).backward()
            optimizer.step()
            expect_close(weights(model), weights(whole))


def test_ranks_without_a_batch_do_not_count():
    signs = {"exchange": "vote", "scale_signs": False}
    for options, expected in (signs, 1), ({"aggregate": "median"}, None), ({**signs, "overlap": True}, 1), ({}, None):
        for batches in range(1, SIZE):
            model = nn.Linear(8, 1, bias=False)
            optimizer = tally.DistributedOptimizer(sgd(model), model, **options)
            for x in tally.shard([torch.full((1, 8), 1. + i) for i in range(batches)]):
                model(x).sum().backward()
                optimizer.step()
            expect_close(model.weight.grad, expected or (batches + 1) / 2)


def test_shard_misuse():
    with raises("already split"):
        tally.shard(tally.shard([1]))
    with raises("already split"):
        tally.shard(DataLoader(range(8), sampler=DistributedSampler(range(8), 2, 0)))
    part = random_split(range(24), [12, 12], torch.Generator().manual_seed(RANK))[0]
    with raises("different datasets"):
        list(tally.shard(DataLoader(part)))
    model = net()
    optimizer = tally.DistributedOptimizer(sgd(model), model)
    with raises("all ranks must make the same calls"):
        list(tally.shard(DataLoader(range(8)))) if RANK == 0 else optimizer.step()
