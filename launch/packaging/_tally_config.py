"""The entry point `tally-config`: compiler and linker flags for the C library in the wheel."""

from __future__ import annotations

import argparse
import ctypes
import os
import shlex
import sys

from _tally_command import find_native

EXAMPLES = """examples:
  cc loop.c $(tally-config --cflags --libs) -o loop
  cc -shared -fPIC mine.c $(tally-config --cflags --plugin-libs) -o mine.so

The flags are quoted for a shell or a Makefile.  If a path has spaces, write: eval "cc ..."
"""


def _load_libtally(native: str) -> str:
    """Loads the MPI library that the program would choose, and returns the path of the libtally for it."""
    text = ctypes.c_char_p()
    status = ctypes.CDLL(f"{native}/libtally-loader.so").tally_loader_load(os.fsencode(native), ctypes.byref(text))
    result = os.fsdecode(text.value or b"")
    if status:
        print(f"tally-config: {result}", file=sys.stderr)
        sys.exit(status)
    return result


def _loaded_libmpi() -> str:
    process = ctypes.CDLL(None)
    info = (ctypes.c_char_p * 4)()  # Dl_info, which begins with the file's name
    process.dladdr(process.PMPI_Init, info)
    return os.path.abspath(os.fsdecode(info[0] or b""))


def _program_flags(native: str) -> list[str]:
    """libtally does not link libmpi, so the program must, even if it makes no MPI call."""
    libraries = [_load_libtally(native), _loaded_libmpi()]
    run_paths = [word for library in libraries for word in ("-Xlinker", f"-rpath={os.path.dirname(library)}")]
    return ["-Wl,--push-state,--no-as-needed", *libraries, "-Wl,--pop-state", *run_paths]


def main() -> None:
    parser = argparse.ArgumentParser(description="Prints the flags for compiling C, C++ or Fortran with this Tally.",
                                     epilog=EXAMPLES, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cflags", action="store_true", help="compiler flags")
    kind = parser.add_mutually_exclusive_group()
    kind.add_argument("--libs", action="store_true",
                      help="linker flags of a program; it keeps the MPI library that TALLY_MPI_LIBRARY selects now")
    kind.add_argument("--plugin-libs", action="store_true", help="linker flags of a plug-in; it works with any MPI")
    kind.add_argument("--includedir", action="store_true", help="the folder with tally/tally.h and tally/tally.F90")
    options = parser.parse_args()
    if not any(vars(options).values()):
        parser.error("give at least one option")
    if options.includedir and options.cflags:
        parser.error("argument --includedir: not allowed with argument --cflags")

    native = find_native()
    headers = f"{native}/include"
    flags = [f"-I{headers}"] if options.cflags else []
    if options.libs:
        flags += _program_flags(native)
    if options.plugin_libs:  # no run path: its soname finds the libtally that loads the plug-in
        flags.append(_load_libtally(native))
    # shlex would also quote letters outside ASCII, and $(...) does not remove quotes.
    quoted = ["".join(f"\\{c}" if c.isascii() and shlex.quote(c) != c else c for c in flag) for flag in flags]
    print(headers if options.includedir else " ".join(quoted))
