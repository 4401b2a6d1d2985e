"""Runs generated training loops under torchrun on gloo and under Tally's runner and wrapper, on two ranks, and compares the results.

    compare.py 0-199                            these seeds
    compare.py --strategies vote 17             one loop alone
    compare.py 17:clip,spike 17:adamw=yes       a loop with fewer or other habits; see habits.py

Under the runner's allreduce, every result must equal torchrun's bit for bit, since a sum of two numbers does not depend on their order.

Otherwise the ranks must hold one model, whose held-out loss is at most MARGIN times torchrun's.  Noise in the
targets gives that loss a floor of 0.1, so the ratio is stable.  A constant predictor has a loss of 1, and torchrun must reach
LEARNED.  The margin thus forgives at most a sixth of what torchrun has learned, and one untrained task of three exceeds it.
Under local steps, pruned weights must also stay zero.
"""

import argparse
import itertools
import json
import os
import pathlib
import shlex
import statistics
import subprocess
import sys
import tempfile

from habits import spelled_out

MARGIN, LEARNED, RANKS = 1.5, 0.25, 2
METHODS = "allreduce", "vote", "powersgd", "diloco", "sparseloco"
STRATEGIES = ",".join([*METHODS, *(f"wrapper-{method}" for method in METHODS)])
LOOPS_PER_JOB = 20  # the tests give mpirun a time limit
HERE = pathlib.Path(__file__).parent


def command(folder, cases):
    strategies, names = zip(*cases)
    program = [HERE / "train.py", folder, *names]
    if strategies[0] == "torchrun":
        return [sys.executable, "-m", "torch.distributed.run", "--standalone", "--nproc-per-node", str(RANKS), *program]
    if len(set(strategies)) > 1 or strategies[0].startswith("wrapper-"):
        program = [HERE / "switch_strategies.py", folder, *itertools.chain(*cases)]
    return [*shlex.split(os.environ.get("MPIEXEC", "mpirun --oversubscribe --bind-to none")), "-n", str(RANKS),
            sys.executable, "-m", "tally.torch", "--strategy", strategies[0].removeprefix("wrapper-"), "--group-size", "1", *program]


def run(strategies, names):
    """For each strategy and loop, the results of its ranks, or the output of the job that it ended.  A new job runs the rest."""
    cases, results = list(itertools.product(strategies, names)), []
    while batch := cases[len(results):][:LOOPS_PER_JOB]:
        with tempfile.TemporaryDirectory() as folder:
            files = [pathlib.Path(folder, f"{rank}.jsonl") for rank in range(RANKS)]
            for file in files:
                file.touch()
            job = subprocess.run(command(folder, batch), text=True, stdin=subprocess.DEVNULL,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            done = list(zip(*([json.loads(line) for line in file.read_text().splitlines()] for file in files)))
        if job.returncode or len(done) < len(batch):
            del done[len(batch) - 1:]  # a failure at the exit counts for the last loop
            done.append(f"the job ends with code {job.returncode}:\n" + "\n".join(job.stdout.splitlines()[-40:]))
        results += done
    return {strategy: dict(zip(names, results[number * len(names):])) for number, strategy in enumerate(strategies)}


def references(names, cache):
    known = json.loads(cache.read_text()) if cache and cache.exists() else {}
    known.update(run(["torchrun"], [name for name in names if name not in known])["torchrun"])
    if cache:
        cache.write_text(json.dumps(known))
    return known


def loss(ranks):
    return max(rank["loss"] for rank in ranks)


def fault(strategy, ranks, reference):
    """What is wrong with a loop's result, if anything."""
    if isinstance(ranks, str):
        return ranks
    if strategy == "torchrun":
        return None if loss(ranks) <= LEARNED else f"the loop does not learn: its loss is {loss(ranks):.3f}"
    losses = f"the loss is {loss(ranks):.3f}, and {loss(reference):.3f} under torchrun"
    if strategy == "allreduce":
        different = [key for key in ranks[0] if any(a[key] != b[key] for a, b in zip(ranks, reference))]
        return f"unlike torchrun's: {', '.join(different)}; {losses}" if different else None
    if len({rank["weights"] for rank in ranks}) > 1:
        return "the ranks have different weights"
    if strategy != "wrapper-allreduce" and ranks[0]["weights"] == reference[0]["weights"]:
        return "the strategy had no effect"
    if strategy.endswith("loco") and ranks[0]["zeros"] < reference[0]["zeros"]:
        return f"{reference[0]['zeros'] - ranks[0]['zeros']} pruned weights are back"
    return None if loss(ranks) <= MARGIN * loss(reference) else losses


def judge(strategy, results, known):
    """Prints the faults and a summary, and returns the loops that pass."""
    faults = {name: fault(strategy, ranks, known[name]) for name, ranks in results.items()}
    for name in filter(faults.get, faults):
        print(f"FAIL: {strategy} {name}\n    {faults[name]}")
    passed = [name for name in faults if not faults[name]]
    ratios = [loss(ranks) / loss(known[name]) for name, ranks in results.items() if not isinstance(ranks, str)]
    summary = f"{strategy}: {len(passed)} of {len(results)} loops pass"
    if ratios and strategy != "torchrun":
        summary += f"; ratio of the losses: median {statistics.median(ratios):.3f}, worst {max(ratios):.3f}"
    print(summary, flush=True)
    return passed


def expand(word):
    first, _, last = word.partition("-")
    return map(str, range(int(first), int(last) + 1)) if last else [word]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("loops", nargs="+")
    parser.add_argument("--strategies", default=STRATEGIES)
    parser.add_argument("--cache", type=pathlib.Path, help="a file that keeps torchrun's results; delete it if train.py changes")
    arguments = parser.parse_args()
    names = list(dict.fromkeys(spelled_out(name) for word in arguments.loops for name in expand(word)))
    known = references(names, arguments.cache)
    valid = judge("torchrun", {name: known[name] for name in names}, known)
    passed = [judge(strategy, results, known) for strategy, results in run(arguments.strategies.split(","), valid).items()]
    return 0 if all(loops == names for loops in passed) else 1


sys.exit(main())
