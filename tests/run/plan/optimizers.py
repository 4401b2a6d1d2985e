"""Each first-order optimizer learns at its defaults, and a resume on other workers gets their derived values."""

import json
import os
import random
import re
import shlex
import subprocess
import unittest
from pathlib import Path
from typing import Any

from dry_runs import dry_run, inputs, plan

MLP = "--data digits --model mlp:hidden=32"


def tally(words: str) -> str:
    return subprocess.run([os.environ["TALLY"], *shlex.split(words)], capture_output=True, text=True, check=True).stdout


def train(flags: str) -> Any:
    return json.loads(tally(f"train {flags} --threads 1 --json"))


class Optimizers(unittest.TestCase):
    def test_each_member_learns(self) -> None:
        members = re.findall(r"(?m)^  (\w+) ", tally("info optimizer"))
        fixed = [name for name in members if "fixed defaults" in dry_run(f"{MLP} --optimizer {name}").stderr]
        self.assertIn("lion", members)
        self.assertEqual(fixed, ["lbfgs", "bfgs", "sr1", "third_order"])
        for name in members:
            for hosts in () if name in fixed else (1, 5):
                run = train(f"{MLP} --optimizer {name} --hosts {hosts}")
                self.assertGreater(run["test_accuracy"], 0.83, (name, hosts))
                self.assertGreater(int(run["options"]["warmup"]), 0, name)
                self.assertRegex(run["options"]["schedule"], "^cosine", name)

    def test_a_method_suits_the_optimizer(self) -> None:
        for flags in (f"{MLP} --optimizer local_momentum --strategy async --hosts 3",
                      f"{MLP} --optimizer adabound --strategy vote --hosts 4 --epochs 40",
                      "--data digits --optimizer swats --hosts 5",
                      "--data digits --optimizer swats --trainer server --consistency async --hosts 5"):
            self.assertGreater(train(flags)["test_accuracy"], 0.83, flags)

    def test_many_classes(self) -> None:
        rng = random.Random(41)
        centers = {f"c{i}": [rng.gauss(0, 15) for _ in range(8)] for i in range(200)}
        for name in "train.csv", "test.csv":
            labels = rng.choices(list(centers), [1 / (i + 10) for i in range(200)], k=10000)
            rows = [["k", *"abcdefgh"], *([k, *(f"{rng.gauss(mean, 10):.0f}" for mean in centers[k])] for k in labels)]
            Path(name).write_text("".join(",".join(row) + "\n" for row in rows), encoding="utf-8")
        job = "--data train.csv --test-data test.csv --label k --model mlp:hidden=16 --epochs 5"
        # Madam cannot change the sign of a weight.
        for name, least in ("signsgd", 0.55), ("rprop", 0.48), ("madam", 0.38), ("int_madam", 0.38):
            self.assertGreater(train(f"{job} --optimizer {name}")["test_accuracy"], least, name)


class Resume(unittest.TestCase):
    def resume(self, flags: str, before: int, after: int) -> Any:
        folder = f"run{len(os.listdir())}"
        first = train(f"{MLP} {flags} --hosts {before} --checkpoint-every 30 --keep 100 --epochs 8 --output {folder}")
        later = train(f"--resume {folder}/checkpoints/step-{30:012} --hosts {after} --output {folder}b")
        return first["options"], later["options"], later["test_accuracy"]

    def test_stale_gradients_get_the_values_of_a_new_run(self) -> None:
        flags = "--trainer server --trainer.computes false --consistency ssp"
        for before, after in (2, 9), (9, 2):
            _, later, accuracy = self.resume(flags, before, after)
            new = plan(f"{MLP} {flags} --hosts {after}")
            self.assertEqual(later["rule"], new["rule"])
            self.assertAlmostEqual(float(later["rate"]) / float(new["rate"]), 1, delta=0.05)
            self.assertGreater(accuracy, 0.8)

    def test_given_values_stay(self) -> None:
        _, later, _ = self.resume("--trainer server --consistency ssp --lr 0.003 --optimizer.beta1 0.5", 2, 6)
        self.assertEqual(float(later["rate"]), 0.003)
        self.assertIn("beta1=0.5,", later["rule"])

    def test_few_samples_per_rank_share_their_statistics(self) -> None:
        first = train("--data digits --model resnet --hosts 2 --batch-size 8 --steps 1 --output norm")
        self.assertEqual(plan("--resume norm --hosts 8 --steps 2")["batch_norm"], "sync")
        later = train("--resume norm --hosts 8 --steps 2")
        self.assertEqual([run["options"]["batch_norm"] for run in (first, later)], ["local", "sync"])

    def test_a_global_batch_keeps_its_values(self) -> None:
        for flags in "", "--strategy vote", "--optimizer momentum":
            first, later, _ = self.resume(flags, 4, 5)
            for name in "rule", "rate", "schedule", "warmup", "exchange":
                self.assertEqual(first[name], later[name], flags)


with inputs():
    unittest.main()
