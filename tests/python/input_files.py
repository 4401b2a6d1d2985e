"""input_files.py TALLY FOLDER — files as people have them are read like clean ones, or named.

Pillow is the judge of decoded images: a file must get the prediction of the PNG that Pillow makes of it.
"""

import bz2
import gzip
import io
import json
import lzma
import os
import shutil
import struct
import subprocess
import sys
import tarfile
import zipfile
import zlib
from pathlib import Path

import numpy as np
from PIL import Image, ImageOps
from safetensors.numpy import load_file

TALLY = os.path.abspath(sys.argv[1])
QUICK = ("--model", "softmax", "--epochs", "2", "--threads", "1")
os.chdir(sys.argv[2])
os.environ["XDG_CACHE_HOME"] = os.path.abspath("cache")
os.umask(0o022)
random = np.random.default_rng(1)


def tally(*words: str, code: int = 0, says: tuple[str, ...] = ()) -> str:
    done = subprocess.run([TALLY, *words], capture_output=True, text=True, check=False, timeout=60)
    message = " ".join(done.stderr.split())
    assert done.returncode == code, f"{words} ended with {done.returncode}: {message}"
    for phrase in says:
        assert phrase in message, f"{words}: no {phrase!r} in {message!r}"
    return done.stdout


def write(name: str, data: bytes) -> str:
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(data)
    return name


