"""The C library: where it lies, what its functions take, and its failures as exceptions."""

from __future__ import annotations

import contextlib
import ctypes
import os
import pathlib
import shutil
from collections.abc import Iterator

from tally._version import VERSION

SERIES = VERSION.rpartition(".")[0]  # of the library whose functions stand below


class TallyError(RuntimeError):
    """What the library refuses or cannot do; `status` is that of tally/status.h.

    The class has the statuses `OPTION`, `FORMAT`, `MISMATCH` and `UNSUPPORTED` as constants.
    """

    OPTION, FORMAT, MISMATCH, UNSUPPORTED = 2, 4, 8, 10

    def __init__(self, sentence: str, status: int = 2) -> None:
        super().__init__(sentence)
        self.status = status


def _load_bundled(folder: pathlib.Path) -> str:
    """Has the wheel's loader load MPI and the libtally for it, and returns the path of that."""
    text = ctypes.c_char_p()
    status = ctypes.CDLL(str(folder / "libtally-loader.so")).tally_loader_load(os.fsencode(folder), ctypes.byref(text))
    if status:
        raise ImportError(os.fsdecode(text.value or b""))
    return os.fsdecode(text.value or b"")


def _places() -> Iterator[str]:
    """Where libtally may be: at TALLY_LIBRARY, in the wheel, beside this package's checkout or the program `tally`, or
    wherever the system's loader finds it."""
    told = os.environ.get("TALLY_LIBRARY")
    bundled = pathlib.Path(__file__).resolve().parent / "native"
    if told or bundled.is_dir():
        yield told or _load_bundled(bundled)
        return
    names = (f"libtally.so.{VERSION.partition('.')[0]}", "libtally.so")
    checkout = pathlib.Path(__file__).resolve().parent.parent.parent.parent
    program = shutil.which("tally")
    folders = [checkout / "build/release"] if (checkout / "CMakeLists.txt").exists() else []
    if program:
        place = pathlib.Path(program).resolve().parent
        folders += [place, place.parent / "lib", *sorted((place.parent / "lib").glob("*-linux-*"))]
    for folder in folders:
        for name in names:
            if (folder / name).exists():
                yield str(folder / name)
    yield names[0]


def _load() -> ctypes.CDLL:
    reasons = []
    for place in _places():
        try:
            # In the global scope its OpenBLAS and oneDNN would replace those of a PyTorch that is imported later.
            library = ctypes.CDLL(place, mode=ctypes.RTLD_LOCAL)
        except OSError as error:
            reasons.append(str(error))
            continue
        with contextlib.suppress(OSError):  # Open MPI's plugins may look for its functions in the global scope
            ctypes.CDLL("libmpi.so.40", mode=os.RTLD_NOLOAD | ctypes.RTLD_GLOBAL)
        return library
    raise ImportError(f"cannot load libtally ({'; '.join(reasons)}).  This package is the Python part of Tally alone. "
                      "Replace it with the whole, from the top of a clone: `pip uninstall tally && pip install .`; or "
                      "set TALLY_LIBRARY to the build/release/libtally.so that launch/quickstart builds")


LIBRARY = _load()

_POINTER, _SIZE, _TEXT, _INT = ctypes.c_void_p, ctypes.c_size_t, ctypes.c_char_p, ctypes.c_int
_OUT = ctypes.POINTER(ctypes.c_void_p)
STALLED = ctypes.CFUNCTYPE(None, _POINTER, _TEXT)
ALLOCATE, RELEASE = ctypes.CFUNCTYPE(_POINTER, _POINTER, _SIZE), ctypes.CFUNCTYPE(None, _POINTER, _POINTER)
METHOD_TIMER = ctypes.CFUNCTYPE(ctypes.c_double, _POINTER, _TEXT)
TOKEN_CALLBACK = ctypes.CFUNCTYPE(ctypes.c_bool, _POINTER, _POINTER, _SIZE)

