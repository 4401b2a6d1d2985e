"""arrays.py [mpi4py] — NumPy arrays on several ranks; also among those of a communicator."""

import contextlib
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
with contextlib.closing(tally.Exchange({"w": (2,)}, compression="topk", compression__k=0.5, exchange__levels=1)) as spelled:
    assert b"k=0.5" in spelled.state() and b"levels=1" in spelled.state()
expect("optimizer is up to the program", lambda: tally.Exchange({"w": (2,)}, rule="adam"))
expect("the exchange has 2", lambda: tally.Exchange({"w": (2,)}).mean([np.ones(3)]))
expect("has no ranks", lambda: tally.Comm(3))
print("arrays are fine")
