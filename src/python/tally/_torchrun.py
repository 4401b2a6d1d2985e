"""The environment variables of torchrun, by which PyTorch programs learn that they are distributed."""

from __future__ import annotations

import ctypes
import hashlib
import os
import socket
from typing import TYPE_CHECKING

import numpy as np

from tally._library import TallyError

if TYPE_CHECKING:
    from tally._comm import Comm

_LAUNCHER_NAMES = {  # of Open MPI and of MPICH
    "RANK": ("OMPI_COMM_WORLD_RANK", "PMI_RANK"),
    "WORLD_SIZE": ("OMPI_COMM_WORLD_SIZE", "PMI_SIZE"),
    "LOCAL_RANK": ("OMPI_COMM_WORLD_LOCAL_RANK", "MPI_LOCALRANKID"),
    "LOCAL_WORLD_SIZE": ("OMPI_COMM_WORLD_LOCAL_SIZE", "MPI_LOCALNRANKS"),
}


def has_launcher() -> bool:
    """Returns whether an MPI launcher has started this process."""
    return any(name in os.environ for name in _LAUNCHER_NAMES["RANK"])


def is_one_host() -> bool:
    """Returns whether an MPI launcher has started all ranks on this host."""
    return any(size in os.environ and os.environ[size] == os.environ.get(local)
               for size, local in zip(_LAUNCHER_NAMES["WORLD_SIZE"], _LAUNCHER_NAMES["LOCAL_WORLD_SIZE"]))


def copy_from_launcher() -> None:
    """Sets the variables that the MPI launcher has under other names.  Does not start MPI."""
    for name, others in _LAUNCHER_NAMES.items():
        for other in others:
            if other in os.environ:
                os.environ.setdefault(name, os.environ[other])


def check_not_alone() -> None:
    """For a process that MPI sees as the only one: raises if torchrun has started several."""
    size = os.environ.get("WORLD_SIZE", "")
    if "RANK" in os.environ and size.isdigit() and int(size) > 1:
        raise TallyError(f"WORLD_SIZE is {size}, but MPI sees one process, so each process would "
                         f"train alone.  Use `tally launch -n {size} python3 ...` instead of torchrun")


def _free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def interface_address() -> str | None:
    """Returns this host's address on TALLY_INTERFACE.  The library sets it after Python has copied the environment."""
    getenv = ctypes.CDLL(None).getenv
    getenv.restype = ctypes.c_char_p
    address: bytes | None = getenv(b"TALLY_INTERFACE_ADDRESS")
    return address.decode() if address else None


def set_variables(comm: Comm) -> None:
    """Sets the ranks, and a master address unless there is one.  Collective.

    Tally does not use the address, but gloo and torch.distributed.rpc do.
    """
    name = socket.gethostname()
    hosts = np.zeros(comm.size, np.int64)
    hosts[comm.rank] = int.from_bytes(hashlib.sha256(name.encode()).digest()[:7], "little")
    nodes = list(dict.fromkeys(comm.all_reduce(hosts).tolist()))
    address, port = comm.broadcast_object(
        ((interface_address() or name) if len(nodes) > 1 else "127.0.0.1", _free_port()) if comm.rank == 0 else None)
    os.environ.update(RANK=str(comm.rank), WORLD_SIZE=str(comm.size),
                      LOCAL_RANK=str(comm.local_rank), LOCAL_WORLD_SIZE=str(comm.local_size),
                      GROUP_RANK=str(nodes.index(hosts[comm.rank])), GROUP_WORLD_SIZE=str(len(nodes)))
    os.environ.setdefault("MASTER_ADDR", address)
    os.environ.setdefault("MASTER_PORT", str(port))
