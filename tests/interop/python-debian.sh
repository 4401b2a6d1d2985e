#!/usr/bin/env bash
# The Python package with Debian's own packages: NumPy, mpi4py, and installations by pip.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

python=/usr/bin/python3
"$python" -c 'import importlib.util as u; assert all(map(u.find_spec, ("numpy", "mpi4py", "ensurepip", "wheel")))' \
    2>/dev/null || skip "needs Debian's python3-numpy, python3-mpi4py, python3-venv and python3-wheel: launch/setup --test"
use_package

program 2 arrays mpi4py || fail "arrays with mpi4py: $(tail -n 20 "$work/out")"
for order in adopted mpi4py-first tally-first; do
    { program 2 finalize $order "$work/$order" && [ "$(cat "$work/out")" = ended ]; } ||
        fail "MPI.Finalize, $order: $(tail -n 20 "$work/out")"
done
for how in exit raise split earlier; do
    ! program 2 adopted_exit $how && grep -qE "rank 1 has (exited|failed)" "$work/out" ||
        fail "the end of one rank, $how: $(tail -n 20 "$work/out")"
done
if is_full; then
    ! program 2 async_exit && grep -q 'rank 1 called "farewell' "$work/out" ||
        fail "an exit between async steps: $(tail -n 20 "$work/out")"
    program 2 arrays || fail "arrays: $(tail -n 20 "$work/out")"
    program 3 arrays mpi4py || fail "arrays with mpi4py on 3 ranks: $(tail -n 20 "$work/out")"
fi

# The package installs from a source archive, from the wheel built of that, and from a git URL.  The checkout
# need not be a repository, so the URL is that of a copy.
version=$("$TALLY" --version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)
"$python" -m venv --system-site-packages "$work/venv" || fail "venv"
pip() { PYTHONPATH='' "$work/venv/bin/pip" --disable-pip-version-check "$1" -q --no-build-isolation --no-deps --no-index \
    --no-cache-dir "${@:2}" >"$work/out" 2>&1 || fail "pip $*: $(tail -n 5 "$work/out")"; }
mkdir -p "$work/repository/src" && cp -r "$root/src/python" "$work/repository/src"
cd "$work/repository" && git init -q && git add . && git -c user.name=test -c user.email=test@localhost commit -qm copy
(cd src/python && "$python" -c 'import setuptools.build_meta as b; b.build_sdist("../../..")') >"$work/out" 2>&1 ||
    fail "sdist: $(tail -n 5 "$work/out")"
cd "$work" && pip wheel "tally-$version.tar.gz"
for source in "tally-$version-py3-none-any.whl" "git+file://$work/repository#subdirectory=src/python"; do
    rm -rf site && pip install --target site "$source"
    [[ -d site/tally-$version.dist-info ]] || fail "$source does not install version $version: $(ls site)"
    diff -rq -x __pycache__ -x .mypy_cache "$root/src/python/tally" site/tally || fail "$source lacks files"
    PYTHONPATH=site "$python" -c 'import tally; print(tally.__file__, tally.__version__)' |
        grep -q "site/tally.* $version$" || fail "the package from $source does not work"
done
finish
