"""plugin.py — runs the classes of a user's plug-in for parallel/plugin.

The only JSON request names the file, and its reply describes the classes.  Binary requests follow: see
parallel/plugin/interpreter.h.  The first error ends the process.
"""

import ctypes
import inspect
import json
import math
import numbers
import os
import random
import re
import select
import signal
import socket
import struct
import sys
import threading
import time
import traceback
import types
from typing import Any, NoReturn

os.environ.setdefault("OMP_NUM_THREADS", "1")  # idle BLAS threads would spin on the cores of the ranks

import numpy as np  # noqa: E402

REQUEST, REPLY = struct.Struct("=9Q"), struct.Struct("=QQd")
OPEN, CLOSE, BOUNDS, ENCODE, DECODE, COMBINE = range(6)
DONE, INVALID_MESSAGE, FAILED = range(3)
FAMILIES = {"compressors": ("encode", "decode"), "aggregates": ("combine",)}
ARGUMENTS = {"encode": ["values"], "decode": ["message", "n"], "combine": ["rows"]}
TRAITS = {"biased": True, "summable": False, "robust": True, "coordinatewise": False}
NAME = re.compile("[a-z][a-z0-9_]{0,31}")
# An empty message cannot be sent.  So a variable one that has no other byte than this gets one more.
FILLER = b"\xff"


class InterfaceError(Exception):
    """The plug-in does not follow the interface, so there is no line of it to show."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise InterfaceError(message)


def report(error: BaseException) -> str:
    """Prints the plug-in's part of the traceback, and returns a summary."""
    text = str(error)
    if not isinstance(error, InterfaceError):
        frames = error.__traceback__
        while frames and frames.tb_frame.f_globals is globals():
            frames = frames.tb_next
        sys.stderr.write("".join(traceback.format_exception(type(error), error, frames)))
        text = f"{type(error).__name__}: {text}" if text else type(error).__name__
    sys.stderr.flush()
    return " ".join(text.split()).encode(errors="replace")[:500].decode(errors="ignore")


def seed_globals(*key: int) -> None:
    random.seed(hash(key))
    np.random.seed(hash(key) % 2**32)


# ---- loading ----

def defaults_of(cls: type) -> dict[str, Any]:
    return {name: p.default for name, p in inspect.signature(cls).parameters.items()
            if p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD)}


def describe_option(cls: type, name: str, default: object) -> dict[str, str]:
    require(type(default) in (bool, int, float, str),
            f"parameter {name} of {cls.__name__} needs a default that is a bool, int, float or str")
    return {"name": name, "type": type(default).__name__,
            "default": json.dumps(default) if isinstance(default, bool) else str(default)}


def describe(family: str, name: object, cls: Any) -> dict[str, Any]:
    require(isinstance(name, str) and NAME.fullmatch(name),
            f"the name {name!r} must be a lowercase letter and up to 31 more letters, digits or underscores")
    require(inspect.isclass(cls), f"{family}[{name!r}] must be a class, not an object of type {type(cls).__name__}")
    for method in FAMILIES[family]:
        require(callable(getattr(cls, method, None)), f"{cls.__name__} has no method {method}")
    require(family != "compressors" or hasattr(cls, "size") != hasattr(cls, "max_size"),
            f"{cls.__name__} needs either size(n), or max_size(n) if the length of a message varies")
    return {"family": family, "name": name, "brief": (cls.__doc__ or "").strip().partition("\n")[0].rstrip(".") or "a plug-in",
            "brings": str(getattr(cls, "brings", "")), "variable": hasattr(cls, "max_size"),
            "options": [describe_option(cls, *option) for option in defaults_of(cls).items()],
            **{trait: bool(getattr(cls, trait, default)) for trait, default in TRAITS.items()}}


