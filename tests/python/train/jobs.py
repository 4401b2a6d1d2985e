"""Options, run folders, errors and interrupts of tally.train."""

import json
import os
import pickle
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from unittest import mock

import numpy as np
import pandas as pd

import tally
from common import X, Y, Case, processes_with, train


class Jobs(Case):
    def test_equals_the_command(self):
        np.savez("a.npz", x=X, y=Y)
        result = json.loads(self.command(
            "launch -n 2 train --data a.npz --steps 10 --threads 1 --precision float --strategy vote --batch-size 8 "
            "--model.hidden 8x4 --class-weights 1,2 --recompute --json"))
        model = train(X, Y, hosts=["localhost:2"], steps=10, strategy="vote", batch_size=8, model__hidden=(8, 4),
                      class_weights=[1, 2], recompute=True, zero=False, seed=None)
        self.assertEqual(model.metrics["final_weights_xxh3"], result["final_weights_xxh3"])
        self.assertEqual(train(X, Y, init_from=model).parameters, model.parameters)
        self.assertEqual(train(X, Y, init_from=pickle.loads(pickle.dumps(model))).parameters, model.parameters)
        del model
        self.assertEqual(os.listdir(), ["a.npz"])

    def test_simulated_hosts(self):
        """The mock in place of mpirun starts nothing, so no call can reach a host."""
        link = "100mbit,1ms"
        expected = json.loads(self.command(
            f"train --data digits --model softmax --steps 5 --threads 1 --precision float --hosts 4 --link {link} --json"))
        with mock.patch.dict(os.environ, MPIEXEC="false"):
            for options in (dict(hosts=4), dict(hosts=np.int64(4)), dict(hosts="4"), dict(host=np.array(4)),
                            dict(comm="sim:ranks=4"), dict(comm="sim", ranks=4), dict(hosts=4, ranks=4, sync=False)):
                metrics = train("digits", model="softmax", steps=5, link=link, **options).metrics
                for key in "simulated", "hosts", "final_weights_xxh3":
                    self.assertEqual(metrics[key], expected[key], options)
                self.assertAlmostEqual(metrics["seconds"], expected["seconds"], msg=options)
            metrics = train(X, Y, hosts=2, ranks_per_host=3, link=link, steps=2).metrics
            self.assertEqual((metrics["hosts"], metrics["ranks"]), (2, 6))
            for hosts in 0, -1, 2.5, True, [2, 4]:
                self.assertRaisesRegex(tally.TallyError, "hosts", train, "digits", hosts=hosts)
            self.assertRaisesRegex(TypeError, "elastic is for real hosts", train, "digits", hosts=4, elastic=True)
            self.assertRaisesRegex(tally.TallyError, "--ranks", train, "digits", hosts=4, ranks=1)
            self.assertRaisesRegex(TypeError, "only one", train, "digits", hosts=2, ranks=2, virtual_ranks=4)

    def test_real_ranks_keep_the_launcher(self):
        with mock.patch("tally._job.run", side_effect=InterruptedError) as run:
            for options, launch in ((dict(hosts="10.0.0.1:2,b"), "--host 10.0.0.1:2,b"), (dict(ranks=2), "-n 2"),
                                    (dict(hosts=np.array(["a", "b"])), "--host a,b"),
                                    (dict(hosts=["1", "2"]), "--host 1,2"), ({}, "")):
                self.assertRaises(InterruptedError, train, "digits", link="1gbit,1ms", **options)
                words = run.call_args.args[0]
                self.assertCountEqual(words[:words.index("train")], f"launch {launch} --link 1gbit,1ms".split())
            for ranks in "1", "auto":
                self.assertRaises(InterruptedError, train, "digits", comm="sim", ranks=ranks, survive=True)
                self.assertEqual(run.call_args.args[0][:5], ["launch", "-n", ranks, "--survive", "train"])
        self.assertEqual(train(X, Y, ranks=2, virtual_ranks=4, steps=2).metrics["ranks"], 4)

    def test_history(self):
        for strategy in "allreduce", "vote", "async", "pdadmm":
            length = dict(steps=None, epochs=None if strategy == "pdadmm" else 4)
            model = train(X, Y, hosts=2, model="mlp:hidden=8", strategy=strategy, output=strategy, **length)
            history = pd.DataFrame(model.history)
            losses = history.set_index("step")["train/loss"]
            self.assertEqual((len(losses), losses.count()), (4, 4), strategy)
            self.assertEqual((losses.index[-1], losses.iloc[-1]), (model.metrics["steps"], model.metrics["train_loss"]))
            with open(f"{strategy}/metrics.jsonl", "a") as file:
                file.write('{"step":9999,"name":"train/lo')
            checkpoint = max(Path(strategy).glob("checkpoints/step-*"))
            for copy in tally.load(strategy), tally.load(checkpoint), pickle.loads(pickle.dumps(model)):
                pd.testing.assert_frame_equal(pd.DataFrame(copy.history), history)
        model.save("vote/model.safetensors")
        self.assertEqual(tally.load("vote/model.safetensors").history, {})

    def test_resume(self):
        for i, x in enumerate((X, pd.DataFrame(X), X.reshape(-1, 1, 3))):
            run = self.folder / f"it's a run, {i}"
            options = dict(model="softmax", schedule="constant", warmup=0, lr=0.01, test_data=(x, Y > 0))
            whole = train(x, Y > 0, steps=30, **options)
            train(x, Y > 0, steps=10, output=run, **options)
            files = sorted(run.glob("data/*"))
            self.assertRaisesRegex(tally.TallyError, "already", train, -x, Y, output=run, model="softmax")
            self.assertRaisesRegex(tally.TallyError, "different data", train, -x, Y > 0, resume=run)
            train(resume=run, steps=20)
            model = train(x, Y > 0, output=run, resume=True, steps=30)
            np.testing.assert_array_equal(model.predict(x), whole.predict(x))
            self.assertEqual((sorted(run.glob("data/*")), model.labels.dtype), (files, bool))

    def test_nothing_private_is_kept_or_exported(self):
        frame = pd.DataFrame({"Town": ["SECRET-a", "SECRET-b"] * 100, "x": X[:, 0], "y": Y,
                              "note": [f"SECRET number {i}" for i in range(200)],
                              "user": [{"age": i % 9 + 0.5, "at": {"id": f"SECRET, {{{i}"}} for i in range(200)]})
        frame["printed"] = frame["user"].map(str)
        for ignore in "town", [1]:
            options = dict(data__ignore=ignore, test_data=frame, schedule="constant", warmup=0, lr=0.01)
            run = self.folder / f"run-{ignore[0]}"
            train(frame, "y", output=run, steps=2, **options)
            for path in run / "data", *run.glob("data/*"):
                self.assertEqual(path.stat().st_mode & 0o077, 0)
            model = train(frame, "y", resume=run, steps=4, **options)
            self.assertFalse([path for path in run.rglob("*") if path.is_file() and b"SECRET" in path.read_bytes()])
            np.testing.assert_array_equal(model.predict(frame), train(frame, "y", steps=4, **options).predict(frame))
        train(frame, "y", init_from=model, output="tuned", steps=2)
        self.assertNotIn(b"SECRET", b"".join(path.read_bytes() for path in Path("tuned/data").iterdir()))
        train(np.c_[X, np.full(200, 1234.5)], Y, data__ignore=4, output="matrix", steps=2)
        np.testing.assert_array_equal(np.load(next(Path("matrix/data").iterdir()))["x"], np.c_[X, np.zeros(200)])
        os.chdir("matrix")
        model.export("model.onnx")
        model.save("model.safetensors")
        for content in Path("model.onnx").read_bytes(), Path("model.safetensors").read_bytes(), pickle.dumps(model):
            self.assertNotIn(self.folder.name.encode(), content)

    def test_a_saved_adapter_finds_its_base_without_a_path(self):
        shutil.copytree(Path(__file__).parents[2] / "golden/lm/llama-config4", "base")
        Path("a.jsonl").write_text('{"text": "Tom has a ball."}\n' * 8)
        with mock.patch.dict(os.environ, XDG_CACHE_HOME=f"{self.folder}/cache"):
            model = train(self.folder / "a.jsonl", model=self.folder / "base", adapter="lora", steps=1, validate=0,
                          batch_size=2, output=self.folder / "run")
            os.mkdir("out")
            model.save("out/saved")
            Path("out/pickle").write_bytes(pickle.dumps(model))
            train(self.folder / "a.jsonl", data__tokenizer=self.folder / "base", steps=1, validate=0, batch_size=2,
                  model="transformer:layers=1,heads=2,width=16,block=16").save("out/own.safetensors")
            for words in "out/peft --format peft", "out/hf --format hf", "out/model.gguf":
                self.command(f"export {self.folder}/run -o {words}")
            for path in filter(Path.is_file, Path("out").rglob("*")):
                self.assertNotIn(self.folder.name.encode(), path.read_bytes(), path)
            moved = tempfile.mkdtemp()
            self.addCleanup(shutil.rmtree, moved)
            shutil.copytree("out/peft", moved, dirs_exist_ok=True)
            os.chdir("out/hf")
            self.assertEqual(tally.load(moved).generate("Tom", tokens=3), model.generate("Tom", tokens=3))
            self.command("eval ../own.safetensors --data ../../a.jsonl")
            for copy in tally.load("../saved"), tally.load("../peft"), pickle.loads(Path("../pickle").read_bytes()):
                self.assertEqual(copy.generate("Tom", tokens=3), model.generate("Tom", tokens=3))

    def test_one_call_starts_and_resumes(self):
        options = dict(model="softmax", schedule="constant", warmup=0, lr=0.01)
        whole = train(X, Y > 0, steps=20, **options)
        for run, resume in (("a", True), ("b", "./b/")):
            self.assertRaisesRegex(tally.TallyError, "holds no run", train, output=run, resume=resume)
            for steps in (10, 20):
                model = train(X, Y > 0, output=run, resume=resume, steps=steps, **options)
            np.testing.assert_array_equal(model.predict(X), whole.predict(X))
            self.assertEqual(model.labels.dtype, bool)

    def test_a_damaged_run_keeps_its_labels(self):
        run = train(X, Y > 0, output="run", model="softmax", steps=2).path
        shutil.rmtree("run/checkpoints")
        os.remove("run/manifest.json")
        files = {path: path.read_bytes() for path in Path(run).glob("*.json")}
        self.assertRaisesRegex(tally.TallyError, "manifest.json", train, X, Y > 0, output=run, resume=True)
        self.assertEqual({path: path.read_bytes() for path in Path(run).glob("*.json")}, files)

    def test_going_back(self):
        whole = train(X, Y > 0, model="softmax", steps=20, checkpoint_every=10, output="run")
        checkpoint = self.folder / "run/checkpoints/step-000000000010"
        for output in (None, "new"):
            model = train(resume=checkpoint, steps=20, output=output)
            self.assertEqual((Path(model.path).name, model.labels.dtype), (output or "run", bool))
            np.testing.assert_array_equal(model.predict(X), whole.predict(X))
        self.assertTrue(os.path.isdir("run/abandoned-1"))

    def test_sync_to_a_mock_host(self):
        mocks = Path(__file__).parents[2] / "cluster/sync"
        os.makedirs("hosts/a")
        x = X.reshape(-1, 1, 3)
        with mock.patch.dict(os.environ, HOSTS=f"{self.folder}/hosts", JOB=str(self.folder), MPIEXEC=f"{mocks}/mpirun",
                             HOME=str(self.folder), XDG_CACHE_HOME=f"{self.folder}/cache"):
            model = train(x, Y > 0, test_data=(x, Y > 0), model="softmax", lr=0.1, hosts=["a"], sync=True,
                          remote_shell=mocks / "remote-shell")
        self.assert_learned(model, x, Y > 0)
        self.assertEqual(model.metrics["test_accuracy"], 1)

    def test_error_on_several_ranks(self):
        with self.assertRaises(tally.TallyError) as caught:
            train(X, Y, ranks=2, epocs=3)
        self.assertEqual(str(caught.exception), "tally train has no option --epocs; did you mean --epochs?")
        self.assertEqual(caught.exception.status, tally.TallyError.OPTION)

    def start(self, ranks):
        run = str(self.folder / f"run-{ranks}")
        script = ("import signal; from common import *; signal.signal(signal.SIGINT, signal.default_int_handler);"
                  f"train(X, Y, ranks={ranks}, steps=10**7, output={run!r}, quiet=False)")
        process = subprocess.Popen([sys.executable, "-c", script], stderr=subprocess.PIPE, text=True, start_new_session=True)
        self.addCleanup(process.stderr.close)
        self.addCleanup(process.kill)
        self.assertTrue(any(line.startswith("epoch") for line in process.stderr))
        return process, run

    def test_interrupt(self):
        for ranks in (None, 3):
            process, run = self.start(ranks)
            os.killpg(process.pid, signal.SIGINT)
            self.assertRegex(process.communicate()[1], r"(?s)--resume.*KeyboardInterrupt\n$")
            self.assertEqual(processes_with(run), [])
            steps = tally.load(run).step + 2
            self.assertEqual(train(resume=run, steps=steps).step, steps)

    def test_a_temporary_run_survives_an_interrupt(self):
        script = ("import signal; from common import *; signal.signal(signal.SIGINT, signal.default_int_handler);"
                  "train(X, Y, steps=10**7, quiet=False)")
        with subprocess.Popen([sys.executable, "-c", script], stderr=subprocess.PIPE, text=True,
                              env={**os.environ, "TMPDIR": str(self.folder)}) as process:
            self.assertTrue(any(line.startswith("epoch") for line in process.stderr))
            process.send_signal(signal.SIGINT)
            run, = re.findall("resume='(.*)'", process.stderr.read())
        steps = tally.load(run).step + 2
        self.assertEqual(train(resume=run, steps=steps).step, steps)

    def test_a_temporary_run_survives_a_failure_only_with_a_checkpoint(self):
        with mock.patch("tempfile.tempdir", str(self.folder)):
            self.assertRaises(tally.TallyError, train, X, Y, epocs=3)
            self.assertEqual(os.listdir(), [])
            with mock.patch("tally._history.read", side_effect=tally.TallyError("lost")):
                self.assertRaisesRegex(tally.TallyError, "lost\n.*resume=", train, X, Y, steps=2)
        run, = os.listdir()
        self.assertEqual(train(resume=run, steps=4).step, 4)

    def test_ranks_end_with_a_killed_caller(self):
        process, run = self.start(3)
        process.kill()
        process.wait()
        while processes_with(run):
            time.sleep(0.2)
        self.assertLess(tally.load(run).step, 10**7)
