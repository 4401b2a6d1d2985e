"""Arrays of images reach a convolutional network, from Python and from the command line."""

import json

import numpy as np

import tally
from common import Y, Case, train

NCHW = np.random.default_rng(0).integers(0, 128, (len(Y), 3, 6, 8), np.uint8)
NCHW[Y == 1, 0, :3] += 127
NHWC = NCHW.transpose(0, 2, 3, 1)
CNN = "cnn:channels=4,hidden=8"


class Images(Case):
    def run_train(self, line):
        return json.loads(self.command(f"train --steps 60 --threads 1 --precision float --json {line}"))

    def test_layouts_and_types_give_the_same_model(self):
        model = train(NCHW, Y, model=CNN)
        self.assertEqual(model.input_shape, (3, 6, 8))
        self.assert_learned(model, NCHW, Y)
        np.testing.assert_array_equal(train(NHWC, Y, model=CNN).predict(NHWC), model.predict(NCHW))
        for x, y in ((NHWC.astype("f4"), np.eye(2)[Y]), (np.asfortranarray(NHWC, ">f8"), Y.astype(">U3"))):
            np.savez_compressed("a.npz", x=x, y=y)
            self.assertEqual(self.run_train(f"--data a.npz --model {CNN}")["final_weights_xxh3"],
                             model.metrics["final_weights_xxh3"])

    def test_ambiguous_channels(self):
        x = NHWC[:, 1:4, :3] / 128 - 1
        model = train(x, Y, model="softmax", data__channels="last", validation_data=(x, Y), steps=5)
        self.assertAlmostEqual(-np.log(model.predict(x)[np.arange(len(Y)), Y]).mean(), model.metrics["validate_loss"], 5)

    def test_commands(self):
        x, y = NCHW[:, 0] / 255, np.array(["cat", "dog"])[Y]
        np.save("x.npy", x)
        np.save("y.npy", y)
        np.savez("a.npz", x_train=x[50:], y_train=y[50:], x_test=x[:50], y_test=y[:50])
        self.run_train(f"--data x.npy --data.labels y.npy --test-data x.npy --data.test_labels y.npy --model {CNN} --output run")
        self.assert_learned(tally.load("run"), x, y)
        self.assertEqual([line.split(",")[1] for line in self.command("predict run x.npy").split()[1:]], list(y))
        for data, count in (("", 200), ("--data a.npz", 50), ("--test-data a.npz", 50)):
            score = json.loads(self.command(f"eval run --json {data}"))
            self.assertEqual((score["samples"], score["accuracy"]), (count, 1))
        self.assertIn("--data.test_labels", self.command("eval run --test-data ./x.npy", fails=True))
        self.command("train --resume run --steps 65")
        self.command("export run --output run.onnx")
        for options in ("--init-from run", "--model softmax --augment mixup+flip"):
            self.assertRegex(self.run_train(f"--data a.npz {options}")["options"]["data"], "^image_arrays:")

    def test_other_models_read_a_table(self):
        np.savez("a.npz", x=NHWC, y=np.eye(2, dtype=bool)[Y])
        for options in ("--output run", "--model cnn:channels=none"):
            self.assertRegex(self.run_train(f"--data a.npz {options}")["options"]["data"], "^csv:")
        self.assert_learned(tally.load("run"), NHWC, Y)

    def test_refusals(self):
        for message, arrays in [("has no labels", {"x": NCHW}),
                                ("2 dimensions", {"x": NCHW[:, 0, 0], "y": Y}),
                                ("finite pixels", {"x": NCHW * np.nan, "y": Y}),
                                ("all pixels", {"x": NCHW * 0, "y": Y}),
                                ("--target y", {"x": NCHW, "y": Y / 2}),
                                ("only the class 0", {"x": NCHW, "y": Y * 0}),
                                ("one-hot", {"x": NCHW, "y": np.c_[Y, Y]}),
                                ("Unicode text", {"x": NCHW, "y": ["é" * 128] * len(Y)}),
                                ("label 2", {"x": NCHW, "y": Y, "x_test": NHWC, "y_test": Y + 1}),
                                ("expected 3x6x8", {"x": NCHW, "y": Y, "x_test": NCHW[:, 0], "y_test": Y})]:
            np.savez("a.npz", **arrays)
            self.assertIn(message, self.command("train --data a.npz --model cnn", fails=True))
