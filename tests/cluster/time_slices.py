"""time_slices.py PID:SPEED ...: gives emulated hosts unequal speeds, until it is killed.

PID is any process in a host's network namespace.  The ranks of `tally train` run in turn, each for a time in
proportion to the speed of its host.
"""
from __future__ import annotations

import contextlib
import os
import signal
import sys
import time
from pathlib import Path

# A stopped rank answers no message, so a round of all turns is also the latency between hosts.  It must be short
# against a batch, or it limits the fast workers of a parameter server, whatever their speed.
SLICE_SECONDS = 0.0005
TURNS_PER_SEARCH = 60


def find_ranks(speeds: dict[str, float]) -> dict[int, float]:
    ranks = {}
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError, KeyError):
            words = (process / "cmdline").read_text().split("\0")
            if "train" in words and "launch" not in words:
                ranks[int(process.name)] = speeds[os.readlink(process / "ns/net")]
    return ranks


def main() -> None:
    speeds = {os.readlink(f"/proc/{pid}/ns/net"): float(speed) for pid, speed in (word.split(":") for word in sys.argv[1:])}
    while True:
        ranks = find_ranks(speeds)
        if not ranks:
            time.sleep(0.2)
        for pid in list(ranks) * TURNS_PER_SEARCH:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
                time.sleep(SLICE_SECONDS * ranks[pid])
                os.kill(pid, signal.SIGSTOP)


if __name__ == "__main__":
    main()
