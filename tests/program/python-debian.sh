#!/usr/bin/env bash
# The Python package with Debian's own packages: PyTorch 1.13, mpi4py, and an installation by pip.
. "$(dirname "$0")/lib.sh"
. "$(dirname "$0")/python-lib.sh"

python=/usr/bin/python3
"$python" -c 'import importlib.util as u; assert all(map(u.find_spec, ("torch", "mpi4py", "ensurepip", "wheel")))' \
    2>/dev/null || skip "needs Debian's python3-torch, python3-mpi4py, python3-venv and python3-wheel: launch/setup --test"
use_package

program 2 arrays || fail "arrays: $(tail -n 20 "$work/out")"
program 2 models || fail "models: $(tail -n 20 "$work/out")"
program 3 arrays mpi4py || fail "arrays with mpi4py: $(tail -n 20 "$work/out")"

# Installed in a virtual environment, it finds the library that TALLY_LIBRARY names.
cp -r "$root/src/python" "$work/source"
"$python" -m venv --system-site-packages "$work/venv" &&
    "$work/venv/bin/pip" install -q --no-build-isolation "$work/source" >"$work/out" 2>&1 ||
    fail "pip: $(tail -n 5 "$work/out")"
(cd "$work" && PYTHONPATH='' venv/bin/python -c 'import tally; print(tally.__file__, tally.size())') |
    grep -q "venv.* 1$" || fail "what pip installed does not work"
finish
