"""continuation.py FOLDER [KIND,SIZE,STRATEGY,WAY...] — a run continues as itself, however it was interrupted.

The table crosses the kinds of data, small and in block order, with the strategies and the ways to continue.  No command
names an option that the plan derives: large data is simulated by a lower threshold.  A continued run must store the
options of the undisturbed one and validate on its rows.  Unless it is asynchronous, it must end with the same weights.

Without cells, a sample runs that has each value, and with TALLY_TEST_FULL the whole table.  A * matches any value.
"""

import fnmatch
import itertools
import json
import math
import os
import random
import shlex
import shutil
import struct
import subprocess
import sys
import zlib
from pathlib import Path

TALLY = os.path.abspath(os.environ["TALLY"])
GOLDEN = Path(__file__).resolve().parents[2] / "golden"
STEPS, INTERRUPTED = 24, 8
NORMALIZED = "file:lines=conv out=4 size=3;batch_norm;relu;flatten;dense out=8;batch_norm;relu;dense"

KINDS = {
    "table": ["--data", "table.csv", "--label", "y"],
    "embeddings": ["--data", "sales.csv", "--label", "bought"],
    "graph": ["--data", "table.csv", "--edges", "edges.csv", "--label", "y", "--data.scale", "standard"],
    "sparse": ["--data", "rows.svm", "--model", "mlp:hidden=8"],
    "images": ["--data", "photos", "--model", NORMALIZED, "--validate", "0.1"],
    "tokens": ["--data", "tokens.bin", "--data.dtype", "uint16", "--validate", "40",
               "--model", "transformer:layers=1,width=8,heads=1,block=8"],
    "chats": ["--data", "chats.jsonl", "--model", str(GOLDEN / "lm/qwen2"), "--adapter", "lora", "--validate", "0.1"],
    "frozen": ["--data", "others", "--init-from", "base", "--freeze", "conv*+batch_norm1", "--validate", "0.1"],
    "published": ["--data", "photos", "--model", str(GOLDEN / "classifiers/vit"), "--validate", "0.1"],
}
SIZES = {"small": {}, "blocks": {"TALLY_LARGE_DATA_BYTES": "1", "TALLY_CACHE_MIN": "0", "TALLY_BLOCK_BYTES": "2000"}}
STRATEGIES = ["allreduce", "vote", "async", "pdadmm"]
WAYS = ["resume", "requeue", "elastic", "recovery"]

# What the plan must have derived, or the cell would not test it.
DERIVED = {
    "embeddings,*,[av]*": ("model", "sparse=true"),
    "sparse,*,[av]*": ("model", "sparse=true"),
    "images,*,vote": ("batch_norm", "local"),
    "frozen,*,*": ("freeze", "statistics"),
    "published,*,*": ("model", "head=new"),
    "*,blocks,[av]*": ("shards", "blocks"),
}
# Limits of the methods: pdADMM solves dense layers, and a server has no snapshots.
REFUSED = ["*,*,async,recovery", *(f"{kind},*,pdadmm,*" for kind in ("images", "tokens", "chats", "frozen", "published"))]
SAMPLE = ["table,blocks,allreduce,recovery", "table,small,pdadmm,elastic", "embeddings,small,allreduce,elastic",
          "embeddings,blocks,async,requeue", "sparse,small,vote,requeue", "sparse,blocks,async,elastic",
          "images,blocks,vote,elastic", "tokens,blocks,async,resume", "chats,blocks,allreduce,requeue",
          "frozen,small,vote,recovery", "published,small,allreduce,elastic", "table,small,async,recovery",
          "graph,small,vote,elastic"]

KILL_RANK_1 = """#!/bin/sh
rm "$0.armed" 2>/dev/null || exit 0
for file in $(grep -lsFxz {mark} /proc/[0-9]*/environ); do
    ! grep -qsxz OMPI_COMM_WORLD_RANK=1 "$file" || kill -KILL "$(basename "${{file%/environ}}")"
done
"""


class Refused(Exception):
    pass


# ---- data ----

def png(pixels, side):
    def chunk(body):
        return struct.pack(">I", len(body) - 4) + body + struct.pack(">I", zlib.crc32(body))

    rows = b"".join(b"\0" + bytes(pixels[3 * side * y:3 * side * (y + 1)]) for y in range(side))
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR" + struct.pack(">IIBBBBB", side, side, 8, 2, 0, 0, 0)) + \
        chunk(b"IDAT" + zlib.compress(rows)) + chunk(b"IEND")


