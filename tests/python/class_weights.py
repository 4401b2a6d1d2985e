"""class_weights.py TALLY FOLDER — a step with --class-weights is that of PyTorch's weighted cross-entropy.

The divisor is the expected sum of the weights.
Sample i has only feature i, so the columns of the weight matrix that change tell which samples a step took.
"""

import numpy as np
import torch
import torch.nn.functional as F
from safetensors.torch import load_file, save_file

from judges import expect_close, report, tally

ROWS, BATCH, LR = 60, 24, 0.5
labels = torch.tensor([0] * 40 + [1] * 14 + [2] * 6)
np.savetxt("rows.csv", np.c_[np.eye(ROWS), labels], "%d", ",")
torch.manual_seed(1)
start = torch.nn.Linear(ROWS, 3).state_dict()
save_file(start, "start.safetensors")


def check(name: str, spec: str, weights: list[float], smoothing: float, ranks: int, *more: str) -> None:
    tally("train", "--data", f"csv:train=rows.csv,label={ROWS + 1},scale=none,header=false", "--model", "softmax",
          "--init-from", "start.safetensors", "--optimizer", "sgd", "--lr", LR, "--schedule", "constant",
          "--clip", "none", "--warmup", 0, "--steps", 1, "--ranks", ranks, "--batch-size", BATCH // ranks // 2,
          "--accumulate", 2, "--class-weights", spec, "--loss", f"cross_entropy:smoothing={smoothing}",
          "--output", name, *more)
    tally("export", name, "-o", f"{name}.safetensors")
    ours = {key.split(".")[-1]: value for key, value in load_file(f"{name}.safetensors").items()}
    taken = (ours["weight"] != start["weight"]).any(0)
    assert taken.sum() == BATCH, f"{name}: {taken.sum()} samples"
    with torch.enable_grad():
        model = torch.nn.Linear(ROWS, 3)
        model.load_state_dict(start)
        w = torch.tensor(weights)
        loss = F.cross_entropy(model(torch.eye(ROWS)[taken]), labels[taken], w, label_smoothing=smoothing)
        (loss * w[labels[taken]].mean() / w[labels].mean()).backward()
    torch.optim.SGD(model.parameters(), LR).step()
    for key, theirs in model.state_dict().items():
        expect_close("PyTorch", theirs, ours[key], f"{name}: {key}")


check("balanced", "balanced", [60 / 120, 60 / 42, 60 / 18], 0, 1)
check("ranks", "1,5,0.25", [1, 5, 0.25], 0, 3)
check("smoothed", "1,5,0.25", [1, 5, 0.25], 0.2, 4)
check("fixed", "1,5,0.25", [1, 5, 0.25], 0.2, 4, "--recipe", "fixed")
report()
