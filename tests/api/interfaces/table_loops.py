"""The Python columns of table.py: a linear classifier, trained for each cell of cells.json.

Rank 0 writes the test accuracies, or the reasons of refusals, to results.json.  The loops are those of table.c.
"""

import json
import math
from pathlib import Path

import numpy as np
import torch

import tally
import tally.torch

FEATURES, CLASSES, BATCH, STEPS, TRAIN = 16, 200, 32, 100, 6000
LONG_RUN = 10 ** 6  # steps; without a length, the rounds of PyTorch start short and grow
ROWS = np.fromfile("rows.bin", "f4").reshape(-1, FEATURES + 1)
X, Y = ROWS[:, :-1].copy(), ROWS[:, -1].astype(int)


def zeros():
    return {"w": np.zeros((CLASSES, FEATURES), "f4"), "b": np.zeros(CLASSES, "f4")}


def steps(rate):
    """Yields the learning rate and this rank's samples."""
    warmup = STEPS // 5
    for step in range(STEPS):
        share = (step + 1) / warmup if step < warmup else 0.5 + 0.5 * math.cos(math.pi * (step - warmup) / (STEPS - warmup))
        yield rate * share, ((step * tally.size() + tally.rank()) * BATCH + np.arange(BATCH)) % TRAIN


def gradient(p, samples):
    z = X[samples] @ p["w"].T + p["b"]
    d = np.exp(z - z.max(1, keepdims=True))
    d /= d.sum(1, keepdims=True)
    d[np.arange(BATCH), Y[samples]] -= 1
    return {"w": d.T @ X[samples] / BATCH, "b": d.mean(0)}


def use_dist_optimizer(rate, **options):
    optimizer = tally.DistOptimizer(zeros(), **options)
    for lr, samples in steps(rate):
        optimizer.step(gradient(optimizer.params, samples), lr)
    return optimizer.finish()


def use_exchange(rate, **options):
    """The program's own optimizer is Adam."""
    exchange, p, m, v = tally.Exchange(zeros(), **options), zeros(), zeros(), zeros()
    for count, (lr, samples) in enumerate(steps(rate), 1):
        for name, g in exchange.mean(gradient(p, samples)).items():
            m[name] += (g - m[name]) / 10
            v[name] += (g * g - v[name]) / 1000
            p[name] -= lr * math.sqrt(1 - 0.999 ** count) / (1 - 0.9 ** count) * m[name] / (np.sqrt(v[name]) + 1e-8)
    exchange.close()
    return p


def use_pytorch(rate, **options):
    p = zeros()
    model = torch.nn.Linear(FEATURES, CLASSES)
    model.load_state_dict({"weight": torch.from_numpy(p["w"]), "bias": torch.from_numpy(p["b"])})
    optimizer = tally.torch.DistributedOptimizer(torch.optim.AdamW(model.parameters()), model, steps=LONG_RUN, **options)
    for lr, samples in steps(rate):
        optimizer.param_groups[0]["lr"] = lr
        optimizer.zero_grad()
        torch.nn.functional.cross_entropy(model(torch.from_numpy(X[samples])), torch.from_numpy(Y[samples])).backward()
        optimizer.step()
    optimizer.close()
    return {"w": model.weight.detach().numpy(), "b": model.bias.detach().numpy()}


def result(interface, options):
    try:
        p = {"DistOptimizer": use_dist_optimizer, "Exchange": use_exchange, "PyTorch": use_pytorch}[interface](**options)
    except tally.TallyError as error:
        return f"refused: {error}"
    return str(((X[TRAIN:] @ p["w"].T + p["b"]).argmax(1) == Y[TRAIN:]).mean())


results = [result(*cell) for cell in json.loads(Path("cells.json").read_text())]
if tally.rank() == 0:
    Path("results.json").write_text(json.dumps(results))
