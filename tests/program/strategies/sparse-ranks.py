"""Ranks send only the touched rows of a table, and compute what one rank does."""
import array
import glob
import json
import os
import random
import shlex
import shutil
import struct
import subprocess
import tempfile
import unittest

TALLY = os.path.abspath(os.environ["TALLY"])
MPIEXEC = shlex.split(os.environ.get("MPIEXEC", ""))
TRAIN = [TALLY, "train", "--threads", "1", "--quiet", "--json"]
ROWS, FEATURES, ENTRIES = 640, 6400, 10
DATA = "--data libsvm:train=rows.svm,test=rows.svm --validate 0 --precision float"
MODEL = "--model mlp:sparse=true,hidden=16x4"
FIXED = f"{DATA} {MODEL} --optimizer adam:epsilon=1e-4 --lr 0.01 --global-batch-size 60 --epochs 2"
WHOLE_TABLE = "--penalty l2:strength=0"  # a penalty needs the gradient of every row
# SGD changes no row without a gradient, so its steps on rows equal those on the whole table.
SGD = f"{DATA} {MODEL} --optimizer sgd --lr 0.5 --global-batch-size 60 --epochs 2"
# Each feature is in one row, so a batch touches a known number of them.
DISJOINT = DATA.replace("rows.svm", "disjoint.svm")
COMPRESSED_ASYNC = f"{DATA} --strategy async --compression topk:k=0.1 --clip 0.1 --epochs 3"
TABLE = "embedding_bag1.table"


def attempt(flags, launcher=()):
    return subprocess.run([*launcher, *TRAIN, *flags.split()], text=True, capture_output=True)


def run(flags, launcher=()):
    done = attempt(flags, launcher)
    assert done.returncode == 0, (flags, done.stderr)
    return json.loads(done.stdout)


def checkpoints():
    return sorted(glob.glob("run/checkpoints/step-" + "?" * 12))


def saved():
    """The weights and the optimizer's state in the last checkpoint."""
    arrays = {}
    for stem in "weights", "state":
        with open(f"{checkpoints()[-1]}/{stem}.safetensors", "rb") as file:
            head = json.loads(file.read(struct.unpack("<Q", file.read(8))[0]))
            data = file.read()
        for name, t in head.items():
            if "dtype" in t and (stem == "weights" or name.startswith("rule.")):
                arrays[name] = array.array("f" if t["dtype"] == "F32" else "d", data[slice(*t["data_offsets"])])
    return arrays


def train(flags, launcher=()):
    shutil.rmtree("run", ignore_errors=True)
    return run(f"{flags} --output run", launcher)


def trainer():
    with open("run/manifest.json") as file:
        return json.load(file)["options"]["trainer"].split(":")[0]


def rewind():
    for later in checkpoints()[1:]:
        shutil.rmtree(later)
    for record in "run/metrics.jsonl", *glob.glob("run/verdict.json"):
        os.remove(record)


