"""Runs at each start of the Python that `environment` installs.  The tests start it with PyTorch over a hundred times.

Less frequent garbage collection saves a fifth of the time of the import.  TALLY_TEST_QUICK_PYTHON=1 saves another
quarter: Triton, a compiler for GPUs, is hidden as in PyTorch's builds for CPUs, and reference cycles are not collected
at exit.  Jobs that check how Tally's objects are finalized set it to 0, and TALLY_TEST_FULL overrides it.
"""

import atexit
import gc
import os
import sys

gc.set_threshold(100_000)
if os.environ.get("TALLY_TEST_QUICK_PYTHON") == "1" and not os.environ.get("TALLY_TEST_FULL"):
    sys.modules["triton"] = None
    atexit.register(gc.freeze)
