#!/usr/bin/env bash
# Limits of run files, model files and images, and messages that do not depend on the names in them.
. "$(dirname "$0")/../lib.sh"
cd "${work:?}" || exit 1
export TALLY_CACHE=$work/cache
train() { "$TALLY" train --threads 1 --steps 2 --quiet "$@"; }

truncate -s 17G large.ini
expect 4 "large.ini exceeds the limit of 1 MiB" train large.ini
yes 'steps = 3' | head -n 1001 >long.ini
expect 4 "long.ini exceeds the limit of 1000 settings" train long.ini
yes relu | head -n 8193 >deep.txt
expect 4 "deep.txt has 8193 layers, which exceeds the limit of 8192" train --data digits --model file:path=deep.txt

# images WIDTH HEIGHT: PNG files of that size, without their pixels.
images() {
    python3 - "$@" <<'END'
import pathlib, struct, sys, zlib
def chunk(data):
    return struct.pack(">I", len(data) - 4) + data + struct.pack(">I", zlib.crc32(data))
header = b"IHDR" + struct.pack(">IIBBBBB", *map(int, sys.argv[1:]), 8, 0, 0, 0, 0)
for name in "ab":
    folder = pathlib.Path(sys.argv[1], name)
    folder.mkdir(parents=True)
    (folder / "1.png").write_bytes(b"\x89PNG\r\n\x1a\n" + chunk(header) + chunk(b"IDAT" + zlib.compress(bytes(9))))
END
}
images 32768 16384
expect 4 "(32768 x 16384 pixels, expected 1 to 268 million)" train --data ./32768
images 2000000 1
expect 4 "(2000000 x 1 pixels, expected sides up to 1000000)" train --data ./2000000

expect 3 "no memory.ini: No such file or directory$" train "no memory.ini"
train --data digits --model softmax --output sweep/rank-8 2>err
truncate -s -8 sweep/rank-8/checkpoints/*/weights.safetensors
expect 3 "were written$" train --resume sweep/rank-8

# A dry run's file holds names with line breaks.
file=$'it\'s\\n\n.csv'
{ printf 'x,"a\nb"\n' && seq 40 | awk '{ print $1 "," ($1 % 2 ? "u" : "v") }'; } >"$file"
train --data "$file" --label $'a\nb' --dry-run >first.ini 2>err || fail "dry run: $(<err)"
train first.ini --dry-run >second.ini 2>err || fail "its run file: $(<err)"
[ "$(grep '^data' first.ini)" = "$(grep '^data' second.ini)" ] || fail "other data: $(grep '^data' second.ini)"
finish
