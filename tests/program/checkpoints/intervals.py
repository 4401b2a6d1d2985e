"""Every trainer logs, saves and validates by time, and loses no rank that is merely slow.

Simulated steps take a minute, and validations an hour.
"""
import filecmp
import functools
import json
import os
import random
import re
import shlex
import signal
import subprocess
import tempfile
import time
import unittest
from unittest import mock

TALLY = os.path.abspath(os.environ["TALLY"])
GOLDEN = os.path.abspath(f"{os.path.dirname(__file__)}/../../golden")
MPIEXEC = shlex.split(os.environ.get("MPIEXEC", ""))
TRAIN = [TALLY, "train", "--threads", "1", "--json"]
STEPS = 36
FAST_FLOPS = 1e7
DIGITS = "--data digits --model mlp:hidden=8 --validate 200"
ROWS = f"{DIGITS} --batch-size 4"
SERVER = f"{ROWS} --trainer server --consistency"
# The ranks, the flags, and whether the weights are independent of the order of messages.
TRAINERS = {
    "allreduce": (2, f"{ROWS} --clip 1", True),
    "vote": (3, f"{ROWS} --strategy vote", True),
    "zero": (2, f"{ROWS} --zero --clip 1", True),
    "pipeline": (2, f"{ROWS} --pipeline 2", True),
    "local": (2, f"{ROWS} --mix outer:every=25,delay=1", True),
    "federated": (3, f"{ROWS} --mix federated:every=25", True),
    "gossip": (3, f"{ROWS} --mix gossip", True),
    "bsp": (3, f"{SERVER} bsp", True),
    "compressed": (3, f"{SERVER} bsp --compression topk", True),
    "async": (3, f"{ROWS} --strategy async", False),
    "servers": (3, f"{ROWS} --strategy async --trainer.servers all", False),
    "row_server": (2, f"{ROWS} --trainer row_server --model.sparse true", False),
    "hogwild": (2, f"{ROWS} --trainer hogwild", False),
    "admm": (2, f"{DIGITS} --trainer admm:every=100", True),
    "layerwise": (2, f"{ROWS} --trainer layerwise", True),
    "policy": (2, "--trainer policy:every=100,episodes=4", True),
    "game": (2, "--trainer game:solver=gda --game gan --batch-size 2", True),
    "meta": (2, "--task meta --batch-size 2", True),
    "multitask": (2, f"{ROWS} --task multitask", True),
    "bilevel": (2, f"{ROWS} --task bilevel", True),
}


def train(flags):
    done = subprocess.run([*TRAIN, *flags.split()], text=True, capture_output=True, timeout=300)
    assert done.returncode == 0 and "silent" not in done.stderr, (flags, done.stderr)
    assert not re.search(r'"(dropped|lost_workers|returned_workers)":[1-9]', done.stdout), (flags, done.stdout)
    return json.loads(done.stdout), done.stderr


@functools.cache
def train_fast(job):
    """At this rate, FLOPs outweigh the simulator's other costs."""
    return train(f"{job} --trainer.flops {FAST_FLOPS}")[0]


def has_flops(fast):
    return fast["seconds"] > 0.015


def minute_steps(fast):
    """What to append to the network of that run.  A game declares no FLOPs, so it gets a latency."""
    return f" --trainer.flops {FAST_FLOPS * fast['seconds'] / STEPS / 65}" if has_flops(fast) else ",alpha=65"


def series(folder, name):
    with open(f"{folder}/metrics.jsonl") as file:
        lines = [json.loads(line) for line in file if line.endswith("\n")]
    return {line["step"]: line["value"] for line in lines if line["name"] == name}


def longest_gap(points):
    ends = [0, *points]
    return max(b - a for a, b in zip(ends, ends[1:]))


def saved(folder):
    return sorted(int(name[5:]) for name in os.listdir(f"{folder}/checkpoints"))


def network(ranks, name=""):
    """Messages take no time, so a step's time is inversely proportional to the speed."""
    free = ",".join(f"{key}=0" for key in "alpha beta gap alpha_node beta_node gap_node".split())
    return f"--comm sim:ranks={ranks},{free}" + (",node=2" * (name == "hogwild"))


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        os.chdir(folder.name)


