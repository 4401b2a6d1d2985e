"""bundle.py WHEEL ENVIRONMENT FOLDER: writes a manylinux wheel with the libraries of a conda environment.

auditwheel copies the libraries into the wheel.  Before that, this script adds their licenses and gives them a private
C++ runtime: auditwheel never copies libstdc++, and conda-forge's libraries need a newer one than a system with glibc
2.28 has.
"""

from __future__ import annotations

import io
import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile

from elftools.elf.elffile import ELFFile

# Every manylinux system has these.
SYSTEM = {"libgcc_s.so.1", "libz.so.1"}
# Names of equal length.  Under other version names, no symbol binds to the libstdc++ that NumPy or PyTorch loads.
PRIVATE = {b"libstdc++.so.6": b"libstdcxx.so.6", b"GLIBCXX_": b"TALLYXX_", b"CXXABI_": b"TLYABI_"}
STB_GLOBAL, STB_GNU_UNIQUE = 1, 10
SYMBOL_SIZE, SYMBOL_INFO = 24, 4  # Elf64_Sym and the offset of st_info


def run(*command: str | pathlib.Path, **variables: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, env={**os.environ, **variables}).stdout


def needed_libraries(module: pathlib.Path, environment: pathlib.Path) -> dict[str, pathlib.Path]:
    """The files of the environment that the module loads, directly or not, by soname."""
    found = re.findall(r"(\S+) => (/.*) \(0x", run("ldd", module, LD_LIBRARY_PATH=str(environment / "lib")))
    files = {name: pathlib.Path(path).resolve() for name, path in found if name not in SYSTEM}
    return {name: path for name, path in files.items() if environment in path.parents}


def use_private_cxx_runtime(library: pathlib.Path) -> None:
    """Renames libstdc++ and its symbol versions, in libstdc++ itself or in a library that needs it."""
    data = bytearray(library.read_bytes())
    elf = ELFFile(io.BytesIO(data))
    names, symbols = (slice(section["sh_offset"], section["sh_offset"] + section["sh_size"])
                      for section in map(elf.get_section_by_name, (".dynstr", ".dynsym")))
    if b"libstdc++.so.6" not in data[names]:
        return
    for old, new in PRIVATE.items():
        data[names] = data[names].replace(old, new)
    # The dynamic loader shares a unique symbol among all libraries, whatever its version.
    for at in range(symbols.start + SYMBOL_INFO, symbols.stop, SYMBOL_SIZE):
        if data[at] >> 4 == STB_GNU_UNIQUE:
            data[at] = STB_GLOBAL << 4 | data[at] & 15
    library.write_bytes(data)


def license_files(package: dict, environment: pathlib.Path) -> list[pathlib.Path]:
    """conda installs few licenses: most stay in the package cache."""
    cached = pathlib.Path(package.get("extracted_package_dir") or package["link"]["source"], "info/licenses")
    installed = [environment / name for name in package["files"] if name.startswith("share/licenses/")]
    return [path for path in [*sorted(cached.rglob("*")), *installed] if path.is_file()]


def copy_licenses(libraries: set[pathlib.Path], environment: pathlib.Path, folder: pathlib.Path) -> None:
    index = ["This wheel contains libraries of these conda-forge packages, whose recipes name their sources.", ""]
    for record in sorted(environment.glob("conda-meta/*.json")):
        package = json.loads(record.read_text(encoding="utf-8"))
        if libraries.isdisjoint(environment / name for name in package["files"]):
            continue
        files = license_files(package, environment)
        if not files:
            sys.exit(f"the package cache has lost the license of {package['name']}: remove {environment} and try again")
        (folder / package["name"]).mkdir(parents=True)
        for number, path in enumerate(files):
            unique = [other.name for other in files].count(path.name) == 1
            shutil.copyfile(path, folder / package["name"] / (path.name if unique else f"{number}-{path.name}"))
        index.append(f"{package['name']} {package['version']} {package['build']}: {package['license']}")
    (folder / "README").write_text("\n".join(index) + "\n", encoding="utf-8")


def bundle(wheel: pathlib.Path, environment: pathlib.Path, folder: pathlib.Path, work: pathlib.Path) -> None:
    run(sys.executable, "-m", "wheel", "unpack", "--dest", work, wheel)
    (tree,) = work.iterdir()
    native = tree / "tally/native"
    libraries = needed_libraries(next(native.glob("openmpi/libtally.so.*")), environment)
    for file in [*native.rglob("libtally*"), native / "tally", native / "tally-switch"]:
        run("patchelf", "--remove-rpath", file)
    staged = work / "lib"
    staged.mkdir()
    for name, path in libraries.items():
        copy = staged / PRIVATE.get(name.encode(), name.encode()).decode()
        run("strip", "--strip-unneeded", "-o", copy, path)
        use_private_cxx_runtime(copy)
    (metadata,) = tree.glob("*.dist-info")
    copy_licenses(set(libraries.values()), environment, metadata / "licenses/bundled")
    run(sys.executable, "-m", "wheel", "pack", "--dest-dir", work, tree)
    run(sys.executable, "-m", "auditwheel", "repair", "--plat", f"manylinux_2_28_{platform.machine()}", "--only-plat",
        "--wheel-dir", folder, *work.glob("*.whl"), LD_LIBRARY_PATH=str(staged))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        wheel_file, prefix, output = (pathlib.Path(word).resolve() for word in sys.argv[1:])
        bundle(wheel_file, prefix, output, pathlib.Path(temporary))
