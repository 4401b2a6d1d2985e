"""stored.py CACHE: prints the bytes of the blocks in a cache folder, which the trailer of each file states."""

import sys
from pathlib import Path

print(sum(int.from_bytes(path.read_bytes()[-24:-16], "little") for path in Path(sys.argv[1]).iterdir()))
