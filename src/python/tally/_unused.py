"""The columns that a run does not use.  Its copy of the data leaves their cells out, since they may identify people."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Sequence
from pathlib import Path

FILE = "python-omitted.json"  # in a run folder: the names of those columns
_TOKEN = re.compile(r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[\w.+-]+|.""", re.DOTALL)


def listed(names: Sequence[str], ignore: str) -> set[str]:
    """The columns of the option data.ignore, which has names in any case, or else numbers from 1."""
    exact = {name for name in names if f"+{name}+" in f"+{ignore}+"}
    found = {name for name in exact if not any(f"+{name}+" in f"+{longer}+" for longer in exact - {name})}
    for word in set(ignore.split("+")) - {part for name in exact for part in name.split("+")}:
        alike = {name for name in names if name.lower() == word.lower()}
        found |= alike or ({names[int(word) - 1]} if word.isdecimal() and 0 < int(word) <= len(names) else set())
    return found


def without_items(text: str, path: str, names: Collection[str]) -> str:
    """The object or list of the column `path`, in a notation of nested.c, with no values in the named items."""
    text = text.strip()
    if not text.startswith(("{", "[", "(")) or not any(name.startswith((f"{path}.", f"{path}[")) for name in names):
        return text
    parts, depth = [""], 0
    for token in _TOKEN.findall(text[1:-1]):
        if not depth and (token in ",:" or token.isspace()):
            parts.append("")
        else:
            parts[-1] += token
            depth += (token in "{[(") - (token in "}])")
    parts = list(filter(None, parts))
    if text[0] != "{":
        return "[" + ", ".join("null" if f"{path}[{i}]" in names else part for i, part in enumerate(parts)) + "]"
    fields = []
    for key, value in zip(parts[::2], parts[1::2]):
        item = f"{path}." + (json.loads(key, strict=False) if key[0] == '"' else key.strip("'"))
        fields.append(f"{key}: " + ('""' if item in names else without_items(value, item, names)))
    return "{" + ", ".join(fields) + "}"


def stored(run: Path) -> set[str]:
    return set(json.loads((run / FILE).read_text())) if (run / FILE).is_file() else set()
