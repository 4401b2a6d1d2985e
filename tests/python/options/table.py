"""table.py FOLDER STRATEGY...: every case under each strategy.  CASES=REGEX selects some.

"gloo" runs under torchrun and saves the reference.  The others run under the runner with --checks strict, where any
alarm ends the job: allreduce must give gloo's weights, and the rest must learn one model.
"""

import gc
import logging
import os
import re
import sys
import warnings

import torch
import torch.distributed as dist

import plain
import task
import trainers
from task import HELD_OUT, RANK, SIZE, Net, error

FOLDER, *STRATEGIES = sys.argv[1:]
MAX_ERROR = 0.15  # a group that trains alone stays above 0.25
FLAGS = {"sparseloco": "--compression.k 0.25"}  # by default, a round would send one value of the smallest layer
RUNNER = next((o for o in gc.get_objects() if type(o).__name__ == "TwoLevels"), None)


def check(strategy, name, net):
    weights = torch.cat([parameter.detach().flatten() for parameter in net.eval().parameters()])
    reference = f"{FOLDER}/gloo/{name}/weights-{RANK}.pt"
    if strategy == "gloo":
        torch.save(weights, reference)
    elif strategy == "allreduce":
        # The order of a sum over more than two ranks differs, and bfloat16 magnifies that.
        tolerance = 1e-6 if SIZE == 2 else 1e-2 if "autocast" in name else 1e-4
        torch.testing.assert_close(weights, torch.load(reference), rtol=0, atol=tolerance)
    else:
        first = weights.clone()
        dist.broadcast(first, 0)
        # Each rank rescales its own rows, and Lightning ends with the average of each group's own weights.
        assert torch.equal(weights, first) or name.startswith(("max_norm", "lightning: moving average")), "the ranks have different weights"
    with torch.no_grad():
        result = float(error(Net.forward(net, HELD_OUT), HELD_OUT))
    assert result > 0.2 if name == "subgroups" else result < MAX_ERROR, f"the error is {result:.3f}"
    return result


def main():
    warnings.simplefilter("ignore")
    logging.disable(logging.WARNING)
    dist.init_process_group("gloo")
    gc.freeze()
    failures = []
    for strategy in STRATEGIES:
        task.strategy = strategy
        cases = {**plain.CASES, **trainers.CASES, **(plain.ALLREDUCE_CASES if strategy in ("gloo", "allreduce") else {})}
        for name in filter(re.compile(os.environ.get("CASES", "")).search, cases):
            gc.collect()
            if strategy != "gloo":  # a launch takes longer than many cases
                RUNNER._use(RUNNER.strategy.of_flags(f"--strategy {strategy} {FLAGS.get(strategy, '')}"))
            (function, settings), folder = cases[name], f"{FOLDER}/{strategy}/{name}"
            os.makedirs(folder, exist_ok=True)
            try:
                outcome = f"error {check(strategy, name, function(folder, **settings)):.4f}"
            except AssertionError as failure:
                outcome = "FAILED"
                failures.append(f"{strategy}, {name}: {failure}")
            if RANK == 0:
                print(f"{strategy:10} {name:50} {outcome}", flush=True)
    dist.barrier()
    dist.destroy_process_group()
    return "\n".join(failures) or None


sys.exit(main())
