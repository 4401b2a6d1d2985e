"""A plug-in that restates built-in components."""
import math

import numpy as np


def index_bits(n):
    return (n - 1).bit_length()


def sparse_size(kept, n):
    return 4 * kept + math.ceil(kept * index_bits(n) / 8)


def write_sparse(values, indices):
    bits = indices[:, None] >> np.arange(index_bits(values.size)) & 1
    return values[indices].tobytes() + np.packbits(bits, bitorder="little").tobytes()


def read_sparse(message, kept, n):
    bits = np.unpackbits(np.frombuffer(message, np.uint8)[4 * kept:], count=kept * index_bits(n), bitorder="little")
    indices = bits.reshape(kept, index_bits(n)) @ (1 << np.arange(index_bits(n)))
    entries, values = np.frombuffer(message, np.float32, kept), np.zeros(n, np.float32)
    if (indices >= n).any() or (np.diff(indices) <= 0).any() or not np.isfinite(entries).all():
        return False
    values[indices] = entries
    return values


class TopK:
    """The largest values."""
    brings = "provides largest_values accepts_host_sums"

    def __init__(self, k=0.01):
        self.k = k

    def size(self, n):
        return sparse_size(math.ceil(self.k * n), n)

    def encode(self, values):
        return write_sparse(values, np.sort(np.argsort(-abs(values), kind="stable")[:math.ceil(self.k * values.size)]))

    def decode(self, message, n):
        return read_sparse(message, math.ceil(self.k * n), n)


class Sign:
    brings = "provides scaled_signs accepts_host_sums\nif scale=norm provides rms_scale\nrule=sgd"

    def __init__(self, block=4096, scale="mean"):
        self.block, self.power = block, 2 if scale == "norm" else 1

    def size(self, n):
        return 8 * math.ceil(n / 64) + 4 * math.ceil(n / self.block)

    def encode(self, values):
        blocks = np.split(abs(values).astype(float), range(self.block, values.size, self.block))
        scales = np.float32([np.mean(block ** self.power) ** (1 / self.power) for block in blocks])
        return np.packbits(np.pad(values < 0, (0, -values.size % 64))).tobytes() + scales.tobytes()

    def decode(self, message, n):
        scales = np.frombuffer(message, np.float32, offset=8 * math.ceil(n / 64)).repeat(self.block)[:n]
        return np.where(np.unpackbits(np.frombuffer(message, np.uint8), count=n), -scales, scales)


class Threshold:
    def max_size(self, n):
        return 8 + sparse_size(n, n)

    def encode(self, values):
        indices = np.flatnonzero(abs(values) > 0.0625)
        return np.uint64(indices.size).tobytes() + write_sparse(values, indices)

    def decode(self, message, n):
        return read_sparse(message[8:], int(np.frombuffer(message, np.uint64, 1)[0]), n)


class Median:
    coordinatewise = True

    def combine(self, rows):
        return np.median(rows, axis=0)


class Sum:
    coordinatewise = True

    def combine(self, rows):
        return rows.sum(axis=0)


class Krum:
    def __init__(self, f=1):
        self.f = f

    def combine(self, rows):
        distances = np.sort(np.square(rows[:, None] - rows, dtype=float).sum(axis=2))
        return rows[distances[:, :len(rows) - self.f - 1].sum(axis=1).argmin()]


compressors = {"my_topk": TopK, "my_sign": Sign, "my_threshold": Threshold}
aggregates = {"my_median": Median, "my_sum": Sum, "my_krum": Krum}
