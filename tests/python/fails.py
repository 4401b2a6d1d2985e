"""fails.py raises|killed|steps|exits|barrier|rates — what becomes of the others when one rank does that."""

import os
import signal
import sys

import numpy as np

import tally

how, last = sys.argv[1], tally.rank() == tally.size() - 1
if how == "rates":
    tally.DistOptimizer({"w": np.ones(3)}).step({"w": np.ones(3)}, lr=1 + last)
    sys.exit()
exchange = tally.Exchange({"w": (1000,)}, patience=.5)
for step in range(10):
    if how == "barrier" and step == 5:
        if last:
            sys.exit(3)
        tally.barrier()
        print("passed the barrier", flush=True)
    if last and step == 5:
        if how == "raises":
            raise ValueError("a mistake of rank 1")
        if how == "killed":
            os.kill(os.getpid(), signal.SIGKILL)
        if how == "exits":
            sys.exit(3)
        if how == "steps":
            break
    exchange.mean([np.ones(1000, np.float32)])
