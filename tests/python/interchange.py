"""interchange.py TALLY FOLDER [FIRST COUNT] — random models are the same function outside Tally.

Each seed makes a data set (images, a table, a text or sparse features) and a model file, and checks,
within 1e-5:

    to ONNX         ONNX Runtime on the export of a short run, against Tally on the run
    to PyTorch      PyTorch on the exported weights, and Tally on the exported file
    from PyTorch    Tally on random weights, saved with random names and dtypes, some without biases

FIRST and COUNT choose other seeds than the usual ones.
"""

import json
import os
import struct
import sys
from random import Random

import numpy as np
import torch
from safetensors.torch import load_file, save_file

import random_models
from judges import (cross_entropy, evaluate, expect_close, expect_refusal, metadata, onnx_output, predict, report,
                    run, tally, train)

ROWS = 24
ORDER_REFUSAL = "depends on the order of a flattened image"


class Case:
    """Data: `spec` for Tally, `inputs` for ONNX, and `x`, the samples as the network sees them."""

    options = ()

    def read_schema(self, schema):
        pass

    def in_tally(self, checkpoint, *more):
        return predict(checkpoint, "--data", self.spec, *more)

    def in_torch(self, model):
        return model(self.x).softmax(1)

    def in_onnx(self, folder):
        return onnx_output(folder, **self.inputs)


class Images(Case):
    def __init__(self, random, shape=None, classes=None):
        draw = np.random.default_rng(random.getrandbits(32))
        shape = shape or (random.randint(1, 3), random.randint(2, 5), random.randint(2, 5))
        self.classes, scale = classes or random.randint(2, 4), random.choice(["standard", "unit", "centred"])
        pixels = draw.integers(0, 256, (ROWS, *shape), np.uint8)
        labels = np.arange(ROWS, dtype=np.uint8) % self.classes
        for split in "train", "t10k":
            for name, v in ("images-idx3", pixels), ("labels-idx1", labels):
                with open(f"{split}-{name}-ubyte", "wb") as file:
                    file.write(struct.pack(f">2xBB{v.ndim}I", 8, v.ndim, *v.shape) + v.tobytes())
        self.spec, self.inputs = f"idx:dir=.,scale={scale}", {"pixels": pixels}
        self.x = torch.tensor({"standard": (pixels - pixels.mean()) / pixels.std(), "unit": pixels / 255,
                               "centred": (pixels - pixels.mean(0)) / 255}[scale])

    def model(self, random):
        return random_models.image_model(random, self.x.float(), self.classes)


class Text(Case):
    """Tally gives no probabilities for a text, so losses are compared."""

    def __init__(self, random):
        self.tokens, length = random.choice([4, 8]), random.choice([4, 5, 8])
        v = torch.tensor([*range(self.tokens)] + random.choices(range(self.tokens), k=16 * length + 1 - self.tokens))
        with open("text.txt", "w", encoding="utf-8") as file:
            file.write("".join(chr(ord("a") + token) for token in v))
        self.spec = f"text:file=text.txt,test=text.txt,length={length}"
        self.x, self.y = v[:-1].view(-1, length), v[1:].view(-1, length)

    def model(self, random):
        return random_models.text_model(random, self.x, self.tokens)

    def in_tally(self, checkpoint, *more):
        return evaluate(checkpoint, *more)

    def in_torch(self, model):
        return cross_entropy(model(self.x), self.y)

    def in_onnx(self, folder):
        return cross_entropy(torch.tensor(onnx_output(folder, tokens=self.x)).double().log(), self.y)


class Sparse(Case):
    def __init__(self, random):
        draw = np.random.default_rng(random.getrandbits(32))
        v = draw.integers(1, 40, (ROWS, random.randint(2, 6))) / 8
        v[1:] *= draw.random(v[1:].shape) < .6
        with open("rows.txt", "w", encoding="utf-8") as file:
            for i, row in enumerate(v):
                print(i % 3, *(f"{k + 1}:{x}" for k, x in enumerate(row) if x), file=file)
        scale = random.choice(["none", "unit", "standard"])
        self.spec, self.inputs = f"libsvm:train=rows.txt,scale={scale}", {"features": v}
        self.x = torch.tensor({"none": v, "unit": v / v.max(0), "standard": (v - v.mean(0)) / v.std(0)}[scale])

    def model(self, random):
        return random_models.vector_model(random, self.x.float(), 3)


