"""DiLoCo, Streaming DiLoCo, SparseLoCo and its compressor, Distributed Lion, the default vote, and Muon with AdamW.

Rank r of 3 minimizes sum_i a_ri / 2 (w_i - b_ri)^2 over 192 weights, from 0.
"""

import math

import exchanges
import numpy as np
import torch

RANKS, LENGTH = 3, 192
R, INDEX = np.ogrid[:RANKS, :LENGTH]
CURVATURE, CENTER = 1 + 0.5 * np.sin(3 * R + INDEX), np.sin(7 * R + 2 * INDEX) + np.cos(INDEX * INDEX)


def bfloat16_towards_zero(x):
    return float((np.float32(x).view(np.uint32) & np.uint32(0xffff0000)).view(np.float32))


def bin_means(values, bins):
    return np.array([bfloat16_towards_zero(values[bins == b].mean()) for b in bins])


def quantize(kept, kind):
    if kind == "fp32":
        return kept
    if kind == "sigma":
        return bin_means(kept, np.clip(np.round((kept - kept.mean()) / (1.5 * kept.std(ddof=1)) + 2), 0, 3))
    return np.sign(kept) * bin_means(abs(kept), (abs(kept) > abs(kept).mean()) & (kind == "two_bit"))


def compress(v, hyper):
    """Returns what a receiver reads, and the bits of the message."""
    result, bits = np.zeros_like(v), 0
    table_bits, value_bits = {"two_bit": (32, 2), "sign": (16, 1), "sigma": (64, 2), "fp32": (0, 32)}[hyper["values"]]
    for first in range(0, len(v), hyper["chunk"]):
        chunk = v[first:first + hyper["chunk"]]
        count = math.ceil(hyper["k"] * len(chunk))
        index = np.sort(np.argsort(-abs(chunk), kind="stable")[:count])
        result[first + index] = quantize(chunk[index], hyper["values"])
        low = max(0, math.floor(math.log2((len(chunk) - count) / count)))
        bits += table_bits + count * (value_bits + low + 1) + ((np.diff(index, prepend=-1) - 1) >> low).sum()
    return result, bits


def chunk_topk(case):
    i = np.arange(LENGTH)
    result, bits = compress(np.sin(i * i) ** 3 * (1 + i / 50) + 0.1, case["hyper"])
    return {"q": result, "bytes": math.ceil(bits / 8)}


def local_step(w, hyper):
    return w - hyper["lr"] * CURVATURE * (w - CENTER)


