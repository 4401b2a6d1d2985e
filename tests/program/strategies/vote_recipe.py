"""The default vote through the program; see vote-recipe.sh."""

import json
import os
import random
import re
import shutil
import struct
import subprocess
import unittest
from array import array
from pathlib import Path

BERT = Path(__file__).resolve().parents[2] / "golden/classifiers/bert"
MPIEXEC = os.environ["MPIEXEC"].split()
TABLE, TOKENS, WIDTH, RARE = "embeddings.word_embeddings.weight", 20000, 8, 1000
TEXTS = "--model bert --data texts.csv --label label --data.length 8 --validate 0 --batch-size 2"
VOTE = f"{TEXTS} --strategy vote"


def run(flags, launcher=()):
    """The results of a run, with its line `method`."""
    done = subprocess.run([*launcher, os.environ["TALLY"], "train", "--threads", "1", "--json", *flags.split()],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return {**json.loads(done.stdout), "said": re.search("^method: .*", done.stderr, re.M)[0]}


def weights(flags, launcher=()):
    return run(flags, launcher)["final_weights_xxh3"]


def read_tensors(path):
    data = Path(path).read_bytes()
    end = 8 + struct.unpack_from("<Q", data)[0]
    return {name: (t["shape"], data[end + t["data_offsets"][0]:end + t["data_offsets"][1]])
            for name, t in json.loads(data[8:end]).items() if name != "__metadata__"}


def write_classifier():
    """The tiny BERT with a large vocabulary, in which `rare` has a row far from the other words."""
    shutil.copytree(BERT, "bert", copy_function=shutil.copyfile)
    tensors, header, data = read_tensors("bert/model.safetensors"), {}, b""
    tensors[TABLE] = [TOKENS, WIDTH], array("f", [random.gauss(0, 0.3) for _ in range(TOKENS * WIDTH)]).tobytes()
    for name, (shape, values) in tensors.items():
        header[name] = {"dtype": "F32", "shape": shape, "data_offsets": [len(data), len(data) + len(values)]}
        data += values
    text = json.dumps(header).encode()
    Path("bert/model.safetensors").write_bytes(struct.pack("<Q", len(text)) + text + data)
    config, tokenizer = (json.loads(Path(f"bert/{name}.json").read_text()) for name in ("config", "tokenizer"))
    vocabulary = tokenizer["model"]["vocab"]
    vocabulary.update({"rare" if i == RARE else f"w{i}": i for i in range(len(vocabulary), TOKENS)})
    Path("bert/config.json").write_text(json.dumps({**config, "vocab_size": TOKENS}))
    Path("bert/tokenizer.json").write_text(json.dumps(tokenizer))


def setUpModule():
    random.seed(1)
    write_classifier()
    rows = [f"a {word} {thing},{word}" for word in ("good", "bad") for thing in ("film", "book")] * 60
    Path("texts.csv").write_text("\n".join(["text,label", "a rare film,good", *rows[1:], ""]))
    # Each of 40 classes has 50 words, and half of a sample's words are those of any class.
    for name, count in ("train", 4000), ("test", 1000):
        with open(f"{name}.svm", "w") as file:
            for label in random.choices(range(40), k=count):
                words = {50 * c + int(50 * random.random() ** 2) + 1 for c in [label] * 4 + random.sample(range(40), 4)}
                print(label, *(f"{word}:1" for word in sorted(words)), file=file)


class Vote(unittest.TestCase):
    def assert_says_its_bits(self, job, vote="", tolerance=0.3):
        plain, votes = run(job), run(f"{job} --strategy vote {vote}")
        sent = 32 * votes["bytes_sent_per_rank_per_step"] / plain["bytes_sent_per_rank_per_step"]
        said = float(re.search(r"(\S+) bits? per", votes["said"])[1].replace("one", "1"))
        self.assertAlmostEqual(said / sent, 1, delta=tolerance, msg=f"{sent}: {votes['said']}")
        return said

    def test_every_form_gives_the_same_weights(self):
        for ranks in "ranks=8", "ranks=12,node=4":
            job = f"--data digits --model mlp:hidden=16 --strategy vote --steps 6 --comm sim:{ranks}"
            default = weights(job)
            for form in "server", "sharded", "hier", "all":
                self.assertEqual(weights(f"{job} --exchange.form {form}"), default, (ranks, form))

    def test_an_adapter_gets_one_bit(self):
        job = f"{TEXTS} --adapter lora:rank=256 --steps 4 --comm sim:ranks=4"
        for flags, bits in ("", 1), ("--exchange.tie zero", 1.5), ("--optimizer signum", 2), ("--recipe fixed", 2):
            self.assertEqual(self.assert_says_its_bits(job, flags, 0.05), bits)

    def test_the_line_counts_a_whole_table(self):
        job = f"{TEXTS} --steps 4 --comm sim:ranks=4"
        whole, rows = run(f"{job} --strategy vote --exchange.table whole"), run(f"{job} --strategy vote")
        self.assertGreater(float(re.search(r"about (\S+) bits per weight", whole["said"])[1]), 32)
        self.assertLess(rows["bytes_sent_per_rank_per_step"], whole["bytes_sent_per_rank_per_step"] / 20)

    def test_a_row_moves_only_when_it_is_used(self):
        run(f"{VOTE} --epochs 1 --lr 0.001 --optimizer.decay 0 --optimizer.step 1 --schedule constant --warmup 0 --comm sim:ranks=4 --output moved")
        saved = read_tensors(max(Path("moved/checkpoints").glob("step-*")) / "weights.safetensors")
        before = array("f", read_tensors("bert/model.safetensors")[TABLE][1])
        after = next(array("f", values) for shape, values in saved.values() if shape == [TOKENS, WIDTH])
        moves = {i: abs(a - b) for i, (a, b) in enumerate(zip(before, after)) if a != b}
        self.assertEqual({i // WIDTH for i in moves} - set(range(10)), {RARE})
        for i in range(RARE * WIDTH, (RARE + 1) * WIDTH):
            self.assertAlmostEqual(moves[i], 0.001, delta=1e-6)

    def test_rows_depend_neither_on_buckets_nor_on_a_resume(self):
        for i, ranks in enumerate(("ranks=1", "ranks=3", "ranks=5,node=2", "ranks=5,node=2 --exchange.levels 1")):
            job = f"{VOTE} --steps 8 --comm sim:{ranks}"
            default = weights(f"{job} --checkpoint-every 4 --output run{i}")
            self.assertEqual(weights(f"{job} --bucket 100 --exchange.form server"), default)
            shutil.rmtree(f"run{i}/checkpoints/step-{8:012}")
            os.remove(f"run{i}/metrics.jsonl")
            self.assertEqual(weights(f"--resume run{i} --comm sim:{ranks}"), default)
        self.assertEqual(run("--resume run1 --steps 10 --comm sim:ranks=4,node=2")["steps"], 10)

    @unittest.skipUnless(MPIEXEC, "needs MPI")
    def test_processes(self):
        self.assertEqual(weights(f"{VOTE} --steps 8 --exchange.form server", [*MPIEXEC, "-n", "3"]),
                         weights(f"{VOTE} --steps 8 --comm sim:ranks=3,node=0"))

    def test_a_noisy_table_is_not_overfitted(self):
        generator = random.Random(2)
        for name, count in ("noisy", 2000), ("noisy-test", 4000):
            rows = [[generator.gauss(0, 1) for _ in range(7)] for _ in range(count)]
            lines = [",".join(f"{x:.3f}" for x in row) + f",{'yes' if row[0] - row[1] > generator.gauss(0, 1.5) else 'no'}" for row in rows]
            Path(f"{name}.csv").write_text("\n".join(["a,b,c,d,e,f,g,left", *lines, ""]))
        job = "--data noisy.csv --test-data noisy-test.csv --label left --hosts 4"
        self.assertLess(run(f"{job} --strategy vote")["test_loss"], 1.15 * run(job)["test_loss"])

    def test_three_of_seven_voters_may_flip_their_signs(self):
        job = "--data digits --model mlp:hidden=32 --strategy vote --epochs 30 --hosts 7"
        self.assertGreater(run(f"{job} --attack sign_flip:ranks=4-6")["test_accuracy"], 0.8)

    def test_sparse_rows_learn(self):
        job = "--data train.svm --data.test test.svm --epochs 3 --comm sim:ranks=4"
        self.assertLess(run(f"{job} --strategy vote")["test_loss"], 1.1 * run(job)["test_loss"])
        self.assertGreater(self.assert_says_its_bits(job), 1.5)


if __name__ == "__main__":
    unittest.main()
