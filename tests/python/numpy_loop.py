"""numpy_loop.py — tally.DistOptimizer and tally.Exchange on nested dicts of read-only arrays."""

import json
import pathlib
import tempfile
import unittest

import numpy as np
from numpy.testing import assert_allclose, assert_equal

import tally

RANK, SIZE = tally.rank(), tally.size()
CASE = unittest.TestCase()


def raises(words):
    return CASE.assertRaisesRegex(tally.TallyError, words)


def tree(value):
    return {"layer": {"w": np.broadcast_to(np.float32(value), (30, 20))}, "b": np.float64(-value)}


def train(optimizer, steps, target=1 + RANK):
    for step in steps:
        p = optimizer.params
        optimizer.step({"b": p["b"] + target, "layer": {"w": p["layer"]["w"] - target}}, lr=0.1 * (1 - step / 100))
    return optimizer


def test_exchange_matches_by_name():
    exchange = tally.Exchange({"b": (), "layer": {"w": (30, 20)}})
    first, second = exchange.mean(tree(SIZE * RANK)), exchange.mean(tree(0))
    assert_equal(first, tree(SIZE * (SIZE - 1) / 2))
    assert_equal(second, tree(0))
    for words, wrong in (("layer.w is missing", {"b": 1.}), ("c was not declared", {**tree(0), "c": 1.}),
                         ("has the shape", {"b": 1., "layer": {"w": np.ones((20, 30))}}),
                         ("complex", {**tree(0), "b": 1j}), ("read-only", [np.ones(()), tree(0)["layer"]["w"]])):
        with raises(words):
            exchange.mean(wrong)
    with raises("declared order"):
        exchange.mean([np.ones((30, 20)), np.ones(())])
    exchange.close()


def mean_of(values, steps=1, **options):
    exchange = tally.Exchange({"w": values}, **options)
    results = [exchange.mean({"w": values})["w"] for _ in range(steps)]
    exchange.close()
    return np.array(results)


def test_exchange_takes_the_strategies_that_are_exchanges():
    values = np.random.default_rng(RANK).normal(size=(30, 20)).astype(np.float32)
    for name in "allreduce", "powersgd":
        assert_equal(mean_of(values, 3, strategy=name), mean_of(values, 3, exchange=name))
    assert_equal(mean_of(values, strategy="allreduce", compression="bf16"), mean_of(values, compression="bf16"))
    votes = mean_of(values, 5, strategy="vote")
    assert np.unique(votes).tolist() == ([-1, 1] if SIZE % 2 else [-1, 0, 1])  # ties
    assert_equal(votes, mean_of(values, 5, exchange="vote"))
    assert (votes != votes[0]).any(), "no error feedback"
    plain = mean_of(values, 5, exchange="vote:feedback=0")
    assert_equal(plain[1:], plain[:-1])
    for name in "async", "diloco", "sparseloco", "auto":
        with raises(f"strategy {name} is more than an exchange.*DistOptimizer"):
            mean_of(values, strategy=name)
    for interface in tally.Exchange, tally.DistOptimizer:
        with raises("pdADMM .* use no gradient, .* needs strategy allreduce, vote[^.:]*$"):
            interface(tree(0), strategy="pdadmm")
    with raises("bf16 cannot be used with --exchange vote"):
        mean_of(values, strategy="vote", compression="bf16")
    with raises("did you mean vote"):
        mean_of(values, strategy="votes")


def test_exchange_in_parts_sums():
    exchange = tally.Exchange(tree(0))
    exchange.begin()[:] = exchange.comm.share
    assert_allclose(exchange.finish(), np.ones(601), 1e-6)
    exchange.close()


def test_collectives_copy_read_only_arrays():
    own = np.frombuffer(np.float64(1 + RANK).tobytes())
    assert (tally.all_reduce(own, "max"), tally.broadcast(own), own) == (SIZE, 1, 1 + RANK)


def test_the_first_step_is_that_of_adamw_from_rank_0():
    optimizer = tally.DistOptimizer(tree(5 + RANK))
    before = optimizer.params
    after = optimizer.step(tree(7), 0.5)
    assert_equal(before, tree(5))
    assert_allclose([after["layer"]["w"][0, 0], after["b"]], [5 - 0.5 - 0.5 * 0.01 * 5, -4.5], 1e-6)
    optimizer.params = tree(2)
    assert_equal(optimizer.finish(), tree(2))


def test_weights_are_copied_only_while_the_program_refers_to_them():
    for strategy in "allreduce", "diloco", "async":
        optimizer = tally.DistOptimizer(tree(5), strategy=strategy)
        addresses = {optimizer.step(tree(7), 0.5)["b"].ctypes.data for _ in range(3)}
        assert len(addresses) == 1, strategy
        kept, expected = [], []
        for view in (lambda w: w[3:].T[1]), memoryview, (lambda w: w.view(np.int32)):
            optimizer.step(tree(7 + RANK), 0.5)
            kept.append(view(optimizer.params["layer"]["w"]))
            expected.append(np.array(kept[-1]))
        optimizer.finish()
        assert_equal([np.asarray(array) for array in kept], expected)
    optimizer = tally.DistOptimizer(tree(5))
    before = optimizer.params
    optimizer.params = tree(2)
    assert_equal((before, optimizer.finish()), (tree(5), tree(2)))


