"""data_files.py [CHECK...]: incomplete folders of parts, and folders that change under a run."""

import array
import bz2
import gzip
import io
import json
import lzma
import os
import random
import re
import shlex
import shutil
import signal
import struct
import subprocess
import sys
import time
import tarfile
from pathlib import Path

TALLY = os.environ["TALLY"]
TABLE = ["--label", "y", "--model", "softmax"]
IMAGES = ["--data.size", "4", "--model", "softmax"]
TOKENS = ["--data.length", "8", "--model", "transformer:layers=1,width=8,heads=1"]
FIXED = ["--recipe", "manual", "--precision", "float", "--schedule", "constant", "--threads", "1", "--batch-size", "8"]
MPIEXEC = os.environ.pop("MPIEXEC")  # tally launch would take it for a program
draw = random.Random(0)


def run(*words, code=0, ranks=1):
    launcher = [*shlex.split(MPIEXEC), "-n", str(ranks)] if ranks > 1 and MPIEXEC else []
    simulated = ["--comm", f"sim:ranks={ranks}"] if ranks > 1 and not launcher else []
    done = subprocess.run([*launcher, TALLY, *map(str, words), *simulated], capture_output=True, text=True, timeout=200)
    assert done.returncode == code, (words, done.returncode, done.stderr)
    return done


def train(data, kind, *words, **options):
    return run("train", "--data", data, *kind, *FIXED, "--json", "--quiet", *words, **options)


def weights(done):
    return json.loads(done.stdout)["final_weights_xxh3"]


def samples(data, kind):
    return json.loads(train(data, kind, "--epochs", 1, "--validate", 0).stdout)["samples"]


def write(path, content):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_bytes(content)


def rows():
    return b"a,b,y\n" + b"".join(b"%.3f,%.3f,%d\n" % (draw.random(), draw.random(), i % 2) for i in range(40))


def texts():
    return b"".join(b'{"text": "row %d of many"}\n' % draw.randrange(1000) for _ in range(40))


def tokens(kind="H"):
    return array.array(kind, [300 + draw.randrange(200) for _ in range(400)]).tobytes()


def bitmap(label):
    pixels = bytes(150 * label + draw.randrange(99) for _ in range(48))
    return struct.pack("<2sI4xIIiiHH24x", b"BM", 102, 54, 40, 4, 4, 1, 24) + pixels


def archive(members):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, content in members:
            member = tarfile.TarInfo(name)
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))
    return out.getvalue()


def pairs(key=lambda i: i):
    return [member for i in range(40) for member in [(f"{key(i)}.bmp", bitmap(i % 2)), (f"{key(i)}.cls", b"%d" % (i % 2))]]


def shard():
    return archive(pairs())


KINDS = {"csv": (rows, TABLE), "jsonl": (texts, TOKENS), "bin": (tokens, TOKENS), "tar": (shard, IMAGES)}


def folder(name, *files):
    for file in files:
        write(f"{name}/{file}", rows())
    return name


def warnings(data, kind=TABLE):
    return train(data, kind, "--steps", 1).stderr


def check_incomplete_folders():
    for extension, (make, kind) in KINDS.items():
        for number in 0, 3:
            write(f"gap-{extension}/train-0000{number}-of-00005.{extension}", make())
        write(f"gap-{extension}/train-00001-of-00005.{extension}", b"")
        write(f"gap-{extension}/train-00002-of-00005.{extension}.tmp", make())
        said = [warnings(f"gap-{extension}", kind), train(f"gap-{extension}", kind, "--steps", 1, "--output", extension).stderr,
                run("eval", extension, "--split", "train").stderr]
        if extension in ("csv", "tar"):
            said.append(run("predict", extension, f"gap-{extension}", "--quiet").stderr)
        for text in said:
            for words in ("2 parts of the data are missing: gap-{0}/train-00002-of-00005.{0}, gap-{0}/train-00004-of-",
                          "is empty: gap-{0}/train-00001", "not read: gap-{0}/train-00002-of-00005.{0}.tmp"):
                assert text.count(words.format(extension)) == 1, (extension, words, text)