# Those that return a tally_status, and what they take.
_FALLIBLE: dict[str, tuple[type, ...]] = {
    "tally_comm_open": (_OUT, _TEXT),
    "tally_comm_open_fortran": (_OUT, _INT),
    "tally_comm_split": (_POINTER, _INT, _INT, _OUT),
    "tally_pg_run": (_POINTER, _POINTER, _POINTER, _SIZE, _TEXT),
    "tally_pg_world_open": (_OUT, _POINTER, ctypes.c_double, STALLED, _POINTER),
    "tally_pg_world_start_thread": (_POINTER,),
    "tally_pg_world_close": (_POINTER,),
    "tally_pg_open": (_POINTER, _POINTER, _INT, _OUT),
    "tally_pg_start": (_POINTER,) * 5,
    "tally_pg_wait": (_POINTER, ctypes.c_double, _POINTER),
    "tally_inference_open": (_OUT, _TEXT, _TEXT),
    "tally_inference_predict": (_POINTER, _POINTER, _SIZE, _POINTER),
    "tally_inference_read_row": (_POINTER, _TEXT, _SIZE, _POINTER),
    "tally_inference_read_table": (_POINTER, _TEXT, _POINTER, ctypes.POINTER(_SIZE)),
    "tally_inference_predict_csr": (_POINTER, _POINTER, _POINTER, _POINTER, _SIZE, _POINTER),
    "tally_inference_predict_texts": (_POINTER, _POINTER, _POINTER, _SIZE, _POINTER),
    "tally_inference_complete": (_POINTER, _POINTER, TOKEN_CALLBACK, _POINTER),
    "tally_inference_export": (_POINTER, _TEXT, _TEXT),
    "tally_inference_remove_paths": (_TEXT,),
    "tally_plugin_load": (_TEXT,),
    "tally_sync_new": (_OUT,),
    "tally_sync_set": (_POINTER, _TEXT, _TEXT),
    "tally_sync_add": (_POINTER, _TEXT, _INT, _SIZE, ctypes.POINTER(_SIZE)),
    "tally_sync_open": (_POINTER, _POINTER),
    "tally_sync_begin": (_POINTER, ctypes.c_double, _OUT),
    "tally_sync_ready": (_POINTER, _SIZE),
    "tally_sync_finish": (_POINTER, _OUT),
    "tally_sync_reduce": (_POINTER, ctypes.c_double, _POINTER, _POINTER),
    "tally_sync_send": (_POINTER, ctypes.c_double, _SIZE, _POINTER, _POINTER, _POINTER, _POINTER),
    "tally_sync_send_cuda": (_POINTER, ctypes.c_double, _SIZE, _POINTER, _POINTER, _POINTER, _POINTER, _POINTER),
    "tally_sync_summarize": (_POINTER,) * 5,
    "tally_sync_summarize_cuda": (_POINTER,) * 6,
    "tally_sync_set_type": (_POINTER, _SIZE, _INT),
    "tally_sync_complete": (_POINTER, ctypes.c_double, _POINTER, _INT, ctypes.c_double),
    "tally_sync_metric": (_POINTER, _TEXT, ctypes.c_double),
    "tally_sync_save": (_POINTER, _OUT, ctypes.POINTER(_SIZE)),
    "tally_sync_restore": (_POINTER, _POINTER, _SIZE),
    "tally_sync_end": (_POINTER,),
    "tally_dist_optimizer_new": (_OUT,),
    "tally_dist_optimizer_set": (_POINTER, _TEXT, _TEXT),
    "tally_dist_optimizer_describe": (_POINTER, ctypes.c_uint64, _POINTER),
    "tally_dist_optimizer_recommend": (_POINTER, _POINTER, ctypes.c_double, ctypes.c_uint64, _POINTER, _POINTER),
    "tally_dist_optimizer_compare": (_POINTER, _POINTER, _POINTER, ctypes.c_double, ctypes.c_uint64, _TEXT),
    "tally_dist_optimizer_add": (_POINTER, _TEXT, _INT, _SIZE, ctypes.POINTER(_SIZE)),
    "tally_dist_optimizer_open": (_POINTER, _POINTER, _POINTER),
    "tally_dist_optimizer_step": (_POINTER, ctypes.c_double, _POINTER, _POINTER),
    "tally_dist_optimizer_step_cuda": (_POINTER, ctypes.c_double, _POINTER, _POINTER, _POINTER),
    "tally_dist_optimizer_merge": (_POINTER, _POINTER),
    "tally_dist_optimizer_common": (_POINTER, _POINTER),
    "tally_dist_optimizer_common_cuda": (_POINTER, _POINTER, _POINTER),
    "tally_dist_optimizer_finish": (_POINTER, _POINTER),
    "tally_dist_optimizer_save": (_POINTER, _OUT, ctypes.POINTER(_SIZE)),
    "tally_dist_optimizer_restore": (_POINTER, _POINTER, _SIZE),
}

