#!/usr/bin/env bash
# An export rounds each weight to the nearest value of its type, and refuses a weight that would become infinite.
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
cp -r --no-preserve=mode "$golden/lm/gpt2" base

python3 - "$TALLY" <<'END' || fail "the exported values"
import json
import pathlib
import shutil
import struct
import subprocess
import sys


def read(folder):
    """The bytes of the weights' file, and where each tensor lies in them."""
    data = bytearray(pathlib.Path(folder, "model.safetensors").read_bytes())
    start = 8 + int.from_bytes(data[:8], "little")
    return data, {name: slice(*(start + i for i in t["data_offsets"]))
                  for name, t in json.loads(data[8:start]).items() if name != "__metadata__"}


def export(model, dtype, folder):
    shutil.rmtree(folder, ignore_errors=True)
    return subprocess.run([sys.argv[1], "export", model, "--format", "hf", "--dtype", dtype, "-o", folder],
                          capture_output=True, text=True, check=False)


def rounded(floats, dtype):
    n = len(floats) // 4
    if dtype == "float16":
        return struct.pack(f"{n}e", *struct.unpack(f"{n}f", floats))
    if dtype == "bfloat16":
        return struct.pack(f"{n}H", *((u + 0x7fff + (u >> 16 & 1)) >> 16 for u in struct.unpack(f"{n}I", floats)))
    return floats


assert export("base", "float32", "wide").returncode == 0
data, tensors = read("wide")
at = next(span.start for name, span in tensors.items() if name.endswith("c_fc.weight")) + 4 * 37
for dtype, infinite in ("float16", 0x477ff000), ("bfloat16", 0x7f7f8000), ("float32", 0x7f800000):
    for bits in infinite - 1, infinite, infinite | 1 << 31, 0x7fc00000:
        struct.pack_into("I", data, at, bits)
        pathlib.Path("wide/model.safetensors").write_bytes(data)
        done = export("wide", dtype, "out")
        if bits >= infinite:
            assert done.returncode != 0 and "has a value that is" in done.stderr, (dtype, bits, done.stderr)
            continue
        assert done.returncode == 0, done.stderr
        written, spans = read("out")
        for name, span in tensors.items():
            assert written[spans[name]] == rounded(data[span], dtype), (dtype, name)
END
finish
