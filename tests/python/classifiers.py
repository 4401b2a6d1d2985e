"""classifiers.py TALLY FOLDER: small random models of each classifier architecture, against transformers, timm and
ONNX Runtime; and the ways of training them."""

import json
import os
import random
import shutil
import subprocess
from pathlib import Path

import tokenizers
import torch
import transformers as t
from classifier_judge import (Judge, export, export_errors, gradient_errors, logit_error, tally_outputs, write_data,
                              write_images, write_table)
from judges import TALLY, expect_refusal, run, tally
from safetensors.torch import load_file

WORDS = "a good bad film plot actor very not the was un believ able cafe".split()
TEXTS = [("A very good film.",), ("The plot, \"sadly\",\nwas unbelievable!",), ("Café 中文 İ x​y [SEP] " + "z" * 101,),
         ("not bad " * 30,), ("good",), ("the actor was not very good; a bad film",)]
PAIRS = [(a[0], b[0]) for a, b in zip(TEXTS, TEXTS[3:] + TEXTS[:3])] + [(TEXTS[3][0], TEXTS[3][0] + "a")]
SIZES = dict(hidden_size=32, num_hidden_layers=2, num_attention_heads=2, intermediate_size=48, initializer_range=0.2)
NAMES = dict(id2label={0: "cat, Felis catus", 1: "dog", 2: "fox"})


def save(folder, model):
    for name, p in model.state_dict().items():
        if p.dim() == 1:
            p += 0.3 * torch.rand_like(p) if "var" in name else 0.1 * torch.randn_like(p)
    model.save_pretrained(folder)


def write_text_models():
    pieces = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]", *WORDS, *("##" + w for w in WORDS), *".,!\"中xyi", "##y"]
    save("bert", t.BertForSequenceClassification(
        t.BertConfig(vocab_size=len(pieces), max_position_embeddings=40, **SIZES, **NAMES)))
    t.BertTokenizer(vocab={p: i for i, p in enumerate(pieces)}, model_max_length=40).save_pretrained("bert")
    save("distilbert", t.DistilBertForSequenceClassification(t.DistilBertConfig(
        vocab_size=len(pieces), max_position_embeddings=40, n_layers=2, n_heads=4, dim=32, hidden_dim=48,
        initializer_range=0.2, activation="relu", **NAMES)))
    Path("distilbert/vocab.txt").write_text("\n".join(pieces) + "\n")
    Path("distilbert/tokenizer_config.json").write_text('{"model_max_length": 40}')
    bpe = tokenizers.ByteLevelBPETokenizer()
    bpe.train_from_iterator([" ".join(WORDS)] * 2, 300, special_tokens=["<s>", "<pad>", "</s>", "<unk>", "<mask>"],
                            show_progress=False)
    model = json.loads(bpe.to_str())["model"]
    save("roberta", t.RobertaForSequenceClassification(t.RobertaConfig(
        vocab_size=len(model["vocab"]), max_position_embeddings=42, type_vocab_size=1, **SIZES, **NAMES)))
    t.RobertaTokenizer(model["vocab"], list(map(tuple, model["merges"])), model_max_length=40).save_pretrained("roberta")


def write_image_models():
    save("vit", t.ViTForImageClassification(t.ViTConfig(image_size=32, patch_size=8, **SIZES, **NAMES)))
    t.ViTImageProcessor(size={"height": 32, "width": 32}).save_pretrained("vit")
    for folder, kind in ("basic", "basic"), ("bottleneck", "bottleneck"):
        save(folder, t.ResNetForImageClassification(t.ResNetConfig(
            embedding_size=8, hidden_sizes=[16, 32], depths=[1, 2], layer_type=kind, **NAMES)))
        t.ConvNextImageProcessor(size={"shortest_edge": 28}, image_mean=[0.4, 0.5, 0.6], image_std=[0.2, 0.3, 0.25],
                                 resample=3).save_pretrained(folder)


def train(output, model, data, *options):
    shutil.rmtree(output, ignore_errors=True)
    return tally("train", "--model", model, *data, "--precision", "float", "--output", output, *options).stderr


