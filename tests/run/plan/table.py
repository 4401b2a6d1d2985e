"""table.py [--renew]: the commands of table.txt resolve to the options that it lists.

Below each command are the options in which it differs from the first. --renew writes them again.
Defaults are frozen: release/compare.py refuses a changed plan unless it is listed with its reason.
A command that starts with facts, as in hosts=64,rows=1e6, is planned for those instead of its small inputs.
"""

import difflib
import sys
from pathlib import Path

from dry_runs import inputs, plan

TABLE = Path(__file__).resolve().with_suffix(".txt")
INPUTS = ("data", "model", "start", "out")  # only their names are compared: their keys hold paths


def resolved(commands):
    first = {}
    for command in commands:
        options = {name: value.split(":")[0] if name in INPUTS else value for name, value in plan(command).items()}
        yield command
        yield "    " + (" ".join(f"{name}={value}" for name, value in sorted(options.items() - first.items())) or "-")
        first = first or options


expected = TABLE.read_text(encoding="utf-8").splitlines()
with inputs():
    actual = list(resolved(line for line in expected if not line.startswith(" ")))
if sys.argv[1:] == ["--renew"]:
    TABLE.write_text("\n".join(actual) + "\n", encoding="utf-8")
elif actual != expected:
    sys.exit("\n".join(difflib.unified_diff(expected, actual, "table.txt", "this build", n=1, lineterm="")))