def write_lines(name, lines):
    Path(name).write_text("".join(f"{line}\n" for line in lines))


def write_data():
    r = random.Random(1)
    points = [(r.gauss(0, 1), r.gauss(0, 1)) for _ in range(1200)]
    write_lines("table.csv", ["a,b,y", *(f"{a:.3f},{b:.3f},{'yes' if a > b else 'no'}" for a, b in points)])
    write_lines("edges.csv", (f"{i},{i * i % 1200}" for i in range(1200)))
    sales = [(r.randrange(600), r.randrange(600)) for _ in range(9000)]
    write_lines("sales.csv", ["user,item,bought", *(f"u{u},i{i},{'yes' if u % 7 + i % 7 > 6 else 'no'}" for u, i in sales)])
    rows = [sorted(r.sample(range(1, 1500), 4)) for _ in range(2500)]
    write_lines("rows.svm", (f"{row[0] % 2} " + " ".join(f"{i}:1" for i in row) for row in rows))
    Path("tokens.bin").write_bytes(struct.pack("<20000H", *(i * i % 29 + r.randrange(3) for i in range(20000))))
    write_lines("chats.jsonl", (json.dumps({"prompt": f"{r.choice(['Tim', 'Sue', 'Mia'])} found",
                                            "completion": f" a {r.choice(['red', 'wet', 'big'])} ball." * r.randint(1, 3)})
                                for _ in range(300)))
    for folder, label, i in itertools.product(["photos", "others"], range(3), range(80)):
        Path(f"{folder}/c{label}").mkdir(parents=True, exist_ok=True)
        pixels = [r.randrange(150) + 100 * (k % 3 == label) for k in range(3 * 6 * 6)]
        Path(f"{folder}/c{label}/{i}.png").write_bytes(png(pixels, 6))
    finish(start(["train", "--data", "photos", "--model", NORMALIZED, "--steps", "5", "--json", "--output", "base"], "small"))


# ---- commands ----

def start(words, size, variables=None):
    environment = {**os.environ, **SIZES[size], **(variables or {}),
                   "TALLY_CACHE": os.path.abspath("cache"), "STARTED_IN": os.getcwd()}
    del environment["MPIEXEC"]
    with open("out", "w") as out, open("err", "w") as err:
        return subprocess.Popen([TALLY, *words], env=environment, stdin=subprocess.DEVNULL, stdout=out, stderr=err)


def finish(job):
    code, said = job.wait(300), Path("err").read_text()
    if code in (2, 10):
        raise Refused(said)
    assert code == 0, f"exit code {code}: {said[-600:]}"
    return json.loads(Path("out").read_text()), said


def launcher(way):
    options = {"elastic": ["--elastic", "--host-timeout", "60"], "recovery": ["--host-timeout", "60"]}
    return ["launch", *options.get(way, ["--oversubscribe", "--bind-to", "none"]), "-n", "2", "train", "--json"]


def flags(kind, strategy, way):
    return [*KINDS[kind], "--strategy", strategy, "--steps", str(STEPS), "--checkpoint-every", "4", "--keep", "100",
            "--threads", "1", *(["--snapshot-every", "4"] if way == "recovery" else [])]


# ---- interruptions ----

def checkpoints(folder):
    return sorted(Path(folder).glob("checkpoints/step-" + "[0-9]" * 12))


def copy_interrupted(whole, folder):
    """The folder as a kill after that checkpoint would have left it."""
    shutil.copytree(whole, folder)
    for later in checkpoints(folder):
        if int(later.name[5:]) > INTERRUPTED:
            shutil.rmtree(later)
    shutil.rmtree(f"{folder}/best", ignore_errors=True)
    Path(folder, "verdict.json").unlink(missing_ok=True)
    metrics = Path(folder, "metrics.jsonl")
    write_lines(metrics, [line for line in metrics.read_text().splitlines() if json.loads(line)["step"] <= INTERRUPTED])