class Table(Case):
    """Numbers are multiples of 1/8, which 32-bit floats hold exactly.  The rows to predict have empty cells and
    unknown words; they are encoded by the exported schema, as the manual says."""

    def __init__(self, random):
        scale = random.choice(["standard", "standard", "unit", "none"])
        kinds = ["number", "constant", "words", "one_word", "codes", "skipped"] + 2 * ["year"] * (scale != "none")
        kinds = [random.choice(["number", "words"])] + random.choices(kinds, k=random.randint(0, 4))
        self.columns = {f"{kind}{i}": self.cells(random, kind) for i, kind in enumerate(kinds)}
        self.regression = random.random() < .4
        self.columns["y"] = [random.randint(80, 240) / 8 if self.regression else "abc"[i % 3] for i in range(ROWS)]
        self.columns = dict(random.sample(list(self.columns.items()), len(self.columns)))
        self.spec = f"csv:train=train.csv,{'target' if self.regression else 'label'}=y,scale={scale}"
        for option, kind in ("words", "codes"), ("ignore", "skipped"):
            names = "+".join(name for name in self.columns if name.startswith(kind))
            self.spec += f",{option}={names}" if names else ""
        self.squared = not self.regression and random.random() < .25
        self.options = ("--loss", "squared") if self.squared else ()
        if random.random() < .5:
            self.spec += ",fill=true"
            self.columns[random.choice([name for name in self.columns if name != "y"])][-1] = "NA"
        self.write("train.csv")
        self.x = torch.zeros(ROWS, sum(self.features(name) for name in self.columns))
        for name, cells in self.columns.items():
            if name.startswith("year"):  # their mean, which an empty cell becomes, does not fit 32 bits
                cells[-1] = 2010
            elif name != "y":
                cells[random.randrange(ROWS)] = "NA"
            if "word" in name:
                cells[random.randrange(ROWS)] = "unseen"
        self.write("new.csv")

    @staticmethod
    def cells(random, kind):
        values = {"number": [random.randint(-24, 24) / 8 for _ in range(ROWS)], "constant": [2.5],
                  "year": [2007, 2008, 2009, 2009, 2009], "one_word": ["north"], "codes": [7, 10, 3],
                  "words": ["red", "green", "blue", "black"][:random.randint(2, 4)], "skipped": [1.5, 4]}[kind]
        return (values + random.choices(values, k=ROWS))[:ROWS]

    def features(self, name):
        if name == "y" or name.startswith("skipped"):
            return 0
        return len(set(self.columns[name]) - {"NA"}) if "word" in name or "codes" in name else 1

    def write(self, path):
        with open(path, "w", encoding="utf-8") as file:
            for row in self.columns, *zip(*self.columns.values()):
                print(*row, sep=",", file=file)

    def model(self, random):
        return random_models.vector_model(random, self.x, 1 if self.regression else 3)

    def read_schema(self, schema):
        columns, features = [], []
        for c in schema["columns"]:
            cells = self.columns[c["name"]]
            if "words" in c:
                columns.append(np.array([c["words"].index(v) if v in c["words"] else -1 for v in cells]))
                features += [columns[-1] == k for k in range(len(c["words"]))]
            elif "ignored" not in c:
                columns.append(np.array([c["empty"] if v == "NA" else v for v in cells]))
                features.append((columns[-1] - c["from"]) / c["by"])
        self.inputs, self.x = {"columns": np.stack(columns, 1)}, torch.tensor(np.stack(features, 1).astype(float))
        self.label = schema["label"]

    def in_tally(self, checkpoint, *more):
        return predict(checkpoint, "new.csv", *more)

    def in_torch(self, model):
        z = model(self.x)
        if self.regression:
            return z * self.label["by"] + self.label["from"]
        return z.clamp(0, 1) if self.squared else z.softmax(1)


def randomize(model, random):
    """Values that every dtype holds exactly; a layer's bias is zero in some models."""
    zeros = random.choice([0, 0, .5, 1])
    for name, v in model.state_dict().items():
        if name.endswith(("running_var", "deviation", "original0")) or v.dim() == 1 and name.endswith("weight"):
            v.uniform_(.5, 1.5)
        elif v.is_floating_point():
            v.normal_(0, v[0].numel() ** -.5 if v.dim() > 1 else .3)
        v.copy_((v * 64).round() / 64 if v.is_floating_point() else v).clamp_(-3, 3)
        if name.endswith("bias") and random.random() < zeros:
            v.zero_()


