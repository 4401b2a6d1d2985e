"""report-series.py — checks the files that report-series.sh has written."""

import csv
import json
import math
import pathlib
import re
import xml.etree.ElementTree as tree

SVG = "{http://www.w3.org/2000/svg}"


def path_of(file: str) -> str:
    folder, name = file.split("/")
    return f"plots/{file}" if name.startswith(("loss-", "accuracy-", "final-")) else f"plots/{folder}/details/{name}"


def table(plot: str) -> list[dict[str, str]]:
    with open(path_of(f"{plot}.csv"), newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file, strict=True))


def curve(run: str, metric: str) -> dict[int, float]:
    lines = map(json.loads, pathlib.Path(run, "metrics.jsonl").read_text(encoding="utf-8").splitlines())
    return {line["step"]: line["value"] for line in lines if line["name"] == metric}


def texts(plot: str) -> list[str]:
    return [node.text or "" for node in tree.parse(path_of(f"{plot}.svg")).iter(SVG + "text")]


def lines(plot: str) -> dict[str, tree.Element]:
    """The first path of each drawn series."""
    groups = [g for g in tree.parse(path_of(f"{plot}.svg")).iter(SVG + "g") if g.findtext(SVG + "title")]
    return {g.findtext(SVG + "title", ""): g.findall(SVG + "path")[0] for g in reversed(groups)}


def points(plot: str, column: str) -> dict[str, list[float]]:
    found: dict[str, list[float]] = {}
    for row in table(plot):
        found.setdefault(row["series"].lstrip("'"), []).append(float(row[column]))
    return found


def check_range(row: dict[str, str], column: str, values: list[float]) -> None:
    wanted = {column: sum(values) / len(values), "min": min(values), "max": max(values), "runs": len(values)}
    assert all(math.isclose(float(row[key]), value) for key, value in wanted.items()), (row, wanted)


def check_attacks() -> None:
    drawn = lines("attacks/loss-steps")
    assert set(drawn) == {"no attack", "--attack sign_flip:ranks=4", "--attack sign_flip:ranks=1x3-4"}, drawn
    assert set(drawn) <= set(texts("attacks/loss-steps"))
    assert len({path.attrib["stroke"] for path in drawn.values()}) == 3
    runs = table("attacks/loss-steps")
    assert list(runs[0]) == ["run", "metric", "step", "value"] and len({row["run"] for row in runs}) == 6
    first, second = (curve(f"attacks/a-s{seed}", "train/current_loss") for seed in (1, 2))
    means = {int(row["step"]): row for row in table("attacks/loss-steps-range")
             if (row["series"], row["metric"]) == ("no attack", "train/current_loss")}
    check_range(means[12], "value", [first[12], second[12]])
    check_range(means[6], "value", [first[6], (second[4] + second[8]) / 2])
    assert points("attacks/final-accuracy-attackers", "attackers") == {"--attack sign_flip": [0, 1, 3]}
    for row, ranks in zip(table("attacks/final-accuracy-attackers"), ("", "4", "1x3-4")):
        check_range(row, "accuracy", [curve(f"attacks/a{ranks}-s{seed}", "test/accuracy")[12] for seed in (1, 2)])
    assert "attack sign_flip:ranks=1x3-4" in pathlib.Path("attacks.md").read_text(encoding="utf-8").replace("\\", "")


def check_bits() -> None:
    assert {"--trainer.bits 2", "--trainer.bits 8"} <= set(texts("bits/loss-bytes"))
    assert any("gradient bytes" in text for text in texts("bits/loss-bytes"))
    sent = points("bits/final-bytes-trainer-bits", "bytes")
    assert sent["admm"][0] < sent["admm"][1] < sent["--trainer.quantize none"][0], sent


def check_speedups(folder: str, runs: int) -> str:
    text = pathlib.Path(f"{folder}.md").read_text(encoding="utf-8")
    rows = [line.strip("| ").split(" | ") for line in text.split("## Scaling")[1].split("\n## ")[0].splitlines()
            if re.match(r"\| \w+-s\d", line)]
    speed = {row[0]: float(row[4]) / curve(f"{folder}/{row[0]}", "train/seconds")[12] for row in rows}
    assert len(speed) == runs, speed
    for row in rows:
        assert math.isclose(float(row[7]), speed[row[0]] / speed["one-s1"], rel_tol=0.01), row
    return text


