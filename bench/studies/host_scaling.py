"""host_scaling — a ResNet on 1 to 64 simulated hosts, steady and with jitter, as tables and the README's figures."""
import argparse
import json
import pathlib
import shutil
from statistics import mean
from typing import Any

import study

JOB = "--model resnet:depth=8 --epochs 4 --threads 1 --link 1gbit,50us --comm.clock cpu" + study.size("", " --data.limit 64")
HOSTS = study.size("16,64", "4")
METHODS = "allreduce,qsgd:norm=inf,name=4 bits,vote,async"
CONDITIONS = {"steady": "", "jitter": "--attack straggler:ranks=all,factor=10,chance=0.1"}
FIGURES = ("final-time-hosts", "final-accuracy-hosts")


def add_options(p: argparse.ArgumentParser) -> None:
    p.add_argument("--data", default=f"{study.TOP}/data/fashion-mnist", help="the folder with Fashion-MNIST's four files")
    p.add_argument("--seeds", nargs="+", type=int, default=[51, 52, 53], help="consecutive ones")
    p.add_argument("--runs", type=pathlib.Path, default=pathlib.Path(study.TOP, "build/readme"),
                   help="the folder for the runs; finished ones are not repeated, so delete it after you change Tally")
    p.add_argument("--figures", type=pathlib.Path, metavar="DIR", help="where the plots are copied")


def train(a: argparse.Namespace, condition: str) -> list[Any]:
    """The rows, one host first."""
    result = study.result([a.tally, "bench", "train", "--data", a.data, *JOB.split(), *CONDITIONS[condition].split(),
                           "--compare", METHODS, "--hosts", HOSTS, "--seed", a.seeds[0], "--rounds", len(a.seeds),
                           "--output", a.runs / condition, "--json"])
    if result["failed"] or not result["one_host"]:
        study.fail(f"{condition}: runs have failed: {result['failed']}")
    return [result["one_host"] | {"strategy": "allreduce"}, *result["rows"]]


def print_table(a: argparse.Namespace, condition: str) -> None:
    rows = train(a, condition)
    study.header(condition, "hosts", "hosts that train", "seconds", "speedup", "test accuracy, %", "MB per host")
    for row in rows:
        folder = a.runs / condition / row["strategy"].replace(" ", "-") / f"hosts-{row['hosts']}"
        runs = [folder / f"seed-{seed}" for seed in a.seeds]
        study.row(row["strategy"], row["hosts"], min(json.loads((run / "manifest.json").read_text())["ranks"] for run in runs),
                  study.spread([study.metric(run, "train/seconds")[-1][1] for run in runs], 2, mean),
                  f"{rows[0]['train_s'] / row['train_s']:.1f}",
                  study.spread([100 * accuracy for accuracy in row["accuracy_by_seed"]], 2, mean),
                  f"{row['train_bytes'] / 1e6:.1f}")
    print()


def measure(a: argparse.Namespace) -> None:
    if a.seeds != list(range(a.seeds[0], a.seeds[0] + len(a.seeds))):
        study.fail("--seeds must be consecutive")
    for condition in CONDITIONS:
        print_table(a, condition)
        for figure in FIGURES if a.figures else ():
            (a.figures / condition).mkdir(parents=True, exist_ok=True)
            shutil.copy(a.runs / condition / "plots" / f"{figure}.svg", a.figures / condition)