def zipped(members: dict[str, bytes]) -> bytes:
    with zipfile.ZipFile(buffer := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in members.items():
            archive.writestr(name, data)
    return buffer.getvalue()


def tarred(members: dict[str, bytes]) -> bytes:
    with tarfile.open(fileobj=(buffer := io.BytesIO()), mode="w") as archive:
        for name, data in members.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            archive.addfile(info, io.BytesIO(data))
    return buffer.getvalue()


def saved(image: Image.Image, kind: str, **options: object) -> bytes:
    image.save(buffer := io.BytesIO(), kind, **options)
    return buffer.getvalue()


def noise(channels: int, height: int = 6, width: int = 7) -> Image.Image:
    return Image.fromarray(random.integers(0, 256, (height, width, channels), np.uint8).squeeze())


# ---- tables and texts ----

TABLE = ("BMI,height,kind\n" + "".join(f"{a:.4f},{b:.4f},{'xy'[int(a > b)]}\n" for a, b in random.random((300, 2)))).encode()


def weights_of(name: str, *more: str) -> str:
    return str(json.loads(tally("train", "--data", name, *QUICK, "--json", *more))["final_weights_xxh3"])


def check_packed() -> None:
    clean = weights_of(write("t.csv", TABLE), "--label", "kind", "--output", "table")
    packed = {"t.csv.xz": lzma.compress(TABLE), "t.csv.bz2": bz2.compress(TABLE),
              "two.csv.bz2": bz2.compress(TABLE[:999]) + bz2.compress(TABLE[999:]),
              "misnamed.csv": lzma.compress(TABLE.decode().encode("utf-16")),
              "t.zip": zipped({"d/": b"", "d/données.csv": TABLE, "__MACOSX/d/._t.csv": b"\0\5\x16\7"}),
              "t.tar.gz": gzip.compress(tarred({"t.csv": TABLE})), "t.tar.xz": lzma.compress(tarred({"t.csv": TABLE}))}
    answers = tally("predict", "table", "t.csv")
    for name, data in packed.items():
        assert weights_of(write(name, data), "--label", "kind") == clean, name
        assert tally("predict", "table", name) == answers, name
        tally("train", "--data", write("cut" + name, data[:len(data) * 2 // 3]), "--label", "kind", code=4)
    tally("train", "--data", write("book.zip", zipped({"book.txt": TABLE})), "--steps", "1", says=("data text",))
    for name, data in ("bomb.txt.gz", gzip.compress(b"a" * (140 << 20))), ("bomb.zip", zipped({"a.txt": b"a" * (140 << 20)})):
        tally("train", "--data", write(name, data), code=4, says=("more than 500 times",))


def check_named() -> None:
    binary = random.bytes(5000)
    for data, words in ((zipped({"docProps/app.xml": b"", "xl/workbook.xml": b""}), ("Excel", "read_excel('x.csv')")),
                        (zipped({"a.csv": TABLE, "b.csv": TABLE}), ("several files", "a.csv and b.csv")),
                        (b"PAR1" + binary, ("Parquet", "read_parquet")), (gzip.compress(b"\x80\4" + binary), ("pickle",)),
                        (b'[\n {"kind": 1}]', ("is JSON,",)), (b'{"kind": 1}\n{"kind": 2}\n', ("lines=True",)),
                        (b"\n<!DOCTYPE html>\n<p>a,b", ("HTML",)), (saved(noise(3), "PNG"), ("PNG image",)),
                        (b"version https://git-lfs.github.com/spec/v1\n", ("git lfs pull",)), (binary, ("binary",))):
        tally("train", "--data", write("x.csv", data), "--label", "kind", code=4, says=words)
    tally("predict", "table", write("x.csv", b"PAR1" + binary), code=4, says=("Parquet",))
    for data in binary, TABLE * 30 + binary * 9, random.integers(1, 60, 5000, np.uint16).tobytes():
        tally("train", "--data", write("x.txt", data), code=4, says=("binary data",))
    tally("train", "--data", write("x.bin", binary), "--data.tokens", "bytes", "--steps", "1")


def check_outputs() -> None:
    for name in "a.xlsx", "a.csv.gz", "a.JSON", "a.parquet":
        tally("predict", "table", "t.csv", "-o", name, code=2, says=(f"not {name}",))
    tally("predict", "table", "t.csv", "-o", "a.csv", "--format", "jsonl", code=2)
    tally("predict", "table", "t.csv", "-o", "a.tsv")
    assert Path("a.tsv").read_text().startswith("BMI\theight\t")
    tally("predict", "table", write("t.tsv", TABLE.replace(b",", b"\t")), "-o", "a.csv")
    assert Path("a.csv").read_text().startswith("BMI,height,")
    tally("report", "table", "-o", "a.pdf", code=2, says=("rsvg-convert -f pdf",))
    tally("train", "--trace", "a.json.gz", code=2, says=("writes JSON",))
    tally("train", "--output", "a.pt", code=2, says=("tally export",))
    assert sorted(path.name for path in Path().glob("a.*")) == ["a.csv", "a.tsv"]


# ---- images ----

def fill(*folders: str) -> None:
    for folder in folders:
        for i in range(3):
            write(f"{folder}/{i}.png", saved(noise(3), "PNG"))


def train_images(folder: str, *more: str, code: int = 0, says: tuple[str, ...] = ()) -> None:
    tally("train", "--data", f"images:dir={folder},size=6x7", *QUICK, *more, code=code, says=says)


def probabilities(run: str, *files: str) -> np.ndarray:
    lines = tally("predict", run, *files, "--probabilities").splitlines()[1:]
    assert len(lines) == len(files), f"{files}: {lines}"
    return np.array([line.split(",")[-1] for line in lines], float)


def check_formats() -> None:
    fill("plain/a", "plain/b")
    train_images("plain", "--output", "images", "--optimizer", "sgd", "--lr", "0.001")
    turned = Image.Exif()
    turned[0x0112] = 6
    rgb, rgba, gray = noise(3), noise(4), noise(1)
    files = [saved(image, kind) for kind in ("BMP", "TIFF") for image in (rgb, gray, rgb.quantize(16), gray.convert("1"))]
    files += [saved(rgb, "TIFF", compression=method) for method in ("tiff_lzw", "tiff_adobe_deflate", "packbits", "jpeg")]
    files += [saved(image, "TIFF") for image in (rgba, noise(2), rgb.convert("CMYK"), rgb.convert("RGBX"))]
    files += [saved(rgba, "BMP"), saved(rgb, "WEBP"), saved(rgba, "WEBP", lossless=True),
              saved(rgb, "WEBP", save_all=True, append_images=[noise(3)]),
              saved(noise(3, 7, 6), "WEBP", exif=turned), saved(noise(3, 7, 6), "TIFF", exif=turned)]
    for i, data in enumerate(files):
        image = (ImageOps.exif_transpose(Image.open(io.BytesIO(data))) or rgb).convert("RGBA")
        write(f"theirs/{i}", saved(Image.alpha_composite(Image.new("RGBA", image.size, "white"), image), "PNG"))
        write(f"ours/{i}.jpg", data)
    ours, theirs = (probabilities("images", *(name.format(i) for i in range(len(files)))) for name in ("ours/{}.jpg", "theirs/{}"))
    assert theirs.std() > 0.05 and abs(ours - theirs).max() < 1e-4, abs(ours - theirs)

    header = b"IHDR" + struct.pack(">IIBBBBB", 30000, 30000, 8, 0, 0, 0, 0)
    small = saved(gray, "PNG")
    jpeg = saved(gray, "JPEG", progressive=True)
    size = jpeg.index(b"\xff\xc2") + 5
    for data, words in ((small[:12] + header + struct.pack(">I", zlib.crc32(header)) + small[33:], "30000 x 30000"),
                        (jpeg[:size] + struct.pack(">HH", 60000, 60000) + jpeg[size + 4:], "60000 x 60000"),
                        (saved(gray.convert("F"), "TIFF"), "32-bit floats"), (saved(rgb, "GIF"), "a GIF image"),
                        *((saved(noise(3, 40, 40), kind)[:-200], "corrupt") for kind in ("BMP", "TIFF", "WEBP"))):
        tally("predict", "images", write("bad", data), code=4, says=(words,))


def tiled_tiff(samples: np.ndarray, planar: bool) -> bytes:
    """One tile of 16 x 16 for each plane, which Pillow cannot write."""
    height, width, channels = samples.shape
    tile = np.pad(samples, ((0, 16 - height), (0, 16 - width), (0, 0)))
    tiles = 3 if planar else 1
    data = (tile.transpose(2, 0, 1) if planar else tile).tobytes()
    size = len(data) // tiles
    tags = {256: [width], 257: [height], 258: [16], 262: [2 if channels > 1 else 1], 277: [channels], 284: [1 + planar],
            322: [16], 323: [16], 324: [8 + i * size for i in range(tiles)], 325: [size] * tiles,
            339: [2 if samples.dtype == np.int16 else 1]}
    directory = struct.pack("<H", len(tags))
    for tag, values in tags.items():
        directory += struct.pack("<HHII", tag, 4, len(values), values[0] if len(values) == 1 else 8 + len(data))
        data += struct.pack(f"<{len(values)}I", *values)
    return b"II*\0" + struct.pack("<I", 8 + len(data)) + data + directory + bytes(4)


def check_tiles() -> None:
    rgb, gray = noise(3), noise(1)
    deep = np.array(rgb).astype(np.uint16) * 257
    signed = (np.array(gray).astype(int) * 257 - 32768).astype(np.int16)[..., None]
    ours = [write(f"tiles/{i}", data) for i, data in
            enumerate((tiled_tiff(deep, False), tiled_tiff(deep, True), tiled_tiff(signed, False)))]
    theirs = [write(f"tiles/{i}.png", saved(image, "PNG")) for i, image in enumerate((rgb, rgb, gray))]
    assert abs(probabilities("images", *ours) - probabilities("images", *theirs)).max() < 1e-4


def check_16_bits() -> None:
    """Values within one step of 8 bits, and one that is saturated."""
    arrays = [random.integers(1024 + 60 * (i % 2), 1064 + 60 * (i % 2), (6, 7)).astype(np.uint16) for i in range(8)]
    arrays[0][0, 0] = 65535
    files = [write(f"deep/{i % 2}/{i}", saved(Image.fromarray(a.astype(">u2") if i == 7 else a), "TIFF" if i > 3 else "PNG"))
             for i, a in enumerate(arrays)]
    train_images("deep", "--data.test", "0", "--data.color", "grey", "--output", "scans", says=("16 bits",))
    tally("export", "scans", "-o", "scans.safetensors")
    tensors = {name.split(".")[-1]: value for name, value in load_file("scans.safetensors").items()}
    x = np.array(arrays, float).reshape(8, -1)
    z = (x - x.mean()) / x.std() @ tensors["weight"].T + tensors["bias"]
    assert abs(1 / (1 + np.exp(z[:, 0] - z[:, 1])) - probabilities("scans", *files)).max() < 1e-4
    loss = np.logaddexp(z[:, 0], z[:, 1]) - z[np.arange(8), np.arange(8) % 2]
    assert abs(json.loads(tally("eval", "scans", "--split", "train", "--json"))["loss"] - loss.mean()) < 1e-5


def check_folders() -> None:
    both = "2 classes, fern moss: 6 train, 6 test"
    for splits, words in ((("Train", "TEST"), both), (("trainingSet", "val_2017"), both),
                          (("seg_train/seg_train", "seg_test/seg_test", "seg_pred"), both + "; not read: seg_pred (6 images)"),
                          (("1-train", "Valid", "testdata"), "6 train, 6 validation, 6 test")):
        shutil.rmtree("plants", ignore_errors=True)
        fill(*(f"plants/{split}/{kind}" for split in splits for kind in ("fern", "moss")))
        train_images("plants", says=(words,))
    fill(*(f"inside/{kind}/{split}" for split in ("train", "test") for kind in ("fern", "moss")))
    train_images("inside", says=(both,))
    fill("inside/reed/train")
    write("inside/fern/desktop.ini", b"[.ShellClassInfo]")
    train_images("inside", says=("3 classes, fern moss reed: 9 train, 6 test",))
    fill("flat/train", "flat/test")
    train_images("flat", code=4, says=("flat/train has no class folders",))
    fill("lone/train/fern", "lone/train/moss", "lone/unlabeled")
    train_images("lone", code=4, says=("looks like a training set with the classes fern and moss",))
    fill(*(f"doubt/{split}/{kind}" for split in ("lernen", "prüfen") for kind in ("fern", "moss")))
    write("doubt/lernen/labels.csv", b"file,label")
    train_images("doubt", code=4, says=("name them train and test",))
    train_images("doubt", "--data.nested", "true")
    fill("vehicles", "vehicles/train", "vehicles/test car", "vehicles/train/.thumbnails")
    os.mkdir("vehicles/bus")
    train_images("vehicles", says=("classes, test car train", "no images in bus", "3 images outside the class folders",
                                   "not read: train/.thumbnails"))
    fill("contest/train/fern", "contest/train/moss", "contest/test")
    train_images("contest", says=("6 images of 2 classes", "3 unlabeled images in test"))
    exposed = {str(path) for path in Path("cache").rglob("*") if path.stat().st_mode & 0o077}
    assert exposed == {"cache/tally"}, exposed  # the parents of the cache's own folder follow the umask


for check in check_packed, check_named, check_outputs, check_formats, check_tiles, check_16_bits, check_folders:
    check()