class Intervals(InFolder):
    def test_every_trainer_is_listed(self):
        info = subprocess.run([TALLY, "info", "--markdown", "trainer"], text=True, capture_output=True).stdout
        used = " ".join(flags for _, flags, _ in TRAINERS.values()) + " --trainer lockstep"
        names = [line[3:] for line in info.splitlines() if line.startswith("## ")]
        self.assertGreater(len(names), 5)
        self.assertEqual([name for name in names if f"--trainer {name}" not in used.replace("--task", "--trainer")], [])

    def test_steps_of_a_minute(self):
        for name, (ranks, flags, is_exact) in TRAINERS.items():
            with self.subTest(name):
                job = f"{flags} --steps {STEPS} {network(ranks, name)}"
                fast = train_fast(job)
                slow, _ = train(f"{job}{minute_steps(fast)} --output {name}")
                if has_flops(fast):  # with a latency, checkpoints are slow too, and therefore rare
                    seconds = [series(name, "train/seconds")[step] for step in series(name, "checkpoint/seconds")]
                    self.assertLess(longest_gap(seconds), 12 * 60)
                    self.assertLessEqual(len(seconds), 5)
                self.assertGreaterEqual(len(series(name, "train/current_loss")), STEPS - 2)
                if slow["validate_loss"] is not None:
                    self.assertLessEqual(longest_gap([*series(name, "validate/subset_loss"), STEPS]), 7)
                    self.assertEqual(list(series(name, "validate/loss")), [STEPS])
                timed, last = saved(name)
                self.assertEqual(last, STEPS)
                resumed, _ = train(f"--resume {name}/checkpoints/step-{timed:012} {network(ranks, name)}")
                self.assertEqual(resumed["steps"], STEPS)
                if is_exact:
                    self.assertEqual(slow["final_model_xxh3"], fast["final_model_xxh3"])
                    self.assertEqual(resumed["final_model_xxh3"], fast["final_model_xxh3"])

    def test_the_current_loss_is_the_mean_since_the_last_line(self):
        job = f"{ROWS} --steps 24 --clip 1 --comm sim:ranks=2"
        train(f"{job} --log-every 1 --output each")
        train(f"{job} --trainer.nap 14 --output timed")
        each, timed = series("each", "train/current_loss"), series("timed", "train/current_loss")
        self.assertEqual(list(timed), [4, 8, 12, 16, 20, 24])
        for step, loss in timed.items():
            self.assertAlmostEqual(loss, sum(each[step - i] for i in range(4)) / 4)
        self.assertAlmostEqual(series("timed", "train/loss")[24], sum(each.values()) / 24)
        self.assertEqual(list(series("timed", "train/gradient_norm")), list(timed))

    def test_an_option_replaces_only_its_own_interval(self):
        job = f"{ROWS} --steps 40 --comm sim:ranks=2 --trainer.nap 61"
        names = "train/current_loss", "checkpoint/seconds", "validate/subset_loss"
        train(f"{job} --output default")
        for flag, changed in zip(("--log-every", "--checkpoint-every", "--validate-every"), names):
            train(f"{job} {flag} 20 --output run{flag}")
            steps = {name: list(series(f"run{flag}", name)) for name in names}
            forced = steps["checkpoint/seconds"] if flag == "--log-every" else []
            self.assertEqual(steps.pop(changed), sorted({20, 40, *forced}))
            self.assertEqual(steps, {name: list(series("default", name)) for name in steps})

    def test_checkpoints_by_time_replace_each_other(self):
        train(f"{DIGITS} --batch-size 16 --epochs 3 --keep 100 --comm sim:ranks=2 --trainer.nap 60 --output run")
        epochs = list(series("run", "validate/loss"))
        self.assertGreater(len(series("run", "checkpoint/seconds")), 12)
        self.assertLessEqual(set(epochs), set(saved("run")))
        self.assertLessEqual(len(saved("run")), len(epochs) + 2)

    def test_slow_checkpoints_are_rare(self):
        """The messages of a checkpoint take a minute or more."""
        result, said = train(f"{ROWS} --epochs 8 --comm sim:ranks=2,alpha=8 --stall-timeout 1e5 --timeout 0 "
                             "--trainer.nap 60 --output run")
        self.assertEqual(said.count("saving is slow"), 1)
        self.assertGreater(min(series("run", "checkpoint/seconds").values()), 30)
        self.assertGreater(len(series("run", "checkpoint/seconds")), 8)
        self.assertLess(result["time"]["checkpoints"] + result["time"]["evaluation"], 0.05 * result["time"]["total"])

    def test_workers_train_during_a_save(self):
        """A checkpoint has the state of its step, also if the save outlasts the interval of 0.1 s."""
        files = ["weights.safetensors", "state.safetensors"]
        for i, flags in enumerate(["1 --trainer.computes false", "3", "2 --consistency bsp"]):
            with self.subTest(flags):
                job = (f"--data digits --model resnet:depth=8 --batch-size 4 --steps 40 --checkpoint-every 10 --keep 4 "
                       f"--strategy async --trainer.nap 0.01 --trainer.servers {flags} {network(5)},save_seconds=")
                fast, slow, _ = (train(f"{job}{seconds} --output {i}-{seconds}")[0] for seconds in (0, 0.08, 1))
                self.assertAlmostEqual(slow["seconds"] - fast["seconds"], 0.08, delta=0.02)  # the last save
                for seconds in 0.08, 1:
                    first, *_ = names = sorted(os.listdir(f"{i}-{seconds}/checkpoints"))
                    for name in names if "bsp" in flags else [first]:
                        folders = (f"{i}-{s}/checkpoints/{name}" for s in (0, seconds))
                        self.assertEqual(filecmp.cmpfiles(*folders, files, False)[0], files)
                    self.assertEqual(saved(f"{i}-{seconds}"), [10, 20, 30, 40])

    def test_a_slow_save_does_not_move_the_next_validation(self):
        """An epoch has 26 steps, so it ends between two checkpoints, and is saved if it is the best."""
        job = (f"{DIGITS} --batch-size 16 --epochs 3 --checkpoint-every 20 --validate-every 7 --trainer server "
               f"--consistency bsp --trainer.nap 0.01 --trainer.servers 2 {network(5)},save_seconds=")
        for seconds in 0, 0.3:
            train(f"{job}{seconds} --output {seconds}")
        for name in "validate/loss", "validate/subset_loss":
            self.assertGreater(len(series("0", name)), 2)
            self.assertEqual(series("0.3", name), series("0", name))

    def test_short_epochs_are_not_all_saved_but_the_best_is(self):
        """A checkpoint takes an epoch or more.  The high rate makes an early epoch the best."""
        for name in "bsp", "async", "servers", "hogwild", "admm", "layerwise":
            with self.subTest(name):
                ranks, flags, is_exact = TRAINERS[name]
                flags = flags.replace("size 4", "size 300 --lr 2 --epochs 40")
                flags = flags.replace("every=100", "every=1 --steps 40")
                job = f"{flags} {network(ranks, name)},save_seconds=1e-3"
                train(f"{job} --output {name}")
                losses = series(name, "validate/loss")
                self.assertEqual(len(losses), 40)
                self.assertLess(len(series(name, "checkpoint/seconds")), 30)
                step = min(losses, key=losses.get)
                with open(f"{name}/best/score.json") as file:
                    self.assertEqual(json.load(file), {"step": step, "validate_loss": losses[step]})
                if is_exact:
                    train(f"{job} --checkpoint-every 1 --output each-{name}")
                    files = ["weights.safetensors", "state.safetensors"]
                    self.assertEqual(filecmp.cmpfiles(f"{name}/best", f"each-{name}/best", files, False)[0], files)

    def test_a_large_validation_set_is_evaluated_less_often(self):
        job = "--data digits --model mlp:hidden=16 --validate 0.3 --batch-size 64 --epochs 22"
        short, _ = train(f"{job} {network(2)} --output short")
        long, _ = train(f"{job} {network(2)},speeds=1e-6 --output long")
        train(f"{job} {network(2)},speeds=1e-6 --early-stop 30 --output stops")
        each = series("short", "validate/loss")
        self.assertEqual(len(each), 22)
        self.assertEqual(series("stops", "validate/loss"), each)
        self.assertEqual(list(series("long", "validate/loss").items()), [*list(each.items())[3::4], max(each.items())])
        self.assertEqual(long["final_model_xxh3"], short["final_model_xxh3"])


