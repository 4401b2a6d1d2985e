"""adopted_exit.py exit|raise|split|earlier — rank 1 ends while rank 0 needs it on an adopted communicator."""

import sys

from mpi4py import MPI

import tally

how = sys.argv[1]
comm = tally.use(MPI.COMM_WORLD)
if how == "split":
    comm = tally.use(comm.split(0))
if how == "earlier":
    tally.use(MPI.COMM_WORLD.Dup())
if comm.rank == 1:
    if how == "raise":
        raise ValueError("rank 1 has failed")
    sys.exit()
comm.all_reduce(1.0)
