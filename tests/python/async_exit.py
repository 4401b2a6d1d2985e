"""async_exit.py — rank 1 exits between asynchronous steps, while rank 0 goes on to a collective."""

import sys

import numpy as np

import tally

weights = {"w": np.ones(4, np.float32)}
optimizer = tally.DistOptimizer(weights, strategy="async")
optimizer.step(weights, lr=0.01)
if optimizer.comm.rank == 1:
    sys.exit()
tally.all_reduce(1.0)
