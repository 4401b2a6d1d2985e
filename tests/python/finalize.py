"""finalize.py adopted|mpi4py-first|tally-first FOLDER — a program that calls MPI.Finalize and closes nothing."""

import sys

import numpy as np

import tally

order, folder = sys.argv[1:]
if order == "tally-first":
    tally.barrier()

from mpi4py import MPI  # noqa: E402

if order == "adopted":
    tally.use(MPI.COMM_WORLD)
exchange = tally.Exchange({"w": np.zeros(3)}, output=folder)
assert (exchange.mean({"w": np.ones(3)})["w"] == 1).all()
optimizer = tally.DistOptimizer({"w": np.zeros(3)}, strategy="allreduce" if order == "tally-first" else "async")
for _ in range(10):
    optimizer.step({"w": optimizer.params["w"] - 1}, lr=0.05)
MPI.Finalize()
assert (optimizer.params["w"] > 0).all()
if tally.rank() == 0:
    print("ended")
