"""custom_layers.py PROGRAM — ONNX Runtime computes what Tally does with the layers that
tests/tools/export/custom_layers.c registers.  Works in the current folder."""

import os
import subprocess
import sys

import numpy as np
import onnx
import onnxruntime
from safetensors.numpy import load_file

refusals = subprocess.run(sys.argv[1], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
assert len(refusals) == 1 and "layer undefined1: operation tanh has no ONNX operator" in refusals[0], refusals
assert not os.path.exists("undefined.onnx")

pixels = (np.arange(3 * 64, dtype=np.float32) % 17).reshape(3, 1, 8, 8)
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
for name in "arithmetic", "rearrange", "batchwise", "kernel":
    onnx.checker.check_model(f"{name}.onnx", full_check=True)
    ours = np.loadtxt(f"{name}.txt").reshape(3, 10)
    theirs = onnxruntime.InferenceSession(f"{name}.onnx", options).run(None, {"pixels": pixels})[0]
    assert abs(ours[0] - ours[1]).max() > 1e-3, f"{name}: the output does not depend on the input"
    np.testing.assert_allclose(theirs, ours, rtol=0, atol=1e-5, err_msg=name)

shapes = {name: v.shape for name, v in load_file("kernel.safetensors").items() if name.startswith("kernel1.")}
assert shapes == {"kernel1.gain": (4,), "kernel1.weight": (4,), "kernel1.weight_gate": (4, 4)}, shapes
