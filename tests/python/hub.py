"""hub.py TALLY WORK: models by name from a mock of the Hub on the loopback, and data in Parquet and Arrow."""

import collections
import hashlib
import http.server
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import threading
import urllib.parse
from pathlib import Path

import pyarrow
import pyarrow.ipc
import pyarrow.parquet

TALLY, NAME, COMMIT = sys.argv[1], "acme/tiny-llama", "0123456789" * 4
GOLDEN = Path(__file__).resolve().parents[1] / "golden/lm"
FILES = {path.name: path.read_bytes() for path in (GOLDEN / "qwen3-sharded").iterdir()} | {"pytorch_model.bin": b"x"}
DOWNLOADS = collections.Counter()
ROWS = ["--data", GOLDEN / "rows.jsonl", "--threads", "1"]


class Hub(http.server.BaseHTTPRequestHandler):
    def do_HEAD(self):
        path, headers, code = urllib.parse.urlparse(self.path).path, {"X-Repo-Commit": COMMIT}, 200
        name = path.rsplit("/", 1)[1]
        if NAME not in path:
            code, body, headers = 404, b"", {"X-Error-Code": "RepoNotFound"}
        elif "/tree/" in path:
            body = json.dumps([{"type": "file", "path": file, "size": len(data), "oid": hashlib.sha1(data).hexdigest()}
                               for file, data in FILES.items()]).encode()
        elif path.startswith("/api/"):
            body = json.dumps({"id": NAME, "sha": COMMIT, "siblings": [{"rfilename": file} for file in FILES]}).encode()
        else:
            body = FILES[name]
            headers["ETag"] = f'"{hashlib.sha1(body).hexdigest()}"'
            DOWNLOADS[name] += self.command == "GET"
        self.send_response(code)
        for key, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(key, value)
        self.end_headers()
        return body

    def do_GET(self):
        self.wfile.write(self.do_HEAD())

    def log_message(self, *_):
        pass


