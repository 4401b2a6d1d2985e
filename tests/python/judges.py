"""What moving.py and interchange.py share: Tally as a command, ONNX Runtime, and comparisons.

Both are started as SCRIPT TALLY FOLDER and work in that folder.
"""

import csv
import io
import json
import os
import subprocess
import sys

import numpy as np
import onnx
import onnxruntime
import torch
import torch.nn.functional as F
from safetensors import safe_open

TALLY = os.path.abspath(sys.argv[1])
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TOLERANCE = 1e-5
WORST = {}

os.chdir(sys.argv[2])
torch.set_num_threads(1)
torch.set_grad_enabled(False)


def run(*words):
    return subprocess.run([TALLY, *map(str, words)], capture_output=True, text=True, check=False)


def tally(*words):
    done = run(*words)
    assert done.returncode == 0, f"{words}: {done.stderr}"
    return done


def expect_refusal(words, *phrases):
    done = run(*words)
    message = " ".join(done.stderr.split())
    assert done.returncode > 0, f"{words} ended with {done.returncode}: {message}"
    for phrase in phrases:
        assert phrase in message, f"{words}: no {phrase!r} in {message!r}"


def train(folder, data, model, *more, steps=12):
    tally("train", "--data", data, "--model", model, "--steps", steps, "--batch", 16, "--threads", 1,
          "--out", folder, "--quiet", *more)


def evaluate(checkpoint, *more):
    return json.loads(tally("eval", "--checkpoint", checkpoint, "--json", *more).stdout)["loss"]


def predict(checkpoint, *more):
    """The probabilities of all classes, or the predicted number, of each sample."""
    rows = list(csv.reader(io.StringIO(tally("predict", checkpoint, *more, "--probabilities").stdout)))
    first = next((i for i, name in enumerate(rows[0]) if name.startswith("p_")), -1)
    return np.array([row[first:] for row in rows[1:]], float)


def metadata(path):
    with safe_open(path, "pt") as file:
        return file.metadata()


def onnx_output(checkpoint, **inputs):
    """What ONNX Runtime computes with the exported model."""
    tally("export", checkpoint, "-o", "model.onnx")
    onnx.checker.check_model("model.onnx", full_check=True)
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    options.log_severity_level = 3
    session = onnxruntime.InferenceSession("model.onnx", options)
    return session.run(None, {name: np.asarray(v, np.float32) for name, v in inputs.items()})[0]


def cross_entropy(logits, labels):
    return F.cross_entropy(logits.reshape(labels.numel(), -1), labels.reshape(-1)).item()


def expect_close(judge, theirs, ours, what):
    """Within TOLERANCE; relative to the largest value where that is above 1."""
    theirs, ours = np.asarray(theirs), np.asarray(ours)
    assert theirs.shape == ours.shape, f"{what}: shape {theirs.shape} in {judge}, {ours.shape} in Tally"
    error = abs(theirs - ours).max() / max(1, abs(ours).max())
    assert error <= TOLERANCE, f"{what}: {judge} and Tally differ by {error:.1e}"
    WORST[judge] = max(WORST.get(judge, 0), error)


def report():
    for judge, error in WORST.items():
        print(f"{judge} and Tally differ by at most {error:.1e}")
