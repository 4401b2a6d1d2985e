"""plots.py NAME — checks the files that plots.sh has written; NAME is that of its odd run."""

import csv
import json
import math
import pathlib
import re
import sys
import xml.etree.ElementTree as tree
from typing import Any

SVG = "{http://www.w3.org/2000/svg}"
ODD = sys.argv[1]
RUNS = sorted(path.name for path in pathlib.Path("runs").iterdir())


def load(path: str) -> Any:
    return json.loads(pathlib.Path(path).read_text(encoding="utf-8"))


def table(path: str) -> list[dict[str, str]]:
    with open(path, newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file, strict=True))


def metrics(run: str) -> list[tuple[int, str, float]]:
    lines = pathlib.Path("runs", run, "metrics.jsonl").read_text(encoding="utf-8").splitlines()
    return [(line["step"], line["name"], float(line["value"])) for line in map(json.loads, lines)]


def cell(run: str) -> str:
    return "'" + run if run == ODD else run


def texts(path: str) -> list[str]:
    return [node.text or "" for node in tree.parse(path).iter(SVG + "text")]


def marks(path: str, name: str) -> list[tree.Element]:
    """The paths of a series."""
    titles = name, f"{name} and 2 more"  # copies of a run are one series
    groups = [g for g in tree.parse(path).iter(SVG + "g") if g.findtext(SVG + "title") in titles]
    assert groups, (path, name)
    return [mark for g in groups for mark in g.iter(SVG + "path")]


def color(path: str, name: str) -> str:
    only, = {mark.attrib["stroke"] for mark in marks(path, name)}
    return only


def check_standalone(path: pathlib.Path) -> None:
    root, text = tree.parse(path).getroot(), path.read_text(encoding="utf-8")
    assert root.tag == SVG + "svg" and root.attrib["viewBox"] == f"0 0 {root.attrib['width']} {root.attrib['height']}"
    assert not re.search(r"var\(|<script|<style|href=|currentColor", text), path
    assert root.findall(SVG + "rect")[0].attrib["fill"] == "#ffffff"
    shown = "".join(texts(str(path))).replace(" ", "")
    assert root.findtext(SVG + "title", "?").replace(" ", "") in shown, path
    assert not any(re.search("nan|inf", value) for node in root.iter() for value in node.attrib.values()), path
    rows = table(str(path.with_suffix(".csv")))
    assert rows and all(None not in row and None not in row.values() for row in rows), path


def check_curves() -> None:
    rows = table("all/loss-steps.csv")
    for run in RUNS:
        for name in "train/current_loss", "validate/loss", "test/loss":
            wanted = {step: repr(value) for step, metric, value in metrics(run) if metric == name}
            found = {int(row["step"]): repr(float(row["value"])) for row in rows
                     if (row["run"], row["metric"]) == (cell(run), name)}
            assert found == wanted, (run, name, found, wanted)
    assert {"steps", "training", "vote --link 1gbit,50us on 4 hosts"} <= set(texts("few/loss-steps.svg"))
    assert "validation" in texts("all/loss-steps.svg")
    assert "A series without finite values is not shown." in " ".join(texts("all/loss-steps.svg"))


def check_totals() -> None:
    """The console's total and the end of the curve are the bytes of all ranks, also beside idle hosts."""
    assert load("async.json")["ranks"] < 8, "no host is idle"
    for run in "allreduce", "vote", "async", "layerwise", "sparseloco", "pdadmm", "pipeline":
        result = load(f"{run}.json")
        sent = result["bytes_sent_per_rank_per_step"] * result["ranks"] * result["steps"]
        drawn = max(float(row["bytes"]) for row in table("all/loss-bytes.csv") if row["run"] == run)
        assert math.isclose(result["traffic"]["sent"]["gradients"], sent), (run, result["traffic"], sent)
        assert math.isclose(drawn, sent, rel_tol=0.02), (run, drawn, sent)


def check_phases() -> None:
    rows = table("all/details/phases.csv")
    for run in RUNS:
        phases = {row["phase"]: float(row["milliseconds"]) for row in rows if row["run"] == cell(run)}
        logged = metrics("async" if run == "running" else run)
        steps = max(step for step, name, _ in logged if name == "train/seconds")
        by_rank: dict[str, float] = {}
        for _, name, value in logged:
            if name.startswith("gradient/seconds/"):
                by_rank[name] = by_rank.get(name, 0) + value
        is_asynchronous = any(name.startswith("server/pushes/") for _, name, _ in logged)
        seconds = sum(by_rank.values()) / len(by_rank) if is_asynchronous else by_rank["gradient/seconds/0"]
        # A worker's last push may arrive after the last step.
        assert seconds > 0 and math.isclose(phases["gradient"], 1000 * seconds / steps, rel_tol=0.1), (run, phases)
        assert not is_asynchronous or run == "hogwild" or phases["wait"] > 0, (run, phases)


