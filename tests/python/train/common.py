"""What the tests of tally.train share."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import numpy as np

import tally

X = np.random.default_rng(0).normal(size=(200, 3))
X[:, 0] += np.sign(X[:, 0])
Y = (X[:, 0] > 0).astype(int)


def train(*data, **options):
    return tally.train(*data, **{"steps": 60, "threads": 1, "quiet": True, "precision": "float", **options})


def processes_with(text):
    return subprocess.run(["pgrep", "-f", text], capture_output=True, text=True).stdout.split()


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp())
        os.chdir(self.folder)

    def assert_learned(self, model, x, y):
        self.assertGreater(np.mean(model.predict_labels(x) == np.asarray(y)), 0.95)

    def command(self, line, fails=False):
        done = subprocess.run([os.environ["TALLY"], *line.split()], capture_output=True, text=True)
        self.assertEqual(done.returncode != 0, fails, done.stderr)
        return done.stderr if fails else done.stdout