class WithoutOutput(InFolder):
    """A long command opens a folder."""

    def setUp(self):
        super().setUp()
        environment = mock.patch.dict(os.environ, HOME=os.getcwd())
        environment.start()
        self.addCleanup(environment.stop)
        os.environ.pop("TALLY_LONG_RUN_SECONDS", None)

    def folder(self, said):
        folder, = re.findall(r"is saved in (\S+)", said)
        return folder

    def test_every_trainer(self):
        folders = []
        for name, (ranks, flags, is_exact) in TRAINERS.items():
            with self.subTest(name):
                job = f"{flags} --steps {STEPS} {network(ranks, name)}"
                fast = train_fast(job)
                slow, said = train(f"{job}{minute_steps(fast)} --keep 9 --quiet")
                folders.append(self.folder(said))
                first, *_, last = saved(folders[-1])
                resumed, _ = train(f"--resume {folders[-1]}/checkpoints/step-{first:012} {network(ranks, name)}")
                self.assertEqual((last, resumed["steps"]), (STEPS, STEPS))
                if is_exact:
                    self.assertEqual(slow["final_model_xxh3"], fast["final_model_xxh3"])
                if is_exact and name != "compressed":  # the workers' error feedback is not saved
                    self.assertEqual(resumed["final_model_xxh3"], fast["final_model_xxh3"])
        self.assertEqual(sorted(os.listdir()), sorted(folders))

    def test_a_wrong_forecast(self):
        """Only the validations are slow, and the first one follows the first checks."""
        _, said = train(f"{DIGITS} --batch-size 16 --epochs 120 --early-stop 200 {network(2)},eval_seconds=0.1")
        self.assertGreater(min(series(self.folder(said), "validate/loss")), 1)

    def test_early_stopping_keeps_a_model_from_before_the_folder(self):
        """The rate grows, so the first epoch is the best, and the folder is opened after the second."""
        for name in "allreduce", "zero", "pipeline", "bsp":
            with self.subTest(name):
                ranks, flags, _ = TRAINERS[name]
                job = f"{flags.replace('200', '1400')} --optimizer adam --lr 60 --warmup 400 --epochs 99 --early-stop 2"
                fast, said = train(f"{job} {network(ranks)}")
                best = int(re.search(r"model of step (\d+)", said)[1])
                slow, said = train(f"{job} {network(ranks)},eval_seconds=2")
                self.assertGreater(min(series(self.folder(said), "validate/loss")), best)
                self.assertEqual(slow["final_model_xxh3"], fast["final_model_xxh3"])
                scored = subprocess.check_output([TALLY, "eval", self.folder(said)], text=True, stderr=subprocess.STDOUT)
                self.assertIn(f"weights of step {best}", scored)

    def test_checkpoint_every(self):
        train(f"{ROWS} --steps 4 --checkpoint-every 5")
        self.assertEqual(os.listdir(), [])
        folder = self.folder(train(f"{ROWS} --steps 4 --checkpoint-every 2")[1])
        self.assertEqual(saved(folder), [2, 4])
        for words in ["eval"], ["predict", "--data", "digits"], ["export", "-o", "model.onnx"]:
            subprocess.run([TALLY, words[0], folder, *words[1:]], check=True, capture_output=True)

    def test_a_working_directory_that_is_not_writable(self):
        os.chdir("/proc")
        folder = self.folder(train(f"{ROWS} --steps 2 --checkpoint-every 2")[1])
        self.assertEqual((os.path.dirname(folder), saved(folder)), (os.environ["HOME"], [2]))
        os.environ.update(HOME="/proc", TMPDIR="/proc")
        self.assertIn("cannot be saved", train(f"{ROWS} --steps 30 --comm sim:ranks=2 --trainer.nap 60")[1])

    def test_an_interrupt(self):
        os.environ["TALLY_LONG_RUN_SECONDS"] = "0"
        with subprocess.Popen([*TRAIN, *ROWS.split(), "--epochs", "1000000", "--quiet"], text=True,
                              stderr=subprocess.PIPE) as job:
            folder = self.folder(next(line for line in job.stderr if "saved in" in line))
            job.send_signal(signal.SIGINT)
            step, = re.findall(rf"after step (\d+) .*--resume\s+{folder}", job.stderr.read(), re.S)
        self.assertEqual(saved(folder)[-1], int(step))

    def test_a_search(self):
        job = f"{ROWS} --steps 4 --vary lr=0.01..0.1 --trials 3 --comm sim:ranks=1 --trainer.nap 100"
        said = subprocess.run([TALLY, "tune", *job.split()], text=True, capture_output=True, check=True).stderr
        self.assertEqual(os.listdir(), [self.folder(said)])
        subprocess.run([TALLY, "tune", "--resume", self.folder(said), "--trials", "4"], capture_output=True, check=True)


