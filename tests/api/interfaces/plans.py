"""A program has the plan and the weights of tally train, and resumes every run exactly."""

import itertools
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TALLY, PROGRAM = os.environ["TALLY"], os.environ["C_PROGRAM"]
# The links are so fast that the command leaves no host idle.
HOSTS, FEWER = (f"sim:ranks={ranks},node=2,alpha=0,beta=1e-12,gap=0" for ranks in (4, 2))
DENSE = "--data synthetic:features=12,classes=4,train=128,test=40 --model mlp:hidden=8x8x8"
TABLE = "--data table.csv --label label --model mlp:hidden=8"
SPARSE, BAG = "--data sparse.libsvm --steps 4 --checkpoint-every 2", "--model mlp:hidden=8,sparse=true"
STRATEGIES = Path(__file__).resolve().parents[3] / "docs/reference/components/strategy.md"
COMPAT = Path(__file__).resolve().parents[2] / "compat"
COMMON = "--threads 1 --checkpoint-every 23 --keep 3"
FOLDERS = (Path(f"run{i}") for i in itertools.count())


def call(words):
    done = subprocess.run(words, capture_output=True, text=True)
    assert done.returncode == 0, f"{' '.join(words)}: {done.stderr}"


def command(flags, comm=HOSTS):
    out = next(FOLDERS)
    call([TALLY, "train", "--comm", comm, *f"{COMMON} {flags} --output {out}".split()])
    return out


def program(flags, comm=HOSTS):
    out = next(FOLDERS)
    call([PROGRAM, "run", comm, "block", "0", *f"{COMMON} {flags} --output {out}".split()])
    return out


def plan(run):
    return dict(json.loads((run / "manifest.json").read_text())["options"], comm=None, out=None)


def weights(run):
    data = (max(run.glob("checkpoints/step-*")) / "weights.safetensors").read_bytes()
    return hash(data[8 + int.from_bytes(data[:8], "little"):])


def resume(run):
    return f"--resume {min(run.glob('checkpoints/step-*'))}"


def setUpModule():
    folder = tempfile.mkdtemp(dir="/dev/shm")
    unittest.addModuleCleanup(shutil.rmtree, folder)
    os.chdir(folder)
    Path("table.csv").write_text("a,b,c,label\n" + "".join(f"{i % 7},{i * i % 11},{'xyz'[i % 3]},{i % 7 // 4}\n" for i in range(400)))
    Path("sparse.libsvm").write_text("".join(f"{i % 2} {1 + i % 6}:1 {7 + i * i % 5003}:1\n" for i in range(200)))


class Plans(unittest.TestCase):
    maxDiff = None

    def assert_same(self, run, expected):
        self.assertEqual(plan(run), plan(expected))
        self.assertEqual(weights(run), weights(expected))

    def check(self, flags):
        with self.subTest(flags):
            ours = program(flags)
            self.assert_same(ours, command(flags))
            self.check_resume(flags, ours)

    def check_resume(self, flags, run):
        loses_pushes = plan(run)["trainer"].startswith("server")  # those in flight at the checkpoint
        self.assert_same(program(f"{flags} {resume(run)}"), command(resume(run)) if loses_pushes else run)

    def test_each_strategy_resumes(self):
        """table.py compares their new runs with the command's."""
        strategies = re.findall(r"(?m)^## (\w+)$", STRATEGIES.read_text())
        self.assertIn("pdadmm", strategies)
        for strategy in strategies:
            with self.subTest(strategy):
                flags = f"{DENSE} --strategy {strategy}"
                self.check_resume(flags, program(flags))

    def test_given_options_and_other_data(self):
        for flags in "--lr 0.002", "--optimizer muon --compression qsgd:norm=inf", "--accumulate 2":
            self.check(f"{DENSE} {flags}")
        self.check(TABLE)
        self.check(f"{SPARSE} {BAG}")
        self.check(f"{SPARSE} --model mlp:hidden=8")

    def test_initial_weights_bring_their_model(self):
        first = program(f"{SPARSE} {BAG}")
        self.check(f"{SPARSE} --init-from {first}")

    def test_program_loads_its_weights_without_their_run(self):
        flags = f"{SPARSE} --model mlp:hidden=8"
        first = program(flags)
        bare = shutil.copy(max(first.glob("checkpoints/step-*")) / "weights.safetensors", "bare.safetensors")
        self.assertEqual(plan(program(f"{SPARSE} {BAG} --init-from {bare}"))["model"], plan(first)["model"])

    def test_resume_on_other_ranks(self):
        for flags in "--strategy vote", "--strategy pdadmm", "--global-batch-size 48":
            start = resume(program(f"{DENSE} {flags}"))
            self.assert_same(program(f"{DENSE} {flags} {start}", FEWER), command(start, FEWER))

    def test_settings_of_a_resuming_program_are_complete(self):
        first = program(f"{DENSE} --batch-size 8 --steps 6")
        unused = program(f"{DENSE} --batch-size 8 --resume {first}", FEWER)
        self.assertFalse(unused.exists())
        self.assertEqual([plan(first)[name] for name in ("batch", "accumulate", "steps")], ["8", "2", "0"])

    def test_program_that_names_only_the_run_keeps_its_options(self):
        run = program(f"{DENSE} --strategy vote --batch-size 2 --epochs 3")
        self.assert_same(program(resume(run)), run)

    def test_resuming_program_changes_its_method(self):
        for before, after, option in (
                ("", "--compression bf16", "exchange"), ("--compression bf16", "", "exchange"), ("", "--aggregate median", "exchange"),
                ("", "--strategy async", "consistency"), ("--strategy async", "", "trainer"),
                ("--pipeline 2", "", "pipeline"), ("--optimizer.decay 0.3", "", "rule")):
            with self.subTest(before=before, after=after):
                run = program(f"{DENSE} --epochs 1 {before}")
                for epochs in 2, 3:
                    program(f"{DENSE} --epochs {epochs} {after} --resume {run}")
                self.assertEqual(plan(run)[option], plan(program(f"{DENSE} --epochs 2 {after}"))[option])

    def test_recipes_mean_the_same_for_every_caller(self):
        for flags in f"{DENSE} --strategy pdadmm --recipe derived", f"{DENSE} --recipe manual", f"{DENSE} --recipe fixed":
            self.check(flags)

    def test_run_without_stored_flags_keeps_its_options(self):
        for name, ranks in ("2/runs/outer", 2), ("3/runs/zero", 3):
            ours, theirs = (Path(shutil.copytree(COMPAT / name, next(FOLDERS))) for _ in range(2))
            stored = plan(ours)
            program(f"--resume {ours} --steps 70", f"sim:ranks={ranks}")
            call([TALLY, "train", *f"{COMMON} --resume {theirs} --steps 70 --comm sim:ranks={ranks}".split()])
            self.assert_same(ours, theirs)
            self.assertEqual([plan(ours)[key] for key in ("rate", "batch")], [stored["rate"], stored["batch"]])


if __name__ == "__main__":
    unittest.main()
