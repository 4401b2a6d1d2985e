"""sparse_optimizers.py TALLY FOLDER — row updates against PyTorch's sparse optimizers; predict and ONNX against its EmbeddingBag.

Only sample i has feature i, so the rows that change tell which samples a step took.
"""

import numpy as np
import onnx
import onnxruntime
import torch
import torch.nn.functional as F
from safetensors.torch import load_file, save_file

from judges import expect_close, predict, report, tally

ROWS, FEATURES, ENTRIES, BATCH, STEPS, WIDTH, LR, DECAY = 64, 1200, 7, 16, 4, 19, 0.02, 0.5
TABLE = "embedding_bag1.table"
torch.manual_seed(1)
indices = torch.stack([torch.cat([torch.tensor([i]), ROWS + torch.randperm(150)[:ENTRIES - 1].sort().values])
                       for i in range(ROWS)])
values, labels = torch.randint(1, 9, indices.shape) / 4, torch.arange(ROWS) % 3
with open("rows.svm", "w") as file:
    for label, row, numbers in zip(labels.tolist(), indices.tolist(), values.tolist()):
        print(label, *(f"{i + 1}:{x}" for i, x in zip(row, numbers)), file=file)
start = {TABLE: torch.randn(FEATURES, WIDTH) / 8, "embedding_bag1.bias": torch.randn(WIDTH) / 8,
         "dense1.weight": torch.randn(3, WIDTH) / 4, "dense1.bias": torch.zeros(3)}
save_file(start, "start.safetensors")


def train(name, optimizer, *more, steps=STEPS, scale="none"):
    tally("train", "--data", f"libsvm:train=rows.svm,test=rows.svm,features={FEATURES},scale={scale}",
          "--model", f"mlp:hidden={WIDTH},sparse=true", "--init-from", "start.safetensors", "--optimizer", optimizer,
          "--lr", LR, "--schedule", "constant", "--warmup", 0, "--steps", steps, "--batch-size", BATCH // 2,
          "--accumulate", 2, "--precision", "float", "--threads", 1, "--output", name, *more)
    tally("export", name, "-o", f"{name}.safetensors")
    return load_file(f"{name}.safetensors")


def logits(w, taken):
    sums = F.embedding_bag(indices[taken], w[TABLE], mode="sum", sparse=True, per_sample_weights=values[taken])
    return F.linear((sums + w["embedding_bag1.bias"]).relu(), w["dense1.weight"], w["dense1.bias"])


seen = [(train(f"order{n}", "sgd", steps=n)[TABLE] != start[TABLE])[:ROWS].any(1) for n in range(1, STEPS + 1)]
batches = seen[:1] + [after & ~before for before, after in zip(seen, seen[1:])]
assert all(batch.sum() == BATCH for batch in batches)


class Signum(torch.optim.SGD):
    def step(self):
        for p in self.param_groups[0]["params"]:
            m = self.state[p].setdefault("m", torch.zeros_like(p))
            rows = p.grad.coalesce().indices()[0] if p.grad.is_sparse else slice(None)
            m[rows] = 0.9 * m[rows] + 0.1 * p.grad.to_dense()[rows]
            p[rows] -= LR * m[rows].sign()


def check(name, spec, for_table, for_rest, decay=0, max_norm=None, is_dense=False, **keys):
    w = {key: value.clone().requires_grad_() for key, value in start.items()}
    optimizers = [for_table([w[TABLE]], LR, **keys), for_rest(list(w.values())[1:], LR, **keys)]
    for taken in batches:
        with torch.enable_grad():
            F.cross_entropy(logits(w, taken), labels[taken]).backward()
        norm = torch.cat([p.grad.to_dense().flatten() for p in w.values()]).norm().item()
        for p in w.values():
            p.grad = (p.grad.to_dense() if is_dense else p.grad) * (min(1, max_norm / (norm + 1e-6)) if max_norm else 1)
        w[TABLE][indices[taken].unique()] *= 1 - LR * decay
        w["dense1.weight"] *= 1 - LR * decay
        for optimizer in optimizers:
            optimizer.step()
            optimizer.zero_grad()
    ours = train(name, spec, "--clip", f"norm:max={max_norm}" if max_norm else "none")
    for key, theirs in w.items():
        expect_close("PyTorch", theirs.detach(), ours[key], f"{name}: {key}")
    return w


optim = torch.optim
check("sgd", "sgd", optim.SGD, optim.SGD)
check("clipped", "sgd", optim.SGD, optim.SGD, max_norm=0.1)
check("adagrad", "adagrad:rate_decay=0.1", optim.Adagrad, optim.Adagrad, lr_decay=0.1)
check("adamw", f"adamw:decay={DECAY}", optim.SparseAdam, optim.Adam, decay=DECAY)
check("signum", "signum", Signum, Signum)
check("dense", "momentum", optim.SGD, optim.SGD, is_dense=True, momentum=0.9)
trained = check("adam", "adam:epsilon=1e-4", optim.SparseAdam, optim.Adam, eps=1e-4)
expect_close("PyTorch", logits(trained, slice(None)).softmax(1), predict("adam", "rows.svm"), "predict")

train("scaled", "adam", scale="unit")
for run in "adam", "scaled":
    tally("export", run, "-o", "model.onnx")
    onnx.checker.check_model("model.onnx", full_check=True)
    padded = {"indices": np.pad(indices, ((0, 0), (0, 2))), "values": np.pad(values, ((0, 0), (0, 2)))}
    output = onnxruntime.InferenceSession("model.onnx").run(None, padded)[0]
    expect_close("ONNX Runtime", output, predict(run, "rows.svm"), run)
report()