def check_numbers():
    assert "missing: plain/part-9.csv" in warnings(folder("plain", *(f"part-{i}.csv" for i in range(12) if i != 9)))
    assert "missing: one/x-2-of-3.csv" in warnings(folder("one", "x-1-of-3.csv", "x-3-of-3.csv"))
    assert "twice" in warnings(folder("twice", "x-0-of-1.csv", "x-0-of-2.csv", "x-1-of-2.csv"))
    assert "twice" in warnings(folder("uploads", *(f"x-0-of-1-{digit * 16}.csv" for digit in "ab")))
    for data, name in ("copy", "de.csv"), ("copies", "x-0-of-1.csv"):
        write(f"{data}/{name}.gz", gzip.compress(rows()))
        assert f"twice: {data}/{name}.gz" in warnings(folder(data, name))
    assert "missing: own/train/1.csv" in warnings(folder("own", "train/0.csv", "train/2.csv", "test/0.csv", "test/1.csv"))
    write("blank/part-1.csv.gz", gzip.compress(b""))
    assert "is empty: blank/part-1.csv.gz" in warnings(folder("blank", "part-0.csv"))
    write("blank/part-2.csv", b"")
    write("blank/_SUCCESS", b"")
    assert "not read: mixed/2.jsonl" in warnings(folder("mixed", "0.csv", "1.csv", "2.jsonl"))
    write("cut/part-1.csv", rows()[:-1])
    assert "truncated: cut/part-1.csv" in warnings(folder("cut", "part-0.csv"))
    uuid = "1b9d6bcd-bbfd-4b2d-9b5d-ab8dfbbd4bed"
    for data in (folder("days", "2024-03-01.csv", "2024-03-04.csv"), folder("keys", "shop-17.csv", "shop-40.csv"),
                 folder("spark", f"part-00000-{uuid}.csv", f"part-00002-{uuid}.csv"), "one/x-1-of-3.csv",
                 folder("whole", "x-1-of-3.csv", "x-2-of-3.csv", "x-3-of-3.csv", "x-1-of-3.csv.md5"),
                 "csv:train=whole/x-[13]*.csv", folder("dealt", "train/0.csv", "test/1.csv", "train/2.csv"),
                 folder("moved", "train/x-0-of-2.csv", "test/x-1-of-2.csv"), "blank",
                 folder("dates", "2024/03/01.csv", "2024/03/04.csv"), folder("ids", "c_000123.csv", "c_004567.csv")):
        assert "of the data" not in warnings(data), data


def check_names():
    write("named/train/fr.csv.gzip", gzip.compress(rows()))
    assert samples(folder("named", "train/de.csv", "train/license_plates.csv", "LICENSE.txt"), TABLE) == 120
    write("licensed/LICENSE.csv", b"file,license\na.csv,CC-BY\n")
    assert samples(folder("licensed", "a.csv"), TABLE) == 40
    os.rename("licensed/LICENSE.csv", "licensed/licenses.csv")
    assert "licensed/licenses.csv has 2 columns" in train("licensed", TABLE, code=4).stderr
    assert samples(folder("permits", "permits.csv", "licenses.csv"), TABLE) == 80
    for name in "county", "state":
        write(f"levels/{name}.jsonl", texts())
    assert "2 training files" in run("train", "--data", "levels", *TOKENS, "--steps", 1).stderr
    write("named/notes.xlsx", b"x")
    assert "left out: notes.xlsx" in run("train", "--data", "named", *TABLE, "--steps", 1, "--output", "model").stderr
    done = run("predict", "model", folder("orders", "orders.csv", "ab_test_orders.csv"))
    assert len(done.stdout.splitlines()) == 81
    done = run("predict", "model", folder("tested", "orders.csv", "test_orders.csv"), "--quiet")
    assert len(done.stdout.splitlines()) == 41 and "tested/orders.csv" in done.stderr


def check_split_names():
    def sizes(name, *files):
        for count, file in enumerate(files, 1):
            write(f"{name}/{file}", rows() + (count - 1) * rows().partition(b"\n")[2])
        return run("train", "--data", name, *TABLE, "--steps", 1).stderr

    assert "40 training, 80 validation and 120 test samples" in sizes("evaluated", "train.csv", "eval.csv", "test.csv")
    assert "40 training, 80 validation and 120 test samples" in sizes("developed", "train.csv", "dev.csv", "eval.csv")
    assert "40 training, 80 validation and 120 test samples" in sizes("sets", "TrainSet.csv", "valdata.csv", "holdout.csv")


