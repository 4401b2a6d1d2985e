"""graph-input.py TALLY — from the files of a graph to a prediction for each node.

Works in the current folder.  The reference propagates features with SciPy in double precision and gives them to the
trained network.  `tally predict` computes in single precision and prints six digits, so both agree within 1e-4.
"""

import io
import json
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime
import pandas as pd
import scipy.sparse as sp

import tally

TALLY = sys.argv.pop(1)
RANDOM = np.random.default_rng(0)
N = 600
TRUTH = np.arange(N) % 3
Y = np.where(np.arange(N) < 300, TRUTH, -1)
X = (RANDOM.normal(size=(N, 4)) + np.eye(4)[TRUTH]).round(3)
# The last six nodes are isolated.  Some edges are repeated, reversed or loops.
SOURCE = RANDOM.integers(N - 6, size=2400)
TARGET = 3 * RANDOM.integers(N // 3 - 2, size=2400) + (SOURCE + (RANDOM.random(2400) < 0.05)) % 3
SOURCE, TARGET = np.r_[SOURCE, SOURCE[:50], TARGET[:90], 1, 2], np.r_[TARGET, TARGET[:50], SOURCE[:90], 1, 2]
WEIGHT = RANDOM.integers(400, size=len(SOURCE)) / 4
NAMES = np.array([f"n{i}" for i in range(N)])
CLASSES = np.array(["ant", "bee", "cat", None])
TABLES = "--data nodes.csv --edges edges.csv --label kind"


def run(words: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([TALLY, *words.split()], capture_output=True, text=True, check=False, timeout=300)


def output(words: str) -> str:
    done = run(words)
    assert done.returncode == 0, f"{words}: {done.stderr}"
    return done.stdout


def train(words: str) -> Any:
    return json.loads(output(f"train --threads 1 --quiet --json {words}"))


def weights(words: str) -> str:
    return str(train(f"{words} --steps 9 --model softmax")["final_weights_xxh3"])


def warnings_of(words: str) -> str:
    return " ".join(run(f"train --threads 1 --quiet --steps 1 {words}").stderr.split())


def predict(words: str) -> pd.DataFrame:
    return pd.read_csv(io.StringIO(output(f"predict {words}")), dtype=str, keep_default_na=False)


def nodes(ids: Any = NAMES) -> pd.DataFrame:
    return pd.DataFrame({"name": ids, **dict(zip("abcd", X.T)), "kind": CLASSES[Y]})


def edges(ids: Any = NAMES) -> pd.DataFrame:
    return pd.DataFrame({"citing": ids[SOURCE], "cited": ids[TARGET]})


def propagate(x: Any, weighted: bool = False, directed: bool = False, source: Any = SOURCE, target: Any = TARGET) -> Any:
    a = sp.csr_array(((WEIGHT if weighted else 1.0) * (source != target), (target, source)), (N, N))
    a = a if weighted else a.sign()
    a = a if directed else a.maximum(a.T)
    a = a / a.data[a.data > 0].mean() + sp.eye_array(N)
    d = sp.diags_array(a.sum(1) ** -0.5)
    hops = [x]
    for _ in range(4):
        hops.append(d @ a @ d @ hops[-1])
    return np.hstack(hops)


class Graphs(unittest.TestCase):
    def setUp(self) -> None:
        nodes().to_csv("nodes.csv", index=False)
        edges().to_csv("edges.csv", index=False)

    def expect_features(self, folder: str, words: str, features: Any) -> None:
        train(f"{words} --steps 5 --output {folder}")
        found = predict(f"{folder} --probabilities").filter(regex="^p_").to_numpy(float)
        np.testing.assert_allclose(found, tally.load(folder).predict(features), atol=1e-4)

    def expect_error(self, words: str, message: str) -> None:
        done = run(f"train {words}")
        self.assertIn(done.returncode, (2, 4))
        self.assertIn(message, " ".join(done.stderr.split()))

    def test_features_are_those_of_scipy(self) -> None:
        edges().assign(weight=WEIGHT).to_csv("edges.csv", index=False)
        self.expect_features("plain", f"{TABLES} --data.weight none", propagate(X))
        self.expect_features("weighted", TABLES, propagate(X, True))
        self.expect_features("directed", f"{TABLES} --data.directed true", propagate(X, True, True))
        np.savez("pyg.npz", x=X, y=Y, edge_index=[SOURCE, TARGET], edge_weight=WEIGHT)
        self.expect_features("pyg", "--data pyg.npz --data.directed true", propagate(X, True, True))

    def test_badly_scaled_columns(self) -> None:
        year, fee, color = 1990.5 + np.arange(N) % 31, 500.0 * (np.arange(N) % 7 == 0), np.arange(N) % 2
        dense = np.c_[X, year]
        scaled = propagate(np.c_[(dense - dense.mean(0)) / dense.std(0), fee / 500, np.eye(2)[color]])
        nodes().assign(year=year, fee=fee, color=np.array(["blue", "red"])[color]).to_csv("nodes.csv", index=False)
        self.expect_features("years", TABLES, scaled)
        np.savez("years.npz", x=np.c_[dense, fee, np.eye(2)[color]], y=Y, edge_index=[SOURCE, TARGET])
        self.expect_features("year-arrays", "--data years.npz", scaled)

    def test_any_ids(self) -> None:
        expected = weights(TABLES)
        for k, ids in enumerate([2**62 + RANDOM.permutation(N), [f"{i // 2:0{4 + i % 2}}" for i in range(N)],
                                 [f'#é, "{i}"' for i in range(N)], [f"{'u' * 300}{i}" for i in range(N)],
                                 ["NA", "source", "citing", *NAMES[3:]]]):
            nodes(ids).to_csv("nodes.csv", index=False)
            edges(np.array(ids)).to_csv("edges.csv", index=False, header=k < 2)
            self.assertEqual(weights(f"{TABLES} --output ids{k}"), expected)
            self.assertEqual(list(predict(f"ids{k}")["name"]), list(map(str, ids)))

    def test_formats_give_the_same_model(self) -> None:
        expected, large, numbers = weights(TABLES), 2**62 + np.arange(N), np.arange(N)
        for name, table in ("n", nodes(large)), ("e", edges(large)):
            table.to_parquet(f"{name}.parquet")
            table.to_json(f"{name}.jsonl", orient="records", lines=True)
        for name, table in ("n", nodes()), ("e", edges()):
            table.to_csv(f"{name}.csv.gz", sep=";", decimal=",")
            Path(f"{name}.parts").mkdir()
            table[:200].to_csv(f"{name}.parts/0.csv", index=False)
            table[200:].to_csv(f"{name}.parts/1.csv", index=False)
        for suffix in "parquet", "jsonl", "csv.gz", "parts":
            self.assertEqual(weights(f"--data n.{suffix} --edges e.{suffix} --label kind"), expected, suffix)
        nodes().drop(columns="name").assign(kind=Y).to_csv("nodes.csv", index=False)
        np.savetxt("e.txt", edges(numbers), header="Nodes: 600\nFrom To")
        np.save("e.npy", edges(numbers))
        edges(numbers).astype(float).to_csv("e.tsv", sep="\t", index=False)
        Path("e.csv").write_text(f"Report\nPapers,,Other\n{edges(numbers).assign(day=7).to_csv(index=False)}Total,,9\n")
        pd.DataFrame(np.c_[SOURCE, TARGET]).to_csv("unnamed.csv")
        np.savetxt("printf.txt", edges(numbers), "%f")
        for matrix in np.eye(N), np.array([SOURCE, TARGET]):
            np.savetxt("matrix.csv", matrix, "%d", ",")
            self.expect_error("--data nodes.csv --edges matrix.csv --label kind", "rather than a matrix")
        for name in "unnamed.csv", "printf.txt", "e.txt", "e.npy", "e.tsv", "e.csv":
            self.assertEqual(weights(f"--data nodes.csv --edges {name} --label kind"), expected, name)

    def test_given_splits(self) -> None:
        split = np.array(["train", "valid", "test", "test"])[np.arange(N) % 4]
        nodes().assign(split=split).to_csv("nodes.csv", index=False)
        np.savez("masks.npz", x=X, y=Y[:, None], edge_index=np.c_[SOURCE, TARGET], train_mask=split == "train",
                 val_mask=split == "valid", test_mask=split == "test")
        for name, values in {"raw/edge": np.c_[SOURCE, TARGET], "raw/node-feat": X, "raw/node-label": np.where(Y < 0, np.nan, Y),
                             **{f"split/time/{s}": np.flatnonzero(split == s) for s in set(split)}}.items():
            Path("ogb", name).parent.mkdir(parents=True, exist_ok=True)
            pd.DataFrame(values).to_csv(f"ogb/{name}.csv.gz", index=False, header=False)
        expected = weights(f"{TABLES} --output given")
        for data in "masks.npz", "ogb", "ogb/raw":
            self.assertEqual(weights(f"--data {data}"), expected, data)
        rows = predict("given --data graph:file=nodes.csv,edges=edges.csv")
        self.assertEqual(list(rows), ["row", "predicted_kind", "probability", "node"])
        self.assertEqual(list(rows["node"]), list(NAMES[(split == "test") & (Y >= 0)]))

    def test_every_strategy_labels_the_unlabeled_nodes(self) -> None:
        for name in "allreduce", "vote", "async", "diloco", "pdadmm", "layerwise":
            train(f"{TABLES} --strategy {name} --comm sim:ranks=3 --output {name}")
            self.assertGreater(np.mean((predict(name)["predicted_kind"] == CLASSES[TRUTH])[Y < 0]), 0.9, name)

    def test_no_features_and_a_new_node(self) -> None:
        nodes()[["name", "kind"]].to_csv("nodes.csv", index=False)
        train(f"{TABLES} --output bare")
        Path("later.csv").write_text("\n".join(["name", "new", *NAMES]))
        Path("more.csv").write_text(Path("edges.csv").read_text() + "new,n1\nnew,n4\nnew,n7\n")
        found = predict("bare later.csv --edges more.csv")["predicted_kind"]
        self.assertEqual(found[0], "bee")
        self.assertGreater(np.mean(found[1:] == CLASSES[TRUTH]), 0.9)

    def test_resume(self) -> None:
        nodes().assign(a=1000 * X[:, 0]).to_csv("nodes.csv", index=False)
        weights(f"{TABLES} --recipe manual --batch-size 32 --precision float --output half")
        self.assertEqual(train("--resume half --steps 18")["final_weights_xxh3"],
                         train(f"{TABLES} --recipe manual --batch-size 32 --precision float --model softmax --steps 18")["final_weights_xxh3"])
        edges()[:-200].to_csv("edges.csv", index=False)
        self.assertIn("data", run("train --resume half --steps 20 --quiet").stderr)

    def test_arrays_that_a_run_read_as_a_table_stay_one(self) -> None:
        np.savez("old.npz", x=X, y=TRUTH, edge_index=[SOURCE, TARGET])
        weights("--data csv:train=old.npz --output old")
        self.assertRegex(train("--resume old --data old.npz --steps 12")["options"]["data"], "^csv:")
        for words in "--test-data old.npz", "--data.ignore 1":
            self.assertRegex(train(f"--data old.npz {words} --steps 1")["options"]["data"], "^csv:")
        self.assertEqual(weights("--data old.npz --validate 30% --output sized"), weights("--data old.npz --data.validate 0.3"))
        self.assertEqual(train("--resume sized --data old.npz --validate 30% --steps 12")["steps"], 12)

    def test_python_takes_the_same_files(self) -> None:
        tally.train(data="nodes.csv", edges="edges.csv", label="kind", output="python", threads=1, quiet=True)
        self.assertGreater(np.mean(predict("python")["predicted_kind"] == CLASSES[TRUTH]), 0.9)

    def test_the_edges_decide_which_column_has_the_ids(self) -> None:
        expected, rows = weights(TABLES), np.arange(N)
        shuffled, gaps = RANDOM.permutation(N), 7 * rows + 5
        for k, (table, ids) in enumerate([(nodes(shuffled), shuffled), (nodes(gaps), gaps), (nodes(), rows),
                                          (nodes(gaps).reset_index(), gaps), (nodes().assign(id=gaps), NAMES),
                                          (nodes(shuffled)[[*"abcd", "kind", "name"]], shuffled)]):
            for index in False, True:
                table.to_csv("nodes.csv", index=index)
                edges(ids).to_csv("edges.csv", index=False)
                self.assertEqual(weights(TABLES), expected, (k, index))

    def test_training_nodes_are_not_tested_unnoticed(self) -> None:
        split = np.where(Y < 0, "unlabeled", np.array(["train", "val", "test", "test"])[np.arange(N) % 4])
        nodes().assign(split=split)[::-1].to_csv("nodes.csv", index=False)
        expected = weights(f"{TABLES} --data.split split")
        self.assertEqual(weights(TABLES), expected)
        nodes().assign(**{f"{s}_mask": split == s for s in ("train", "val", "test")})[::-1].to_csv("nodes.csv")
        self.assertEqual(weights(TABLES), expected)
        nodes().to_csv("nodes.csv", index=False)
        weights(f"{TABLES} --output drawn")
        tested = json.loads(output("eval drawn --json"))
        nodes().assign(kind=CLASSES[TRUTH]).to_csv("nodes.csv", index=False)
        self.assertEqual(json.loads(output("eval drawn --json")), tested)  # more labels do not move the test nodes

    def test_output_of_predict(self) -> None:
        weights(f"{TABLES} --output written")
        words, columns = "written --data graph:file=nodes.csv,edges=edges.csv", ["row", "predicted_kind", "probability"]
        self.assertEqual(list(predict(words)), [*columns, "node"])
        self.assertEqual(list(json.loads(output(f"predict {words} --format jsonl").split()[0])),
                         ["row", "node", *columns[1:]])
        for name in "nodes.csv", "./edges.csv":
            refused = run(f"predict written -o {name}")
            self.assertEqual((refused.returncode, "the run reads" in refused.stderr), (3, True))
        Path("none.csv").write_text("source,target\n")
        self.assertIn("has no edge", run("predict written --edges none.csv --quiet").stderr)

    def test_names_of_columns_are_no_positions(self) -> None:
        expected = weights(TABLES)
        for first in "name", "":
            nodes().set_axis([first, *"0123", "kind"], axis=1).to_csv("nodes.csv", index=False)
            self.assertEqual(weights(TABLES), expected, first)

    def test_an_attribute_is_no_endpoint(self) -> None:
        nodes(np.arange(N)).to_csv("nodes.csv", index=False)
        table = pd.DataFrame({"a": SOURCE, "b": TARGET, "day": np.arange(len(SOURCE)) % 30, "time": np.arange(len(SOURCE)) % N})
        table[["a", "b"]].to_csv("edges.csv", index=False)
        expected = weights(TABLES)
        for columns, header, option in [("day a b", True, "a+b"), ("a day b", False, "1+3"), ("time a b", True, "a+b"),
                                        ("time a b", False, "2+3"), ("a b day time", True, "a+b"),
                                        ("a b day", ["a", "b", "target"], "a+b"),
                                        ("a b day time", ["a", "b", "from", "to"], "a+b")]:
            table[columns.split()].to_csv("edges.csv", index=False, header=header)
            self.expect_error(TABLES, "has node IDs too; --data.endpoints")
            self.assertEqual(weights(f"{TABLES} --data.endpoints {option} --data.weight none"), expected, columns)
        for columns, header in [("a b year", True), ("a b day", True), ("a b day time", ["from", "to", "a", "b"]),
                                ("day year a b", ["day", "year", "from", "to"]),
                                ("day a b", ["day", ":START_ID(Paper)", "cited:END_ID"])]:
            table.assign(year=2000 + table.day)[columns.split()].to_csv("edges.csv", index=False, header=header)
            self.assertEqual(weights(TABLES), expected, columns)
        table[["a", "b", "day"]].to_csv("edges.csv", index=False, header=False)
        self.assertEqual(weights(TABLES), weights(f"{TABLES} --data.endpoints 1+2 --data.weight 3"))

    def test_predict_refuses_ambiguous_endpoints(self) -> None:
        nodes(np.arange(N)).to_csv("nodes.csv", index=False)
        edges(np.arange(N)).to_csv("edges.csv", index=False)
        weights(f"{TABLES} --output plain-edges")
        expected = output("predict plain-edges")
        edges(np.arange(N)).assign(time=SOURCE[::-1]).to_csv("edges.csv", index=False)
        self.assertIn("--data.endpoints citing+cited", " ".join(run("predict plain-edges").stderr.split()))
        self.assertEqual(run("predict plain-edges").returncode, 2)
        self.assertEqual(output("predict plain-edges --data.endpoints citing+cited"), expected)

    def test_a_stored_run_keeps_ambiguous_endpoints(self) -> None:
        stored = Path(__file__).parent.parent / "compat/8"
        table = pd.read_csv(stored / "data/edges.csv")
        words = f"predict {stored}/runs/graph-tables {stored}/data/nodes.csv --edges"
        table.assign(time=np.roll(table.source, 1)).rename(columns={"source": "a"}).to_csv("edges.csv", index=False)
        done = run(f"{words} edges.csv")
        self.assertEqual(done.stdout, output(f"{words} {stored}/data/edges.csv"))
        self.assertIn("ambiguous", done.stderr)

    def test_an_endpoint_may_have_few_nodes(self) -> None:
        nodes(np.arange(N)).to_csv("nodes.csv", index=False)
        table = pd.DataFrame({"student": SOURCE, "minutes": TARGET % 200, "course": TARGET % 30})
        table.to_csv("edges.csv", index=False)
        self.expect_error(TABLES, "column course has node IDs too; --data.endpoints student+minutes")
        expected = weights(f"{TABLES} --data.endpoints student+course")
        table[["student", "course"]].to_csv("edges.csv", index=False)
        self.assertEqual(weights(TABLES), expected)

    def test_a_period_without_nodes_is_no_edge(self) -> None:
        nodes(np.arange(N)).to_csv("nodes.csv", index=False)
        edges(np.arange(N)).to_csv("edges.csv", index=False)
        expected = weights(TABLES)
        for start, end in (N + 1990, N + 2020), ("2020-01-31", None):
            pd.DataFrame({"a": SOURCE, "b": TARGET, "from": start, "to": end}).to_csv("edges.csv", index=False)
            self.assertEqual(weights(TABLES), expected)
            self.expect_error(f"{TABLES} --data.endpoints from+to", "unknown node")

    def test_a_few_edges_to_unknown_nodes_may_be_skipped(self) -> None:
        nodes(np.arange(N)).to_csv("nodes.csv", index=False)
        edges(np.arange(N)).to_csv("edges.csv", index=False)
        expected, known, skip = weights(TABLES), np.c_[SOURCE, TARGET], "--data.unknown_nodes skip"
        pairs = np.r_[[[N, 1]] * 150, known, [[2, -1]]]
        pd.DataFrame(pairs).replace(-1, None).to_csv("edges.csv", index=False, header=["a", "b"])
        np.save("edges.npy", pairs)
        for words in TABLES, TABLES.replace("edges.csv", "edges.npy"):
            self.expect_error(words, skip)
            self.assertEqual(weights(f"{words} {skip}"), expected)
            self.assertIn(f"skipped 151 of {len(pairs)} edges", warnings_of(f"{words} {skip}"))
        pd.DataFrame(np.r_[known, known + N]).to_csv("edges.csv", index=False, header=["a", "b"])
        self.expect_error(f"{TABLES} {skip}", "too many to skip")

    def test_an_ignored_array_of_a_split_is_named(self) -> None:
        held = np.arange(N) % 5 == 0
        for key in "idx_test", "test_masks", "Test_Mask", "split":
            np.savez("masks.npz", x=X, y=Y, edge_index=[SOURCE, TARGET], **{key: held})
            self.assertIn(f"the array {key} is ignored", warnings_of("--data masks.npz"))
        np.savez("masks.npz", x=X, y=Y, edge_index=[SOURCE, TARGET], test_mask=held, is_test=held, val_mask=held & False)
        self.assertNotIn("is ignored", warnings_of("--data masks.npz"))

    def test_every_mask_is_used_or_named(self) -> None:
        train_, valid, test = (np.arange(N) % 3 == k for k in range(3))
        held = np.arange(N) % 5 == 0
        for k, (masks, words) in enumerate([({"test_mask": held}, ""), ({"test_mask": held, "train_mask": ~held}, "--validate 20"),
                                            ({"is_train": ~held, "is_test": held}, "--data.split is_train+is_test")]):
            nodes().assign(**masks).to_csv("nodes.csv", index=False)
            np.savez("masks.npz", x=X, y=Y, edge_index=[SOURCE, TARGET], **masks)
            expected = weights(f"{TABLES} {words} --output masked{k}")
            rows = predict(f"masked{k} --data {train(f'--resume masked{k}')['options']['data']}")
            self.assertEqual(list(rows["node"]), list(NAMES[held & (Y >= 0)]))
            if "test_mask" in masks:
                self.assertEqual(weights(f"--data masks.npz {words}"), expected)
        for columns, words, message in [({"is_train": ~held, "is_test": held}, "", "add --data.split is_train+is_test"),
                                        ({"set": np.where(held, "test", "train")}, "", "add --data.split set"),
                                        ({"split": np.where(held, "test", "train"), "test_mask": test}, "", "--data.split names"),
                                        ({"train_mask": train_, "valid_mask": valid}, "--validate 20", "omit --validate")]:
            nodes().assign(**columns).to_csv("nodes.csv", index=False)
            self.assertIn(message, warnings_of(f"{TABLES} {words}"))

    def test_a_weak_column_keeps_the_embedding_and_the_inputs(self) -> None:
        noise = np.random.default_rng(1).normal(size=(N, 1))
        np.savez("weak.npz", x=noise, y=Y, edge_index=[SOURCE, TARGET])
        train("--data weak.npz --output weak")
        self.assertGreater(np.mean((predict("weak")["predicted"].astype(int) == TRUTH)[Y < 0]), 0.95)
        self.assertGreater(train("--data weak.npz --data.per_class 5 --data.test 200")["test_accuracy"], 0.95)
        self.assertIn("edge_embedding cannot change", run("eval weak --data graph:file=weak.npz,edge_embedding=false").stderr)
        self.assertIn("--data.edge_embedding false", run("export weak -o weak.onnx").stderr)
        with self.assertWarnsRegex(UserWarning, "lack the model's embedding"):
            expected = tally.load("weak").predict(propagate(noise))
        found = onnxruntime.InferenceSession("weak.onnx").run(None, {"features": propagate(noise).astype("f4")})[0]
        np.testing.assert_allclose(found, expected, atol=1e-4)
        self.expect_features("unembedded", "--data weak.npz --data.edge_embedding false", propagate(noise))

    def test_a_client_does_without_the_embedding(self) -> None:
        r, y, source = np.random.default_rng(1), np.arange(N) % 6, np.arange(N).repeat(3)
        target = np.where(r.random(3 * N) < 0.8, 6 * r.integers(N // 6, size=3 * N) + y[source], r.integers(N, size=3 * N))
        x, test = r.normal(size=(N, 12)) + 0.6 * np.eye(12)[y], np.arange(N) >= 450
        np.savez("useful.npz", x=x, y=y, edge_index=[source, target], test_mask=test, train_mask=~test)
        columns = train("--data useful.npz --data.edge_embedding false")["test_accuracy"]
        self.assertGreater(train("--data useful.npz --output useful")["test_accuracy"], columns + 0.03)
        output("export useful -o useful.onnx")
        rows = propagate(x, source=source, target=target).astype("f4")
        found = onnxruntime.InferenceSession("useful.onnx").run(None, {"features": rows})[0]
        self.assertGreater(np.mean((found.argmax(1) == y)[test]), columns - 0.1)

    def test_rows_are_nodes_without_edges(self) -> None:
        x = np.c_[X, 1990.5 + np.arange(N) % 31]
        np.savez("rows.npz", x=x, y=Y, edge_index=[SOURCE, TARGET])
        np.savez("new.npz", x=x[-6:])
        train("--data rows.npz --steps 20 --output rows")
        isolated = predict("rows --probabilities").filter(regex="^p_").to_numpy(float)[-6:]
        with self.assertWarnsRegex(UserWarning, "nodes without edges"):
            np.testing.assert_allclose(tally.load("rows").predict(x[-6:]), isolated, atol=1e-4)
        np.testing.assert_allclose(predict("rows new.npz --probabilities").filter(regex="^p_").to_numpy(float), isolated, atol=1e-4)

    def test_neighbors_that_do_not_help_keep_their_inputs(self) -> None:
        y = np.random.default_rng(1).integers(3, size=N)
        x = np.random.default_rng(2).normal(size=(N, 60)) + 2 * np.eye(60)[y]
        np.savez("mixed.npz", x=x, y=np.where(Y < 0, -1, y), edge_index=[SOURCE, TARGET])
        self.assertIn("do not help", run("train --data mixed.npz --steps 1").stderr)
        self.expect_features("mixed", "--data mixed.npz", propagate(x))

    def test_errors(self) -> None:
        for text, message in [("a,b\nn1,n2\nn3,x9\n", 'edges.csv: line 3, field 2: unknown node "x9"'),
                              ("n1,x9\nn1,n2\n", 'line 1, field 2: unknown node "x9"'),
                              ("n1,n2,1\nn1,n3,-2\n", 'line 2, field 3: the weight "-2"'),
                              ("n1,n2\nn1,n4\nn3\n", "line 3 has 1 field"), ("n1\nn2\n", "too few columns")]:
            Path("edges.csv").write_text(text)
            self.expect_error(TABLES, message)
        nodes([*NAMES[:-1], "n5"]).to_csv("nodes.csv", index=False)
        self.expect_error(TABLES, 'line 601, field 1: duplicate node "n5"')
        np.savez("bad.npz", x=X, y=Y, edge_index=[[0, 1, 2], [1, N, 0]])
        self.expect_error("--data bad.npz", "edge 1 has the unknown node 600")
        self.expect_error("--data graph:file=bad.npz --data.ignore 1", "ignore is for a table of nodes")


unittest.main()
