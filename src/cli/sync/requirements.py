"""requirements.py — compares the Python of another host with that of the launching host, without importing packages.

    list SCRIPT IS_WHEEL FOLDER...    replies what the script needs besides these folders, as in "numpy torch=2.5"
    check REQUIREMENTS                fails with what this interpreter lacks
"""

import ast
import os
import sys
from importlib import metadata, util


def release(name: str) -> str:
    try:
        return ".".join(metadata.version(name).split(".")[:2])
    except metadata.PackageNotFoundError:
        return ""


def imports(script: str) -> "set[str]":
    """What the script and the modules beside it import unconditionally from elsewhere."""
    folder, files, names = os.path.dirname(os.path.realpath(script)), [script], set()
    for file in files:
        with open(file, "rb") as source:
            body = ast.parse(source.read(), file).body
        found = [alias.name for node in body if isinstance(node, ast.Import) for alias in node.names]
        found += [node.module for node in body if isinstance(node, ast.ImportFrom) and node.module and not node.level]
        for name in (dotted.split(".")[0] for dotted in found):
            path = os.path.join(folder, name)
            if os.path.isfile(path + ".py"):
                files += {path + ".py"} - set(files)
            elif not os.path.isdir(path):
                names.add(name)
    return names


def import_root(name: str, folders: "tuple[str, ...]") -> str:
    """The entry of sys.path for a module that is copied with the project, as after pip install -e; else ""."""
    spec = util.find_spec(name)
    place = [*(spec.submodule_search_locations or []), spec.origin][0] if spec else None
    if not place or not os.path.exists(place):
        return ""
    root = os.path.dirname(os.path.realpath(place))

    def is_within(folder: str) -> bool:
        return (root + "/").startswith(os.path.realpath(folder) + "/")

    is_installed = any(map(is_within, [sys.prefix + "/lib", sys.base_prefix + "/lib"])) or root.endswith("-packages")
    return root if any(map(is_within, folders)) and not is_installed else ""


def list_requirements(script: str, is_wheel: str, *folders: str) -> None:
    names = imports(script) if script else {name for name in ["torch"] if util.find_spec(name)}
    if names & {"tally", "torch"}:
        names.add("numpy")
    if is_wheel:
        names -= {"tally", "jinja2", "markupsafe", "yaml"}
    roots = {name: import_root(name, folders) for name in sorted(names) if util.find_spec(name)}
    needed = [f"torch={release(name)}" if name == "torch" else name for name in roots if not roots[name]]
    print("\ntally-sync requirements", " ".join(needed))
    print("tally-sync path", ":".join(sorted(set(roots.values()) - {""})))


def problems(wanted: str) -> str:
    found = [] if sys.version_info >= (3, 11) else ["it is older than 3.11"]
    for name, _, version in (word.partition("=") for word in wanted.split()):
        if not util.find_spec(name):
            found.append(f"{name} is missing")
        elif version and release(name) != version:
            found.append(f"{name} is {release(name)}, not {version}")
    return ", ".join(found)


sys.path[:] = filter(None, sys.path)
if sys.argv[1] == "list":
    list_requirements(*sys.argv[2:])
else:
    sys.exit(problems(sys.argv[2]) or 0)