class Rows(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        os.chdir(folder.name)
        draw = random.Random(1)
        with open("rows.svm", "w") as rows, open("disjoint.svm", "w") as disjoint:
            for i in range(ROWS):
                indices = {1 + i % 2, FEATURES, *(3 + int(draw.random() ** 4 * 6000) for _ in range(ENTRIES))}
                print(i % 2, *(f"{k}:1" for k in sorted(indices)), file=rows)
                print(i % 2, *(f"{1 + ENTRIES * i + k}:1" for k in range(ENTRIES)), file=disjoint)
        cls.alone = train(FIXED), saved()

    def assert_as_alone(self, result, alone=None, tolerance=1e-4):
        expected, arrays = alone or self.alone
        found = saved()
        self.assertAlmostEqual(result["test_loss"], expected["test_loss"], delta=tolerance / 2)
        self.assertEqual({k: len(v) for k, v in found.items()}, {k: len(v) for k, v in arrays.items()})
        for name, values in arrays.items():
            self.assertLess(max(abs(a - b) for a, b in zip(values, found[name])), tolerance, name)

    def test_all_reduce_equals_one_rank(self):
        for flags in "--comm sim:ranks=2", "--comm sim:ranks=5", "--ranks 3", "--comm sim:ranks=10,node=4":
            self.assert_as_alone(train(f"{FIXED} {flags}"))
        clipped = train(f"{FIXED} --clip 0.01"), saved()
        self.assert_as_alone(train(f"{FIXED} --clip 0.01 --comm sim:ranks=3"), clipped)

    def test_a_round_of_one_step_equals_one_rank(self):
        for flags in "", "--comm sim:ranks=3,rendezvous=true", "--ranks 4":
            self.assert_as_alone(train(f"{FIXED} --trainer row_server:round=1 {flags}"))

    def test_clipping_equals_that_of_the_whole_table(self):
        for clip in "norm:max=0.01", "norm:max=0.01,scope=local", "norm:max=0.001,order=inf", "value:max=0.001,scope=local":
            flags = f"{SGD} --clip {clip} --comm sim:ranks=3,rendezvous=true"
            whole = train(f"{flags} {WHOLE_TABLE}"), saved()
            for method in "", "--trainer row_server:round=1":
                self.assert_as_alone(train(f"{flags} {method}"), whole, 1e-6)

    def test_compressed_rows_equal_the_compressed_table(self):
        for ranks, exchange in (1, "back=full"), (2, "back=full"), (3, "back=coded"), (3, "form=all,warmup=5"):
            flags = f"{SGD} --compression fp16 --comm sim:ranks={ranks} --exchange gather:{exchange}"
            whole = train(f"{flags} {WHOLE_TABLE}"), saved()
            self.assert_as_alone(train(flags), whole, 3e-4)

    def test_the_row_server_has_the_error_feedback_of_all_reduce(self):
        flags = f"{SGD} --model mlp:sparse=true,hidden=none --compression two_bit:threshold=0.01 --comm sim:ranks=3"
        expected = train(flags), saved()
        self.assertGreater(run(f"{flags} --exchange.memory none")["test_loss"], expected[0]["test_loss"] + 0.002)
        self.assertAlmostEqual(run(f"{flags} --trainer row_server:round=1")["test_loss"], expected[0]["test_loss"], delta=3e-4)

    def test_no_compressor_sends_more_than_the_rows(self):
        shares = {"bf16": 0.6, "fp16": 0.6, "grid": 0.8, "qsgd": 0.5, "natural": 0.85, "randk": 0.5, "randblock": 0.5}
        shares |= dict.fromkeys(("sign", "two_mean", "two_bit", "ternary", "topk", "chunk_topk", "threshold"), 0.5)
        for method in "", "--strategy async":
            flags = f"{DISJOINT} {MODEL} --optimizer adamw --batch-size 16 --steps 4 --comm sim:ranks=4 {method}"
            plain = run(flags)["bytes_sent_per_rank_per_step"]
            for codec, share in (*shares.items(), ("topk:k=1", 1.01)):
                self.assertLess(run(f"{flags} --compression {codec}")["bytes_sent_per_rank_per_step"], share * plain, codec)

    def test_the_sums_of_rows_return_compressed(self):
        for codec in "sign", "topk:k=0.05":
            flags = f"{DISJOINT} --model mlp:sparse=true,hidden=64x4 --batch-size 16 --steps 2 --comm sim:ranks=32 --compression {codec}"
            full, default = (run(f"{flags} {back}")["bytes_sent_per_rank_per_step"] for back in ("--exchange.back full", ""))
            self.assertLess(default, 0.4 * full, codec)

    def test_compressed_all_reduce_learns_at_the_defaults(self):
        for codec in "bf16", "qsgd", "topk":
            self.assertGreater(run(f"{DATA} --compression {codec} --epochs 3 --comm sim:ranks=3")["test_accuracy"], 0.95, codec)

    def test_error_feedback_survives_a_resume(self):
        for method in "", "--exchange.back coded", "--trainer row_server:round=1":
            expected = train(f"{FIXED} --compression topk:k=0.1 {method} --comm sim:ranks=3"), saved()
            rewind()
            self.assert_as_alone(run("--resume run --comm sim:ranks=3"), expected, 1e-6)
            for ranks in 2, 4:
                rewind()
                result = run(f"--resume run --comm sim:ranks={ranks} --global-batch-size 60")
                self.assertLess(result["test_loss"], 1.5 * expected[0]["test_loss"])

    def test_checkpoints_suit_any_ranks_and_trainer(self):
        for first, second in ("row_server:round=1",) * 2, ("row_server:round=1", "lockstep"), ("lockstep", "row_server:round=1"):
            train(f"{FIXED} --trainer {first} --comm sim:ranks=3")
            rewind()
            self.assert_as_alone(run(f"--resume run --trainer {second} --comm sim:ranks=4 --global-batch-size 60"))

    def test_initial_weights_reach_the_servers(self):
        train(FIXED)
        result = run(f"{FIXED} --init-from run --lr 1e-7 --trainer row_server --comm sim:ranks=3")
        self.assertAlmostEqual(result["test_loss"], self.alone[0]["test_loss"], 3)

    def test_each_sample_counts_once_and_fast_workers_take_more(self):
        flags = f"{DISJOINT} --model mlp:sparse=true,hidden=none --optimizer sgd --lr 0.01 --global-batch-size 16 --epochs 1"
        train(flags)
        expected = saved()[TABLE]
        slow = "--trainer.nap 0.01 --comm sim:ranks=4,speeds=1x1x1x0.25"
        result = train(f"{flags} --trainer row_server {slow}")
        self.assertLess(max(abs(a - b) for a, b in zip(expected, saved()[TABLE])), 0.1 * 0.01 / 16)
        self.assertLess(result["seconds"], 0.5 * run(f"{flags} {slow}")["seconds"])  # simulated

    def test_bytes_follow_the_touched_rows(self):
        flags = f"{DISJOINT} {MODEL} --batch-size 16 --epochs 1"
        for strategy, rows, share in ("allreduce", 5 * 160, 1), ("async", 2 * 160, 1), ("vote", 5 * 160, 1 / 8):
            result = run(f"{flags} --strategy {strategy} --comm sim:ranks=4")
            values = 16 * rows + 2 * (result["parameters"] - 16 * FEATURES)
            self.assertAlmostEqual(result["bytes_sent_per_rank_per_step"] / (3 / 4 * 4 * values * share), 1.1, delta=0.15)

    def test_a_host_sends_the_rows_of_one_rank(self):
        for method in "", "--compression bf16", "--strategy vote":
            for hosts in 2, 3:
                flags = f"{DATA} {MODEL} --global-batch-size 240 --steps 2 {method}"
                one, many = (run(f"{flags} --comm sim:ranks={hosts * m},node={m}")["bytes_away_per_rank_per_step"]
                             for m in (1, 4))
                self.assertLess(4 * many, 1.15 * one, (method, hosts))

    def test_error_feedback_of_ranks_continues_on_hosts(self):
        flags = f"{FIXED} --compression topk:k=0.1 --comm sim:ranks=10,node=4"
        expected = train(flags), saved()
        rewind()
        self.assert_as_alone(run("--resume run --comm sim:ranks=10,node=4"), expected, 1e-6)
        rewind()
        self.assertLess(run("--resume run --comm sim:ranks=10,node=5")["test_loss"], 1.1 * expected[0]["test_loss"])

    def test_the_cost_model_counts_rows(self):
        flags, net = f"{DISJOINT} --batch-size 16", "alpha=50e-6,beta=8e-8,gap=2e-6,tcp=0"  # no CPU time, as with --bare
        table = subprocess.check_output(
            [TALLY, "bench", "predict", *flags.split(), "--ranks", "4", "--compute", "1e-6", "--net", f"sim:{net}",
             "--bare"], text=True)  # as under the FLOP clock, where so short a run is not compressed
        for strategy in "allreduce", "async":
            predicted = next(float(row[2]) for row in map(str.split, table.splitlines()) if row[:2] == ["4", strategy])
            simulated = run(f"{flags} --strategy {strategy} --steps 10 --comm sim:ranks=4,{net}")["seconds"] / 10
            self.assertAlmostEqual(1e-3 * predicted / simulated, 1, delta=0.25)

    def test_the_cost_model_counts_compressed_rows(self):
        flags, net = f"{DISJOINT} {MODEL} --batch-size 16 --optimizer adamw", "alpha=50e-6,beta=8e-7"
        for name, method in ("gather", "--compression qsgd"), ("gather", "--compression bf16"), ("custom", "--compression qsgd --trainer row_server"):
            table = subprocess.check_output(
                [TALLY, "bench", "predict", *f"{flags} {method} --ranks 4 --compute 1e-6 --bare --net sim:{net}".split()], text=True)
            predicted = next(float(row[2]) for row in map(str.split, table.splitlines()) if row[:2] == ["4", name])
            simulated = run(f"{flags} {method} --steps 10 --comm sim:ranks=4,{net}")["seconds"] / 10
            self.assertAlmostEqual(1e-3 * predicted / simulated, 1, delta=0.25, msg=method)

    def test_the_cost_model_counts_the_rows_of_hosts(self):
        flags, net = f"{DISJOINT} {MODEL} --batch-size 8 --optimizer adamw", "node=4,alpha=50e-6,beta=8e-7"
        for name, ranks, method in ("allreduce", 8, ""), ("gather", 12, "--compression bf16"):
            options = f"{flags} {method} --ranks {ranks} --compute 1e-6 --bare --net sim:{net} --json"
            table = json.loads(subprocess.check_output([TALLY, "bench", "predict", *options.split()]))
            predicted = next(row for row in table["rows"] if row["exchange"] == name)
            result = run(f"{flags} {method} --steps 4 --comm sim:ranks={ranks},{net}")
            sent = result["bytes_sent_per_rank_per_step"]
            self.assertAlmostEqual(predicted["bytes_per_step"] / sent, 1, delta=0.1, msg=name)
            self.assertAlmostEqual(1e-3 * predicted["step_ms"] / (result["seconds"] / 4), 1, delta=0.25, msg=name)

    def test_the_vote_leaves_untouched_rows(self):
        tables = []
        for rate in 0.01, 0.02:
            train(f"{DISJOINT} {MODEL} --strategy vote --lr {rate} --batch-size 2 --steps 3 --comm sim:ranks=4")
            tables.append(saved()[TABLE])
        moved = {i // 16 for i, (a, b) in enumerate(zip(*tables)) if a != b}
        self.assertTrue(120 < len(moved) <= 3 * 8 * ENTRIES, len(moved))

    def test_async_shards_the_table_unless_an_option_prevents_it(self):
        flags = f"{DATA} --strategy async --epochs 3 --comm sim:ranks=3"
        for more in "--consistency ssp", "--consistency async", "--trainer.servers 1":
            train(f"{flags} {more}")
            self.assertEqual(trainer(), "server")
        for more in "--clip 1", "--compression qsgd", "--compression sign", "--trainer.round 5", "":
            self.assertGreater(train(f"{flags} {more}")["test_accuracy"], 0.95, more)
            self.assertEqual(trainer(), "row_server")
        run("--resume run --strategy async --epochs 4 --comm sim:ranks=3")
        self.assertEqual(trainer(), "row_server")

    def test_failures_name_their_cause(self):
        for flags, words in (("--data digits --optimizer adam --trainer row_server", "embedding bag"),
                             (f"{FIXED} --optimizer lion --trainer row_server", "single rows"),
                             (f"{FIXED} --optimizer sgd --lr 1e30 --trainer row_server", "not finite"),
                             (f"{FIXED} --optimizer sgd --lr 1e30 --trainer row_server --compression sign --clip 1e30", "not finite"),
                             (f"{FIXED} --optimizer sgd --lr 1e30 --compression qsgd", "finite"),
                             (f"{FIXED} --compression bf16 --exchange.table whole", "remove it"),
                             (f"{FIXED} --optimizer sgd --lr 1e30", "not finite")):
            done = attempt(f"{flags} --comm sim:ranks=3")
            self.assertGreater(done.returncode, 0)
            self.assertIn(words, done.stderr)

    def test_token_embeddings_send_used_rows_with_the_same_result(self):
        with open("text.txt", "w") as file:
            file.write("the quick brown fox jumps over the lazy dog. " * 100)
        with open("model.txt", "w") as file:
            file.write("embedding tokens=20001 width=10\nlinear out=256\n")
        flags = "--data text:file=text.txt,tokens=bytes,length=8 --model file:path=model.txt --batch-size 2 --steps 4 --optimizer adamw --lr 0.01"
        for comm in "ranks=2", "ranks=6,node=3 --bucket 64":
            rows, dense = (run(f"{flags} --comm sim:{comm} --exchange.algorithm {a}") for a in ("auto", "butterfly"))
            self.assertEqual(rows["final_weights_xxh3"], dense["final_weights_xxh3"])
            self.assertLess(rows["bytes_sent_per_rank_per_step"], dense["bytes_sent_per_rank_per_step"] / 10)

    @unittest.skipUnless(MPIEXEC, "needs MPI")
    def test_processes(self):
        for flags in "", "--trainer row_server:round=1 --comm mpi:progress=thread":
            self.assert_as_alone(train(f"{FIXED} {flags}", [*MPIEXEC, "-n", "3"]))
        result = run(f"{COMPRESSED_ASYNC} --comm mpi:progress=thread", [*MPIEXEC, "-n", "3"])
        self.assertEqual(result["samples"], 3 * ROWS)

    def test_compressed_async_learns_in_any_order(self):
        for seed in 1, 2, 3:
            self.assertGreater(run(f"{COMPRESSED_ASYNC} --comm sim:ranks=3,node=3,seed={seed}")["test_accuracy"], 0.95)

    def test_a_signal_saves_a_checkpoint(self):
        shutil.rmtree("run", ignore_errors=True)
        done = attempt(f"{FIXED} --trainer row_server --comm sim:ranks=3,fault=stop@300,fault_rank=1 --epochs 1000000 --output run")
        self.assertEqual(done.returncode, 75, done.stderr)
        self.assertIn(f"after step {int(checkpoints()[-1][-12:])} ", done.stderr)


if __name__ == "__main__":
    unittest.main()
