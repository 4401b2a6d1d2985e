"""Tiny but valid versions of the files, runs and published models that the manual's commands name."""

import gzip
import json
import os
import re
import shutil
import struct
import subprocess
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
IMAGES = TESTS / "compat/3/data/stripes/train"
LANGUAGE_MODEL = "SmolLM2-135M-Instruct"

# The runs that a page reads without training them.  The first pattern that matches the command decides.
RUNS = {
    r"--chat|gguf|--format (hf|peft)|runs/tuned": f"--model {LANGUAGE_MODEL} --adapter lora --data chats.jsonl",
    r"runs/gpt": "--data book.txt --model transformer:layers=1,width=16,heads=2",
    r"runs/photos": "--data photos --model softmax",
    r"\.csv|--probabilities": "--data penguins.csv --label species --model softmax",
    r"": "--data digits --model mlp:hidden=32",
}
# Likewise for safetensors files.
WEIGHTS = {
    r"hidden=128": "--data digits --model mlp:hidden=128",
    **RUNS,
}
# In the runs that a page trains and then reads.
SMALLER = {"idx:dir=data/mnist": "mnist1k"}


def first_match(table, command):
    return next(options for pattern, options in table.items() if re.search(pattern, command)).split()


class Fixtures:
    def __init__(self, tally, root):
        self.program, self.root = tally, Path(root)
        self.inputs = self.root / "inputs"
        self.runs = {}
        self.inputs.mkdir()
        os.environ.update(HF_HUB_OFFLINE="1", HF_HUB_CACHE=str(self.root / "hub"), XDG_CACHE_HOME=str(self.root / "cache"))
        self.write_data()
        self.write_mnist()
        self.write_models()
        self.trained("--data digits --strategy async --comm sim:ranks=5 --trainer.record order".split())

    def tally(self, *words):
        done = subprocess.run([self.program, *words], cwd=self.inputs, capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"tally {' '.join(map(str, words))}: {done.stderr}")

    def write(self, text, *names):
        for name in names:
            (self.inputs / name).write_text(text, encoding="utf-8")

    def link(self, target, *names):
        for name in names:
            (self.inputs / name).parent.mkdir(parents=True, exist_ok=True)
            (self.inputs / name).symlink_to(target)

    def trained(self, options):
        """A run of one step, which is made once."""
        key = tuple(options)
        if key not in self.runs:
            run = self.root / f"run-{len(self.runs)}"
            self.tally("train", *options, "--steps", "1", "--warmup", "0", "--output", run)
            self.runs[key] = run
        return self.runs[key]

    def publish(self, folder, name):
        cached, commit = self.root / "hub" / f"models--{name.replace('/', '--')}", "0" * 40
        shutil.copytree(folder, cached / "snapshots" / commit)
        (cached / "refs").mkdir()
        (cached / "refs/main").write_text(commit)

    def write_mnist(self):
        """The built-in images ten times, so that a few epochs are longer than a warm-up."""
        (self.inputs / "data/mnist").mkdir(parents=True)
        for file in (TESTS.parent / "src/data/image/embedded").glob("mnist1k-*"):
            idx = gzip.decompress(file.read_bytes())
            count, start = int.from_bytes(idx[4:8], "big"), 4 + 4 * idx[3]
            path = self.inputs / "data/mnist" / file.stem.removeprefix("mnist1k-").replace("test", "t10k")
            path.write_bytes(idx[:4] + struct.pack(">I", 10 * count) + idx[8:start] + 10 * idx[start:])

    def write_data(self):
        rows = "".join(f"{i % 7},{i % 11 + 0.5},{'ab'[i % 2]}\n" for i in range(200))
        self.write("size,price,species\n" + rows, "penguins.csv", "houses.csv", "later.csv")
        self.write("size,price,review\n1,2,a good book\n", "new.csv")
        self.write("id,size,topic\n" + "".join(f"n{i},{i % 5},{'ab'[i % 2]}\n" for i in range(200)), "nodes.csv")
        self.write("source,target\nn0,n2\nn1,n3\n", "edges.csv")
        self.write("review,sentiment\n" + "a good film,yes\na bad book,no\n" * 100, "reviews.csv")
        self.write("".join(f"The sea is {i * i} m deep.\n" for i in range(1000)),
                   "book.txt", "shakespeare.txt", "tinyshakespeare.txt")
        self.write('{"prompt": "The sea", "completion": " is deep."}\n' * 1000, "chats.jsonl")
        self.write('{"prompt": "The sea", "completion": " is wide."}\n', "test.jsonl")
        self.write('{"prompt": "The sea", "chosen": " is deep.", "rejected": " is dry."}\n' * 100, "pairs.jsonl")
        self.link(IMAGES, "photos")
        self.link(IMAGES / "across/0.png", "holiday/1.jpg")
        self.link(TESTS.parent / "docs", "docs")
        subprocess.run([TESTS / "data/graph/cora-or-alike", self.root / "graph"], check=True)
        for name in "cora.npz", "cora_split.npz":
            self.link(self.root / "graph" / name, name)

    def write_models(self):
        model = self.inputs / LANGUAGE_MODEL
        run = self.trained(["--data", "text:train=book.txt,tokens=bpe,vocabulary=300", "--batch-size", "1", "--model",
                            "transformer:width=32,hidden=32,heads=2,block=256,norm=rms,ffn=swiglu,positions=rotary,bias=false"])
        self.tally("export", run, "--format", "hf", "-o", model)
        template = "{% for m in messages %}{{ m.role }}:{{ m.content }}~{% endfor %}" \
                   "{% if add_generation_prompt %}assistant:{% endif %}"
        self.write(json.dumps({"eos_token": "~", "chat_template": template}), model / "tokenizer_config.json")
        self.link(model, "SmolLM2-360M")
        self.publish(model, f"HuggingFaceTB/{LANGUAGE_MODEL}")
        self.publish(TESTS / "golden/classifiers/bert", "distilbert/distilbert-base-uncased")
        run = self.trained(["--model", TESTS / "golden/classifiers/vit", "--data", "photos"])
        self.tally("export", run, "--format", "hf", "-o", self.root / "vit")
        self.publish(self.root / "vit", "microsoft/resnet-50")

    def folder_for(self, words, page_runs):
        """A new folder with what this command reads.  page_runs: the options of the runs that its page has trained."""
        folder, command = self.root / "command", " ".join(words)
        shutil.rmtree(folder, ignore_errors=True)
        (folder / "runs").mkdir(parents=True)
        outputs = [word for flag, word in zip(words, words[1:]) if flag in ("-o", "--output", "--trainer.record")]
        for path in self.inputs.iterdir():
            if path.name not in outputs:
                (folder / path.name).symlink_to(path)
        for word in words:
            path = folder / word.replace("*", "a")
            if run := re.fullmatch(r"(runs/\w+)/checkpoints/step-\d+", word):
                shutil.copytree(self.run_named(run[1], command, page_runs), folder / run[1])
                next(path.parent.iterdir()).rename(path)
            if word in outputs or not re.fullmatch(r"runs/[\w*-]+|[\w-]+\.safetensors", word) or path.exists():
                continue
            if word.startswith("runs/"):
                shutil.copytree(self.run_named(word, command, page_runs), path)
            else:
                self.tally("export", self.trained(first_match(WEIGHTS, command)), "-o", path)
        return folder

    def run_named(self, name, command, page_runs):
        if name not in page_runs:
            return self.trained(first_match(RUNS, command))
        return self.trained([self.run_named(word, word, page_runs) if word.startswith("runs/") else SMALLER.get(word, word)
                             for word in page_runs[name]])