def recover(command, size, folder):
    """Rank 0 has rank 1 killed when it begins to write a checkpoint: tests/support/file_faults.c."""
    script = Path("kill-rank-1").resolve()
    script.write_text(KILL_RANK_1.format(mark=shlex.quote(f"STARTED_IN={os.getcwd()}")))
    script.chmod(0o755)
    Path(f"{script}.armed").touch()
    fault = {"LD_PRELOAD": os.environ["FILE_FAULTS"], "FAULT_DIR": os.path.realpath(folder), "FAULT_RANK": "0",
             "FAULT": "run@1", "FAULT_MATCH": f"*/checkpoints/step-{INTERRUPTED:012}*", "FAULT_COMMAND": str(script)}
    result, said = finish(start([*command, "--output", folder], size, fault))
    assert "launch 2 runs" in said and "resumed from step" in said, f"no recovery: {said[-600:]}"
    return result


def continue_run(command, size, way, whole):
    shutil.rmtree("continued", ignore_errors=True)
    if way == "recovery":
        return recover(command, size, "continued")
    copy_interrupted(whole, "continued")
    words = {"resume": [*launcher(way), "--resume"], "requeue": [*command, "--resume"], "elastic": [*command, "--output"]}
    result, said = finish(start([*words[way], "continued"], size))
    assert f"resumed from step {INTERRUPTED} " in said, said
    return result


# ---- a cell ----

def stored(folder):
    manifest = json.loads(Path(folder, "manifest.json").read_text())
    options = {name: value for name, value in manifest.pop("options").items() if name != "out"}
    return {**options, **{f"manifest's {key}": value for key, value in manifest.items()
                          if key not in ("run", "manifest", "commands", "job", "resumes")}}


def validation_loss(folder, whole, size):
    """That of the folder's last weights, on the rows that the undisturbed run holds out."""
    weights = checkpoints(folder)[-1]
    return finish(start(["eval", str(weights), "--like", whole, "--split", "validate", "--threads", "1", "--json"], size))[0]["loss"]


def check(cell, undisturbed):
    kind, size, strategy, way = cell.split(",")
    command = [*launcher(way), *flags(kind, strategy, way)]
    whole = "-".join([kind, size, strategy, "resume" if way == "requeue" else way])
    if whole not in undisturbed:
        undisturbed[whole] = finish(start([*command, "--output", whole], size))[0]
    expected = stored(whole)
    for pattern, (name, value) in DERIVED.items():
        assert not fnmatch.fnmatch(cell, pattern + ",*") or value in expected[name], f"--{name} is {expected[name]}"
    result = continue_run(command, size, way, whole)
    found = stored("continued")
    changes = [f"{key}: {expected.get(key)} becomes {found.get(key)}" for key in {*expected, *found}
               if expected.get(key) != found.get(key)]
    assert not changes, "; ".join(changes)
    assert result["steps"] == STEPS, f"{result['steps']} steps"
    if strategy == "async":
        loss = validation_loss("continued", whole, size)
        assert math.isclose(result["validate_loss"], loss, rel_tol=1e-3), f"validation loss {result['validate_loss']}, not {loss}"
    else:
        for key in "final_model_xxh3", "validate_loss":
            assert result[key] is not None and result[key] == undisturbed[whole][key], \
                f"{key} is {result[key]}, not {undisturbed[whole][key]}"


def outcome(cell, undisturbed):
    """None if the cell is right."""
    is_refused = any(fnmatch.fnmatch(cell, pattern) for pattern in REFUSED)
    try:
        check(cell, undisturbed)
    except Refused as error:
        return None if is_refused else f"refused: {str(error)[-400:]}"
    except AssertionError as error:
        return str(error)
    return "it runs, but is listed as refused" if is_refused else None


def main():
    table = [",".join(cell) for cell in itertools.product(KINDS, SIZES, STRATEGIES, WAYS)
             if cell[:2] != ("graph", "blocks")]  # a graph is always in memory
    patterns = sys.argv[2:] or (["*"] if os.environ.get("TALLY_TEST_FULL") else SAMPLE)
    cells = [cell for cell in table if any(fnmatch.fnmatch(cell, pattern) for pattern in patterns)]
    assert {value for cell in SAMPLE for value in cell.split(",")} == {*KINDS, *SIZES, *STRATEGIES, *WAYS}
    os.chdir(sys.argv[1])
    write_data()
    undisturbed, failures = {}, 0
    for cell in cells:
        error = outcome(cell, undisturbed)
        failures += error is not None
        print(f"FAIL {cell}: {error}" if error else f"ok {cell}", flush=True)
    print(f"{len(cells) - failures} of {len(cells)} cells are right")
    return 1 if failures or not cells else 0


if __name__ == "__main__":
    sys.exit(main())