class SlowHosts(InFolder):
    JOB = "--data digits --model mlp:hidden=16x16 --validate 1200 --epochs 2 --batch-size 32"

    def test_validations_of_an_hour(self):
        """The run has at least one epoch before its last."""
        for name, (ranks, flags, is_exact) in TRAINERS.items():
            with self.subTest(name):
                job = f"{flags.replace('--validate 200', '--validate 1300')} --steps {STEPS} {network(ranks, name)}"
                fast = train_fast(job)
                naps = [" --trainer.nap 60"] * (name in ("allreduce", "bsp", "row_server", "hogwild"))
                for i, slowly in enumerate([minute_steps(fast), *naps]):
                    slow, _ = train(f"{job},eval_seconds=6{slowly} --output {name}{i}")
                    self.assertEqual((slow["steps"], slow["samples"]), (STEPS, fast["samples"]))
                    if DIGITS in flags:
                        self.assertIsNotNone(slow["validate_loss"])
                        self.assertGreater(slow["time"]["total"], 3600)
                    if is_exact:
                        self.assertEqual(slow["final_model_xxh3"], fast["final_model_xxh3"])
                        self.assertAlmostEqual(slow["validate_loss"], fast["validate_loss"], 6)
                        self.assertAlmostEqual(slow["test_loss"], fast["test_loss"], 6)

    def test_no_strategy_loses_a_rank(self):
        for flags in ("--strategy auto", "--strategy diloco", "--strategy async", "--pipeline 3",
                      *(f"--strategy async --trainer.servers {servers}" for servers in (2, "all")),
                      *(f"--trainer server --consistency {model}"
                        for model in ("ssp", "local_sgd:every=2", "easgd:every=2", "buffered"))):
            with self.subTest(flags):
                slow, _ = train(f"{self.JOB} {flags} --trainer.flops 1e3 --comm sim:ranks=3,eval_seconds=3")
                self.assertGreater(slow["seconds"] / slow["steps"], 60)

    def assert_workers_evaluate(self, flags, keys=""):
        """They get the weights only if the evaluation is long, and the scores stay."""
        job = f"{flags} --trainer server --consistency bsp --comm sim:ranks=5"
        fast = train_fast(job)
        slow, _ = train(f"{job},eval_seconds=3{keys} --trainer.flops 1e3")
        for key in "validate_loss", "test_loss":
            self.assertAlmostEqual(slow[key] / fast[key], 1, delta=1e-6, msg=key)
        self.assertGreater(slow["traffic"]["sent"]["evaluation"], fast["traffic"]["sent"]["evaluation"] + 10000)
        return fast, slow

    def test_workers_help_with_a_long_evaluation(self):
        for flags, keys in (("--trainer.servers 2", ""), ("--trainer.computes true", ",rendezvous=true"),
                            ("--shards blocks", ""), ("", ",speeds=1x1x0.1x1x1")):  # the server takes over a part
            with self.subTest(flags + keys):
                self.assert_workers_evaluate(f"{self.JOB} {flags}", keys)
        self.assert_workers_evaluate("--data digits --model resnet:depth=8 --validate 100 --steps 2 --batch-size 8")

    def test_workers_help_with_the_auc(self):
        with open("rows.csv", "w") as file:
            file.writelines(["x,y,label\n", *(f"{i % 17},{i % 29},{int(i % 17 + i % 5 > 10)}\n" for i in range(3000))])
        for keys in "", ",speeds=1x1x0.1x1x1":
            fast, slow = self.assert_workers_evaluate(
                "--data csv:train=rows.csv,test=rows.csv --label label --model mlp:hidden=64x64 --validate 1000 --steps 4",
                keys)
            # Rounding may break the tie of a pair of equal rows.
            self.assertAlmostEqual(slow["validate_auc"] / fast["validate_auc"], 1, delta=1e-4)

    def test_workers_help_with_rewards(self):
        with open("pairs.jsonl", "w") as file:
            for i in range(1, 41):
                print(json.dumps({"prompt": f"Tom has {i}", "chosen": " a ball.", "rejected": f" no {i} cats"}), file=file)
        os.symlink(f"{GOLDEN}/lm/llama-config4", "model")
        job = ("--model ./model --loss dpo --data jsonl:train=pairs.jsonl,test=pairs.jsonl --validate 0 --batch-size 2 "
               "--steps 2 --lr 0.001 --trainer server --consistency bsp --comm sim:ranks=3")
        train(f"{job} --output fast")
        train(f"{job},eval_seconds=60 --output slow")
        self.assertAlmostEqual(series("slow", "test/rewards/margins")[2] / series("fast", "test/rewards/margins")[2], 1,
                               delta=1e-4)