def check_checksums():
    """The bytes that follow a tar archive are read only for their checksum."""
    table = archive([("t.csv", rows() + 4000 * rows().partition(b"\n")[2])])
    for name, content, kind in ("table", table, TABLE), ("shard", shard(), IMAGES):
        for extension, compress, at in ("gz", gzip.compress, -6), ("xz", lzma.compress, -28), ("bz2", bz2.compress, -3):
            path, packed = f"{name}-{extension}/0.tar.{extension}", bytearray(compress(content + bytes(1 << 21)))
            data = path if kind is TABLE else f"{name}-{extension}"
            write(path, packed + bytes(512 * (extension == "gz")))
            train(data, kind, "--steps", 1)
            packed[at] ^= 1
            write(path, packed)
            assert path in train(data, kind, "--steps", 1, code=4).stderr


def check_later_streams():
    """Each stream of a file is read, or the file is refused."""
    def lz4(data):  # a frame with one stored block
        block = struct.pack("<I", len(data) | 1 << 31) + data if data else b""
        return bytes.fromhex("04224d18604082") + block + bytes(4)

    def zstd(data):  # likewise
        return bytes.fromhex("28b52ffd0050") + (len(data) << 3 | 1).to_bytes(3, "little") + data

    state = draw.getstate()
    first, second = rows(), rows().partition(b"\n")[2]
    draw.setstate(state)
    for extension, compress in [("gz", gzip.compress), ("bz2", bz2.compress), ("xz", lzma.compress), ("lz4", lz4),
                                ("zst", zstd), ("lzma", lambda data: lzma.compress(data, lzma.FORMAT_ALONE))]:
        path, later = f"streams.csv.{extension}", compress(second)
        write(path, compress(first) + compress(b"") + later + bytes(0 if extension == "zst" else 512))
        assert samples(path, TABLE) == 80, extension
        for damaged in b"\xff" + later[1:], bytes(4) + later[4:], later[:5]:
            write(path, compress(first) + damaged)
            assert path in train(path, TABLE, "--steps", 1, code=4).stderr


def check_totals():
    """A last row that starts with Total is data if training has that value."""
    def table(*regions):
        return ("region,a,y\n" + "".join(f"{region},{i}.5,{i % 2}\n" for i, region in enumerate(regions))).encode()

    def count_rows(model, text):
        write("new.csv", text)
        scores = json.loads(run("eval", model, "--test-data", "new.csv", "--json").stdout)
        predicted = len(run("predict", model, "new.csv").stdout.splitlines()) - 1
        assert scores["samples"] == predicted, (scores, predicted)
        return predicted

    usual = 4 * ["North", "South"]
    write("regions/0.csv", table(*usual, "Total"))
    write("regions/1.csv", table(*usual, "Total"))
    assert samples("regions", TABLE) == 16
    write("regions/1.csv", table("Total", *usual))
    assert samples("regions", TABLE) == 18
    train("regions", TABLE, "--steps", 1, "--output", "category")
    assert count_rows("category", table(*usual, "Total")) == 9
    assert count_rows("category", table(*usual, "Sum")) == 8
    train("regions", TABLE, "--steps", 1, "--data.ignore", "region", "--output", "ignored")
    assert count_rows("ignored", table(*usual, "Total")) == 9
    write("second.csv", b"a,region,y\n1.5,Total,0\n2.5,North,1\n3.5,South,0\n4.5,Total,1\n")
    train("second.csv", TABLE, "--steps", 1, "--validate", 0, "--output", "second-column")
    assert count_rows("second-column", table(*usual, "Total")) == 9