# The others: what they return, and take.
_PLAIN: dict[str, tuple[type | None, tuple[type, ...]]] = {
    "tally_version": (_TEXT, ()),
    "tally_real_dtype": (_TEXT, ()),
    "tally_error_sentence": (_TEXT, ()),
    "tally_comm_rank": (_INT, (_POINTER,)),
    "tally_comm_size": (_INT, (_POINTER,)),
    "tally_comm_node_rank": (_INT, (_POINTER,)),
    "tally_comm_node_size": (_INT, (_POINTER,)),
    "tally_comm_close": (None, (_POINTER,)),
    "tally_abort": (None, (_POINTER, _INT)),
    "tally_pg_world_fail": (None, (_POINTER, _TEXT)),
    "tally_pg_world_leave": (None, (_POINTER, ctypes.c_double)),
    "tally_pg_describe": (None, (_POINTER, _POINTER, _SIZE)),
    "tally_pg_source": (_INT, (_POINTER,)),
    "tally_pg_release": (None, (_POINTER,)),
    "tally_inference_get_info": (_POINTER, (_POINTER,)),
    "tally_inference_schema": (_TEXT, (_POINTER,)),
    "tally_inference_takes_numbers": (ctypes.c_bool, (_POINTER,)),
    "tally_inference_warning": (_TEXT, (_POINTER,)),
    "tally_inference_close": (None, (_POINTER,)),
    "tally_sync_watch": (None, (_POINTER, STALLED, _POINTER)),
    "tally_sync_allocator": (None, (_POINTER, ALLOCATE, RELEASE, _POINTER)),
    "tally_stall_status": (_INT, ()),
    "tally_sync_is_table": (_INT, (_POINTER, _SIZE)),
    "tally_sync_optimizer_step": (None, (_POINTER,)),
    "tally_sync_accumulate": (None, (_POINTER,)),
    "tally_sync_magnitudes": (_POINTER, (_POINTER,)),
    "tally_sync_steps": (ctypes.c_uint64, (_POINTER,)),
    "tally_sync_close": (None, (_POINTER,)),
    "tally_dist_optimizer_watch": (None, (_POINTER, STALLED, _POINTER)),
    "tally_dist_optimizer_costs": (None, (_POINTER, ctypes.c_double, ctypes.c_double, METHOD_TIMER, _POINTER)),
    "tally_dist_optimizer_is_local": (ctypes.c_bool, (_POINTER,)),
    "tally_dist_optimizer_takes_cuda": (ctypes.c_bool, (_POINTER,)),
    "tally_dist_optimizer_allocator": (None, (_POINTER, ALLOCATE, RELEASE, _POINTER)),
    "tally_dist_optimizer_close": (None, (_POINTER,)),
}


def _check(status: int, *_: object) -> int:
    if status:
        raise TallyError(LIBRARY.tally_error_sentence().decode("utf-8", "replace"), status)
    return status


def _declare() -> None:
    try:
        for name, takes in _FALLIBLE.items():
            function = getattr(LIBRARY, name)
            function.restype, function.argtypes, function.errcheck = _INT, takes, _check
        for name, (gives, takes) in _PLAIN.items():
            function = getattr(LIBRARY, name)
            function.restype, function.argtypes = gives, takes
    except AttributeError as error:
        raise ImportError(f"{LIBRARY._name} is not of version {SERIES}: {error}") from None
    version = LIBRARY.tally_version().decode()
    if not version.startswith(SERIES + "."):
        raise ImportError(f"{LIBRARY._name} is version {version}, and this package wants {SERIES}")


_declare()
REAL = "float64" if LIBRARY.tally_real_dtype() == b"F64" else "float32"
