"""inference.py TALLY — tally.load against `tally predict`, `tally generate` and ONNX Runtime.

Works in the current folder.  The commands print six digits, and ONNX Runtime sums in another order:
both agree within 1e-5, relative to the largest value.
"""

import copy
import csv
import ctypes
import glob
import os
import signal
import struct
import subprocess
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import onnx
import onnxruntime
from safetensors.numpy import load_file, save_file

import tally

TALLY = sys.argv.pop(1)
RANDOM = np.random.default_rng(0)


def command(*words):
    done = subprocess.run([TALLY, *map(str, words)], capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{words}: {done.stderr}"
    return done.stdout


def train(run, data, model, *more):
    command("train", "--data", data, "--model", model, "--out", run, "--steps", 8, "--batch", 8, "--rule", "adam",
            "--rate", .01, "--threads", 1, "--quiet", *more)
    return tally.load(run)


def predict(run, *more):
    rows = list(csv.reader(command("predict", run, *more, "--probabilities").splitlines()))
    first = next((i for i, name in enumerate(rows[0]) if name.startswith("p_")), -1)
    return np.array([row[first:] for row in rows[1:]], float)


def run_onnx(model, x):
    model.export("model.onnx")
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession("model.onnx", options)
    return session.run([model.output_name], {model.input_name: np.asarray(x, np.float32)})[0]


def expect_close(ours, theirs):
    assert ours.shape == theirs.shape, (ours.shape, theirs.shape)
    np.testing.assert_allclose(ours, theirs, rtol=0, atol=1e-5 * max(1, abs(theirs).max()))


def write_images(folder, pixels):
    os.mkdir(folder)
    for split in "train", "t10k":
        for name, v in ("images-idx3", pixels), ("labels-idx1", (np.arange(len(pixels)) % 3).astype(np.uint8)):
            with open(f"{folder}/{split}-{name}-ubyte", "wb") as file:
                file.write(struct.pack(f">2xBB{v.ndim}I", 8, v.ndim, *v.shape) + v.tobytes())
    return f"idx:dir={folder},scale=centred"


def write_table(path, rows):
    with open(path, "w", encoding="utf-8") as file:
        csv.writer(file).writerows([["NA" if cell is None else cell for cell in row] for row in rows])


class Images(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pixels = RANDOM.integers(0, 256, (1100, 2, 4, 5), np.uint8)  # more than one batch
        cls.data = write_images("images", cls.pixels)
        cls.model = train("cnn", cls.data, "file:lines=conv out=4 size=3 pad=1;batch_norm;relu;max_pool size=2;"
                          "dense out=8;leaky_relu;dense out=8;softplus;dense out=8;sigmoid;dense")

    def test_agrees_with_the_command_and_onnx_runtime(self):
        model = self.model
        self.assertEqual((model.input_shape, model.output_shape, model.classes, model.step),
                         ((2, 4, 5), (3,), ["0", "1", "2"], 8))
        p = model.predict(self.pixels)
        expect_close(p, predict("cnn", "--data", self.data))
        expect_close(p, run_onnx(model, self.pixels))
        expect_close(model.predict(np.asfortranarray(self.pixels[::2], np.float64)), p[::2])
        expect_close(model.predict(self.pixels[:1].tolist()), p[:1])
        self.assertEqual(model.predict(self.pixels[:0]).shape, (0, 3))

    def test_onnx_has_the_standard_operators(self):
        self.model.export("model.onnx")
        graph = onnx.load("model.onnx").graph
        self.assertEqual([n.op_type for n in graph.node if "/" in n.name and not n.name.startswith(("input", "output"))],
                         ["Reshape", "Conv", "BatchNormalization", "Relu", "MaxPool", "Transpose", "Reshape", "Gemm",
                          "LeakyRelu", "Gemm", "Softplus", "Gemm", "Sigmoid", "Gemm"])
        self.assertLessEqual({"conv1.weight", "batch_norm1.running_var"}, {i.name for i in graph.initializer})

    def test_checkpoints_and_exported_files_predict_the_same(self):
        x = self.pixels[:5]
        self.model.export("torch.safetensors")
        self.model.export("own.safetensors", names="tally")
        save_file(load_file("torch.safetensors"), "plain.safetensors")
        checkpoint = os.path.dirname(max(glob.glob("cnn/*/*/*.safetensors")))
        for model in (tally.load("torch.safetensors"), tally.load("own.safetensors"), tally.load(checkpoint),
                      tally.load("plain.safetensors", like="cnn")):
            np.testing.assert_array_equal(model.predict(x), self.model.predict(x))
        self.assertRaisesRegex(tally.TallyError, "--like", tally.load, "plain.safetensors")

    def test_threads_share_a_model(self):
        batches = [self.pixels[:n] for n in range(1, 40)]
        with tally.load("cnn") as model, ThreadPoolExecutor(4) as pool:
            for x, p in zip(batches, pool.map(model.predict, batches)):
                expect_close(p, self.model.predict(x))
        self.assertRaisesRegex(ValueError, "closed", model.predict, self.pixels)

    def test_bad_arguments_raise(self):
        x = self.pixels[:2]
        for error, message, samples in [
                (ValueError, r"shape \(2, 40\); expected pixels of shape \(count, 2, 4, 5\)", x.reshape(2, -1)),
                (ValueError, r"one sample as \[sample\]", x[0]),
                (ValueError, r"shape \(2, 5, 4, 2\)", x.transpose(0, 3, 2, 1)),
                (ValueError, r"shape \(\)", 1),
                (ValueError, "sample 1 .* not finite", x * np.array([1, np.nan]).reshape(2, 1, 1, 1)),
                (TypeError, "dtype complex", x + 0j),
                (TypeError, "dtype <U", x.astype(str)),
                (TypeError, "dtype object", None)]:
            self.assertRaisesRegex(error, message, self.model.predict, samples)
        self.assertRaisesRegex(tally.TallyError, "not trained on a text", self.model.generate)
        self.assertRaisesRegex(tally.TallyError, ".onnx or .gguf", self.model.export, "model.pt")
        self.assertRaisesRegex(tally.TallyError, "holds no run", tally.load, "images")
        expect_close(copy.copy(self.model).predict(x), self.model.predict(x))

    def test_a_reduced_precision_is_kept(self):
        model = train("fp8", self.data, "mlp:hidden=8", "--precision", "fp8")
        expect_close(model.predict(self.pixels), predict("fp8", "--data", self.data))
        self.assertWarnsRegex(UserWarning, "32 bits", model.export, "fp8.onnx")

    def test_multitask_heads_become_classes(self):
        pixels = self.pixels[:20, 0]
        data = write_images("grey", pixels)
        model = train("tasks", data, "mlp:hidden=8", "--trainer", "multitask")
        expect_close(model.predict(pixels), predict("tasks", "--data", data))


class Tables(unittest.TestCase):
    ROWS = [[1.5, "red", 10], [None, "blue", 7], [-2, None, 3], [0.25, "Red", None]]

    @classmethod
    def setUpClass(cls):
        write_table("train.csv", [["size", "color", "code", "price"],
                                  *([i / 8, ["red", "blue"][i % 2], [3, 7, 10][i % 3], 100 + i * 2.5] for i in range(24))])
        write_table("new.csv", [["size", "color", "code"], *cls.ROWS])
        cls.model = train("table", "csv:train=train.csv,target=price,words=code", "mlp:hidden=8")
        os.remove("train.csv")

    def test_agrees_with_the_command_and_onnx_runtime(self):
        model = tally.load("table")
        self.assertEqual((model.columns, model.categories, model.classes),
                         (["size", "color", "code"], [[], ["blue", "red"], ["3", "7", "10"]], []))
        y = model.predict(self.ROWS)
        expect_close(y, predict("table", "new.csv"))
        expect_close(y[[0, 2]], run_onnx(model, [[1.5, 1, 2], [-2, -1, 0]]))
        expect_close(model.predict({"code": [10.0], "price": [0], "size": [1.5], "color": ["red"]}), y[:1])
        with self.assertWarnsRegex(UserWarning, "color .* did not see.*green"):
            expect_close(model.predict([[-2, "green", 3]]), y[2:3])

    def test_bad_arguments_raise(self):
        for error, message, samples in [
                (ValueError, r"\(count, 3\)", [[1, "red"]]),
                (ValueError, r"lack the columns \['code'\]", {"size": [1], "color": ["red"]}),
                (ValueError, "equal lengths", {"size": [1, 2], "color": ["red"], "code": [3]}),
                (TypeError, "size is numeric", [["big", "red", 3]]),
                (TypeError, "expected a category such as 'blue'", np.array([[1., 0, 3]])),
                (tally.TallyError, r"1e\+300 in column size", [[1e300, "red", 3]])]:
            self.assertRaisesRegex(error, message, self.model.predict, samples)


class Features(unittest.TestCase):
    def test_libsvm_features_are_scaled(self):
        x = RANDOM.integers(1, 40, (12, 3)) / 8
        with open("rows.txt", "w", encoding="utf-8") as file:
            for i, row in enumerate(x):
                print(2 * (i % 2) - 1, *(f"{k + 1}:{v}" for k, v in enumerate(row)), file=file)
        model = train("sparse", "libsvm:train=rows.txt,scale=standard", "softmax", "--loss", "squared")
        self.assertEqual(model.classes, ["-1", "1"])
        expect_close(model.predict(x), predict("sparse", "rows.txt"))
        expect_close(model.predict(x), run_onnx(model, x))

    def test_libsvm_outliers_are_compressed(self):
        x = np.exp(4 * np.random.default_rng(1).normal(size=(400, 2))).astype(np.float32).astype(float)
        with open("tails.txt", "w", encoding="utf-8") as file:
            for row in x:
                print(int(row[0] > 1), *(f"{k + 1}:{v}" for k, v in enumerate(row)), file=file)
        model = train("tails", "libsvm:train=tails.txt", "softmax")
        with open("tails/manifest.json", encoding="utf-8") as file:
            self.assertIn('"asinh"', file.read())
        expect_close(model.predict(x), predict("tails", "tails.txt"))
        expect_close(model.predict(x), run_onnx(model, x))


class Text(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with open("text.txt", "w", encoding="utf-8") as file:
            file.write("the café is near the théâtre\n" * 20)
        cls.model = train("gpt", "text:file=text.txt", "transformer:layers=1,heads=2,width=8,block=6,positions=rotary")

    def test_agrees_with_the_command_and_onnx_runtime(self):
        text = self.model.generate("the café", tokens=30, temperature=.7, top_k=5, seed=3)
        self.assertEqual(f"the café{text}\n", command("generate", "gpt", "--prompt", "the café", "--tokens", 30,
                                                      "--temperature", .7, "--top-k", 5, "--seed", 3))
        self.assertEqual(self.model.generate(tokens=30, kv_cache=True), self.model.generate(tokens=30, kv_cache=False))
        tokens = [[self.model.classes.index(c) for c in part] for part in ("the ca", "e café")]
        p = self.model.predict(tokens)
        expect_close(p, run_onnx(self.model, tokens))
        self.assertEqual(self.model.generate("the ca", tokens=1, temperature=0), self.model.classes[p[0, -1].argmax()])

    def test_bad_arguments_raise(self):
        generate = self.model.generate
        self.assertRaisesRegex(TypeError, "expected str", generate, b"the")
        self.assertRaisesRegex(ValueError, "NUL", generate, "the\0")
        self.assertRaisesRegex(ValueError, "tokens=-1", generate, tokens=-1)
        self.assertRaisesRegex(tally.TallyError, "temperature=-1", generate, temperature=-1)
        self.assertRaisesRegex(tally.TallyError, "the prompt", generate, "Z")
        self.assertRaisesRegex(tally.TallyError, "token 99", self.model.predict, [[99] * 6])

    def test_an_interrupt_stops_generation(self):
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with self.assertRaises(KeyboardInterrupt):
            threading.Timer(.1, signal.pthread_kill, (threading.get_ident(), signal.SIGINT)).start()
            self.model.generate(tokens=2 ** 60)
        self.assertEqual(len(self.model.generate(tokens=3)), 3)


class Process(unittest.TestCase):
    def test_mpi_is_not_started(self):
        train("small", "digits", "softmax").predict(np.zeros((1, 8, 8)))
        started = ctypes.c_int(0)
        if initialized := getattr(ctypes.CDLL(None), "MPI_Initialized", None):  # else MPI is not even loaded
            initialized(ctypes.byref(started))
        self.assertFalse(started.value)


unittest.main()