def check_hosts() -> None:
    assert re.search(r"Omitted \(fewer than 10 timed steps\): short", check_speedups("hosts", 10).replace("\\", ""))
    for measure in "accuracy", "time", "bytes":
        assert points(f"hosts/final-{measure}-hosts", "hosts") == \
            {"allreduce": [1, 2, 8], "vote": [2, 8], "one host": [1]}
        assert "short" in " ".join(texts(f"hosts/final-{measure}-hosts"))
    colors = {name: path.attrib["stroke"] for name, path in lines("hosts/loss-steps").items()}
    assert "vote on 8 hosts" in colors and list(colors.values()).count(colors["allreduce on 1 host"]) == 1, colors
    assert points("teams/speedup", "ranks") == \
        {"vote": [2, 4], "pdadmm": [4], "one host, allreduce": [2]}
    assert table("teams/speedup")[-1]["speedup"] == "1"
    assert "one host, allreduce" in lines("teams/final-time-hosts")
    assert {"--batch-size 8", "--batch-size 32"} <= set(texts("batches/speedup"))
    assert {row["link"] for row in table("links/final-time-link")} == \
        {f"25gbit,2us{protocol}" for protocol in ("", ",tcp", ",rdma")}
    check_speedups("old", 6)
    assert set(lines("old/loss-steps")) == {"allreduce on 1 host", "allreduce on 2 hosts", "allreduce on 8 hosts"}, lines("old/loss-steps")


def check_lines(folder: str, wanted: dict[str, list[float]]) -> None:
    """Every plot against hosts has these series, each in one color."""
    colors = {name: path.attrib["stroke"] for name, path in lines(f"{folder}/speedup").items() if name in wanted}
    for plot, column in ("speedup", "ranks"), ("final-time-hosts", "hosts"), ("final-accuracy-hosts", "hosts"):
        found = points(f"{folder}/{plot}", column)
        assert {name: x for name, x in found.items() if not name.startswith("one host")} == wanted, (plot, found)
        assert all(lines(f"{folder}/{plot}")[name].attrib["stroke"] == colors[name]
                   for name in wanted if len(wanted[name]) > 1), plot


def check_grid() -> None:
    jitter = "--attack straggler:ranks=all,factor=10,chance=0.1"
    methods: dict[str, list[float]] = {"qsgd": [2, 4], "async": [2, 4]}
    check_lines("jitter", {"allreduce, straggler": [1, 2, 4], **methods})
    assert jitter in " ".join(texts("jitter/final-time-hosts"))
    check_lines("grid", {"allreduce": [1, 2, 4], jitter: [1, 2, 4], **methods,
                         **{f"{name} {jitter}": hosts for name, hosts in methods.items()}})
    assert {row["runs"] for row in table("grid/final-time-hosts")} == {"1"}

    def speed(run: str) -> float:
        manifest = json.loads(pathlib.Path("grid", run, "manifest.json").read_text(encoding="utf-8"))
        return float(manifest["options"]["batch"]) * int(manifest["ranks"]) / curve(f"grid/{run}", "train/seconds")[12]

    speedups = points("grid/speedup", "speedup")
    assert math.isclose(speedups["qsgd"][1], speed("bits4") / speed("plain1"))
    assert math.isclose(speedups[f"qsgd {jitter}"][1], speed("bits4j") / speed("plain1j"))


def check_options() -> None:
    check_lines("nets", {"--link 1gbit,50us": [1, 2, 4], "--link 25gbit,2us": [1, 2, 4]})
    assert {row["runs"] for row in table("nets/final-time-hosts")} == {"1"}
    check_lines("cells", {"allreduce": [1, 2, 4], "--lr 0.01": [2, 4], "--lr 0.03": [8], "topk": [2, 8],
                          "--optimizer adamw": [4], "(all ranks)": [4]})
    assert [row["series"] for row in table("cells/final-time-hosts") if row["runs"] != "1"] == ["'--lr 0.01"]
    plot = next(pathlib.Path("plots/keys").glob("final-time-*.csv")).stem
    assert {row["runs"] for row in table(f"keys/{plot}")} == {"1"}


def check_scaled() -> None:
    assert points("scaled/speedup", "ranks") == {"allreduce (hyperparameters vary)": [1, 2, 4], "--batch-size 8": [2, 4],
                                                 "vote (hyperparameters vary)": [2, 4]}
    assert all(len(ranks) == 1 for ranks in points("unscaled/speedup", "ranks").values())


def check_spike() -> None:
    heights = [float(y) for y in re.findall(r",([\d.]+)", lines("long/loss-steps")["run"].attrib["d"])]
    assert len(heights) < 1000 and min(heights) < heights[0] - 10, (len(heights), min(heights), heights[0])


