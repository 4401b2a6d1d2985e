"""The build backend of pyproject.toml: scikit-build-core, or launch/wheel where the system lacks a compiler or library.

Either way the wheel contains its libraries, because `tally launch --sync` copies it to hosts that have none of them.
"""

from __future__ import annotations

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from typing import Any

from scikit_build_core import build
from scikit_build_core.build import build_sdist, get_requires_for_build_sdist, prepare_metadata_for_build_wheel

__all__ = ["build_sdist", "build_wheel", "get_requires_for_build_sdist", "get_requires_for_build_wheel",
           "prepare_metadata_for_build_wheel"]


def _missing() -> list[str]:
    """The tools, or else the pkg-config modules, that this system lacks."""
    if subprocess.call(["launch/setup", "--check-compiler"]):
        return ["GCC 16 or Clang 22"]
    if not shutil.which("pkg-config"):
        return ["pkg-config"]
    modules = re.findall(r"([\w.>=-]+):\S+-dev", pathlib.Path("cmake/libraries.cmake").read_text(encoding="utf-8"))
    names = [module.replace(">=", " >= ") for module in [*modules, "lapacke"]]
    return [name for name in names if subprocess.call(["pkg-config", "--exists", name])]


def _has_own_toolchain() -> bool:
    """Such a caller, like launch/wheel, provides the libraries itself."""
    return "CMAKE_TOOLCHAIN_FILE" in os.environ


def _bundle_system_libraries(wheel: pathlib.Path) -> None:
    """The tag stays linux_*, which no index accepts: this wheel lacks the libraries' licenses."""
    with tempfile.TemporaryDirectory() as folder:
        if subprocess.call([sys.executable, "-m", "auditwheel", "repair", "--no-update-tags", "--disable-isa-ext-check",
                            "--wheel-dir", folder, wheel]):
            print("auditwheel failed, so the hosts of tally launch --sync need this system's libraries", file=sys.stderr)
        else:
            shutil.move(pathlib.Path(folder, wheel.name), wheel)


def _build_with_conda(wheel_directory: str, missing: list[str]) -> str:
    print(f"This system lacks {', '.join(missing)}: building with conda-forge's packages", file=sys.stderr, flush=True)
    built = subprocess.run(["launch/wheel", wheel_directory], env={**os.environ, "PYTHON": sys.executable},
                           stdout=subprocess.PIPE, text=True, check=False)
    if built.returncode:
        packages = subprocess.check_output(["launch/setup", "--list"], text=True).split()
        sys.exit("Building with conda-forge's packages failed: see above.\n"
                 "With GCC 16 or Clang 22 as cc or in CC, Debian's libraries will do:\n"
                 f"    sudo apt-get install {' '.join(packages)}")
    return pathlib.Path(built.stdout.strip()).name


def get_requires_for_build_wheel(config_settings: dict[str, Any] | None = None) -> list[str]:
    bundlers = [] if _has_own_toolchain() or _missing() else ["auditwheel>=6.4", "patchelf"]
    return [*build.get_requires_for_build_wheel(config_settings), *bundlers]


def build_wheel(wheel_directory: str, config_settings: dict[str, Any] | None = None,
                metadata_directory: str | None = None) -> str:
    if _has_own_toolchain():
        return build.build_wheel(wheel_directory, config_settings, metadata_directory)
    if missing := _missing():
        return _build_with_conda(wheel_directory, missing)
    name = build.build_wheel(wheel_directory, config_settings, metadata_directory)
    _bundle_system_libraries(pathlib.Path(wheel_directory, name))
    return name