def load(path: str) -> tuple[types.ModuleType, dict[str, Any]]:
    module = sys.modules["tally_plugin"] = types.ModuleType("tally_plugin")
    module.__file__, folder = path, os.path.dirname(path)
    sys.path.append(folder)
    seed_globals(0)
    with open(path, "rb") as file:
        exec(compile(file.read(), path, "exec"), vars(module))
    members = []
    for family in FAMILIES:
        classes = getattr(module, family, {})
        require(isinstance(classes, dict), f"{family} must be a dict of names and classes")
        members += [describe(family, *item) for item in classes.items()]
    require(members, 'it adds nothing; define compressors = {"NAME": CLASS} or aggregates = {"NAME": CLASS}')
    files = {name: str(inspect.getattr_static(other, "__file__", "")) for name, other in list(sys.modules.items())}
    beside = {file for name, file in files.items() if file.startswith(os.path.join(folder, *name.split(".")))}
    return module, {"members": members, "imports": sorted(beside - {path})}


# ---- calls ----

class Instance:
    """The object behind one open compressor or aggregation rule."""

    def __init__(self, module: types.ModuleType, real: np.dtype, family: str, name: str, options: dict[str, str]) -> None:
        cls = getattr(module, family)[name]
        self.object = cls(**{key: options[key] == "true" if isinstance(default, bool) else type(default)(options[key])
                             for key, default in defaults_of(cls).items()})
        self.real, self.is_variable = real, hasattr(cls, "max_size")
        self.size_method = "max_size" if self.is_variable else "size"
        self.sizes: dict[int, int] = {}
        self.keywords = {method: self.keywords_of(method) for method in FAMILIES[family]}
        for trait, default in TRAITS.items():
            require(getattr(self.object, trait, default) == getattr(cls, trait, default),
                    f"{trait} must be an attribute of the class, not of its objects")

    def keywords_of(self, method: str) -> list[str]:
        signature, arguments = inspect.signature(getattr(self.object, method)), ARGUMENTS[method]
        offered = ["step", "offset", "shared_rng"] + ["rng"] * (method == "encode")
        keywords = [name for name in offered if name in signature.parameters]
        try:
            signature.bind(*arguments, **dict.fromkeys(keywords))
        except TypeError:
            raise InterfaceError(f"{method} must take self, {', '.join(arguments)} and any of {', '.join(offered)}") from None
        return keywords

    def call(self, method: str, key: list[int], *arguments: object) -> Any:
        step, offset, own_seed, shared_seed = key
        values = {"step": step, "offset": offset, "rng": own_seed, "shared_rng": shared_seed}
        keywords = {name: np.random.default_rng([values[name], step, offset]) if name.endswith("rng") else values[name]
                    for name in self.keywords[method]}
        seed_globals(own_seed if method == "encode" else shared_seed, step, offset)
        return getattr(self.object, method)(*arguments, **keywords)

    def bounds(self, n: int) -> bytes:
        method = self.size_method
        size = getattr(self.object, method)(n)
        require(isinstance(size, numbers.Integral) and 0 < int(size) < 2**48,
                f"{method}({n}) returned {size!r}, expected a positive int")
        size = self.sizes[n] = int(size)
        require(all((n - m) * (size - other) >= 0 for m, other in self.sizes.items()),  # buffers are for the longest piece
                f"{method}(n) must not decrease as n grows")
        require(not getattr(self.object, "summable", False) or (not self.is_variable and size % self.real.itemsize == 0),
                f"a summable message must be a fixed number of {self.real} values")
        distortion = self.object.distortion(n) if hasattr(self.object, "distortion") else math.inf
        return struct.pack("=QQd", n, size + self.is_variable, distortion)

    def encode(self, key: list[int], values: np.ndarray) -> memoryview:
        n = values.size
        message = self.call("encode", key, values)
        if isinstance(message, (np.ndarray, np.generic)) and not message.dtype.hasobject:
            message = message.tobytes()
        elif not isinstance(message, (bytes, bytearray)):
            raise InterfaceError(f"encode returned {type(message).__name__}, expected bytes or a NumPy array of numbers")
        require(len(message) <= self.sizes[n] if self.is_variable else len(message) == self.sizes[n],
                f"encode returned {len(message)} bytes, but {self.size_method}({n}) is {self.sizes[n]}")
        return memoryview(message + FILLER if self.is_filler(message) else message)

    def decode(self, key: list[int], message: bytes, n: int) -> tuple[int, Any]:
        values = self.call("decode", key, message[1:] if self.is_filler(message) else message, n)
        return (INVALID_MESSAGE, b"") if values is False else (DONE, self.vector("decode", values, n))

    def is_filler(self, message: Any) -> bool:
        return self.is_variable and not message.lstrip(FILLER)

    def vector(self, method: str, result: object, n: int) -> memoryview:
        if not isinstance(result, np.ndarray):
            raise InterfaceError(f"{method} returned {type(result).__name__}, expected a NumPy array")
        if result.shape != (n,) or result.dtype.kind not in "fiu":
            raise InterfaceError(f"{method} returned {result.dtype} of shape {result.shape}, expected numbers of shape {(n,)}")
        return np.ascontiguousarray(result, self.real).view(np.uint8).data


