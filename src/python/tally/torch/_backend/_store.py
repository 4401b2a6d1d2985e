"""The store in which the ranks of a gloo or NCCL group find each other."""

from __future__ import annotations

import contextlib
import os
import socket
from collections.abc import Callable
from typing import Any

import torch.distributed as dist

from tally import _torchrun


def connect(is_first: bool, is_one_host: bool, broadcast: Callable[[Any], Any]) -> Any:
    """Returns a store that the first rank serves.  ``broadcast`` gives all ranks the value of that one."""
    interface = os.environ.get("TALLY_INTERFACE", "")
    if not is_one_host and interface in (name for _, name in socket.if_nameindex()):
        for variable in "GLOO_SOCKET_IFNAME", "NCCL_SOCKET_IFNAME":
            os.environ.setdefault(variable, interface)
    if not is_first:
        return dist.TCPStore(*broadcast(None))
    address = "127.0.0.1" if is_one_host else _torchrun.interface_address()
    listener = socket.create_server((address or "", 0))
    endpoint = address or socket.gethostname(), listener.getsockname()[1]
    store = dist.TCPStore(*endpoint, is_master=True, wait_for_workers=False, master_listen_fd=listener.detach())
    broadcast(endpoint)
    return store


def create_for_rendezvous(original: Callable[..., Any], host: str, port: int, rank: int, *args: Any, **kwargs: Any) -> Any:
    """Keeps the store of ``env://`` or ``tcp://``, and gloo, on the loopback if the job has one host.

    PyTorch's server would listen on all addresses, but it reuses one of this process that has the port.
    """
    server = None
    if host in ("127.0.0.1", "localhost") and _torchrun.is_one_host():
        os.environ.setdefault("GLOO_SOCKET_IFNAME", "lo")
        if rank == 0 and port:
            with contextlib.suppress(OSError):  # an earlier store has the port, or PyTorch reports the error
                listener = socket.create_server(("127.0.0.1", port))
                server = dist.TCPStore("127.0.0.1", port, is_master=True, wait_for_workers=False, multi_tenant=True,
                                       master_listen_fd=listener.detach())
    store = original(host, port, rank, *args, **kwargs)
    del server
    return store