class Signals(InFolder):
    """An epoch has two steps."""

    JOB = "--data tokenized:train=data --model transformer:layers=2,heads=2,width=64,block=64 --epochs 2"

    def write_tokens(self, validation_count):
        os.mkdir("data")
        for name, count in ("train", 64 * 8 + 1), ("val", validation_count):
            with open(f"data/{name}.bin", "wb") as file:
                file.write((bytes(x for _ in range(4096) for x in (random.randrange(32), 0)) * 4096)[:2 * count])

    def interrupt(self, command, is_ready):
        with open("err", "w") as err:
            job = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=err)
        self.addCleanup(job.kill)
        deadline = time.monotonic() + 120
        while not is_ready():
            self.assertTrue(job.poll() is None and time.monotonic() < deadline, self.said())
            time.sleep(0.01)
        job.send_signal(signal.SIGUSR1)
        self.assertEqual(job.wait(30), 75, self.said())

    def said(self):
        with open("err") as err:
            return err.read()

    def test_a_signal_ends_a_validation_of_many_minutes(self):
        self.write_tokens(16_000_000)
        launch = [*MPIEXEC, "-n", "2"] if MPIEXEC else []
        for i, (start, flags) in enumerate([(launch, "--global-batch-size 4"),
                                            ([], "--comm sim:ranks=2 --batch-size 4 --pipeline 2"),
                                            ([], "--comm sim:ranks=3 --batch-size 2 --trainer server")]):
            with self.subTest(flags):
                run = f"run{i}"
                self.interrupt([*start, *TRAIN, *f"{self.JOB} {flags} --output {run}".split()],
                               lambda: os.path.exists(f"{run}/metrics.jsonl") and series(run, "checkpoint/seconds"))
                self.assertIn("stopped by a signal after step 2 of 4", self.said())
                self.assertEqual((saved(run), series(run, "validate/loss")), ([2], {}))
                self.interrupt([*start, *TRAIN, *f"{flags} --resume {run}".split()],
                               lambda: "validating step 2" in self.said())
                self.assertEqual((saved(run), series(run, "validate/loss")), ([2], {}))

    @unittest.skipUnless(MPIEXEC, "needs MPI")
    def test_the_supervisor_ends_a_validation(self):
        self.write_tokens(16_000_000)
        launch = ["env", "-u", "MPIEXEC", TALLY, "launch", "--elastic", "-n", "2", *TRAIN[1:]]
        for i, flags in enumerate(["--global-batch-size 4", "--batch-size 4 --trainer server:computes=false"]):
            with self.subTest(flags):
                run = f"run{i}"
                self.interrupt([*launch, *f"{self.JOB} {flags} --output {run}".split()],
                               lambda: os.path.exists(f"{run}/metrics.jsonl")
                               and 2 in series(run, "checkpoint/seconds"))
                self.assertEqual((saved(run)[-1], series(run, "validate/loss")), (2, {}))

    def test_a_resumed_run_completes_the_validation(self):
        """The folder is that of a run that was killed in the validation of its first epoch."""
        for name, (ranks, flags, is_exact) in TRAINERS.items():
            if "--batch-size 4" not in flags and name != "admm":
                continue
            with self.subTest(name):
                comm = network(ranks, name)
                length = "--steps 200" if name == "admm" else "--epochs 2"
                whole, _ = train(f"{flags.replace('size 4', 'size 64')} {length} {comm} --output whole-{name}")
                step = saved(f"whole-{name}")[0]
                subprocess.run(["cp", "-r", f"whole-{name}", name], check=True)
                subprocess.run(["rm", "-r", f"{name}/best", f"{name}/checkpoints/step-{2 * step:012}"], check=True)
                with open(f"{name}/metrics.jsonl", "r+") as file:
                    file.truncate(file.read().index(f'{{"step":{step},"name":"validate/loss"'))
                resumed, _ = train(f"--resume {name} --steps {step} {comm}")
                with open(f"{name}/best/score.json") as file:
                    self.assertEqual(json.load(file), {"step": step, "validate_loss": resumed["validate_loss"]})
                if is_exact and "--mix" not in flags:  # the last step of a run may average the weights
                    self.assertEqual(resumed["validate_loss"], series(f"whole-{name}", "validate/loss")[step])
                _, said = train(f"--resume {name} {length} {comm}")
                self.assertNotIn("validating", said)


if __name__ == "__main__":
    unittest.main()