def opening(report: str) -> list[list[str]]:
    """The rows of the table that precedes everything folded."""
    text = pathlib.Path(f"{report}.md").read_text(encoding="utf-8").split("<details>")[0]
    return [line[2:-2].split(" | ") for line in text.splitlines() if line.startswith("| ")]


def check_opening() -> None:
    head, _, *rows = opening("hosts")
    assert head == ["series", "hosts", "runs", "test accuracy (%)", "simulated time (s)", "sent by all ranks (kB)"], head
    assert [row[:2] for row in rows] == [["allreduce", "2"], ["allreduce", "8"], ["allreduce", "1"], ["vote", "4"],
                                         ["vote", "2"], ["vote", "8"]], rows
    low, high = sorted(100 * curve(f"hosts/vote8-s{seed}", "test/accuracy")[12] for seed in (1, 2))
    assert rows[-1][2:4] == ["2", f"{(low + high) / 2:.2f} ({low:.2f} to {high:.2f})"] and rows[3][2] == "0 of 1", rows
    assert math.isclose(float(rows[-1][4].split()[0]), curve("hosts/vote8-s1", "train/seconds")[12], rel_tol=0.01)
    page = pathlib.Path("hosts.html").read_text(encoding="utf-8").split("<details")[0]
    titles = re.findall("<figcaption>(.*)</figcaption>", page)
    assert len(titles) == 6 and titles[:2] == ["Final accuracy against hosts", "Final time against hosts"], titles
    assert page.count("<table") == 1 and page.index("<table") < page.index("<svg")
    assert len(list(pathlib.Path("plots/grid").glob("*.svg"))) == 10
    assert "largest number of hosts" in " ".join(texts("grid/loss-time")) and "qsgd on 2 hosts" not in lines("grid/loss-time")
    assert "bits2" in {row["run"] for row in table("grid/loss-time")}
    assert [row[:3] for row in opening("named")[2:]] == [["a=b", "2", "2"], ["a=b", "8", "2"], ["Vote", "8", "2"]]
    assert set(lines("named/loss-steps")) == {"a=b on 2 hosts", "a=b on 8 hosts", "Vote"}
    assert {"topk:k=0.1", "qsgd:norm=inf,levels=3,bucket=64"} < set(points("methods/final-time-hosts", "hosts"))
    assert len(points("methods/final-time-hosts", "hosts")) == 5, "the keys of methods make their runs unrelated"


def check_identity() -> None:
    """Only the runs named "same" are averaged."""
    for folder in ("model", "data", "placement", "nodes", "machine", "plugin", "extended", "clock",
                   "weights", "imported"):
        assert [row[2] for row in opening(folder)[2:]] == ["1", "2"], (folder, opening(folder))
        assert len(lines(f"{folder}/loss-steps")) == 2
    assert [row[2] for row in opening("unrecorded")[2:]] == ["3"], opening("unrecorded")
    assert opening("twice") == opening("model"), opening("twice")
    head, _, simulated, measured = opening("clock")
    assert head[4:6] == ["simulated time (s)", "measured time (s)"] and simulated[5] == measured[4] == "", head


def styles(plot: str) -> dict[str, tuple[str, str, str]]:
    """The color, shape and fill of each series' marker."""
    return {g.findtext(SVG + "title", ""): (mark.attrib["stroke"], re.sub("^M[^m]*", "", mark.attrib["d"]), mark.attrib["fill"])
            for g in tree.parse(path_of(f"{plot}.svg")).iter(SVG + "g") if g.findtext(SVG + "title")
            for mark in g.findall(SVG + "path") if mark.attrib["fill"] != "none"}


def check_styles() -> None:
    wanted = styles("grid/final-time-hosts")
    assert len(set(wanted.values())) == len(wanted) == 6 == len({style[0] for style in wanted.values()}), wanted
    for plot in "final-accuracy-bytes", "speedup":
        assert wanted.items() <= styles(f"grid/{plot}").items(), plot
    curves = styles("grid/loss-time")
    assert len(set(curves.values())) == len(curves) == 8 and set(wanted.values()) <= set(curves.values()), curves
    many = styles("many/final-accuracy-time")
    assert len(set(many.values())) == len(many) == 70


check_opening()
check_identity()
check_styles()
check_attacks()
check_bits()
check_hosts()
check_grid()
check_options()
check_scaled()
check_spike()
