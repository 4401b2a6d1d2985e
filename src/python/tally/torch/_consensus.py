"""The small collective with which every wrapper starts an operation.

All operations use one message format.  Ranks that are in different operations, such as one in
``shard()`` and another in ``step()``, therefore get an error instead of each other's data.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from tally._comm import Comm
from tally._library import TallyError

_MAX_FLAGS = 3


class Comparison(NamedTuple):
    """The result of :func:`compare`, identical on all ranks."""

    same: bool
    """Whether all ranks passed the same value."""
    flags: list[bool]
    """For each flag, whether any rank set it."""


def compare(comm: Comm, operation: str, value: bytes = b"", error: str | None = None,
            flags: Sequence[bool] = ()) -> Comparison:
    """Compares a value between all ranks.  Collective.

    Args:
        comm: The ranks.
        operation: What the caller does, such as ``"optimizer.step()"``.
        value: Any bytes; only their hash is sent.
        error: An error message, or ``None``.
        flags: At most three booleans.

    Raises:
        TallyError: On all ranks, if they are in different operations or one passed an error.
    """
    digest = int.from_bytes(hashlib.blake2b(value, digest_size=7).digest(), "little")
    record = np.array([digest, -digest, comm.size - comm.rank if error else 0,
                       *flags, *[False] * (_MAX_FLAGS - len(flags))], np.int64)
    comm.reduce_memory(record, "int64", "max", operation)
    highest, negated_lowest, has_error, *any_set = record.tolist()
    if has_error:
        raise TallyError(comm.broadcast_object(error, comm.size - has_error))
    return Comparison(highest == -negated_lowest, [bool(flag) for flag in any_set[:len(flags)]])