def save_as_others_do(model, random, path):
    """Under Tally's names, behind a prefix, or numbered; in mixed dtypes; without biases that are zero."""
    state, numbers = {}, {}
    style = random.choice(["{name}", "_orig_mod.{name}", "{number}", "net.layer{number}"])
    for name, v in model.state_dict().items():
        module, end = name.split(".", 1)
        if end.startswith("places.") and "number" in style:
            module, end = name.rsplit(".", 1)
        number = numbers.setdefault(module, 3 * len(numbers))
        if end.endswith("bias") and not v.any():
            continue
        dtype = random.choice([torch.float16, torch.bfloat16, torch.float32, torch.float64])
        state[f"{style.format(name=module, number=number)}.{end}"] = v.to(dtype) if v.is_floating_point() else v
    save_file(state, path)


def check(case, model, random, folder):
    """Returns whether PyTorch's weights were compared."""
    model.double()
    what = f"{folder}: {case.spec} {model.spec}"
    train(folder, case.spec, model.spec, "--rule", "adam", "--rate", .01, *case.options, steps=3)
    ours = case.in_tally(folder)
    tally("export", folder, "-o", "own.safetensors", "--names", "tally")
    case.read_schema(json.loads(metadata("own.safetensors")["schema"]))
    expect_close("ONNX Runtime", case.in_onnx(folder), ours, what)

    done = run("export", folder, "-o", "out.safetensors")
    if done.returncode and model.depends_on_order and ORDER_REFUSAL in " ".join(done.stderr.split()):
        return False
    assert done.returncode == 0, f"{what}: {done.stderr}"
    model.load_state_dict(load_file("out.safetensors"))
    expect_close("PyTorch", case.in_torch(model), ours, f"{what}, exported")
    assert np.array_equal(case.in_tally("out.safetensors"), ours), f"{what}: Tally reads its export differently"

    randomize(model, random)
    save_as_others_do(model, random, "in.safetensors")
    expect_close("PyTorch", case.in_torch(model), case.in_tally("in.safetensors", "--like", folder),
                 f"{what}, imported")
    return True


def check_shortcut():
    random = Random(0)
    case = Images(random, (1, 3, 3))
    assert check(case, random_models.shortcut_model(random, case.x.float(), case.classes), random, "runs/shortcut")


def check_models_without_torch_order():
    """No permutation makes these the same in PyTorch: ONNX is right, and weights are refused both ways."""
    case, conv = Images(Random(0), (1, 2, 4), 16), "conv out=2 size=1"
    for i, (layer, lines) in enumerate([
            ("group_norm1", f"{conv};flatten;group_norm groups=2;dense"),
            ("residual1", f"{conv};residual;flatten;shortcut;conv out=4 size=1x3;flatten;end;dense"),
            ("conv1", conv),
            ("tanh1", f"{conv};flatten;tanh")]):
        folder = f"runs/order{i}"
        train(folder, case.spec, f"file:lines={lines}", steps=3)
        expect_close("ONNX Runtime", case.in_onnx(folder), case.in_tally(folder), lines)
        expect_refusal(("export", folder, "-o", "refused.safetensors"), f"layer {layer} {ORDER_REFUSAL}")
        assert not os.path.exists("refused.safetensors")
        tally("export", folder, "-o", "own.safetensors", "--names", "tally")
        assert np.array_equal(case.in_tally("own.safetensors"), case.in_tally(folder))
        save_file({k.replace("gain", "weight"): v for k, v in load_file("own.safetensors").items()}, "in.safetensors")
        expect_refusal(("eval", "--checkpoint", "in.safetensors", "--like", folder), ORDER_REFUSAL)


def main():
    first, count = map(int, sys.argv[3:5]) if len(sys.argv) > 3 else (0, 80)
    kinds = [Images, Table, Images, Text, Images, Table, Images, Table, Images, Sparse]
    compared = 0
    for seed in range(first, first + count):
        random = Random(seed)
        torch.manual_seed(seed)
        case = kinds[seed % len(kinds)](random)
        compared += check(case, case.model(random), random, f"runs/seed{seed}")
    assert compared >= .8 * count, f"only {compared} of {count} models moved to PyTorch"
    check_shortcut()
    check_models_without_torch_order()
    print(f"seeds {first} to {first + count - 1}: all models as ONNX, {compared} to and from PyTorch")
    report()


if __name__ == "__main__":
    main()
