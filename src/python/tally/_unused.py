"""The columns that a run does not use.  Its copy of the data leaves their cells out, since they may identify people."""

from __future__ import annotations

import json
import os
import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from tally import _job
from tally._library import TallyError

FILE = "python-omitted.json"  # in a run folder: the names of those columns


def listed(names: Sequence[str], ignore: str) -> set[str]:
    """The columns of the option data.ignore, which has names in any case, or else numbers from 1."""
    exact = {name for name in names if f"+{name}+" in f"+{ignore}+"}
    found = {name for name in exact if not any(f"+{name}+" in f"+{longer}+" for longer in exact - {name})}
    for word in set(ignore.split("+")) - {part for name in exact for part in name.split("+")}:
        alike = {name for name in names if name.lower() == word.lower()}
        found |= alike or ({names[int(word) - 1]} if word.isdecimal() and 0 < int(word) <= len(names) else set())
    return found


def reads_table(options: Mapping[str, Any]) -> bool:
    """Whether a new model reads the columns as a table.  A pretrained one, or an earlier run, chooses by itself."""
    model = str(options.get("model", ""))
    is_pretrained = model.startswith("pretrained") or os.path.isdir(model) or ("/" in model and ":" not in model)
    return not is_pretrained and "init_from" not in options


def dropped(command: Callable[[Path], list[str]]) -> dict[str, str]:
    """Why the library drops each column that it does, from a step of `command` in a temporary folder."""
    with tempfile.TemporaryDirectory(prefix="tally-") as folder:
        try:
            _job.run(command(Path(folder)), is_muted=True)
        except TallyError:  # the run itself reports it
            return {}
        schema = json.loads(Path(folder, "manifest.json").read_text()).get("schema", {})
    return {c["name"]: c["ignored"] for k, c in enumerate(schema.get("columns", []))
            if "ignored" in c and k != schema.get("at")}


def stored(run: Path) -> set[str]:
    return set(json.loads((run / FILE).read_text())) if (run / FILE).is_file() else set()
