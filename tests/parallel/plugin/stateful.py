"""A plug-in with state in every place that Python offers.  The test writes the module counter."""
import collections
import itertools

import counter
import numpy as np

history = collections.deque(maxlen=3)


class Half:
    biased = False

    def size(self, n):
        return 2 * n

    def distortion(self, n):
        return 2.0 ** -22

    def encode(self, values):
        return values.astype(np.float16)

    def decode(self, message, n):
        return np.frombuffer(message, np.float16)


class Mean:
    value = 0


class Scaled(Half):
    norms = collections.defaultdict(lambda: np.float32(1))

    def __init__(self):
        self.rng, self.mean = np.random.default_rng(0), None

    def encode(self, values, step):
        counter.calls += 1
        history.append(self.rng.random())
        self.norms[step // 4, "key"] += np.linalg.norm(values)
        self.mean = self.mean or Mean()
        self.mean.value = (self.mean.value + sum(history)) / 2
        return super().encode(values * (1 / counter.calls + self.mean.value + 1 / self.norms[step // 4, "key"]))


class Unsaved(Half):
    def __init__(self):
        self.steps = itertools.count()


class Checked:
    def max_size(self, n):
        return 4 * n + 1

    def encode(self, values, sender):
        return bytes([sender]) + values.tobytes()

    def decode(self, message, n, name, shape, sender, ranks):
        assert message[0] == sender
        assert ranks == 1 or (ranks == 3 and shape == {"dense1.weight": (16, 64), "dense2.weight": (10, 16)}.get(name, (n,)))
        return np.frombuffer(message[1:], np.float32).reshape(shape)


class Smooth:
    def __init__(self):
        self.last = {}

    def combine(self, rows, name):
        self.last[name] = (self.last.get(name, 0) + rows.mean(axis=0)) / 2
        return self.last[name]


class SmoothPieces(Smooth):
    coordinatewise = True

    def combine(self, rows, offset):
        return super().combine(rows, offset)


compressors = {"half": Half, "scaled": Scaled, "unsaved": Unsaved, "checked": Checked}
aggregates = {"smooth": Smooth, "smooth_pieces": SmoothPieces}