def test_a_vote_and_a_robust_aggregate_take_signum():
    for options in {"exchange": "vote"}, {"aggregate": "median"}:
        optimizer = tally.DistOptimizer(tree(0), **options)
        assert b'"rule":"signum' in optimizer.state(), options
        optimizer.finish()


def test_resumes_bit_for_bit():
    methods = [{"strategy": name} for name in ("vote", "powersgd", "diloco", "sparseloco")]
    methods += [{"compression": "topk:k=0.1"}, {"mix": "gossip"}, {"aggregate": "median"}] + [{"strategy": "async"}] * (SIZE == 1)
    for options in methods:
        whole = train(tally.DistOptimizer(tree(0), **options), range(3))
        state = whole.state()
        expected = train(whole, range(3, 6)).finish()
        assert expected["layer"]["w"].any(), options
        assert_equal(train(tally.DistOptimizer(tree(9), state=state, **options), range(3, 6)).finish(), expected)


def test_a_state_brings_its_optimizer():
    for options in {"exchange": "vote"}, {"aggregate": "median"}:
        whole = train(tally.DistOptimizer(tree(0), optimizer="adamw", **options), range(3))
        state = whole.state()
        expected = train(whole, range(3, 6)).finish()
        assert_equal(train(tally.DistOptimizer(tree(9), state=state, **options), range(3, 6)).finish(), expected)


def test_the_server_converges_across_a_resume():
    for options in {}, {"compression": "bf16", "consistency": "lookahead"}, {"consistency": "ssp"}:
        first = train(tally.DistOptimizer(tree(0), strategy="async", **options), range(10 + RANK), 1)
        state, saved = first.state(), tally.broadcast_object(first.params)
        first.finish()
        second = tally.DistOptimizer(tree(9), state=state, strategy="async", **options)
        assert_equal(second.params, saved)
        final = train(second, range(10 + RANK, 100), 1).finish()
        assert_equal(final, tally.broadcast_object(final))
        assert_allclose(final["layer"]["w"], 1, atol=0.2)


def test_the_server_records_the_steps_of_the_program():
    with tempfile.TemporaryDirectory() as own:
        folder = pathlib.Path(tally.broadcast_object(own), "run")
        train(tally.DistOptimizer(tree(0), strategy="async", consistency="ssp", output=str(folder)), range(7)).finish()
        if RANK == 0:
            lines = [json.loads(line) for line in (folder / "metrics.jsonl").read_text().splitlines()]
            sent = [line for line in lines if line["name"] == "exchange/bytes_sent"][-1]
            assert sent["step"] == 7 and (sent["value"] > 0 or SIZE == 1), sent


class OnGpu:
    """Behaves as an array of CuPy does."""

    shape, size, dtype = (3,), 3, np.dtype("float32")

    def __dlpack_device__(self):
        return 2, 0

    def __array__(self, *_, **__):
        raise TypeError("Implicit conversion to a NumPy array is not allowed.")


class CopiedFromGpu(OnGpu):
    """Behaves as an array of JAX does."""

    def __array__(self, *_, **__):
        return np.broadcast_to(np.float32(RANK), self.shape)


def test_arrays_on_a_gpu():
    exchange, optimizer = tally.Exchange({"w": CopiedFromGpu()}), tally.DistOptimizer({"w": CopiedFromGpu()})
    for call in (tally.Exchange, tally.DistOptimizer, exchange.mean, lambda tree: optimizer.step(tree, 1),
                 lambda tree: exchange.mean([tree["w"]]), lambda tree: tally.all_reduce(tree["w"]),
                 lambda tree: tally.broadcast(tree["w"])):
        with raises("in GPU memory.*use tally.torch"):
            call({"w": OnGpu()})
    assert_allclose(exchange.mean({"w": CopiedFromGpu()})["w"], (SIZE - 1) / 2, rtol=1e-6)
    assert_allclose(tally.all_reduce(CopiedFromGpu(), "mean"), (SIZE - 1) / 2, rtol=1e-6)
    with raises("cannot overwrite"):
        exchange.mean([[1.0, 2.0, 3.0]])
    exchange.close()
    optimizer.finish()


def test_misuse():
    optimizer = tally.DistOptimizer(tree(0), strategy="async")
    with raises("holds the weights"):
        optimizer.params = tree(1)
    with raises("learning rate"):
        optimizer.step(tree(0), -1)
    assert_equal(optimizer.finish(), tree(0))
    with raises("has finished"):
        optimizer.step(tree(0), 1)
    with raises("no complete state"):
        tally.DistOptimizer(tree(0), state=optimizer.state()[:None if RANK else 20], strategy="async")
    with raises("state of the optimizer"):
        tally.DistOptimizer(tree(0), state=optimizer.state(), strategy="vote")
    with raises("floating-point"):
        tally.DistOptimizer({"w": (3, 4)})
    diverged = tally.DistOptimizer(tree(0))
    with raises("diverged|finite"):
        diverged.step(tree(np.nan), 1)
    with raises("a step has failed"):
        diverged.finish()
    tally.DistOptimizer({"w": np.ones(600)}, strategy="powersgd").finish()  # the script expects two warnings
    tally.Exchange({"w": (600,)}, exchange="powersgd").close()


for name, test in list(globals().items()):
    if name.startswith("test_"):
        test()
train(tally.DistOptimizer(tree(0), strategy="async"), range(RANK))  # ends with the program
