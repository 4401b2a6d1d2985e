"""Runs a program as ``python train.py`` or ``python -m train`` would.

``runpy.run_path`` differs from that: its ``__file__`` is relative, and its ``__main__`` is gone before
threads and exit handlers have finished.
"""

from __future__ import annotations

import builtins
import os
import pkgutil
import sys
import types
from collections.abc import Sequence
from importlib.machinery import SourceFileLoader, SourcelessFileLoader

from tally.torch._torch_internals import private


def _run_file(main: types.ModuleType, path: str) -> None:
    loader: SourceFileLoader | SourcelessFileLoader
    if path.endswith(".pyc"):
        loader = SourcelessFileLoader("__main__", path)
        code = loader.get_code("__main__")
    else:
        loader = SourceFileLoader("__main__", path)
        code = compile(loader.get_data(path), path, "exec", dont_inherit=True)
    assert code is not None
    vars(main).update(__file__=path, __cached__=None, __loader__=loader)
    exec(code, vars(main))


def run(program: str, arguments: Sequence[str], is_module: bool) -> None:
    """Runs a script, a folder or archive with ``__main__.py``, or a module, as ``__main__``."""
    main = sys.modules["__main__"] = types.ModuleType("__main__")
    vars(main).update(__builtins__=builtins, __annotations__={})
    sys.argv = [program, *arguments]
    path = os.path.join(os.getcwd(), program)
    run_as_main = private("run_module_as_main")  # the interpreter calls it too
    if is_module:
        run_as_main(program)
    elif pkgutil.get_importer(path) is not None:
        sys.path[0] = path
        run_as_main("__main__", alter_argv=False)
    else:
        sys.path[0] = os.path.dirname(os.path.realpath(path))
        _run_file(main, path)
