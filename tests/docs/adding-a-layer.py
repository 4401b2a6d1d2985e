"""adding-a-layer.py TALLY — a language model with the layer of docs/extending.md trains, generates with
the KV cache, and exports.  Works in the current folder, with the library that has the layer."""

import subprocess
import sys

import numpy as np
import onnxruntime
from safetensors.numpy import load_file

import tally

LINE = "the quick brown fox jumps over a lazy dog\n"


def train(run, norm, steps):
    lines = (f"embedding tokens={len(set(LINE))} width=16;residual;{norm};attention heads=2 rotary=true;end;"
             f"{norm};linear out={len(set(LINE))}")
    subprocess.run([sys.argv[1], "train", "--data", "text:file=text.txt,length=8", "--model", f"file:lines={lines}",
                    "--rule", "adam", "--rate", "0.02", "--batch", "16", "--steps", str(steps), "--threads", "1",
                    "--quiet", "--out", run], stdout=subprocess.DEVNULL, check=True)
    return tally.load(run)


with open("text.txt", "w", encoding="utf-8") as file:
    file.write(LINE * 20)
model = train("run", "my_rms_norm", 200)

# kv_cache=True fails unless the cache is used, as it must for a layer that mixes positions.
assert model.generate(LINE[:5], tokens=len(LINE) - 5, temperature=0, kv_cache=True) == LINE[5:]
cached, uncached = (model.generate(tokens=60, temperature=3, kv_cache=use) for use in (True, False))
assert cached == uncached and cached not in 3 * LINE, (cached, uncached)
try:
    train("mixing", "group_norm groups=2", 1).generate(kv_cache=True)
    sys.exit("kv_cache=True accepts a model that cannot use the cache")
except tally.TallyError as error:
    assert "group_norm1" in str(error), error

tokens = np.random.default_rng(0).integers(0, len(model.classes), (5, 8))
ours = model.predict(tokens)
model.export("model.onnx")
theirs = onnxruntime.InferenceSession("model.onnx").run(None, {"tokens": tokens.astype(np.float32)})[0]
np.testing.assert_allclose(theirs, ours, rtol=0, atol=5e-5)  # the logits of a trained model reach about 20

model.export("model.safetensors")
assert abs(load_file("model.safetensors")["my_rms_norm1.weight"] - 1).max() > .05, "the gain has not been trained"
np.testing.assert_array_equal(tally.load("model.safetensors").predict(tokens), ours)
print("my_rms_norm trains, generates with the KV cache and exports")
