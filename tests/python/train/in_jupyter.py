"""Jupyter executes the manual's notebook, and interrupts a cell that trains."""

from pathlib import Path

import nbformat
from nbclient import NotebookClient

from common import Case

NOTEBOOK = Path(__file__).parents[3] / "docs/example/dataframe.ipynb"
CHECKS = """
assert model.metrics["ranks"] == 4 and model.metrics["options"]["exchange"].startswith("vote")
assert model.history["train/loss"][0] > model.metrics["train_loss"]
accuracy = (model.predict_labels(test) == test["outcome"]).mean()
assert accuracy > 0.9 and abs(accuracy - model.metrics["test_accuracy"]) < 0.02, accuracy
"""
INTERRUPTED = """
import common, os, tempfile
tempfile.tempdir = os.getcwd()
try:
    tally.train(train, "outcome", ranks=4, steps=10**7)
except KeyboardInterrupt:
    print("left:", common.processes_with(os.getcwd()), [os.listdir(f"{run}/checkpoints") != [] for run in os.listdir()])
"""


class Client(NotebookClient):
    has_interrupted = False

    def process_message(self, msg, cell, cell_index):
        if cell.source == INTERRUPTED and "training loss" in msg["content"].get("text", "") and not self.has_interrupted:
            self.has_interrupted = True
            self.kc.control_channel.send(self.kc.session.msg("interrupt_request", {}))
        return super().process_message(msg, cell, cell_index)


class Notebook(Case):
    def test_trains_and_predicts(self):
        notebook = nbformat.read(NOTEBOOK, 4)
        notebook.cells += [nbformat.v4.new_code_cell(source) for source in (INTERRUPTED, CHECKS)]
        Client(notebook, startup_timeout=600).execute()
        printed = ["".join(output.get("text", "") for output in cell.get("outputs", [])) for cell in notebook.cells]
        self.assertRegex("".join(printed[:-2]), "(?s)4 ranks.*epoch.*test accuracy")
        self.assertRegex(printed[-2], r"(?s)resume='\S+/tally-run-.*left: \[\] \[True\]")
