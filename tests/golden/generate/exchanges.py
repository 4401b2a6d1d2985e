"""The vote with error feedback, and compressed messages with compressed replies, at their defaults.

The equations are those of src/parallel/exchange/{voter,gather,gather_reply}.c.  Each host is one sender, with the sum
of its ranks' gradients.  A sign or a selection that single precision could decide otherwise is an error in the case.
"""

import math

import numpy as np

MARGIN = 4e-6


def host_sizes(hyper):
    return np.bincount(np.arange(hyper["ranks"]) // hyper["node"])


def host_gradients(hyper, step):
    """They shrink over the steps and grow along the vector.  A few values are large, and step 20 has a spike."""
    rank, i = np.ogrid[:hyper["ranks"], :hyper["length"]]
    g = (np.sin((i * i + 7 * rank * (i + 1) + 13 * step * (i + rank + 1)) % 10007 + hyper["phase"]) + 0.3 * np.cos(i))
    g *= (1 + i / 100) / (1 + step / 10) * np.where((i + 31 * rank + 17 * step) % 211 == 0, 90, 1)
    return np.add.reduceat(g * (200 if step == 20 else 1), np.arange(0, hyper["ranks"], hyper["node"]))


def safe_sign(v, scale):
    assert (abs(v) > MARGIN * scale).all(), "a value is too near zero"
    return np.sign(v)


class Vote:
    """sizes: the ranks of each voter."""

    def __init__(self, sizes, feedback):
        voters = len(sizes)
        self.window = 15 * np.clip(voters, 4, 256) ** 0.5
        self.size = np.maximum(feedback * min(voters, 64) ** 0.25 * (sizes.mean() / sizes) ** 0.5, 1.25)[:, None]
        self.residual, self.magnitude, self.steps = 0, None, 0

    def __call__(self, v):
        self.steps += 1
        blocks = np.split(abs(v), range(64, v.shape[1], 64), axis=1)
        mean = np.hstack([np.broadcast_to(block.mean(1, keepdims=True), block.shape) for block in blocks])
        if self.steps > 1:
            weight = 1 / min(self.steps, self.window)
            mean = np.minimum((1 - weight) * self.magnitude + weight * mean, 4 * self.magnitude)
        self.magnitude, amount = mean, self.size * mean
        ballots = safe_sign(self.residual + 5 * v, amount)
        self.residual = np.clip(self.residual + v - amount * ballots, -32 * amount, 32 * amount)
        return safe_sign(ballots.sum(0), 1)


def vote_feedback(case):
    """x: the sum of the majorities, each times the number of its step."""
    hyper = case["hyper"]
    vote = Vote(host_sizes(hyper), hyper["feedback"])
    return {"x": sum((step + 1) * vote(host_gradients(hyper, step)) for step in range(hyper["steps"]))}


def scaled_signs(v):
    return abs(v).mean() * safe_sign(v, abs(v).mean())


def top_k(v, density):
    descending = np.sort(abs(v))[::-1]
    last, rejected = descending[math.ceil(density * len(v)) - 1:][:2]
    assert rejected == 0 or last - rejected > MARGIN * last, "two values are too near"
    return np.where(abs(v) >= last, v, 0)


def four_bit_levels(v):
    """The two values between which QSGD with 7 levels of the maximum norm chooses at random."""
    spacing = abs(v).max() / 7
    return np.floor(v / spacing) * spacing, np.ceil(v / spacing) * spacing


def split(indices, parts):
    size = math.ceil(len(indices) / parts)
    return np.split(indices, range(size, len(indices), size))


def shards(hyper):
    """Pairs of a host and the coordinates that it aggregates.  Each rank of a host has a slice of the vector."""
    for part in split(np.arange(hyper["length"]), hyper["node"]):
        if "k" in hyper:
            part = np.concatenate([part[column::263] for column in range(263)])
        yield from enumerate(split(part, len(host_sizes(hyper))))


def replies(case):
    """x: the sum of the replies, each times its learning rate.  Of random replies, the last: x or `upper`."""
    hyper = case["hyper"]
    shape = len(host_sizes(hyper)), hyper["length"]
    residual, velocity, x, upper = np.zeros(shape), np.zeros(shape), np.zeros(shape[1]), np.zeros(shape[1])

    def compress(v, ratio=1):
        return top_k(v, ratio * hyper["k"]) if "k" in hyper else scaled_signs(v)

    for step in range(hyper["steps"]):
        rate = 1 / (1 + step)
        velocity = hyper.get("momentum", 0) * velocity + host_gradients(hyper, step)
        wanted, sent = velocity + residual / rate, np.zeros(shape)
        for owner, shard in shards(hyper):
            sent[:, shard] = [compress(row) for row in wanted[:, shard]]
            residual[:, shard] = hyper["feedback"] * rate * (wanted - sent)[:, shard]
            total = sent[:, shard].sum(0)
            if hyper["random_replies"]:
                x[shard], upper[shard] = four_bit_levels(total)
                continue
            total += residual[owner, shard] / rate
            reply = compress(total, 10)
            residual[owner, shard] = rate * (total - reply)
            x[shard] += rate * reply
        velocity[sent != 0] = 0
    return {"x": x.round(5), **({"upper": upper.round(5)} if hyper["random_replies"] else {})}


GENERATORS = {function.__name__: function for function in (vote_feedback, replies)}
