"""parts.py FOLDER FILES ROWS [CLASSES [SEED]]: CSV parts with ROWS rows each, sorted by class."""

import random
import sys
from pathlib import Path

folder, files, rows = Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])
classes = sys.argv[4] if len(sys.argv) > 4 else "abcd"
random.seed(sys.argv[5] if len(sys.argv) > 5 else 0)
folder.mkdir(parents=True)
for part in range(files):
    lines = ["a,b,c,d,label"]
    for row in range(part * rows, (part + 1) * rows):
        label = classes[row * len(classes) // (files * rows)]
        lines.append(",".join([*(f"{random.gauss(3 * (name == label), 1):.2f}" for name in "abcd"), label]))
    (folder / f"part-{part:03}.csv").write_text("\n".join(lines) + "\n")
