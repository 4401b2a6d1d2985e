"""Small stand-ins for the data sets and models of the benchmarks."""
import json
import pathlib
import random
import shutil
import struct
import subprocess
import zipfile

TOP = pathlib.Path(__file__).resolve().parents[2]
TEMPLATE = ("{% for m in messages %}{{ '<s>' + m['role'] + ':<s>' + m['content'] + '</s>' }}{% endfor %}"
            "{% if add_generation_prompt %}{{ '<s>assistant:<s>' }}{% endif %}")


def write_lines(path, lines):
    path.write_text("".join(f"{line}\n" for line in lines))


def write_npz(path, **arrays):
    with zipfile.ZipFile(path, "w") as archive:
        for name, values in arrays.items():
            dtype, code = ("<f4", "f") if isinstance(values[0], float) else ("<i8", "q")
            header = str({"descr": dtype, "fortran_order": False, "shape": (len(values),)}).ljust(117) + "\n"
            archive.writestr(f"{name}.npy", b"\x93NUMPY\1\0" + struct.pack("<H", len(header)) + header.encode()
                             + struct.pack(f"<{len(values)}{code}", *values))


def write_graph(folder, count=200):
    """A ring, in which a node's only feature is its class."""
    classes, ones, offsets = [i % 4 for i in range(count)], [1.0] * count, range(count + 1)
    write_npz(folder / "amazon_photo.npz", labels=classes,
              adj_data=ones, adj_indices=[*range(1, count), 0], adj_indptr=offsets, adj_shape=[count, count],
              attr_data=ones, attr_indices=classes, attr_indptr=offsets, attr_shape=[count, 4])
    write_npz(folder / "amazon_photo_split.npz", train_idx=range(160), val_idx=range(160, 180), test_idx=range(180, count))


def write_llama(folder):
    """Its widths are whole quantization blocks."""
    like = shutil.copytree(TOP / "tests/golden/lm/llama3-rope", folder / "like")
    config = json.loads((like / "config.json").read_text())
    (like / "config.json").write_text(json.dumps({**config, "intermediate_size": 64, "max_position_embeddings": 1024}))
    (like / "chat_template.jinja").write_text(TEMPLATE)
    subprocess.run([TOP / "bench/random-model", like, folder / "llama", "--layers", "1"], check=True)


def write_all(folder):
    draw = random.Random(1)

    def sentence():
        return " ".join(draw.choices("Tim Sue found a big red wet ball drum kite".split(), k=12))

    (folder / "mnist").mkdir()
    for file in (TOP / "src/data/image/embedded").glob("mnist1k-*"):
        (folder / "mnist" / file.name.removeprefix("mnist1k-").replace("test", "t10k")).symlink_to(file)
    (folder / "bert").symlink_to(TOP / "tests/golden/classifiers/bert")
    write_lines(folder / "text.txt", (sentence() for _ in range(400)))
    (folder / "text").mkdir()
    (folder / "text/tinyshakespeare.txt").symlink_to(folder / "text.txt")
    write_lines(folder / "examples.jsonl", (json.dumps({"prompt": sentence(), "completion": " " + sentence()}) for _ in range(16)))
    write_lines(folder / "labeled.tsv", (f"{sentence()}\t{i % 2}" for i in range(64)))
    write_lines(folder / "sparse.svm", (f"{i % 2} 1:{i % 2 + draw.random()} 2:{draw.random()}" for i in range(16)))
    for split in "train", "test":
        write_lines(folder / f"table-{split}.csv", ["x,y", *(f"{i / 7},{i + draw.random()}" for i in range(100))])
    with zipfile.ZipFile(folder / "templates.zip", "w") as archive:
        archive.writestr("plain.jinja", TEMPLATE)
    write_graph(folder)
    write_llama(folder)
