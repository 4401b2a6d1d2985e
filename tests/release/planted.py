"""planted.py: compare.py reports each kind of break that is planted in recorded outputs, and accepts what is no break."""

import json
import shutil
import tempfile
import unittest
from pathlib import Path

import compare

[RECORD] = (path.parent for path in compare.HERE.glob("*/outputs.json"))


class Planted(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(RECORD, self.folder / RECORD.name)
        self.intend("")
        self.outputs = {**dict.fromkeys(compare.programs.PROGRAMS), **json.loads((RECORD / "outputs.json").read_text())}
        self.plans = compare.read_plans(RECORD / "plans.txt")

    def intend(self, text):
        (self.folder / RECORD.name / "differences").write_text(text)

    def expect(self, *texts):
        found = list(compare.failures(self.outputs, self.plans, self.folder))
        self.assertEqual(len(found), len(texts), found)
        for text, failure in zip(texts, found):
            self.assertIn(text, failure)

    def test_additions_and_better_scores_are_no_break(self):
        self.outputs["target"]["eval"]["keys"].append(".new: number")
        self.outputs["column-dates"]["scores"]["test"] += 0.2
        self.outputs["column-real"]["scores"]["test"] -= 0.01
        self.expect()

    def test_breaks(self):
        self.outputs["column-real"]["inputs"].pop()
        self.outputs["column-dates"]["task"] = "regression"
        self.outputs["column-missing"]["onnx"]["scores"]["client"] -= 0.1
        self.outputs["target"]["eval"]["keys"].remove(".r2: number")
        self.outputs["graph"]["predict"].append("node")
        self.outputs["resume"] = {"error": "refused"}
        self.plans["--data digits"]["epochs"] = "1"
        self.expect("column-real/inputs was", "column-dates/task was", "client has fallen", ".r2: number is missing",
                    "graph/predict was", "resume/error refused", "plan/--data digits/epochs was")

    def test_a_listed_difference_needs_a_reason_and_must_exist(self):
        self.intend("plan/--data digits/ep*\n    A reason.\n")
        self.expect("which does not differ")
        self.plans["--data digits"].update(epochs="1", rate="1")
        self.expect("plan/--data digits/rate")
        self.intend("plan/*\n")
        self.assertRaisesRegex(SystemExit, "has no reason", self.expect)


unittest.main()