def start(*words, **variables):
    return subprocess.Popen([TALLY, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                            env=os.environ | variables)


def tally(*words, code=0, **variables):
    process = start(*words, **variables)
    out, err = process.communicate()
    assert process.returncode == code, (words, err)
    return out + err


def check_models():
    assert "hf download acme/tiny-llama" in tally("generate", NAME, code=3, HF_HUB_OFFLINE="1")
    assert "pip install huggingface_hub" in tally("generate", NAME, code=3, TALLY_PYTHON="/nowhere")
    assert "no such model" in tally("generate", "acme/other", code=3)
    assert not DOWNLOADS

    said = [process.communicate() for process in [start("generate", NAME, "--tokens", 2) for _ in range(3)]]
    assert len({out for out, _ in said}) == 1 and sum("100%" in err for _, err in said) == 1, said
    assert set(DOWNLOADS.values()) == {1} and "pytorch_model.bin" not in DOWNLOADS, DOWNLOADS

    alone = {"HF_HUB_OFFLINE": "1", "TALLY_PYTHON": "/nowhere"}
    tally("train", "--model", NAME, "--adapter", "lora", *ROWS, "--steps", 2, "--output", "run", **alone)
    tally("export", "run", "--format", "peft", "-o", "adapter", **alone)
    config = json.loads(Path("adapter/adapter_config.json").read_text())
    assert (config["base_model_name_or_path"], config["revision"]) == (NAME, COMMIT), config
    tally("eval", f"{NAME}@{COMMIT}", *ROWS, **alone)

    shutil.rmtree("hub")
    assert COMMIT in tally("train", "--resume", "run", "--steps", 3, code=3, HF_HUB_OFFLINE="1")
    assert "resumed from step 2" in tally("train", "--resume", "run", "--steps", 3, HF_HUB_CACHE="moved")
    Path("moved").rename("hub")
    for model in "run", "adapter":
        tally("generate", model, "--tokens", 2, **alone)

    for name, text in ("tokenizer.json", b'{"model": {"type": "Unigram"}}'), ("config.json", b'{"model_type": "t5"}'):
        FILES[name] = text
        DOWNLOADS.clear()
        assert "tally.torch" in tally("generate", NAME, code=10, HF_HUB_CACHE=f"cache-{name}")
        assert not any(file.endswith(".safetensors") for file in DOWNLOADS), DOWNLOADS
    FILES.clear()
    FILES.update({path.name: path.read_bytes() for path in Path("adapter").iterdir()})
    tally("generate", GOLDEN / "qwen3-sharded", "--adapter", NAME, "--tokens", 2, HF_HUB_CACHE="adapters")


def check_partial_caches():
    """Other programs leave single files in the cache, with or without the listing of the commit."""
    def score(model=NAME, **variables):
        said = tally("eval", model, "--data", "chat.jsonl", "--threads", 1, HF_HUB_CACHE="partial", **variables)
        return re.search(r"loss [0-9.]+", said)[0]

    def refusal():
        return tally("generate", NAME, code=3, HF_HUB_CACHE="partial", HF_HUB_OFFLINE="1")

    FILES["chat_template.jinja"] = b"{% for m in messages %}{{ m.role }} says {{ m.content }}{{ eos_token }}{% endfor %}"
    FILES["tokenizer.model"] = b"only exported"
    chat = [{"role": "user", "content": "Why?"}, {"role": "assistant", "content": "Because."}]
    Path("chat.jsonl").write_text(json.dumps({"messages": chat}) + "\n")
    folder = Path("partial/models--acme--tiny-llama")
    snapshot = folder / "snapshots" / COMMIT
    wanted = score()

    for name in "chat_template.jinja", "tokenizer_config.json":
        (snapshot / name).unlink()
        assert f"lacks {name}" in refusal()
        assert score(snapshot.resolve() if name.endswith("jinja") else NAME) == wanted and (snapshot / name).exists()
    (snapshot / "tokenizer.model").unlink()
    assert score(HF_HUB_OFFLINE="1") == wanted

    shutil.rmtree(folder / "trees")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        assert score(HF_ENDPOINT=f"http://127.0.0.1:{closed.getsockname()[1]}") == wanted
    (snapshot / "chat_template.jinja").unlink()
    assert score() == wanted
    del FILES["chat_template.jinja"], FILES["tokenizer.model"]


def check_data():
    def shown(path):
        return tally("train", "--model", GOLDEN / "qwen2", "--data", path, "--data.template", "roles", "--dry-run")

    def summary(path):
        text = shown(path)
        return text[text.index("data jsonl: "):].split(";")[0], text[text.index("«»"):text.index("memory per rank")]

    rows = [{"messages": [{"role": "user", "content": f"Zoë {i}?"}, {"role": "assistant", "content": "Yes.", "weight": 1}],
             "score": float("nan"), "blob": b"\xff"} for i in range(150)]
    Path("rows.jsonl").write_text("".join(json.dumps({"messages": row["messages"]}) + "\n" for row in rows))
    table = pyarrow.Table.from_pylist(rows)
    Path("saved/train").mkdir(parents=True)
    Path("saved/train/state.json").write_text("{}")
    pyarrow.parquet.write_table(table, "rows.parquet", row_group_size=100)
    for path, new, part in [("rows.feather", pyarrow.ipc.new_file, table),
                            ("saved/train/data-00000-of-00002.arrow", pyarrow.ipc.new_stream, table[:64]),
                            ("saved/train/data-00001-of-00002.arrow", pyarrow.ipc.new_stream, table[64:])]:
        with new(path, table.schema) as writer:
            writer.write_table(part)
    wanted = summary("rows.jsonl")
    for path in "rows.parquet", "rows.feather", "saved":
        assert summary(path) == wanted, (path, summary(path), wanted)
    Path("cut.parquet").write_bytes(Path("rows.parquet").read_bytes()[:-9])
    assert "cannot read cut.parquet" in tally("train", "--data", "cut.parquet", code=4)
    assert "pip install pyarrow" in tally("train", "--data", "rows.parquet", code=10, TALLY_PYTHON="/nowhere")


os.chdir(sys.argv[2])
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hub)
threading.Thread(target=server.serve_forever, daemon=True).start()
for variable in [name for name in os.environ if name.startswith("HF_") or name.lower().endswith("_proxy")]:
    del os.environ[variable]
os.environ.update(HF_ENDPOINT=f"http://127.0.0.1:{server.server_port}", HF_HOME=os.getcwd(), HF_HUB_DISABLE_XET="1",
                  TALLY_PYTHON=sys.executable)
check_partial_caches()
DOWNLOADS.clear()
check_models()
check_data()