def check_colors() -> None:
    report = "all/loss-time.svg"
    strategies = "allreduce", "vote", "async", "pdadmm", "layerwise", "sparseloco"
    assert len({color(report, name) for name in strategies}) == len(strategies)
    for path in "few/loss-steps.svg", "train/accuracy-time.svg", "predict/step-time.svg":
        assert all(color(path, name) == color(report, name) for name in ("vote", "async")), path
    assert color("scaling/speedup.svg", "same") == color(report, "vote")
    assert color("few/loss-steps.svg", "allreduce") != color("few/loss-steps.svg", ODD)
    # In print, only the markers tell series apart.
    for path, names in (("few/loss-steps.svg", ("allreduce", "vote", "async", ODD)),
                        ("train/accuracy-time.svg", ("allreduce", "vote", "async", "vote:lr=1e-9")),
                        ("predict/step-time.svg", ("allreduce", "vote", "async", "pdadmm"))):
        shapes = [frozenset(re.sub(r"^M[^m]*", "", mark.attrib["d"]) for mark in marks(path, name)
                            if mark.attrib["fill"] != "none") for name in names]
        assert len(set(shapes)) == len(names), (path, shapes)


def check_benchmarks() -> None:
    train = load("train.json")
    for name, points in train["curves"].items():
        assert [(float(row["seconds"]), float(row["value"])) for row in table("train/accuracy-time.csv")
                if row["strategy"] == name] == [(point["seconds"], point["accuracy"]) for point in points], name
    for row in train["rows"]:
        sent = [float(point["bytes"]) for point in table("train/accuracy-bytes.csv") if point["strategy"] == row["strategy"]]
        assert math.isclose(sent[-1], row["target_bytes"] or row["bytes_sent"] * train["curves"][row["strategy"]][-1]["step"])
    assert "target: 60 %" in texts("train/accuracy-time.svg") and marks("train/accuracy-time.svg", "target: 60 %")
    assert not any("color" in row for row in train["rows"] + load("scaling.json")["rows"])
    assert {float(row["hosts"]): float(row["speedup"]) for row in table("scaling/speedup.csv")} == \
        {row["hosts"]: row["speedup"] for row in load("scaling.json")["rows"]}
    assert {(row["strategy"], int(row["hosts"])): float(row["bytes_per_host"]) for row in table("predict/bytes.csv")} == \
        {(row["strategy"], row["hosts"]): row["bytes_per_host"] for row in load("predict.json")["rows"]}


def check_annotations() -> None:
    """Idle ranks and unequal steps are shown in the SVG, and leave the names in the CSV alone."""
    used = f"({load('async.json')['ranks']} of 8 ranks)"
    legend = " ".join(texts("few/accuracy-time.svg"))
    assert f"async --link 100mbit,5ms on 8 hosts {used}" in legend and "allreduce" in legend
    assert {"async", used, "(4 of 4 ranks)"} & set(texts("few/details/phases.svg")) == {"async", used}
    for path in "all/loss-time.svg", "all/details/phases.svg", "final/time.svg", "final/final-accuracy.svg":
        assert "(4 of 5 ranks)" in " ".join(texts(path)), path  # layerwise, with four layers
    for plot in *pathlib.Path("all").rglob("*.csv"), *pathlib.Path("final").glob("*.csv"):
        assert " ranks)" not in plot.read_text(encoding="utf-8"), plot
    for path in "all/details/phases.svg", "all/loss-steps.svg", "final/time.svg", "final/bytes.svg", "final/phases.svg":
        assert "the whole training set in pdadmm" in " ".join(texts(path)), path
    note = " ".join(texts("final/time.svg"))
    assert all(part in note for part in ("40 in allreduce", "80 in vote:batch=16", "--comm.clock cpu")), note


def check_final_quality() -> None:
    result = load("final.json")
    rows = result["rows"] + [result["one_host"]]
    for metric, column, scale in ("accuracy", "percent", 100), ("loss", "loss", 1):
        assert [(row["strategy"], float(row[column])) for row in table(f"final/final-{metric}.csv")] == \
            [(row["strategy"], scale * row[f"final_{metric}"]) for row in rows], metric
        assert [(float(row["min"]), float(row["max"])) for row in table(f"final/final-{metric}-range.csv")] == \
            [(scale * min(row[f"{metric}_by_seed"]), scale * max(row[f"{metric}_by_seed"])) for row in rows], metric
    assert {"Final test accuracy", "The mean and range of 2 seeds."} <= set(texts("final/final-accuracy.svg"))
    assert "clock" not in result and not any({"used_ranks", "step_samples"} & set(row) for row in rows)


def main() -> None:
    for folder in "all", "few", "train", "final", "scaling", "predict":
        plots = list(pathlib.Path(folder).rglob("*.svg"))
        assert len(plots) >= 2, folder
        for path in plots:
            check_standalone(path)
    page = pathlib.Path("page.html").read_text(encoding="utf-8")
    assert page.count("<svg ") == len(list(pathlib.Path("all").rglob("*.svg")))
    assert page.index("<table") < page.index("<svg ")
    check_curves()
    check_totals()
    check_phases()
    check_colors()
    check_benchmarks()
    check_annotations()
    check_final_quality()


main()
