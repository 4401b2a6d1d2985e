"""objective.py TALLY — problems whose solution is known, under each kind of trainer."""
import json
import math
import random
import shutil
import struct
import subprocess
import sys
from pathlib import Path

rng = random.Random(1)
SERVER = "--strategy async --trainer.nap 0.01"
SGD = "--optimizer sgd --lr 0.1 --schedule cosine --clip none --precision float"


def run(flags, ranks):
    done = subprocess.run([sys.argv[1], "train", "--comm", f"sim:ranks={ranks}", "--threads", "1", "--quiet", "--json", *flags.split()],
                          capture_output=True, text=True)
    assert done.returncode == 0, (flags, done.stderr)
    return done


def train(flags, ranks=4):
    return json.loads(run(flags, ranks).stdout)


def saved(flags, ranks=4):
    shutil.rmtree("run", ignore_errors=True)
    train(flags + " --output run", ranks)
    tensors = {}
    for file in max(Path("run/checkpoints").glob("step-*")).glob("weights*.safetensors"):
        raw = file.read_bytes()
        end = 8 + int.from_bytes(raw[:8], "little")
        tensors |= {name: struct.unpack_from(f"{math.prod(t['shape'])}f", raw, end + t["data_offsets"][0])
                    for name, t in json.loads(raw[8:end]).items() if "shape" in t}
    return tensors


def table(name, rows):
    Path(name).write_text("".join(",".join(map(str, row)) + "\n" for row in rows))
    return f"--data csv:train={name},label={len(rows[0])},scale=none,header=false --validate 0"


def expect_prior(expected, flags, ranks):
    """The feature says nothing, so the best model predicts the weighted share of the rare class."""
    data = table("prior.csv", [(0.001 * (i % 2), int(i < 20)) for i in range(200)])
    common, rare = saved(f"{data} --model softmax {SGD} --epochs 10 {flags}", ranks)["dense1.bias"]
    share = 1 / (1 + math.exp(common - rare))
    assert abs(share - expected) < 0.04, (flags, share)


def class_weights():
    for method in "", SERVER, f"{SERVER} --consistency bsp", "--mix outer:every=2", "--mix outer:every=2 --batch-shares 1x3":
        expect_prior(0.5, f"--class-weights balanced --batch-size 2 {method}", 2)
    expect_prior(0.5, "--class-weights balanced --batch-size 1", 1)
    expect_prior(0.5, "--class-weights balanced --batch-size 1 --recipe fixed", 1)


def unequal_shards():
    for method in "", "--mix outer:every=1", "--mix gossip", "--mix gossip --groups 1", "--mix federated:every=1", SERVER, \
            f"{SERVER} --consistency bsp", f"{SERVER} --consistency local_sgd:every=1":
        flags, ranks = f"--shards labels:k=1 --batch-size 2 {method}", 2 + (SERVER in method)
        expect_prior(0.1, flags, ranks)
        expect_prior(0.5, flags + " --class-weights balanced", ranks)


def unequal_shards_with_adam():
    """Adam cancels a worker's weight on its gradients.  Equal weights of these shards give 0.04 for the rare class."""
    data = table("prior.csv", [(0.001 * (i % 2), int(i < 20)) for i in range(200)])
    for method in f"{SERVER} --consistency local_sgd", f"{SERVER} --consistency local_sgd:form=predicted", f"{SERVER} --consistency easgd", \
            "--mix gossip", "--mix gossip:method=combine", "--mix gossip:method=tracking":
        common, rare = saved(f"{data} --model softmax --optimizer adam --lr 0.02 --schedule cosine --epochs 10 --batch-size 2 "
                             f"--shards dirichlet:alpha=0.01 --seed 1 {method}", 2 + (SERVER in method))["dense1.bias"]
        assert abs(1 / (1 + math.exp(common - rare)) - 0.1) < 0.02, (method, common, rare)


def constraints_on_unequal_shards():
    job = "--data digits --model softmax --steps 60 --shards sizes:alpha=0.1 --prox box:least=-0.05,most=0.05"
    for method in "--mix gossip", "--mix gossip:method=combine", f"{SERVER} --consistency easgd":
        assert max(map(abs, saved(f"{job} {method}", 8)["dense1.weight"])) < 0.0501, method


