"""The two levels of a job: groups of ranks that keep the program's backend, and the links between groups.

The ranks that have the same position in their groups are *peers*.  Tally connects only them.
"""

from __future__ import annotations

import fnmatch
import hashlib
import math
import os
import socket
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Any

import numpy as np
import torch
import torch.distributed as dist

from tally._comm import Comm, default
from tally._library import TallyError
from tally.torch._backend import _process_group, _store
from tally.torch._backend._pending import pending
from tally.torch._flat import find_different
from tally.torch._runner import _cuda_fallback
from tally.torch._runner._merge_reports import say, warn
from tally.torch._torch_internals import private

_BROADCAST_BYTES = 250 << 20  # of one message inside a group, as in DDP
_MAX_TIMEOUT_SECONDS = 2**31 // 1000  # backends count milliseconds


def _identity(text: str) -> int:
    return int.from_bytes(hashlib.sha256(text.encode()).digest()[:7], "little")


def _gather(comm: Comm, text: str) -> list[int]:
    identities = np.zeros(comm.size, np.int64)
    identities[comm.rank] = _identity(text)
    return list(comm.all_reduce(identities).tolist())


def _label(named: Mapping[str, Sequence[str]]) -> str:
    host = socket.gethostname()
    names = (name for name, patterns in named.items() if any(fnmatch.fnmatch(host, p) for p in patterns))
    return next((f"group {name}" for name in names), f"host {host}")


def _divide(ranks: list[int], size: int) -> list[list[int]]:
    if len(ranks) % size:
        raise TallyError(f"--group-size {size} does not divide the {len(ranks)} ranks of the job; omit it to form groups by host")
    return [ranks[first:first + size] for first in range(0, len(ranks), size)]


def equal_groups(labels: Sequence[int]) -> list[list[int]]:
    """Returns the largest groups of one size in which all ranks have the same label, ordered by their first ranks."""
    alike = [[rank for rank, own in enumerate(labels) if own == label] for label in dict.fromkeys(labels)]
    counts = [len(ranks) for ranks in alike]
    size = math.gcd(*counts)
    if size < max(counts):
        say(f"the hosts or named groups have {', '.join(map(str, counts))} ranks, so they are divided into "
            f"{len(labels) // size} groups of {size}")
    return sorted(group for ranks in alike for group in _divide(ranks, size))


class Groups:
    """The groups of all ranks: by default one for each host.  Creation is collective.

    Each rank needs a peer in every group, so hosts or named groups of unequal sizes are divided into equal groups.

    Args:
        size: If given, a group is so many consecutive ranks.
        named: For each name, patterns of the hosts that form one group.

    Attributes:
        members: The ranks of each group.
        index: This rank's group.
        position: This rank's place in it.
        peer_comm: This rank and its peers.
    """

    def __init__(self, size: int | None, named: Mapping[str, Sequence[str]]) -> None:
        comm = default()
        labels, hosts = _gather(comm, _label(named)), _gather(comm, socket.gethostname())
        self.members = _divide(list(range(comm.size)), size) if size else equal_groups(labels)
        self.count, self.size = len(self.members), len(self.members[0])
        for name in named:
            if _identity(f"group {name}") not in labels:
                warn(f"--group {name} has no effect: it matches no host of the job")
        self.index = next(i for i, ranks in enumerate(self.members) if comm.rank in ranks)
        self.position = self.members[self.index].index(comm.rank)
        self._is_one_host = len({hosts[rank] for rank in self.members[self.index]}) == 1
        inside = comm.split(self.index)
        self._store = _store.connect(self.position == 0, self._is_one_host, inside.broadcast_object)
        inside.close()
        self.peer_comm = comm.split(self.position)
        self._generation = 0  # of the default process group
        self._timeout, self._options = dist.default_pg_timeout, None
        self._process_groups: tuple[Any, Any] | None = None

    # ---- process groups ----

    def begin_world(self, timeout: timedelta | None, options: Any) -> None:
        """The program creates a default process group, which may not be its first, with these arguments."""
        self._generation += 1
        self._process_groups = None
        self._timeout, self._options = timeout or dist.default_pg_timeout, options
        self._store.set_timeout(self._timeout)

    @property
    def timeout(self) -> float:
        """The seconds after which a wait between groups fails."""
        return min(pending().timeout or self._timeout.total_seconds(), _MAX_TIMEOUT_SECONDS)

    def are_in_one(self, ranks: Sequence[int]) -> bool:
        """Returns whether one group has all these ranks."""
        return any(set(ranks) <= set(members) for members in self.members)

    def keep_backend(self, create: Callable[..., Any], arguments: dict[str, Any]) -> Any:
        """Creates a process group inside a group, on the backend that the program asks for."""
        if not _cuda_fallback.has_accelerator():
            arguments.update(backend=dist.Backend("gloo"), backend_options=None)
        if pending().timeout:
            arguments["timeout"] = timedelta(seconds=self.timeout)
        arguments["store"] = dist.PrefixStore(str(self._generation), self._store)
        if not self._is_one_host or "GLOO_SOCKET_IFNAME" in os.environ:
            return create(**arguments)
        # Only for this call, and not for NCCL, which reads its variable once: the program may connect to other hosts.
        os.environ["GLOO_SOCKET_IFNAME"] = "lo"
        try:
            return create(**arguments)
        finally:
            del os.environ["GLOO_SOCKET_IFNAME"]

    def _open(self) -> tuple[Any, Any]:
        if self._process_groups is None:
            create, peers = dist.new_subgroups_by_enumeration, [list(ranks) for ranks in zip(*self.members)]
            self._process_groups = (create(self.members, self._timeout, pg_options=self._options)[0],
                                    create(peers, self._timeout, _process_group.NAME)[0])
        return self._process_groups

    @property
    def inside(self) -> Any:
        """The process group of this group, with the program's backend.  The first use is collective."""
        return self._open()[0]

    @property
    def peers(self) -> Any:
        """The process group of this rank and its peers, with Tally's backend."""
        return self._open()[1]

    # ---- tensors ----

    def share(self, tensors: Sequence[torch.Tensor], owners: Sequence[int | None]) -> None:
        """Gives all ranks of this group the values that the owner of each tensor has.  A shard has no owner."""
        for owner in sorted({owner for owner in owners if owner is not None}) if self.size > 1 else ():
            private("broadcast_coalesced")(self.inside, [t for t, own in zip(tensors, owners) if own == owner],
                                           _BROADCAST_BYTES, owner)

    def copy_from_first_group(self, tensors: Sequence[torch.Tensor], owners: Sequence[int | None]) -> None:
        """Gives all groups the values of the first.  Of a tensor that they have already, only a hash is sent."""
        mine = [t for t, owner in zip(tensors, owners) if owner in (None, self.position) and t.numel()]
        for work in [self.peers.broadcast([tensor], 0) for tensor in (find_different(mine, self.peer_comm) if mine else ())]:
            work.wait()
        self.share(tensors, owners)
