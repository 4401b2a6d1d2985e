"""uses.py SLOW FAST: prints how many rows were trained on 0, 1, 2, ... times.

The run folders are of a softmax model on data whose row i alone has feature i, with two tiny learning rates.  So the
difference of a feature's weights is proportional to the uses of its row.
"""

import collections
import json
import statistics
import struct
import sys
from pathlib import Path


def weights(run):
    data = max(Path(run).glob("checkpoints/step-*/weights.safetensors")).read_bytes()
    start = 8 + int.from_bytes(data[:8], "little")
    tensor = next(t for name, t in json.loads(data[8:start]).items() if name.endswith("weight"))
    first, end = tensor["data_offsets"]
    return [x for x, in struct.iter_unpack("<f" if tensor["dtype"] == "F32" else "<d", data[start + first:start + end])]


changes = [abs(a - b) for a, b in zip(*map(weights, sys.argv[1:]))]
unit = statistics.mean(changes) / int(json.loads(Path(sys.argv[1], "manifest.json").read_text())["options"]["epochs"])
uses = collections.Counter(round(change / unit) for change in changes)
print(*(uses[n] // 2 for n in range(max(uses) + 1)))