def check_architecture(folder, samples):
    labels = ["x", "y"] * (len(samples) // 2) + ["x"] * (len(samples) % 2)
    errors = [logit_error(tally_outputs(folder, samples), Judge(folder).logits(samples)),
              gradient_errors(folder, samples, labels)[0]]
    said = train("lora", folder, write_data(samples, labels), "--adapter", "lora", "--steps", 3, "--lr", 0.02)
    assert "a new head for 2 classes" in said, said
    errors += export_errors("lora", samples)
    print(folder, *(f"{e:.1e}" for e in errors))
    assert max(errors) < 1e-4, (folder, errors)


def check_resizing():
    for folder in "vit", "basic":
        for size, suffix in ((50, 37), ".png"), ((21, 45), ".png"), ((400, 303), ".jpg"):
            samples = write_images("sizes", 2, size, suffix)
            error = logit_error(tally_outputs(folder, samples), Judge(folder).logits(samples))
            assert error < 3e-2, (folder, size, error)  # a few pixels are rounded the other way


def reviews(count):
    chosen = random.Random(count)
    samples = [(" ".join(chosen.choices(WORDS[3:], k=chosen.randrange(1, 9)) + [WORDS[1 + i % 2]]),) for i in range(count)]
    return samples, [WORDS[1 + i % 2] for i in range(count)]


def weights(output):
    tally("export", output, "--format", "hf", "-o", "weights")
    tensors = load_file("weights/model.safetensors")
    shutil.rmtree("weights")
    return tensors


def distance(a, b):
    a, b = weights(a), weights(b)
    return max(float((a[name] - b[name]).abs().max()) for name in a)


def launch(ranks, *words):
    shutil.rmtree(words[words.index("--output") + 1], ignore_errors=True)
    environment = {**os.environ, "OMPI_MCA_rmaps_base_oversubscribe": "1"}
    environment.pop("MPIEXEC", None)  # that of the tests has flags, and tally launch takes a program
    done = subprocess.run([TALLY, "launch", "-n", str(ranks), "train", *map(str, words)], capture_output=True, text=True,
                          env=environment, check=False)
    assert done.returncode == 0, (words, done.stderr)


def check_same_weights(folder, data):
    """Dropout, ranks, stages, recomputation and a resume leave the result alone."""
    common = "--optimizer", "sgd", "--steps", 4, "--schedule", "constant", "--lr", 0.05
    train("one", folder, data, *common, "--batch-size", 4, "--checkpoint-every", 2)
    train("other", folder, data, *common, "--batch-size", 4, "--recompute")
    assert distance("one", "other") < 1e-6
    for options in ("--batch-size", 2), ("--batch-size", 4, "--accumulate", 1, "--pipeline", 2):
        launch(2, "--model", folder, *data, *common, "--precision", "float", "--output", "other", *options)
        assert distance("one", "other") < 1e-4, (folder, options)
    train("other", folder, data, *common, "--batch-size", 4, "--steps", 2)
    tally("train", "--resume", "other", "--steps", 4)
    assert distance("one", "other") == 0


def accuracy(output, *options):
    return json.loads(tally("eval", output, "--json", *options).stdout)["accuracy"]


def check_strategies():
    data = write_data(*reviews(256))
    for options in (["--strategy", "allreduce", "--zero"], ["--strategy", "vote"], ["--strategy", "powersgd"],
                    ["--strategy", "diloco"], ["--strategy", "sparseloco"], ["--strategy", "async", "--optimizer", "adamw"]):
        launch(2, "--model", "bert", *data, "--lr", 0.002, "--epochs", 15, "--model.dropout", 0, "--output", "run", *options)
        assert accuracy("run", "--split", "train") > 0.9, options


def check_head_alone(folder, samples):
    labels = ["x", "y"] * (len(samples) // 2)
    data, common = write_data(samples, labels), ("--steps", 5, "--batch-size", 2, "--model.dropout", 0)
    said = train("head", folder, data, "--freeze", "backbone", *common)
    assert f"features of {len(samples)} samples once" in said, said
    before, after = load_file(f"{folder}/model.safetensors"), weights("head")
    changed = {name for name in before if not torch.equal(before[name], after[name]) and "tracked" not in name}
    assert changed and all("classifier" in name or "pooler" in name for name in changed), changed
    launch(2, "--model", folder, *data, "--freeze", "backbone", *common, "--pipeline", 2, "--precision", "float",
           "--output", "uncached")
    assert distance("head", "uncached") < 1e-4
    assert max(export_errors("head", samples)) < 1e-4
    tally("train", "--init-from", "head", "--model", folder, *data, "--steps", 1, "--lr", 1e-30, "--output", "all")
    assert distance("head", "all") < 1e-6 or folder == "basic"  # whose statistics move
    shutil.rmtree("all")


def check_regression(images):
    samples, labels = reviews(128)
    targets = [1000 + 50 * (label == "good") for label in labels]
    said = train("number", "bert", write_data(samples, targets), "--target", "label", "--lr", 0.003, "--epochs", 30,
                 "--model.dropout", 0)
    assert "a new head for the regression target" in said, said
    assert abs(tally_outputs("number", samples)[:, 0] - targets).mean() < 8
    assert max(export_errors("number", samples[:5])) < 1e-2
    Path("ages.csv").write_text("file,age\n" + "".join(f"{i}.png,{20.5 + 7 * i}\n" for i in range(len(images))))
    train("number", "vit", ("--data", "photos", "--data.labels", "ages.csv", "--target", "age", "--data.test", 0,
                            "--data.cache", "cache"), "--lr", 0.003, "--epochs", 60)
    assert abs(tally_outputs("number", images)[:, 0] - [20.5 + 7 * i for i in range(len(images))]).mean() < 3
    assert max(export_errors("number", images)) < 1e-3


def check_own_head(images):
    best = Judge("basic").logits(images).argmax(1).tolist()
    write_data(images, [["felis_catus", "Dog", "2"][k] for k in best])
    assert accuracy("basic", "--data", "train", "--data.cache", "cache") == 1
    data = write_data(TEXTS, [0, 1, 2] * 2)
    assert "keeps its own head" in train("kept", "bert", data, "--steps", 1, "--lr", 1e-30)
    assert logit_error(tally_outputs("kept", TEXTS), Judge("bert").logits(TEXTS)) < 1e-4
    t.BertForMaskedLM.from_pretrained("bert").save_pretrained("masked")
    t.AutoTokenizer.from_pretrained("bert").save_pretrained("masked")
    expect_refusal(["predict", "masked", "new.csv"], "has no head")
    train("run", "masked", data, "--steps", 1)
    assert max(export_errors("run", TEXTS)) < 1e-4


def check_new_classes(images):
    """The rows of shared classes stay, and frozen batch normalization keeps its statistics."""
    train("old", "resnet:depth=8", write_data(images, "aabbcc"), "--steps", 3)
    said = train("new", "resnet:depth=8", write_data(images, "ccdddd"), "--init-from", "old", "--freeze", "conv*+batch_norm*",
                 "--steps", 2, "--lr", 1e-30)
    assert "the output layer is new" in said, said
    for name in "old", "new":
        tally("export", name, "-o", f"{name}.safetensors")
    old, new = load_file("old.safetensors"), load_file("new.safetensors")
    assert new["dense1.weight"].shape[0] == 2 and torch.equal(new["dense1.weight"][0], old["dense1.weight"][2])
    assert all(torch.equal(old[name], new[name]) for name in old if "dense" not in name)
    train("old", "bert", write_data(TEXTS, list("aabbcc")), "--steps", 1)
    train("new", "bert", write_data(TEXTS, list("ccdddd")), "--init-from", "old", "--steps", 1, "--lr", 1e-30)
    assert torch.equal(weights("new")["classifier.weight"][0], weights("old")["classifier.weight"][2])


def check_files():
    samples, labels = reviews(40)
    rows = [(text, label) for (text,), label in zip(samples, labels)]
    files = {"a.jsonl": "".join(json.dumps({"id": i, "body": a, "label": b}) + "\n" for i, (a, b) in enumerate(rows)).encode(),
             "b.tsv": "".join(f"a very good film: {a}\t{b}\n" for a, b in rows).encode(),
             "c.csv": ("Reviews\r\n\r\nLabel;Text\r\n" + "".join(f"{b};{a} é\r\n" for a, b in rows)).encode("utf-8-sig"),
             "d.csv": ("label,body\n" + "".join(f"{b},{a}\n" for a, b in rows) + "good,\n").encode("utf-16")}
    for (name, content), phrase in zip(files.items(), ("column body; label from column label; not used: id", "column 1",
                                                       "column Text", "dropped: 1 row")):
        Path(name).write_bytes(content)
        said = train("run", "bert", ("--data", name), "--steps", 1)
        assert phrase in said and "40 training rows" in said, said
        assert tally("predict", "run", name).stdout.count("\n") >= 40
    whole, as_test = (json.loads(tally("eval", "run", option, "d.csv", "--json").stdout)
                      for option in ("--data", "--test-data"))
    assert whole["samples"] == 40 and whole["loss"] == as_test["loss"], (whole, as_test)
    Path("lines.txt").write_text("good, very good\nbad\n")
    assert tally("predict", "run", "lines.txt").stdout.count("\n") == 2
    Path("two.csv").write_text("title,body,stars\n" + "".join(f"{a},{a},{b}\n" for a, b in rows))
    expect_refusal(["train", "--model", "bert", "--data", "two.csv"], "name the column to predict")
    expect_refusal(["train", "--model", "bert", "--data", "two.csv", "--label", "stars"], "--data.text")
    assert "columns title and body" in train("run", "bert", ("--data", "two.csv", "--label", "stars", "--data.text", "title+body"),
                                             "--steps", 1)
    expect_refusal(["predict", "run", write_table("new.csv", samples)], "no column title")
    expect_refusal(["train", "--model", "vit", "--data", "synthetic"], "classifies images")
    expect_refusal(["train", "--model", "pretrained:dir=bert", "--data", "text:file=b.tsv,length=8"], "text_classifier")
    expect_refusal(["export", "run", "-o", "model.gguf"], "is a classifier")
    assert run("generate", "run").returncode > 0


def check_other_size(images):
    train("small", "basic", write_data(images, "xyxyxy"), "--data.size", 24, "--steps", 1)
    assert logit_error(tally_outputs("small", images), export("small").logits(images)) < 2e-3


def main():
    torch.manual_seed(1)
    write_text_models()
    write_image_models()
    images = write_images("photos", 6, (32, 32))  # which no model resizes
    for folder, samples in (("bert", PAIRS), ("distilbert", TEXTS), ("roberta", PAIRS), ("vit", images),
                            ("basic", images), ("bottleneck", images)):
        check_architecture(folder, samples)
    check_resizing()
    check_same_weights("bert", write_data(*reviews(16)))
    check_same_weights("basic", write_data(images[:4], "xyxy"))
    check_head_alone("bert", TEXTS)
    check_head_alone("basic", images)
    check_regression(images)
    check_own_head(images)
    check_new_classes(images)
    check_other_size(images)
    check_files()
    check_strategies()


if __name__ == "__main__":
    main()
