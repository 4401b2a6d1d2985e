"""The parameter server loses no sample in a resume, stops at a signal to any rank, and survives a lost worker."""
import array
import glob
import json
import os
import shlex
import shutil
import signal
import struct
import subprocess
import tempfile
import time
import unittest

TALLY = os.path.abspath(os.environ["TALLY"])
MPIEXEC = shlex.split(os.environ.get("MPIEXEC", ""))
TRAIN = [TALLY, "train", "--threads", "1", "--quiet", "--json"]
ROWS = 640
# Each row has a feature of its own, whose weight shows how often it was used.
ONE_HOT = "--data libsvm:train=rows.svm,scale=none --validate 0 --model mlp:hidden=none --batch-size 4 --precision float"
DIGITS = "--data digits --model.hidden 8 --strategy async"
ENDLESS = f"{DIGITS} --trainer.nap 0.02 --checkpoint-every 10 --steps 1000000 --output run"


def attempt(flags):
    return subprocess.run([*TRAIN, *flags.split()], text=True, capture_output=True)


def run(flags):
    done = attempt(flags)
    assert done.returncode == 0, (flags, done.stderr)
    return json.loads(done.stdout), done.stderr


def checkpoints(folder):
    return sorted(glob.glob(f"{folder}/checkpoints/step-" + "?" * 12))


def weights(folder):
    with open(checkpoints(folder)[-1] + "/weights.safetensors", "rb") as file:
        head = json.loads(file.read(struct.unpack("<Q", file.read(8))[0]))
        tensor = next(t for t in head.values() if t.get("shape") == [2, ROWS])
        return array.array("f" if tensor["dtype"] == "F32" else "d", file.read()[slice(*tensor["data_offsets"])])[:ROWS]


def run_and_resume(flags, resume):
    """The results of a run, and of a resume from its first checkpoint."""
    shutil.rmtree("run", ignore_errors=True)
    whole = run(f"{flags} --output run")[0]
    for later in checkpoints("run")[1:]:
        shutil.rmtree(later)
    for record in "run/metrics.jsonl", *glob.glob("run/verdict.json"):
        os.remove(record)
    return whole, run(f"--resume run {resume}")[0]


class Server(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        os.chdir(folder.name)

    def uses(self, flags, resume="", speeds="1x1x3x0.3", every=20):
        """How far the weight of each row has moved, relative to the median."""
        if not os.path.exists("start"):
            with open("rows.svm", "w") as file:
                file.writelines(f"{i % 2} {i + 1}:1\n" for i in range(ROWS))
            subprocess.run([*TRAIN, *f"{ONE_HOT} --optimizer sgd --lr 1e-30 --steps 1 --output start".split()],
                           capture_output=True)
        comm = f"--comm sim:ranks=4,speeds={speeds}"
        run_and_resume(f"{ONE_HOT} --optimizer momentum:beta=0 --lr 0.001 --epochs 1 --strategy async {comm} "
                       f"--trainer.nap 0.01 --checkpoint-every {every} {flags}", resume or comm)
        moved = [abs(a - b) for a, b in zip(weights("start"), weights("run"))]
        median = sorted(moved)[ROWS // 2]
        return [x / median for x in moved]

    def test_each_sample_counts_once(self):
        for flags in "async", "ssp", "downpour", "async --trainer.in_flight 3", "lookahead:pushes=7,horizon=1000":
            uses = self.uses(f"--consistency {flags} --trainer.computes true")
            self.assertEqual({round(x) for x in uses}, {1}, flags)

    def test_no_sample_is_lost(self):
        for flags in "local_sgd", "easgd", "local_sgd --trainer.servers all", "async --trainer.servers 2":
            self.assertGreater(min(self.uses(f"--consistency {flags}")), 0, flags)
        self.assertGreater(min(self.uses("--consistency local_sgd", "--comm sim:ranks=2 --batch-size 8")), 0)
        self.assertGreater(min(self.uses("--consistency local_sgd", every=39)), 0)

    def test_workers_continue_in_their_shards(self):
        self.assertGreater(min(self.uses("--consistency async --trainer.servers 2 --shards labels:k=1", speeds=1, every=40)), 0)

    def test_one_worker_resumes_bit_for_bit(self):
        for model, every in ("lookahead", 20), ("local_sgd:every=4", 23), ("downpour", 20):
            whole, resumed = run_and_resume(f"{DIGITS} --consistency {model} --optimizer adamw --lr 0.01 --steps 40 "
                                            f"--checkpoint-every {every}", "")
            self.assertEqual(whole["final_weights_xxh3"], resumed["final_weights_xxh3"], model)

    def test_momentum_stays_below_one(self):
        result = run(f"{DIGITS} --consistency lookahead:pushes=1 --comm sim:ranks=24 --steps 2")[0]
        self.assertIn("beta1=0.99,", result["options"]["rule"])

    def test_statistics_count_remote_workers(self):
        result, said = run(f"{DIGITS} --epochs 2 --comm sim:ranks=4,tcp=0")
        own, *others = result["workers"]
        size = result["parameters"] * (4 if result["precision"] == "F32" else 8)
        self.assertEqual(result["bytes_pushed"], size * sum(w["pushes"] for w in others))
        self.assertAlmostEqual(own["share"], 0.4, delta=0.01)  # and its pushes are not stale
        self.assertAlmostEqual(0.6 * result["staleness_mean_remote"], result["staleness_mean"], delta=0.05)
        self.assertIn(f"rank 0 computed {100 * own['share']:.0f} % of the samples", said)

    def assert_stopped(self, code, said):
        self.assertEqual(code, 75, said)
        self.assertIn(f"after step {int(checkpoints('run')[-1][-12:])} ", said)

    def test_a_signal_to_any_rank_stops(self):
        for flags in "", "--trainer.servers 2 --consistency bsp", "--trainer.servers all --consistency local_sgd":
            shutil.rmtree("run", ignore_errors=True)
            done = attempt(f"{ENDLESS} {flags} --comm sim:ranks=3,seed=1,fault=stop@200,fault_rank=1")
            self.assert_stopped(done.returncode, done.stderr)

    @unittest.skipUnless(MPIEXEC, "needs MPI")
    def test_a_signal_to_one_process_stops(self):
        job = subprocess.Popen(
            [*MPIEXEC, "-n", "3", "bash", "-c", 'echo $$ >pid${OMPI_COMM_WORLD_RANK:-$PMI_RANK}; exec "$@"', "bash",
             *TRAIN, *f"{ENDLESS} --stall-timeout 600".split()], text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(job.terminate)
        while not checkpoints("run") and job.poll() is None:
            time.sleep(0.01)
        with open("pid1") as file:
            os.kill(int(file.read()), signal.SIGTERM)
        said = job.communicate(timeout=300)[1]
        self.assert_stopped(job.returncode, said)

    def test_a_resume_does_not_repeat_the_fault(self):
        done = attempt(f"{ENDLESS} --comm sim:ranks=3,fault=stop@200")
        self.assert_stopped(done.returncode, done.stderr)
        result, said = run("--resume run --steps 400 --trainer.nap 0 --checkpoint-every 400 --stall-timeout 600")
        self.assertEqual(result["steps"], 400)
        self.assertNotIn("fault", said)

    def test_a_lost_shard_is_reported(self):
        said = run(f"{DIGITS} --shards labels:k=4 --steps 120 --comm sim:ranks=3,fault=kill@100,fault_rank=2")[1]
        self.assertIn("continues without its part of --shards", said)


if __name__ == "__main__":
    unittest.main()