def signs_of_rounds():
    for method in "--mix outer --exchange vote", "--strategy diloco --exchange vote", "--mix outer --aggregate majority":
        assert train(f"--data digits {method}")["test_accuracy"] > 0.8, method
    assert train("--data digits --strategy vote --mix outer")["test_accuracy"] > 0.9


def resumed_rounds():
    """The outer learning rate and momentum for signs do not suit a mean, nor the reverse."""
    for before, after in [("--mix outer --aggregate majority", "--aggregate mean"),
                          ("--strategy diloco --exchange vote", "--exchange allreduce"),
                          ("--strategy diloco", "--exchange vote")]:
        shutil.rmtree("rounds", ignore_errors=True)
        train(f"--data digits {before} --steps 16 --output rounds")
        assert train(f"--resume rounds {after} --steps 200")["test_loss"] < 0.8, (before, after)


def tokens():
    Path("texts.jsonl").write_text("".join(json.dumps({"prompt": "q", "completion": "ab" * 12 if i % 4 == 0 else "ac"}) + "\n" for i in range(32)))
    flags = f"--data texts.jsonl --data.vocabulary 259 --test-data texts.jsonl --model transformer:layers=1,heads=1,width=8,block=32 {SGD} --steps 8 --warmup 0"
    expected = train(flags + " --batch-size 8", 1)["test_loss"]
    for method in "", "--batch-shares 1x1x1x5", "--groups 2":
        assert math.isclose(train(f"{flags} --batch-size 2 --mix outer:every=1 {method}")["test_loss"], expected, rel_tol=1e-4), method
    assert "favors the short" in run(flags + " --batch-size 1 --dry-run", 1).stderr


def batch_statistics():
    x = [round(rng.gauss(3 * (i % 4), 1), 3) for i in range(256)]
    data = table("norm.csv", [(value, i % 4) for i, value in enumerate(x)])
    mean = sum(x) / len(x)
    variance = sum((value - mean) ** 2 for value in x) / len(x)
    Path("norm.txt").write_text("dense out=3\nbatch_norm momentum=0.02\nrelu\ndense\n")
    for method in (SERVER, f"{SERVER} --consistency local_sgd", f"{SERVER} --trainer.servers 2", "--strategy diloco", "--mix gossip",
                   "--shards labels:k=1 --batch-norm local"):
        t = saved(f"{data} --model file:path=norm.txt --batch-size 16 --epochs 3 --precision float {method}")
        for w, b, m, v in zip(t["dense1.weight"], t["dense1.bias"], t["batch_norm1.mean"], t["batch_norm1.variance"]):
            assert abs(m - (w * mean + b)) < 1e-3 and math.isclose(v, w * w * variance, rel_tol=0.1), method