def serve(connection: socket.socket, module: types.ModuleType, real: np.dtype) -> None:
    requests, replies = connection.makefile("rb"), connection.makefile("wb", 1 << 16)
    instances: dict[int, Instance] = {}

    def read_array(*shape: int) -> np.ndarray:
        array = np.empty(shape, real)
        if requests.readinto(array.data) != array.nbytes:
            os._exit(0)  # the rank has ended
        return array

    def answer(operation: int, number: int, n: int, rows: int, size: int, key: list[int]) -> tuple[int, Any]:
        if operation == OPEN:
            seed_globals(key[-1])
            instances[number] = Instance(module, real, **json.loads(requests.read(size)))
            return DONE, b""
        instance = instances[number]
        if operation == CLOSE:
            del instances[number]
            return DONE, b""
        if operation == BOUNDS:
            return DONE, instance.bounds(n)
        if operation == ENCODE:
            return DONE, instance.encode(key, read_array(n))
        if operation == COMBINE:
            return DONE, instance.vector("combine", instance.call("combine", key, read_array(rows, n)), n)
        return instance.decode(key, requests.read(size), n)

    outcome, charged = DONE, time.process_time()
    while outcome != FAILED and (header := requests.read(REQUEST.size)):
        operation, number, n, rows, size, *key = REQUEST.unpack(header)
        try:
            outcome, payload = answer(operation, number, n, rows, size, key)
        except BaseException as error:
            outcome, payload = FAILED, report(error).encode()
        earlier, charged = charged, time.process_time()
        replies.writelines([REPLY.pack(outcome, len(payload), charged - earlier), payload])
        replies.flush()


# ---- the process ----

def exit_after_rank(connection: socket.socket) -> None:
    """Ends a plug-in that is still busy some seconds after its rank has closed the connection."""
    poll = select.poll()
    poll.register(connection, select.POLLHUP)
    poll.poll()
    time.sleep(3)
    os._exit(1)


def keep_freed_memory() -> None:
    """Otherwise glibc returns each large array to the kernel, and the next call pays for its page faults."""
    mallopt, trim_threshold, mmap_threshold = getattr(ctypes.CDLL(None), "mallopt", None), -1, -3
    if mallopt:
        mallopt(trim_threshold, 1 << 30)
        mallopt(mmap_threshold, 32 << 20)


def handle(request: dict) -> NoReturn:
    for stop in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:  # the rank finishes its step before it saves and stops
        signal.signal(stop, signal.SIG_IGN)
    connection = socket.socket(fileno=os.dup(0))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    sys.stdout, sys.argv = sys.stderr, [request["path"]]
    keep_freed_memory()
    threading.Thread(target=exit_after_rank, args=[connection], daemon=True).start()
    try:
        module, description = load(request["path"])
    except BaseException as error:
        advice = f"; TALLY_PYTHON chooses another interpreter than {sys.executable}" * isinstance(error, ModuleNotFoundError)
        connection.sendall(json.dumps({"error": report(error) + advice}).encode() + b"\n")
        sys.exit()
    try:
        connection.sendall(json.dumps(description).encode() + b"\n")
        serve(connection, module, np.dtype(f"f{request['real_bytes']}"))
    except ConnectionError:
        pass  # the rank has ended
    sys.exit()