def diloco(case):
    hyper, x = case["hyper"], torch.zeros(LENGTH, dtype=torch.float64)
    outer = torch.optim.SGD([x], lr=hyper["outer_lr"], momentum=hyper["momentum"], nesterov=True)
    for _ in range(hyper["steps"] // hyper["every"]):
        w = x.numpy()
        for _ in range(hyper["every"]):
            w = local_step(w, hyper)
        x.grad = x - torch.from_numpy(w.mean(0))
        outer.step()
    return {"x": x.numpy()}


def streaming_diloco(case):
    """Algorithm 2 of the paper, with fragments of equal size from the end.  x: the weights of rank 0."""
    hyper, w, pending = case["hyper"], np.zeros((RANKS, LENGTH)), {}
    parts = np.split(np.arange(LENGTH), hyper["fragments"])[::-1]
    xs = [torch.zeros(len(part), dtype=torch.float64) for part in parts]
    outer = [torch.optim.SGD([x], lr=hyper["outer_lr"], momentum=hyper["momentum"], nesterov=True) for x in xs]
    for t in range(1, hyper["steps"] + 1):
        w = local_step(w, hyper)
        for p, (part, x) in enumerate(zip(parts, xs)):
            if (t - (p + 1) * hyper["every"] // len(parts)) % hyper["every"] == 0:
                pending[p, t + hyper["overlap"]] = x - torch.from_numpy(w[:, part].mean(0))
            if (p, t) in pending:
                x.grad = pending.pop((p, t))
                outer[p].step()
                w[:, part] = hyper["alpha"] * w[:, part] + (1 - hyper["alpha"]) * x.numpy()
    return {"x": w[0]}


def sparseloco(case):
    """The paper has overlap = residual = 0.  x: the weights of rank 0."""
    hyper, x, e, arrival = case["hyper"], np.zeros(LENGTH), np.zeros((RANKS, LENGTH)), None
    w = np.zeros((RANKS, LENGTH))
    for t in range(1, hyper["steps"] + 1):
        w = local_step(w, hyper)
        if t % hyper["every"] == 0:
            e = hyper["decay"] * e + (x - hyper["residual"] * e - w)
            s = RANKS * np.array([compress(row / RANKS, hyper)[0] for row in e])  # the scale matters to bfloat16
            e, sent, arrival = e - s, w, t + hyper["overlap"]
        if t == arrival:
            x = x - hyper["outer_lr"] * s.mean(0)
            w = x - hyper["residual"] * e + (w - sent)
    return {"x": w[0]}


def distributed_lion(case):
    hyper, x, m = case["hyper"], np.zeros(LENGTH), 0
    for _ in range(hyper["steps"]):
        g = CURVATURE * (x - CENTER)
        vote = np.sign(np.sign(hyper["beta1"] * m + (1 - hyper["beta1"]) * g).sum(0))
        m = hyper["beta2"] * m + (1 - hyper["beta2"]) * g
        x = x - hyper["lr"] * (vote + hyper["weight_decay"] * x)
    return {"x": x}


def signum_with_feedback(case):
    hyper, x, m = case["hyper"], np.zeros(LENGTH), 0
    vote = exchanges.Vote(np.ones(RANKS), hyper["feedback"])
    for _ in range(hyper["steps"]):
        m = hyper["beta"] * m + (1 - hyper["beta"]) * CURVATURE * (x - CENTER)
        x = x - hyper["lr"] * vote(m)
    return {"x": x}


def newton_schulz(u):
    x = u / u.norm()
    for _ in range(5):
        gram = x @ x.T
        x = 3.4445 * x + (-4.7750 * gram + 2.0315 * gram @ gram) @ x
    return x * max(1, u.shape[0] / u.shape[1]) ** 0.5


def muon_with_adamw(case):
    """An embedding, two hidden matrices with a bias between them, a gain and the output layer."""
    hyper, shapes = case["hyper"], [(4, 3), (5, 3), (5,), (3, 5), (3,), (2, 3)]
    sizes = [math.prod(shape) for shape in shapes]
    i = torch.arange(sum(sizes), dtype=torch.float64)
    x = torch.cos(i)
    tensors = [part.view(shape) for part, shape in zip(x.split(sizes), shapes)]
    momentum = {1: 0, 3: 0}
    adamw = torch.optim.AdamW([{"params": [tensors[0], tensors[5]], "weight_decay": hyper["weight_decay"]},
                               {"params": [tensors[2], tensors[4]], "weight_decay": 0}],
                              lr=hyper["lr"] * hyper["adamw_ratio"], betas=(0.9, 0.95), eps=1e-10)
    for t in range(1, hyper["steps"] + 1):
        for tensor, g in zip(tensors, torch.sin(t * i * i + 1).split(sizes)):
            tensor.grad = g.view(tensor.shape)
        adamw.step()
        for k in momentum:
            momentum[k] = 0.95 * momentum[k] + 0.05 * tensors[k].grad
            update = newton_schulz(0.05 * tensors[k].grad + 0.95 * momentum[k])
            tensors[k].mul_(1 - hyper["lr"] * hyper["weight_decay"]).sub_(hyper["lr"] * update)
    return {"x": x.numpy()}


GENERATORS = {function.__name__: function for function in
              (chunk_topk, diloco, streaming_diloco, sparseloco, distributed_lion, signum_with_feedback, muon_with_adamw)}
