"""image_shards.py TALLY [CHECK...]: images in WebDataset, Parquet and Arrow shards, and their cache."""

import io
import json
import os
import random
import shutil
import subprocess
import sys
import tarfile
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from PIL import Image

PROGRAM = sys.argv[1]
MPIEXEC = os.environ.get("MPIEXEC", "").split()
CLASSES = ["blue", "green", "red"]
TRAIN = "train --model softmax --data.size 4 --steps 20 --threads 2 --json".split()
rng = np.random.default_rng(0)
os.environ["TALLY_CACHE"] = os.path.abspath("cache")


def encode(label):
    pixels, out = rng.integers(0, 100, (6, 6, 3), dtype=np.uint8), io.BytesIO()
    pixels[..., 2 - label] += 150
    Image.fromarray(pixels).save(out, "JPEG" if label else "PNG")
    return out.getvalue()


SAMPLES = [(f"{i:04}", encode(i // 40), i // 40) for i in range(120)]


def run(*words, codes=(0,)):
    done = subprocess.run(words, capture_output=True, text=True, errors="replace", timeout=300)
    assert done.returncode in codes, (words, done.returncode, done.stderr)
    return done


def train(data, *words, code=0):
    return run(PROGRAM, *TRAIN, "--data", data, *words, codes=[code])


def weights(done):
    return json.loads(done.stdout)["final_weights_xxh3"]


def new(path):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    return Path(path)


def write_folder(root, samples):
    for key, image, label in samples:
        new(f"{root}/{CLASSES[label]}/{key}.jpg").write_bytes(image)


def write_tar(path, samples, extension="cls"):
    with tarfile.open(new(path), "w:gz" if path.endswith("gz") else "w") as tar:
        for key, image, label in samples:
            text = f"{label}\n" if extension == "cls" else json.dumps({"color": CLASSES[label], "hue": label / 2})
            for name, content in (extension, text.encode()), ("a.png", SAMPLES[0][1]), ("jpg", image):
                member = tarfile.TarInfo(f"./v1.0/{key}.{name}")
                member.size = len(content)
                tar.addfile(member, io.BytesIO(content))


def hub_table(samples):
    features = {"image": {"_type": "Image"}, "label": {"_type": "ClassLabel", "names": CLASSES}}
    table = pa.table({"image": [{"bytes": s[1], "path": None} for s in samples], "label": [s[2] for s in samples]})
    return table.replace_schema_metadata({"huggingface": json.dumps({"info": {"features": features}})})


def check_tar():
    for i in range(4):
        write_tar(f"tar/shard-{i}.tar" + i % 2 * ".gz", SAMPLES[30 * i:30 * i + 30])
    assert weights(train("tar", "--output", "tar-run")) == EXPECTED
    assert "on 30 samples" in run(PROGRAM, "eval", "tar-run", "--test-data", "tar/shard-0.tar").stdout
    write_tar("one.tar", SAMPLES, "json")
    assert "a JSON key with --label" in train("one.tar", code=4).stderr
    assert weights(train("one.tar", "--label", "color")) == EXPECTED
    assert "120 images:" in train("one.tar", "--target", "hue").stderr
    assert "expected a number" in train("one.tar", "--target", "color", code=4).stderr


def check_damaged_tar():
    write_tar("bad.tar", SAMPLES[::10] + [("cut", SAMPLES[0][1][:60], 0)])
    assert "1 unreadable image skipped: bad.tar (./v1.0/cut: " in train("bad.tar").stderr
    whole, draw = Path("bad.tar").read_bytes(), random.Random(0)
    Path("bad.tar").write_bytes(whole[:9 * 512 + 100])
    assert "bad.tar is damaged" in train("bad.tar", code=4).stderr
    for _ in range(20):
        changed = bytearray(whole)
        for _ in range(3):
            changed[draw.randrange(len(whole))] = draw.randrange(256)
        Path("bad.tar").write_bytes(changed)
        run(PROGRAM, *TRAIN, "--data", "images:dir=bad.tar", codes=(0, 3, 4))


def check_many_shards():
    def cached():
        return len(list(Path("cache").iterdir()))

    samples = [(f"{i:04}", *SAMPLES[i % 120][1:]) for i in range(1030)]
    samples[701] = "cut", SAMPLES[0][1][:60], 0
    write_tar("whole.tar", samples)
    for i, sample in enumerate(samples):
        write_tar(f"many/{i:04}.tar", [sample])
    before, done = cached(), train("many")
    assert cached() - before < 100 and "1 unreadable image skipped: 0701.tar (./v1.0/cut: " in done.stderr
    assert weights(done) == weights(train("whole.tar"))
    blocks = "--shards", "blocks", "--recipe", "manual", "--precision", "float", "--schedule", "constant", "--validate", "0.2"
    train("many", *blocks, "--steps", "9", "--output", "grouped")
    resumed = run(PROGRAM, "train", "--resume", "grouped", "--steps", "20", "--json")
    assert weights(resumed) == weights(train("many", *blocks))


def check_tables():
    for i in range(2):
        pq.write_table(hub_table(SAMPLES[60 * i:60 * i + 60]), new(f"hub/data/train-0000{i}-of-00002.parquet"), 25)
    pq.write_table(hub_table([(0, SAMPLES[0][1], -1)]), "hub/data/test-00000-of-00001.parquet")
    done = train("hub")
    assert weights(done) == EXPECTED and "blue green red" in done.stderr and "1 unlabeled image" in done.stderr
    assert "name one of image" in train("hub", "--label", "kind", code=2).stderr
    table = hub_table(SAMPLES)
    with pa.ipc.new_stream(str(new("saved/data-00000-of-00001.arrow")), table.schema) as stream:
        stream.write_table(table, 50)
    assert weights(train("saved")) == EXPECTED
    for label, name in enumerate(CLASSES):
        pq.write_table(pa.table({"content": [s[1] for s in SAMPLES if s[2] == label]}),
                       new(f"spark/kind={name}/part-0.parquet"))
    assert weights(train("spark", "--label", "kind")) == EXPECTED


def check_probe():
    """Every name of an image column is recognized."""
    for name in "IMAGE", "Img", "jpg", "jpeg", "png":
        pq.write_table(pa.table({name: [s[1] for s in SAMPLES], "label": [s[2] for s in SAMPLES]}), f"{name}.parquet")
        assert weights(train(f"{name}.parquet")) == EXPECTED, name


def check_one_start():
    """One Python process, without pandas, probes a table and reads all its splits."""
    about = json.dumps({"info": {"features": {"label": {"_type": "ClassLabel", "names": ["no", "yes"]}}}})
    table = pa.table({"x": np.arange(120.0), "label": np.arange(120) % 2}, metadata={"huggingface": about})
    for folder in "fit/site=a", "fit/site=b", "held/site=a":
        Path(folder).mkdir(parents=True)
        pq.write_table(table, f"{folder}/part.parquet")
    python = Path("logging-python").absolute()
    python.write_text(f'#!/bin/sh\nexec "{sys.executable}" -X importtime "$@" 2>>imports\n')
    python.chmod(0o755)
    run("env", f"TALLY_PYTHON={python}", PROGRAM, *"train --data fit --test-data held --label label --steps 1".split())
    modules = Path("imports").read_text().split()
    assert (modules.count("pyarrow.parquet.core"), modules.count("pandas")) == (1, 0)


def check_predictions():
    def predict(path, *launcher):
        lines = run(*launcher, PROGRAM, "predict", "colors", path).stdout.splitlines()[1:]
        return tuple(zip(*(line.split(",") for line in lines)))[:2]

    train("folder", "--output", "colors")
    for i in range(3):
        write_tar(f"new/{i}.tar", SAMPLES[40 * i:40 * i + 40] + [("cut", SAMPLES[0][1][:60], 0)])
    pq.write_table(hub_table(SAMPLES).drop_columns("label"), "new.parquet", 25)
    wanted = tuple(CLASSES[s[2]] for s in SAMPLES)
    for path, name in ("folder", "folder/red/0119.jpg"), ("new", "new/2.tar:./v1.0/0119"), ("new.parquet", "row 120"):
        names, classes = predict(path, *(MPIEXEC and MPIEXEC + ["-n", "2"]))
        assert classes == wanted and names[-1].endswith(name), (names, classes)


def on_ranks(hosts, *words, code=0):
    """Each rank has its own working folder, with its images and its cache."""
    command = []
    for host in hosts:
        Path(host).mkdir(exist_ok=True)
        command += [":", "-n", "1", "-wdir", os.path.abspath(host), "env", "TALLY_CACHE=cache", PROGRAM, *TRAIN,
                    "--threads", "1", "--data", "images:dir=photos", *words]
    return run(*MPIEXEC, *command[1:], codes=[code])


def check_ranks():
    if not MPIEXEC:
        return
    for host in "ab":
        write_folder(f"{host}/photos", SAMPLES)
    same = "--reproducible", "--global-batch-size", "32"
    assert weights(on_ranks("ab", *same)) == weights(train("folder", *same, "--comm", "sim:ranks=2"))
    shutil.copy("b/photos/red/0100.jpg", "b/photos/red/0101.jpg")
    assert "different data" in on_ranks("ab", code=8).stderr
    assert "rank 1: data images: cannot read" in on_ranks(["a", "empty"], code=3).stderr


def check_local():
    """One host has a single class, which the other lacks."""
    if not MPIEXEC:
        return
    write_folder("c/photos", SAMPLES[:40])
    write_folder("d/photos", SAMPLES[40:])
    done = on_ranks("cd", "--shards", "local", "--lr", "0.1", "--output", os.path.abspath("local"))
    assert json.loads(done.stdout)["test_accuracy"] == 1
    train("folder", "--output", "pooled")
    local, pooled = (json.loads(Path(name, "manifest.json").read_text())["schema"] for name in ("local", "pooled"))
    assert local == pooled
    assert "rank 1: cannot read the data of its host" in on_ranks(["c", "empty"], "--shards", "local", code=3).stderr


write_folder("folder", SAMPLES)
EXPECTED = weights(train("folder"))
for check in sys.argv[2:] or [name[6:] for name in dir() if name.startswith("check_")]:
    globals()["check_" + check]()
