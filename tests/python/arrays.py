"""arrays.py [mpi4py] — NumPy arrays on several ranks; also among those of a communicator."""

import contextlib
import itertools
import sys

import numpy as np

import tally

if "mpi4py" in sys.argv:
    from mpi4py import MPI
    world = MPI.COMM_WORLD
    half = world.Split(world.rank % 2, -world.rank)  # in the other order
    some = tally.Comm(half)
    assert (some.rank, some.size) == (half.rank, half.size)
    ranks = some.all_reduce(np.array([world.rank]))
    assert ranks[0] == half.allreduce(world.rank), ranks
    some.close()
    try:
        tally.use(MPI.COMM_NULL)
    except tally.TallyError as error:
        assert "MPI_COMM_NULL" in str(error), error
    else:
        raise AssertionError("MPI_COMM_NULL was accepted")
    tally.use(world)
rank, size = tally.rank(), tally.size()

for dtype in "float32", "float64", "int32", "int64":
    values = np.arange(30, dtype=dtype).reshape(5, 6)[:, ::2] + rank  # not one after another
    total = tally.all_reduce(values)
    assert total is values
    assert (total == size * np.arange(30).reshape(5, 6)[:, ::2] + size * (size - 1) // 2).all()
assert tally.all_reduce(np.array([1. + rank]), "mean")[0] == (size + 1) / 2
assert tally.all_reduce(np.array([rank]), "max")[0] == size - 1
assert (tally.broadcast(np.full(3, rank, np.float16), size - 1) == size - 1).all()
assert tally.broadcast_object({"rank": [rank]}, size - 1) == {"rank": [size - 1]}

for scalar in 1.5, 2, np.float32(1.5), np.int32(2):
    total = tally.all_reduce(scalar)
    assert total == size * scalar and type(total) is type(scalar)
    first = tally.broadcast(type(scalar)(scalar + rank))
    assert first == scalar and type(first) is type(scalar)
assert tally.all_reduce(rank, "mean") == (size - 1) / 2 and tally.all_reduce(True) == size
values = np.array(1.5)
assert tally.all_reduce(values, "mean") is values and values.shape == () and values == 1.5
for order in ">", "<>"[rank % 2]:
    values = np.array([1.5, 0, 2.25], order + "f4")[::2]
    assert tally.all_reduce(values) is values and (values == [1.5 * size, 2.25 * size]).all()
    values = np.array([(rank + 1, 2)], [("a", order + "i4"), ("b", order + "f8")])
    assert tally.broadcast(values) is values and values.tolist() == [(1, 2)]
values = np.arange(6.).reshape(2, 3) + rank
assert (tally.broadcast(np.asfortranarray(values) if rank else values) == values - rank).all()

weight, bias = np.full((30, 40), rank, np.float32), np.full(7, -rank, np.float64)
exchange = tally.Exchange({"weight": weight.shape, "bias": bias.shape}, bucket=1)
exchange.mean([weight, bias])
assert (weight == (size - 1) / 2).all() and (bias == -(size - 1) / 2).all()
exchange.restore(exchange.state())
assert exchange.steps == 1
exchange.close()

votes = np.array([1, 2, -3], np.float32) * (1 if rank < 2 else -1)
tally.Exchange({"w": (3,)}, exchange="vote:feedback=0").mean([votes])
if size == 3:
    assert (votes == [1, 1, -1]).all()


def expect(words, act):
    try:
        act()
    except tally.TallyError as error:
        assert words in str(error), f"{error} lacks {words}"
    else:
        raise AssertionError(f"nothing was said of {words}")


expect("float16 cannot be combined", lambda: tally.all_reduce(np.ones(2, np.float16)))
expect("no operator", lambda: tally.all_reduce(np.ones(2), "plus"))
expect("mean of integers", lambda: tally.all_reduce(np.ones(2, int), "mean"))
expect("there is no rank", lambda: tally.broadcast(np.ones(2), size))
calls = {
    "all_reduce (sum) of float64 with shape (2, 3)": lambda: tally.all_reduce(np.ones((2, 3))),
    "all_reduce (sum) of float64 with shape (3, 2)": lambda: tally.all_reduce(np.ones((3, 2))),
    "all_reduce (sum) of int64 with shape (2, 3)": lambda: tally.all_reduce(np.ones((2, 3), np.int64)),
    "all_reduce (mean) of float64 with shape (2, 3)": lambda: tally.all_reduce(np.ones((2, 3)), "mean"),
    "all_reduce (sum) of float64 with shape (0,)": lambda: tally.all_reduce(np.ones(0)),
    "the mean of integers": lambda: tally.all_reduce(np.ones(2, int), "mean"),
    "broadcast from rank 0 of int64 with shape (1,)": lambda: tally.broadcast(np.ones(1, np.int64)),
    "broadcast from rank 0 of float64 with shape (1,)": lambda: tally.broadcast(np.ones(1)),
    "broadcast from rank 1 of float64": lambda: tally.broadcast(np.ones(1), 1),
    "broadcast from rank 0 of an object": lambda: tally.broadcast_object(1),
    '"barrier"': tally.barrier,
    '"split"': lambda: tally.default().split(0),
    "the creation of an exchange": lambda: tally.Exchange({"w": (2,)}),
}
for first, second in itertools.combinations(calls if size > 1 else [], 2):
    for words in first, second:
        expect(words, calls[second if rank else first])
with contextlib.closing(tally.Exchange({"w": (2,)}, compression="topk", compression__k=0.5, exchange__levels=1)) as spelled:
    assert b"k=0.5" in spelled.state() and b"levels=1" in spelled.state()
expect("optimizer is up to the program", lambda: tally.Exchange({"w": (2,)}, rule="adam"))
expect("the exchange has 2", lambda: tally.Exchange({"w": (2,)}).mean([np.ones(3)]))
expect("has no ranks", lambda: tally.Comm(3))
print("arrays are fine")
