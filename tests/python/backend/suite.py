"""suite.py FOLDER [TEST]: PyTorch's own distributed_test.py, from the installed package, on the tally backend.

Without a name it runs every test that gloo runs without a GPU, except those that need a job of their own.
The outcomes are in FOLDER/results.
"""

import os
import sys
import unittest
from datetime import timedelta

FOLDER, *CHOSEN = sys.argv[1:]
RANK, SIZE = int(os.environ["RANK"]), int(os.environ["WORLD_SIZE"])
os.environ.update(BACKEND="gloo", TEMP_DIR=FOLDER, INIT_METHOD=f"file://{FOLDER}/shared")  # read by the import
for part in "barrier", "test_dir":
    os.makedirs(f"{FOLDER}/{part}", exist_ok=True)

import torch.distributed as dist  # noqa: E402
from torch.testing._internal.common_distributed import TEST_SKIPS  # noqa: E402
from torch.testing._internal.common_utils import set_rng_seed  # noqa: E402
from torch.testing._internal.distributed import distributed_test  # noqa: E402

# These lists ask for gloo's own events in the profiler.  unedited.py checks Tally's.
distributed_test.PROFILING_SUPPORTED_BACKENDS.clear()
distributed_test.SEND_RECV_PROFILING_SUPPORTED_BACKENDS.clear()


class Suite(distributed_test.TestDistBackend, distributed_test.DistributedTest._DistTestBase):
    def assertRaisesRegex(self, kind, _):
        """The messages have other words than gloo's."""
        return self.assertRaises(kind)


def is_skipped(test):
    return getattr(test, "__unittest_skip__", False) or getattr(test, "_skipped_reason", None)


def ends_the_job(name):
    """No collective succeeds after one that has timed out."""
    return "barrier_timeout" in name or "monitored_barrier" in name


def record(*words):
    """In a file, since the launcher mixes the output of all ranks, also within a line."""
    with open(f"{FOLDER}/results", "a") as results:
        print(*words, file=results)


def run(name):
    case = Suite(name)
    case.rank, case.file_name = RANK, f"{FOLDER}/{name}"
    set_rng_seed(1234)
    backend = "tally" if "logging_data" in name else "gloo"  # DDP logs the real name
    dist.init_process_group(backend, case.init_method, timedelta(seconds=120), SIZE, RANK)
    outcome = "passed"
    try:
        getattr(case, name)()
    except unittest.SkipTest:
        outcome = "skipped"
    except SystemExit as request:
        assert request.code in [skip.exit_code for skip in TEST_SKIPS.values()]
        outcome = "skipped"
    case._barrier(wait_for=SIZE, timeout=120)
    if RANK == 0:
        record(name, outcome)
    if dist.is_initialized():
        dist.destroy_process_group()


names = [name for name in unittest.defaultTestLoader.getTestCaseNames(Suite) if not is_skipped(getattr(Suite, name))]
for name in CHOSEN or [name for name in names if not ends_the_job(name)]:
    run(name)
if RANK == 0 and not CHOSEN:
    record("left out:", *filter(ends_the_job, names))
