"""The columns that a run does not use.  Its copy of the data leaves their cells out, since they may identify people."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path

FILE = "python-omitted.json"  # in a run folder: the names of those columns


def listed(names: Sequence[str], ignore: str) -> set[str]:
    """The columns of the option data.ignore, which has names in any case, or else numbers from 1."""
    exact = {name for name in names if f"+{name}+" in f"+{ignore}+"}
    found = {name for name in exact if not any(f"+{name}+" in f"+{longer}+" for longer in exact - {name})}
    for word in set(ignore.split("+")) - {part for name in exact for part in name.split("+")}:
        alike = {name for name in names if name.lower() == word.lower()}
        found |= alike or ({names[int(word) - 1]} if word.isdecimal() and 0 < int(word) <= len(names) else set())
    return found


def stored(run: Path) -> set[str]:
    return set(json.loads((run / FILE).read_text())) if (run / FILE).is_file() else set()
