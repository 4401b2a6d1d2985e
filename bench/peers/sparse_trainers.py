"""sparse_trainers.py OPTIONS — the measurements of bench/sparse, whose options it gets as JSON."""
import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from functools import partial
from pathlib import Path
from typing import Any, Callable

import numpy as np

FIELDS, BATCH, WIDTH, HIDDEN, MLP_RATE = 39, 512, 16, 64, 0.005
Result = tuple[float, float]  # CPU seconds of an epoch, and the test loss


class Split:
    def __init__(self, name: str, rows: int, features: int, seed: int) -> None:
        random, width = np.random.default_rng(seed), features // FIELDS
        weights = np.random.default_rng(0).normal(0, 0.3, features + 1)
        self.name, self.features = name, features
        self.ids = (random.zipf(1.2, (rows, FIELDS)) - 1) % width + 1 + width * np.arange(FIELDS)
        self.labels = np.where(random.random(rows) < 1 / (1 + np.exp(-weights[self.ids].sum(1))), 1, -1)
        self.write("svm", "%d" + " %d:1" * FIELDS)

    def write(self, suffix: str, line: str) -> None:
        with open(f"{self.name}.{suffix}", "w", encoding="ascii") as file:
            file.writelines(line % tuple(row.tolist()) + "\n" for row in np.c_[self.labels, self.ids])

    def loss(self, scores: Any) -> float:
        return float(np.logaddexp(0, -self.labels * np.asarray(scores)).mean())


def timed(work: Callable[[], Any]) -> tuple[float, Any]:
    start, result = time.process_time(), work()
    return time.process_time() - start, result


def tally(program: str, flags: str, train: Split, test: Split) -> Result:
    data = f"libsvm:train={train.name}.svm,test={test.name}.svm,features={train.features}"
    words = f"train --data {data} {flags} --batch-size {BATCH} --epochs 1 --threads 1 --comm sim:ranks=1,clock=cpu"
    summary = json.loads(subprocess.check_output([program, *words.split(), "--quiet", "--json"]))
    return summary["seconds"], summary["test_loss"]


def vw(train: Split, test: Split) -> Result:
    from vowpalwabbit import Workspace

    def run(words: str) -> None:
        Workspace(f"--quiet --loss_function logistic {words}").finish()
    learn = f"-d {train.name}.vw -c -b {train.features.bit_length()}"
    if not Path("model.vw").exists():
        for split in train, test:
            split.write("vw", "%d |" + " %d" * FIELDS)
        run(f"{learn} -f model.vw")
        run(f"-d {test.name}.vw -t -i model.vw -p scores.txt")
    return timed(lambda: run(learn))[0], test.loss(np.loadtxt("scores.txt"))


def sklearn(train: Split, test: Split) -> Result:
    from scipy.sparse import csr_matrix
    from sklearn.linear_model import SGDClassifier

    x, unseen = (csr_matrix((np.ones(s.ids.size), s.ids.ravel(), np.arange(0, s.ids.size + 1, FIELDS)),
                            (len(s.ids), s.features + 1)) for s in (train, test))
    model = SGDClassifier("log_loss", alpha=1e-6, learning_rate="constant", eta0=0.01, max_iter=1, tol=None, random_state=1)
    return timed(lambda: model.fit(x, train.labels))[0], test.loss(model.decision_function(unseen))


def pytorch(train: Split, test: Split) -> Result:
    import torch
    from torch import nn

    torch.set_num_threads(1)
    torch.manual_seed(1)
    bag = nn.EmbeddingBag(train.features + 1, WIDTH, mode="sum", sparse=True)
    nn.init.uniform_(bag.weight, -0.01, 0.01)
    rest = nn.Sequential(nn.ReLU(), nn.Linear(WIDTH, HIDDEN), nn.ReLU(), nn.Linear(HIDDEN, 2))
    optimizers = [torch.optim.SparseAdam(bag.parameters()), torch.optim.Adam(rest.parameters(), fused=True)]
    batches = list(zip(torch.tensor(train.ids).split(BATCH), torch.tensor(train.labels > 0).long().split(BATCH)))

    def epoch() -> None:
        for step, (ids, labels) in enumerate(batches):
            nn.functional.cross_entropy(rest(bag(ids)), labels).backward()
            for optimizer in optimizers:
                optimizer.param_groups[0]["lr"] = MLP_RATE * (1 + np.cos(np.pi * step / len(batches))) / 2
                optimizer.step()
                optimizer.zero_grad()
    return timed(epoch)[0], test.loss(rest(bag(torch.tensor(test.ids))).detach().diff().ravel())


def measure(name: str, job: Callable[[], Result]) -> Result:
    seconds, loss = job()
    print(f"{name}: {seconds:.3f} s per epoch, loss {loss:.4f}", file=sys.stderr)
    return seconds, loss


def main() -> None:
    peers = {"vw": vw, "sklearn": sklearn, "torch": pytorch}
    a = argparse.Namespace(**json.loads(sys.argv[1]))
    program = os.path.abspath(a.tally)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["TALLY_CACHE"] = f"{folder}/cache"
        data = {n: (Split(f"train{n}", a.rows, n * a.features, 1), Split(f"test{n}", a.rows // 10, n * a.features, 2))
                for n in (1, 10)}
        models = {"linear": "--model softmax", "MLP": f"--model mlp:hidden={WIDTH}x{HIDDEN} --lr {MLP_RATE}"}
        jobs = {f"Tally, {name}, {n} x features": partial(tally, program, flags, *data[n])
                for name, flags in models.items() for n in data}
        jobs.update({name: partial(peers[name], *data[1]) for name in a.peers})
        rounds = [{name: measure(name, job) for name, job in jobs.items()} for _ in range(a.rounds)]
    print("| trainer | rows per CPU second | range | test loss |\n| --- | --- | --- | --- |")
    for name in jobs:
        speeds = sorted(a.rows / r[name][0] for r in rounds)
        print(f"| {name} | {statistics.median(speeds):,.0f} | {speeds[0]:,.0f} to {speeds[-1]:,.0f} "
              f"| {rounds[0][name][1]:.4f} |")


if __name__ == "__main__":
    main()
