"""A classifier's folder in transformers or timm, and its comparison with Tally."""

import csv
import json
import shutil
from pathlib import Path

import numpy as np
import onnx
import onnxruntime
import torch
import transformers
from judges import predict, tally
from PIL import Image

transformers.logging.set_verbosity_error()
transformers.logging.disable_progress_bar()


class Judge:
    """Samples are paths of images, or tuples of one or two texts."""

    def __init__(self, folder):
        config = json.loads((Path(folder) / "config.json").read_text())
        self.reads_texts = "vocab_size" in config
        self.is_timm = "model_type" not in config
        if self.is_timm:
            import timm

            self.model = timm.create_model(f"local-dir:{folder}", pretrained=True).eval()
            self.prepare = timm.data.create_transform(**timm.data.resolve_model_data_config(self.model))
            return
        auto = transformers.AutoModelForSequenceClassification if self.reads_texts \
            else transformers.AutoModelForImageClassification
        self.model, report = auto.from_pretrained(folder, output_loading_info=True)
        assert not any(report.values()), (folder, report)
        self.prepare = transformers.AutoTokenizer.from_pretrained(folder) if self.reads_texts \
            else transformers.AutoImageProcessor.from_pretrained(folder, backend="pil")

    def inputs(self, samples, **options):
        if self.reads_texts:
            return dict(self.prepare(*map(list, zip(*samples)), padding=True, truncation=True, return_tensors="pt"))
        images = [Image.open(path).convert("RGB") for path in samples]
        if self.is_timm:
            return {"x": torch.stack([self.prepare(image) for image in images])}
        return dict(self.prepare(images, return_tensors="pt", **options))

    def logits(self, samples):
        dtype = next(self.model.parameters()).dtype
        output = self.model(**{k: v.to(dtype) if v.is_floating_point() else v for k, v in self.inputs(samples).items()})
        return getattr(output, "logits", output)

    def pixels(self, samples):
        """Resized and cropped, from 0 to 255."""
        if not self.is_timm:
            return self.inputs(samples, do_rescale=False, do_normalize=False)["pixel_values"].float()
        normalize = self.prepare.transforms[-1]
        return (255 * (self.inputs(samples)["x"] * normalize.std[:, None, None] + normalize.mean[:, None, None])).round()


def write_table(path, samples, labels=None):
    with open(path, "w", newline="") as file:
        names = ["id", *(["sentence1", "sentence2"] if len(samples[0]) == 2 else ["review"])]
        csv.writer(file).writerows([names + ["label"] * bool(labels)] +
                                   [[i, *row] + ([labels[i]] if labels else []) for i, row in enumerate(samples)])
    return path


def write_data(samples, labels):
    """The arguments of tally train for them."""
    if isinstance(samples[0], tuple):
        return "--data", write_table("train.csv", samples, labels), "--validate", 0
    shutil.rmtree("train", ignore_errors=True)
    for i, (path, label) in enumerate(zip(samples, labels)):
        Path(f"train/{label}").mkdir(parents=True, exist_ok=True)
        shutil.copy(path, f"train/{label}/{i}{Path(path).suffix}")
    return "--data", "train", "--data.test", 0, "--data.cache", "cache"


def tally_outputs(model, samples):
    return predict(model, *([write_table("new.csv", samples)] if isinstance(samples[0], tuple) else samples))


def logit_error(probabilities, logits):
    """Probabilities give the logits up to a constant.  A single output is a number."""
    if logits.shape[1] == 1:
        return float(abs(probabilities - logits.numpy()).max())
    return float(abs(np.log(probabilities) - logits.double().log_softmax(1).numpy()).max())


def export(run):
    shutil.rmtree(f"{run}-hf", ignore_errors=True)
    tally("export", run, "--format", "hf", "-o", f"{run}-hf")
    return Judge(f"{run}-hf")


def onnx_outputs(run, judge, samples):
    tally("export", run, "-o", "model.onnx")
    onnx.checker.check_model("model.onnx", full_check=True)
    session = onnxruntime.InferenceSession("model.onnx")
    inputs = judge.inputs(samples) if judge.reads_texts else {"pixels": judge.pixels(samples)}
    return session.run(None, {i.name: inputs[i.name].numpy() for i in session.get_inputs()})[0]


def export_errors(run, samples):
    """Of Tally's predictions and of ONNX Runtime's, against the exported folder."""
    judge = export(run)
    logits = judge.logits(samples)
    return logit_error(tally_outputs(run, samples), logits), logit_error(onnx_outputs(run, judge, samples), logits)


def gradients(judge, samples, labels, dtype):
    judge.model.to(dtype).train(not judge.reads_texts)  # batch normalization; image models have no dropout
    with torch.enable_grad():
        classes = torch.tensor([sorted(set(labels)).index(label) for label in labels])
        loss = torch.nn.functional.cross_entropy(judge.logits(samples), classes)
        return torch.autograd.grad(loss, list(judge.model.parameters()))


def gradient_errors(folder, samples, labels):
    """Tally's and PyTorch's in float32, against PyTorch in float64: the largest over the tensors, relative to the
    tensor's norm.  One step without dropout.

    Two runs that differ only in the learning rate have the same new head, and differ by the gradient."""
    judges, rate = [], 64
    for run, lr in ("start", 1e-30), ("step", rate):
        shutil.rmtree(run, ignore_errors=True)
        tally("train", "--model", folder, *write_data(samples, labels), "--model.dropout", 0, "--precision", "float",
              "--optimizer", "sgd", "--lr", lr, "--schedule", "constant", "--clip", "none", "--steps", 1,
              "--batch-size", len(samples), "--output", run, "--quiet")
        judges.append(export(run))
    ours = [(p - q) / rate for p, q in zip(*(judge.model.parameters() for judge in judges))]
    theirs, exact = (gradients(judges[0], samples, labels, dtype) for dtype in (torch.float32, torch.float64))
    floor = 1e-3 * max(g.norm() for g in exact)  # the gradient of a key's bias is 0
    return [max(float((g - e).norm() / max(e.norm(), floor)) for g, e in zip(found, exact)) for found in (ours, theirs)]


def write_images(folder, count, size, suffix=".png"):
    """Smooth random images; size is width and height."""
    random = np.random.default_rng(count)
    Path(folder).mkdir(exist_ok=True)
    paths = [f"{folder}/{i}{suffix}" for i in range(count)]
    for path in paths:
        smooth = np.asarray(Image.fromarray(random.integers(256, size=(5, 5, 3), dtype=np.uint8)).resize(size))
        Image.fromarray((smooth + random.normal(0, 12, smooth.shape)).clip(0, 255).astype(np.uint8)).save(path)
    return paths
