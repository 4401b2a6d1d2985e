"""host_scaling — a ResNet on 1 to 64 simulated hosts, steady and with jitter, as tables and the README's figures."""
import argparse
import json
import pathlib
import shutil
from statistics import mean
from typing import Any

import study

JOB = "--model resnet:depth=8 --epochs 4 --link 1gbit,50us --comm.clock cpu" + study.size("", " --data.limit 64")
HOSTS = study.size((4, 16, 64), (4,))
METHODS = {"allreduce": "--strategy allreduce", "4bits": "--strategy allreduce --compression qsgd:norm=inf",
           "vote": "--strategy vote", "async": "--strategy async"}
CONDITIONS = {"steady": "", "jitter": "--attack straggler:ranks=all,factor=10,chance=0.1"}
FIGURES = ("final-time-hosts", "final-accuracy-hosts")


def add_options(p: argparse.ArgumentParser) -> None:
    p.add_argument("--data", default=f"{study.TOP}/data/fashion-mnist", help="the folder with Fashion-MNIST's four files")
    p.add_argument("--seeds", nargs="+", type=int, default=[51, 52, 53])
    p.add_argument("--runs", type=pathlib.Path, default=pathlib.Path(study.TOP, "build/readme"),
                   help="the folder for the runs; finished ones are not repeated, so delete it after you change Tally")
    p.add_argument("--figures", type=pathlib.Path, metavar="DIR", help="where tally report writes the plots")


def train(a: argparse.Namespace, condition: str, method: str, hosts: int, seed: int) -> Any:
    run = a.runs / condition / f"{method}-{hosts}-s{seed}"
    summary = a.runs / f"{condition}-{run.name}.json"
    if not summary.exists():
        shutil.rmtree(run, ignore_errors=True)  # of an interrupted run
        options = f"{JOB} --hosts {hosts} {METHODS[method]} {CONDITIONS[condition]} --seed {seed}"
        result = study.train(a.tally, "--data", a.data, *options.split(), "--output", run)
        summary.write_text(json.dumps(result))
    # The plots' time ends with the last step, whereas that of a server's summary includes its final checkpoint.
    return json.loads(summary.read_text()) | {"seconds": study.metric(run, "train/seconds")[-1][1]}


def seconds(runs: list[Any]) -> float:
    return float(mean(run["seconds"] for run in runs))


def print_table(a: argparse.Namespace, condition: str) -> None:
    study.header(condition, "hosts", "hosts that train", "seconds", "speedup", "test accuracy, %", "MB per host")
    one_host = [train(a, condition, "allreduce", 1, seed) for seed in a.seeds]
    for method, hosts in [("allreduce", 1), *((method, hosts) for method in METHODS for hosts in HOSTS)]:
        runs = [train(a, condition, method, hosts, seed) for seed in a.seeds]
        study.row(method, hosts, min(run["hosts"] for run in runs), study.spread([run["seconds"] for run in runs], 2, mean),
                  f"{seconds(one_host) / seconds(runs):.1f}",
                  study.spread([100 * run["test_accuracy"] for run in runs], 2, mean),
                  f"{mean(run['traffic']['between_hosts']['total'] / run['hosts'] for run in runs) / 1e6:.1f}")
    print()


def measure(a: argparse.Namespace) -> None:
    for condition in CONDITIONS:
        print_table(a, condition)
        for figure in FIGURES if a.figures else ():
            path = a.figures / condition / f"{figure}.svg"
            path.parent.mkdir(parents=True, exist_ok=True)
            study.output([a.tally, "report", a.runs / condition, "-o", path])
