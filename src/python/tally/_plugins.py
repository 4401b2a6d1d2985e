"""Compressors and aggregation rules from a file: see docs/plugins.md."""

from __future__ import annotations

import os
import sys

from tally._library import LIBRARY


def load_plugin(path: str | os.PathLike[str]) -> None:
    """Adds the components of a Python file or shared library, as ``--plugin`` does.  Call it on every rank.

    docs/plugins.md has the methods of a Python compressor and aggregation rule.  A compressor may also have:

        distortion(n)  a bound on the relative squared error.  Up to 2^-5 the run gets the defaults of all-reduce;
                       up to 2^-14 with 16 bits a value, those of fp16
        summable       True: the messages are floats that an all-reduce may add
        brings         lines of properties, and of implied options such as "rule=sgd" (tally/option.h).  The recipe
                       reads or sets the option ``k`` of largest_values, and ``block`` and ``scale`` of scaled_signs

    Metrics count the actual bytes, and predictions use ``max_size``.  With error feedback a rank decodes its own
    message once more.  ``size`` and ``max_size`` may declare ``ranks``, ``name`` and ``shape``.  Estimates of time
    and memory pass stand-in tensors, and so do pipeline links, so accept any name and a flat shape.

    For rows of an embedding table, ``offset`` counts from the start of a message, whose length changes from step to
    step.  A compressor that declares ``sender``, ``name`` or ``shape`` gets the whole table instead.  With
    ``sender``, a parameter server does not compress its replies.  Compressed replies have their own object.

    The saved state may hold numbers, strings, bytes, NumPy arrays and default generators, PyTorch tensors, objects
    of the plug-in's classes, and dicts, lists, tuples, sets and deques of those.  Two references to one array become
    two arrays.  The compressor of pipeline links resumes from its initial values.

    A parameter server saves a compressor's state as it does error feedback, so ``bsp`` resumes exactly.  An
    asynchronous checkpoint may lack the state after a worker's last push.  That worker is then reset with a warning,
    and all ranks are if the compressor uses ``sender``.  A server saves an aggregation rule's state only along with
    that of a compressor.
    """
    is_chosen = "TALLY_PYTHON" in os.environ
    os.environ.setdefault("TALLY_PYTHON", sys.executable)
    try:
        LIBRARY.tally_plugin_load(os.fsencode(path))
    finally:
        if not is_chosen:
            del os.environ["TALLY_PYTHON"]
