"""rows.py TALLY BERT: the rows and classes of files that pandas and datasets write, and predictions from strings."""

import json
import subprocess
import sys
from pathlib import Path

import datasets
import numpy as np
import pandas
import pyarrow.parquet

import tally

PROGRAM, BERT = sys.argv[1:]
TEXTS = ["a good film", 'a "bad" book', '"good"', "good,\nbad", "bad\tfilm; a book", " good ", "```a```", "#1 é", "10"]


def run(*words):
    done = subprocess.run([PROGRAM, *words], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done


def train(*words):
    return json.loads(run("train", "--steps", "1", "--threads", "1", "--json", "--data", *words).stdout)


def check_class_names():
    for name, classes in ("first", ["yes", "no"]), ("second", ["no", "yes"]):
        features = datasets.Features(text=datasets.Value("string"), label=datasets.ClassLabel(names=classes))
        rows = {"text": TEXTS, "label": ["yes", "no", "no"] * 3}
        datasets.Dataset.from_dict(rows, features).to_parquet(f"{name}.parquet")
    pandas.DataFrame(rows).to_csv("names.csv")
    train("first.parquet", "--model", BERT, "--output", "run")
    assert tally.load("run").classes == ["yes", "no"]
    assert len({run("eval", "run", "--data", file, "--json").stdout
                for file in ("first.parquet", "second.parquet", "names.csv")}) == 1


def check_predictions():
    wanted = tally.load("run").predict(TEXTS).max(axis=1)
    frame = pandas.DataFrame({"id": range(len(TEXTS)), "text": TEXTS})
    for columns in ["text"], ["id", "text"], ["text", "id"]:
        for name, separator in ("new.csv", ","), ("new.csv", ";"), ("new.tsv", "\t"):
            frame[columns].to_csv(name, sep=separator, index=False)
            run("predict", "run", name, "-o", "answers.tsv")
            answers = pandas.read_csv("answers.tsv", sep="\t")
            assert answers[columns].equals(frame[columns]), (columns, separator, answers)
            assert np.allclose(answers["probability"], wanted, atol=1e-5)


def check_numbers():
    frame = pandas.DataFrame({"x": np.sin(np.arange(1200)).round(3), "color": ["red", "blue", "red"] * 400,
                              "kind": [0, 1] * 600})
    frame.loc[3, "x"] = None
    frame.to_csv("table.csv", index=False)
    frame.to_parquet("table.parquet")
    assert len({train(f"table.{kind}", "--label", "kind")["final_weights_xxh3"] for kind in ("csv", "parquet")}) == 1


def check_tool_calls():
    rows = [{"messages": [{"role": "assistant", "tool_calls": [{"name": "f", "arguments": arguments}]}]}
            for arguments in ({"town": "Ur"}, {"item": "tea"})]
    pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows), "calls.parquet")
    Path("calls.jinja").write_text(">{% for m in messages %}{{ m.content }}{{ (m.tool_calls or []) | tojson }}"
                                   "{{ eos_token }}{% endfor %}")
    said = run("train", "--data", "calls.parquet", "--data.template", "calls.jinja", "--dry-run").stderr
    assert '{"town": "Ur"}' in said, said


check_class_names()
check_predictions()
check_numbers()
check_tool_calls()