def check_decimal_marks():
    """With three decimals, most numbers could also have a thousands separator."""
    for separator in ",;":
        name = f"marks{ord(separator)}"
        text = "a,b,y\n" + "".join(f"{1 + i % 9 + draw.random() / 2:.3f},{draw.random() / 2:.3f},{int(i % 9 > 4)}\n" for i in range(60))
        write(f"{name}/part-0.csv", text.replace(",", separator).encode())
        write(f"{name}/part-1.csv", text.replace(",", ";").replace(".", ",").encode())
        train(name, TABLE, "--steps", 20, "--output", f"{name}-run")
        first, second = ([re.split("[,;]" if i == 0 else ";", line)[-1].replace(",", ".") for line in
                          run("predict", f"{name}-run", f"{name}/part-{i}.csv").stdout.splitlines()] for i in range(2))
        assert first == second and len(set(first)) > 50


def check_tar_files():
    state = draw.getstate()
    write("unique/0.tar", shard())
    draw.setstate(state)
    write("shared/0.tar", archive(pairs(lambda i: i // 2)))
    assert weights(train("shared", IMAGES, "--steps", 5)) == weights(train("unique", IMAGES, "--steps", 5))
    write("sorted/0.tar", archive(sorted(pairs(lambda i: i // 2), key=lambda member: member[0])))
    assert "sorted/0.tar has several samples with the key 0" in train("sorted", IMAGES, code=4).stderr
    write("joined/0.tar", shard() + shard())
    assert samples("joined", [*IMAGES, "--data.test", 0]) == 80
    write("trailing/0.tar", shard() + b"no header" * 100)
    assert samples("trailing", [*IMAGES, "--data.test", 0]) == 40
    write("damaged/0.tar", shard() + shard()[:2048] + b"no header" * 100)
    assert "damaged/0.tar is damaged" in train("damaged", IMAGES, code=4).stderr
    for name in "a.0.tar", "a.2.tar":
        write(f"dotted/{name}", shard())
    write("dotted/a.2.tar.gz", gzip.compress(shard()))
    said = warnings("dotted", IMAGES)
    assert "missing: dotted/a.1.tar" in said and "twice: dotted/a.2.tar.gz" in said, said
    write("short/0.tar", shard()[:20 * 2048])
    assert "truncated: short/0.tar" in warnings("short", IMAGES)


def check_continuations():
    kinds = {**KINDS, "bmp": (lambda: bitmap(draw.randrange(2)), IMAGES)}
    for extension, (make, kind) in kinds.items():
        data, out, ranks = f"data-{extension}", f"run-{extension}", 2 if extension in ("csv", "tar") else 1
        names = [f"{'ab'[i % 2]}/{i}.bmp" for i in range(1, 60)] if extension == "bmp" else [
            f"part-{i}.{extension}" for i in (1, 2, 3)]
        for name in names:
            write(f"{data}/{name}", make())
        held_out = [] if extension == "bin" else ["--validate", "0.2"]
        wanted = weights(train(data, kind, "--steps", 6, *held_out, ranks=ranks))
        train(data, kind, "--steps", 2, "--output", out, *held_out, ranks=ranks)
        loss = json.loads(run("eval", out, "--split", "train", "--json").stdout)["loss"]
        new = "c/0.bmp" if extension == "bmp" else f"part-0.{extension}"
        write(f"{data}/{new}", make())
        done = run("eval", out, "--split", "train", "--json")
        assert json.loads(done.stdout)["loss"] == loss and f"ignores 1 new file in {data}: {new}" in done.stderr
        done = run("train", "--resume", out, "--steps", 4, "--quiet", ranks=ranks)
        assert done.stderr.count(f"ignores 1 new file in {data}: {new}") == 1, done.stderr

        changed = Path(data, names[1])
        content = changed.read_bytes()
        for words, edit in ("has changed", lambda: changed.write_bytes(make())), ("is missing", changed.unlink):
            edit()
            assert f"{changed} {words}" in run("train", "--resume", out, "--steps", 6, code=8, ranks=ranks).stderr
            done = run("eval", out, "--split", "train", ranks=ranks)
            assert f"{changed} {words}" in done.stderr or (extension, words) == ("bmp", "has changed"), done.stderr
        changed.write_bytes(content)
        shutil.move(data, f"moved-{extension}")
        Path(out, "manifest.json").unlink()  # the checkpoint has the list too
        done = run("train", "--resume", out, "--data", f"moved-{extension}", *(kind[:2]), "--steps", 6, "--json", ranks=ranks)
        assert weights(done) == wanted, extension


def find_rank(rank):
    wanted = {f"STARTED_IN={os.getcwd()}".encode(), f"OMPI_COMM_WORLD_RANK={rank}".encode()}
    for path in Path("/proc").glob("[0-9]*/environ"):
        try:
            if wanted <= set(path.read_bytes().split(b"\0")):
                return int(path.parent.name)
        except OSError:
            continue
    raise AssertionError(f"rank {rank} is not running")


def check_restarts():
    """An elastic restart, also of --snapshot-every without a run folder."""
    if not MPIEXEC or "mpich" in MPIEXEC:
        return print("SKIPPED: killing a rank needs Open MPI")
    command = ["-n", "2", "train", "--data", folder("growing", "1.csv", "2.csv"), *TABLE, *FIXED, "--json"]
    elastic = ["launch", "--elastic", *command, "--steps", 60, "--checkpoint-every", 30, "--output", "elastic"]
    plain = ["launch", "--oversubscribe", "--bind-to", "none", *command, "--steps", "60"]
    wanted, undisturbed = weights(run(*elastic)), weights(run(*plain))
    job = subprocess.Popen([TALLY, *plain, "--snapshot-every", "2", "--trainer.nap", "0.05"],
                           env={**os.environ, "STARTED_IN": os.getcwd()}, stdin=subprocess.DEVNULL,
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    while not any(json.loads(path.read_text())["saved"] for path in Path().glob("tally-run-*/elastic.json")):
        assert job.poll() is None, job.stderr.read()
        time.sleep(0.02)
    folder("growing", "0.csv")
    os.kill(find_rank(0), signal.SIGKILL)
    said = job.stderr.read()
    assert "ignores 1 new file" in said and json.load(job.stdout)["final_weights_xxh3"] == undisturbed, said
    job.wait()
    shutil.rmtree("elastic/checkpoints/step-000000000060")
    Path("elastic/metrics.jsonl").unlink()
    done = run(*elastic)
    assert "ignores 1 new file" in done.stderr and weights(done) == wanted, done.stderr


def check_evaluation():
    train(folder("both", "train-0.csv", "train-1.csv", "test-0.csv"), TABLE, "--steps", 2, "--output", "scored")
    train("both/train-0.csv", TABLE, "--steps", 2, "--test-data", folder("apart", "0.csv"), "--output", "separate")

    def count(*words):
        return json.loads(run("eval", *words, "--json").stdout)["samples"]

    folder("both", "test-1.csv", "other/train.csv")
    folder("apart", "1.csv")
    Path("both/train-1.csv").unlink()
    assert count("separate") == count("separate", "--test-data", "apart") == 80
    shutil.rmtree("both/other")
    assert count("scored") == count("scored", "--data", "both") == 80
    Path("both/test-0.csv").rename("both/test-2.csv")
    done = run("eval", "scored", "--json")
    assert json.loads(done.stdout)["samples"] == 80 and "both/train-1.csv is missing, as are 1 more" in done.stderr
    assert count("scored", "--data", folder("else", "train-0.csv", "test-0.csv", "test-1.csv"), *TABLE[:2]) == 80


def check_equal_samples():
    """Other bytes with the same rows are no change."""
    content = rows()
    write("packed/0.csv.gz", gzip.compress(content, 1, mtime=1))
    train("packed", TABLE, "--steps", 2, "--output", "repacked")
    write("packed/0.csv.gz", gzip.compress(content, 9, mtime=2))
    run("train", "--resume", "repacked", "--steps", 4)


def check_other_errors():
    """Newer files with the same content are not blamed for an error."""
    train(folder("touched", "0.csv", "1.csv"), TABLE, "--steps", 2, "--output", "blamed")
    os.utime("touched/0.csv", (2**32, 2**32))
    done = run("train", "--resume", "blamed", "--steps", 4, "--test-data", "absent.csv", code=3)
    assert "absent.csv" in done.stderr, done.stderr


for name in sys.argv[1:] or [name[6:] for name in dir() if name.startswith("check_")]:
    globals()["check_" + name]()
