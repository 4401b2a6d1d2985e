"""Compressors and aggregation rules from a file: see docs/reference/plugins.md."""

from __future__ import annotations

import os
import sys

from tally._library import LIBRARY


def load_plugin(path: str | os.PathLike[str]) -> None:
    """Adds the components of a Python file or shared library, as ``--plugin`` does.  Call it on every rank."""
    is_chosen = "TALLY_PYTHON" in os.environ
    os.environ.setdefault("TALLY_PYTHON", sys.executable)
    try:
        LIBRARY.tally_plugin_load(os.fsencode(path))
    finally:
        if not is_chosen:
            del os.environ["TALLY_PYTHON"]
