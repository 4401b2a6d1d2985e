"""minimal_inputs.py: writes the files of check-minimal into the working directory."""

import datetime
import gzip
import lzma
import pathlib
import tarfile

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from PIL import Image

ROWS = 60


def table(towns, price="{} €"):
    """The last town is rare: a spelling of the first, with which it is merged."""
    rows = [f"{towns[-1] if i == 7 else towns[i % (len(towns) - 1)]},{price.format(i % 11)},{'ab'[i % 2]}\n"
            for i in range(ROWS)]
    return "town,price,label\n" + "".join(rows)


def write_tables():
    plain = table(["Oslo", "Rome", "OSLO"], "${}").encode()
    files = {"ascii.csv": plain, "ascii.csv.gz": gzip.compress(plain), "ascii.csv.xz": lzma.compress(plain),
             "utf8.csv": table(["Gießen", "Łódź", "Москва", "東京", "GIESSEN"]).encode(),
             "windows.csv": table(["Évry", "Köln", "évry"]).encode("cp1252"),
             "decomposed.csv": table(["Évry", "Köln", "E\u0301vry"]).encode(),
             "digits.csv": table(["Oslo", "Rome", "OSLO"], "\u0663{}").encode()}
    for name, content in files.items():
        pathlib.Path(name).write_bytes(content)
    labels = np.arange(ROWS) % 2
    np.savez("arrays.npz", x=np.sin(np.arange(3 * ROWS)).reshape(ROWS, 3), y=labels)
    times = [datetime.datetime(2020, 1, 1) + datetime.timedelta(hours=77 * i) for i in range(ROWS)]
    for name, zone in ("utc", "UTC"), ("berlin", "Europe/Berlin"):
        pq.write_table(pa.table({"time": pa.array(times, pa.timestamp("ms", zone)), "label": labels}), f"{name}.parquet")


def write_images():
    with tarfile.open("shard.tar", "w") as shard:
        for i in range(20):
            for kind in "bmp", "png":
                folder = pathlib.Path(kind, "ab"[i % 2])
                folder.mkdir(parents=True, exist_ok=True)
                Image.new("L", (8, 8), 10 * i).save(folder / f"{i}.{kind}")
            pathlib.Path("label").write_text(str(i % 2))
            shard.add(f"bmp/{'ab'[i % 2]}/{i}.bmp", f"{i}.bmp")
            shard.add("label", f"{i}.cls")


if __name__ == "__main__":
    write_tables()
    write_images()
    for word, file in ("cafe", "ascii.txt"), ("café", "utf8.txt"):
        pathlib.Path(file).write_text("".join(f"Table {i} of the {word} isn't free.\n" for i in range(400)), "utf-8")
