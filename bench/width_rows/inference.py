"""Prediction, generation and tally.train from Python."""

import pathlib
from collections.abc import Iterator
from typing import Any

import numpy as np

import tally
from width_rows import inputs, timing
from width_rows.timing import SIZES, Pair, Row, timer

NETWORKS = {"mlp": "--data mnist1k", "resnet": "--data mnist1k --model resnet:depth=8"}
TABLES = {"numbers": ("small", "csv"), "wide": ("wide", "csv"), "categories": ("small", "mixed.csv")}
BATCHES = {"small": 1, "large": 200}


def load(path: str) -> Any:
    return timing.cleanup.enter_context(tally.load(path))


def against_onnx(model: Any, samples: Any, encoded: np.ndarray) -> Pair:
    import onnxruntime

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    model.export("model.onnx")
    session = onnxruntime.InferenceSession("model.onnx", options, providers=["CPUExecutionProvider"])
    pathlib.Path("model.onnx").unlink()
    return timer(lambda: model.predict(samples), 2), timer(lambda: session.run(None, {model.input_name: encoded}), 2)


def images(name: str, size: str) -> Pair:
    model = load(inputs.trained(NETWORKS[name]))
    samples = np.random.default_rng(0).integers(0, 256, (BATCHES[size], *model.input_shape)).astype(np.float32)
    return against_onnx(model, samples, samples)


def table(name: str, form: str, size: str) -> Pair:
    shape, kind = TABLES[name]
    model = load(inputs.trained(f"--data {inputs.table(shape, kind)} --label y"))
    frame = inputs.frame(shape, kind == "mixed.csv")[model.columns][:BATCHES[size]]
    samples = frame if form == "frame" else frame.to_dict("list") if form == "dict" else frame.to_numpy()
    return against_onnx(model, samples, model.encode(frame))


def texts(size: str) -> Pair:
    import torch
    import transformers

    path = str(inputs.GOLDEN / "classifiers/bert")
    lines = [line[:30] for line in pathlib.Path(inputs.text(200)).read_text().splitlines()[:BATCHES[size]]]
    pathlib.Path("labeled.tsv").write_text("".join(f"text {i}\t{i % 2}\n" for i in range(64)))
    ours = load(inputs.trained(f"--model '{path}' --data labeled.tsv"))
    tokenizer = transformers.AutoTokenizer.from_pretrained(path)
    theirs = torch.inference_mode()(transformers.AutoModelForSequenceClassification.from_pretrained(path).forward)
    return (timer(lambda: ours.predict(lines), 2),
            timer(lambda: theirs(**tokenizer(lines, return_tensors="pt", padding=True)), 2))


def generate(characters: int, tokens: int, size: str) -> Pair:
    import transformers

    path, prompt = inputs.llama(size), pathlib.Path(inputs.text(200)).read_text()[:characters]
    ours, theirs = load(path), transformers.AutoModelForCausalLM.from_pretrained(path)
    ids = transformers.AutoTokenizer.from_pretrained(path)(prompt, return_tensors="pt").input_ids
    return (timer(lambda: ours.generate(prompt, tokens=tokens, temperature=0)),
            timer(lambda: theirs.generate(ids, max_new_tokens=tokens, do_sample=False, pad_token_id=0)))


def train() -> Pair:
    from sklearn.neural_network import MLPClassifier

    x, y = inputs.frame("small").drop(columns="y"), inputs.frame("small").y
    return (timer(lambda: tally.train(x, y, threads=1, quiet=True)),
            timer(lambda: MLPClassifier(random_state=0).fit(x, y)))


def rows() -> Iterator[Row]:
    for size in SIZES:
        for name in NETWORKS:
            yield Row(f"python/predict/{name}/{size}", "ONNX Runtime", images, name, size)
        for name in TABLES:
            for form in ("frame", "dict") if name == "categories" else ("frame", "dict", "array"):
                yield Row(f"python/predict/{name}-{form}/{size}", "ONNX Runtime, encoded", table, name, form, size)
        yield Row(f"python/predict/bert/{size}", "transformers", texts, size)
        yield Row(f"python/generate/prompt/{size}", "transformers", generate, 500, 1, size)
        yield Row(f"python/generate/tokens/{size}", "transformers", generate, 10, 20, size)
    yield Row("python/train/small", "MLPClassifier", train)
