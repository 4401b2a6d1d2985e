"""graph-quality.py TALLY [SEED...] — the default and pdADMM on two hard graphs, against two simple methods.

    dense           1,005 nodes without features in 42 unequal classes; a third of the 15,000 edges lie within a class
    heterophilous   265 nodes with 95 of 1,703 words each, in 5 classes; the edges are random, and one node is a hub

They are generated with the sizes of email-Eu-core and of WebKB's Wisconsin.  Half of the nodes train.  The floor is 3
points below the better of label spreading and logistic regression, which gets the features or else the adjacency rows.
Works in the current folder, and prints the mean test accuracies.
"""

import json
import subprocess
import sys
from typing import Any

import numpy as np
from sklearn.linear_model import LogisticRegression

DEPARTMENTS = np.array([109, 92, 65, 61, 55, 51, 49, 39, 35, 32, 29, 29, 28, 27, 26, 25, 25, 22, 19, 18, 15, 14, 13, 13, 13, 12,
                        10, 10, 9, 9, 8, 8, 6, 6, 5, 4, 4, 3, 3, 2, 1, 1])


def dense(r: np.random.Generator) -> dict[str, Any]:
    y = r.permutation(np.repeat(np.arange(42), DEPARTMENTS))
    group = np.where(r.random(len(y)) < 0.13, r.permutation(y), y)
    site, team = r.integers(5, size=42)[group], 10 * group + r.integers(1 + DEPARTMENTS[group] // 30)
    activity = r.gamma(0.85, 1, len(y)) + 0.02
    choices = [(0.25, team[:, None] == team), (0.32, group[:, None] == group), (0.33, site[:, None] == site), (0.3, activity)]
    rate = 22 * activity[:, None] * sum(share * m * activity / (m * activity).sum(-1, keepdims=True) for share, m in choices)
    return {"y": y, "edge_index": np.nonzero(r.poisson(rate))}


def heterophilous(r: np.random.Generator) -> dict[str, Any]:
    y = r.permutation(np.repeat(np.arange(5), [122, 76, 35, 22, 10]))
    of_class = 1.1 * r.normal(size=(5, 1703)) * (r.random((5, 1703)) < 0.15)
    of_topic = 0.6 * r.normal(size=(12, 1703))
    rate = (np.arange(1703) + 12) ** -0.9 * np.exp(of_class[y] + of_topic[r.integers(12, size=265)])
    rate *= r.lognormal(4.6, 0.55, (265, 1)) / rate.sum(1, keepdims=True)
    edges = np.r_[np.zeros(122), r.integers(265, size=360)], np.r_[r.choice(265, 122, False), 265 * r.random(360) ** 2]
    return {"y": y, "x": (r.poisson(rate) > 0).astype("f4"), "edge_index": np.array(edges, int)}


def baselines(graph: dict[str, Any], test: Any) -> list[float]:
    y = graph["y"]
    a = np.zeros((len(y), len(y)))
    a[tuple(graph["edge_index"])] = 1
    a = np.maximum(a, a.T)
    root = np.sqrt(np.maximum(a.sum(1, keepdims=True), 1))
    spread = known = np.eye(y.max() + 1)[y] * ~test[:, None]
    for _ in range(30):
        spread = (a @ (spread / root) / root + known) / 2
    x = graph.get("x", a)
    return [np.mean((spread.argmax(1) == y)[test]), LogisticRegression(max_iter=200).fit(x[~test], y[~test]).score(x[test], y[test])]


def train(*words: str) -> float:
    command = [sys.argv[1], "train", "--data", "quality.npz", "--threads", "1", "--quiet", "--json", *words]
    return float(json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)["test_accuracy"])


def main() -> None:
    misses = []
    print("graph: label spreading, logistic regression, default, pdADMM")
    for generate in dense, heterophilous:
        rows = []
        for seed in sys.argv[2:] or ["12"]:
            r = np.random.default_rng(int(seed))
            graph = generate(r)
            test = r.permutation(len(graph["y"])) % 2 == 0
            np.savez("quality.npz", **graph, train_mask=~test, test_mask=test)
            rows.append([*baselines(graph, test), train(), train("--strategy", "pdadmm")])
        mean = 100 * np.mean(rows, 0)
        print(f"{generate.__name__}:", ", ".join(f"{value:.1f}" for value in mean), flush=True)
        if min(mean[2:]) < max(mean[:2]) - 3:
            misses.append(generate.__name__)
    sys.exit(f"below the floor: {', '.join(misses)}" if misses else 0)


main()
