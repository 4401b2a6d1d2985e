"""The entry point `tally`.  It replaces itself with the program in the package, without importing that."""

import os
import signal
import sys


def find_native() -> str:
    """The folder tally/native of the installed package."""
    here = os.path.dirname(os.path.realpath(sys.argv[0]))
    # After an installation with --target the package lies beside the script's folder.
    for folder in [os.path.dirname(here), *sys.path]:
        native = os.path.join(folder, "tally", "native")
        if os.path.isfile(os.path.join(native, "tally")):
            return native
    sys.exit(f"tally: the package tally-mpi is not installed for {sys.executable}")


def main() -> None:
    here = os.path.dirname(os.path.realpath(sys.argv[0]))
    program = os.path.join(find_native(), "tally")

    # Without an active virtual environment, the python and mpirun of a launch are those of Tally's own.
    if sys.argv[1:2] in (["launch"], ["cluster"]) and sys.prefix != sys.base_prefix:
        if "VIRTUAL_ENV" not in os.environ and here not in os.get_exec_path():
            os.environ["PATH"] = os.pathsep.join([here, *os.get_exec_path()])

    # Python ignores these, and the program would inherit that.
    for ignored in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(ignored, signal.SIG_DFL)
    os.execv(program, sys.argv)
