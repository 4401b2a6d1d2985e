"""declarations.py — the package passes each argument to the library in the size that the C headers declare."""

import ctypes
import pathlib
import re

from tally._library import LIBRARY

ROOT = pathlib.Path(__file__).resolve().parents[2]
SIZES = {"size_t": ctypes.sizeof(ctypes.c_size_t), "uint64_t": 8, "int64_t": 8, "double": 8, "bool": 1, "void": 0}


def size_of(declaration):
    """That of a C parameter or result.  A type of the library is a function pointer or an enumeration."""
    name = declaration.replace("const", "").split()[0]
    if re.search(r"[*\[]", declaration) or name in FUNCTION_POINTERS:
        return ctypes.sizeof(ctypes.c_void_p)
    return SIZES.get(name, ctypes.sizeof(ctypes.c_int))


def text_of(folder, pattern):
    return "".join(path.read_text() for path in (ROOT / folder).rglob(pattern))


headers = re.sub(r"(?s)/\*.*?\*/", "", text_of("include", "*.h"))
FUNCTION_POINTERS = set(re.findall(r"typedef [^;(]*\(\*(\w+)\)", headers))
headers = re.sub(r"\(\*(\w+)\)\([^)]*\)", r"*\1", headers)
prototypes = {name: (result, parameters)
              for result, name, parameters in re.findall(r"TALLY_API\s+([\w\s*]+?)(tally_\w+)\(([^)]*)\)", headers)}

called = set(re.findall(r"LIBRARY\.(tally_\w+)", text_of("src/python", "*.py")))
assert "tally_sync_restore" in called
for name in sorted(called):
    function, (result, parameters) = getattr(LIBRARY, name), prototypes[name]
    assert function.argtypes is not None, f"{name} has no argtypes, so ctypes passes its integers in 32 bits"
    expected = [size_of(parameter) for parameter in parameters.split(",") if parameter != "void"]
    assert [ctypes.sizeof(kind) for kind in function.argtypes] == expected, name
    assert (ctypes.sizeof(function.restype) if function.restype else 0) == size_of(result), name
