"""Prints a hash of what each interface computes, and then the decimal point that the caller and a plug-in see."""
import hashlib
import locale
import sys
from pathlib import Path

import numpy as np

import tally

PLUGIN = """import locale, pathlib, numpy as np
class Half:
    biased = False
    def size(self, n): return 2 * n
    def distortion(self, n): return 2.0 ** -22
    def encode(self, values):
        pathlib.Path("point").write_text(locale.localeconv()["decimal_point"], encoding="utf-8")
        return values.astype(np.float16)
    def decode(self, message, n): return np.frombuffer(message, np.float16)
compressors = {"half": Half}
"""


def show(name: str, values: np.ndarray) -> None:
    print(name, hashlib.sha256(values.tobytes()).hexdigest())


rng = np.random.default_rng(0)
Path("half.py").write_text(PLUGIN)
tally.load_plugin("half.py")
for compression in ("topk:k=0.15", "half"):
    gradient = rng.normal(size=300).astype("f")
    tally.Exchange({"w": (300,)}, compression=compression).mean([gradient])
    show(compression, gradient)
for key, value in (("optimizer", "adam:beta2=0.95"), ("strategy", "vote"), ("strategy", "diloco")):
    optimizer = tally.DistOptimizer({"w": np.ones(300, "f")}, **{key: value})
    for _ in range(4):
        show(value, optimizer.step({"w": rng.normal(size=300).astype("f")}, lr=0.25)["w"])
x = rng.normal(size=(100, 3)).astype("f")
tally.train(x, (x[:, 0] > 0.5).astype(int), steps=5, lr=0.05, threads=1, quiet=True).save("model.safetensors")
show("predict", tally.load("model.safetensors").predict(x))
print(locale.localeconv()["decimal_point"], Path("point").read_text(encoding="utf-8"), file=sys.stderr)