def batch_statistics_of_stages():
    """The last stage has no statistics, and with --freeze the weights of the first never change."""
    Path("stages.txt").write_text("dense out=8\nbatch_norm\nrelu\ndropout\ndense out=8\nbatch_norm\nrelu\ndense out=64\nrelu\ndense\n")
    rows = table("stages.csv", [(round(rng.gauss(i // 300, 1), 3), round(rng.random(), 3), i // 300) for i in range(1200)])
    common = "--model file:path=stages.txt --batch-size 8 --accumulate 1 --steps 7 --validate 20 --validate-every 3"
    for method in ("--mix federated:every=2,clients=5 --shards sizes", "--mix gossip --augment crop", "--shards labels:k=5 --batch-norm local",
                   "--mix outer:every=2 --freeze dense1+batch_norm1", f"--mix outer:every=2 --shards blocks {rows}", "--schedule.restart 2"):
        flags = f"{common} {SGD} {method}"
        whole, split = saved(flags, 2), saved(f"{flags} --pipeline 4", 8)
        for name, values in whole.items():
            assert math.dist(values, split[name]) < 1e-4, (method, name, values, split[name])


def warnings():
    norm = "--model file:lines=dense;batch_norm;dense --shards labels:k=4"
    for words, flags in [("cannot keep up", f"{SERVER} --consistency local_sgd --compression topk"),
                         ("needs more steps", "--compression topk:k=0.001 --epochs 10"),
                         ("needs more steps", "--compression grid:low=-1,high=1"),
                         ("needs more steps", "--compression ternary:clip=2.5"),
                         ("needs more steps", f"{SERVER} --compression two_bit"),
                         ("no learning rate", "--mix outer --prox soft"),
                         ("worker momentum", "--aggregate median --optimizer adamw"),
                         ("worker momentum", "--aggregate krum:f=0 --optimizer momentum --lr 0.1"),
                         ("its own classes", f"{norm} --batch-norm local"),
                         ("majority", "--shards sizes --strategy vote"),
                         ("drift apart", "--shards dirichlet --strategy diloco"),
                         ("most batches lack", "--class-weights 99,1,1,1,1,1,1,1,1,1 --batch-size 1 --clip 1")]:
        assert words in run(f"--data digits --dry-run {flags}", 4).stderr, flags
    for flags in f"{norm} --compression bf16", f"--shards labels:k=4 {SERVER}", f"--shards sizes {SERVER} --consistency local_sgd", \
            "--strategy sparseloco --class-weights balanced":
        assert "worse model" not in run(f"--data digits --dry-run {flags}", 4).stderr, flags
    for flags in "median", "krum:f=0", "centered_clip":
        assert "worse model" not in run(f"--data digits --dry-run --aggregate {flags}", 4).stderr, flags
    Path("letters.txt").write_text("the quick brown fox jumps over the lazy dog\n" * 1000)
    gpt = "--data letters.txt --model transformer:layers=1,heads=2,width=32,block=16 --dry-run"
    for ranks, flags, warns in (16, "diloco", True), (8, "diloco", False), (16, "vote", False), (16, "diloco --steps 2000", False):
        assert ("local steps need a longer run" in run(f"{gpt} --strategy {flags}", ranks).stderr) == warns, (ranks, flags)
    local = "--consistency local_sgd:form=predicted"
    for ranks, flags, cause in [(16, "--steps 450 --optimizer adam", "stale gradients"), (16, "--steps 1000 --optimizer adam", ""),
                                (4, "--steps 450 --optimizer adam", ""), (16, "--steps 450", ""),
                                (16, "--steps 450 --optimizer muon", ""), (16, "--steps 450 --consistency bsp", ""),
                                (6, f"--steps 450 {local}", "local steps"), (6, f"--steps 1000 {local}", "")]:
        said = run(f"{gpt} --trainer server {flags}", ranks).stderr
        assert (f"{cause} slow a new language model" in said) == bool(cause), (ranks, flags)
    noise = table("noise.csv", [(*(round(rng.gauss(0, 1), 2) for _ in range(20)), int(i % 4 == 0)) for i in range(300)])
    assert "overfitted, so try --early-stop" in run(f"{noise} --validate 0.5 --strategy layerwise --model.hidden 64 --epochs 100", 1).stderr


def resuming():
    flags = "--data digits --model softmax --class-weights balanced --schedule constant --lr 0.001 --warmup 0 --global-batch-size 48"
    expected = train(flags + " --steps 12")["test_loss"]
    train(flags + " --steps 4 --output global")
    train("--resume global --steps 8", 2)
    assert math.isclose(train("--resume global --steps 12", 3)["test_loss"], expected, rel_tol=1e-5)

    train(flags + " --steps 6 --batch-shares 1x1x2x4 --output source")
    expected = train("--resume source --steps 12 --batch-shares 4x2x1x1")["final_model_xxh3"]
    train(flags + " --steps 4 --batch-shares source --output copy")
    shutil.rmtree("source")
    train("--resume copy --steps 5")
    assert train("--resume copy --steps 12")["final_model_xxh3"] == expected


for check in (class_weights, unequal_shards, unequal_shards_with_adam, constraints_on_unequal_shards, signs_of_rounds,
              resumed_rounds, tokens, batch_statistics, batch_statistics_of_stages, warnings, resuming):
    check()
