# python-lib.sh — what the tests with Python share.  Sourced after lib.sh.
# shellcheck shell=bash disable=SC2154

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
unset PYTHONDONTWRITEBYTECODE # the references are installed without bytecode, and compiling torch takes seconds
export OMP_NUM_THREADS=1 HF_HUB_OFFLINE=1 GLOO_SOCKET_IFNAME=lo

# use_pytorch_2: sets $python to the interpreter of tests/python/environment, or skips the test.
use_pytorch_2() { python=$("$root/tests/python/environment" python) || exit; }

# use_package: `import tally` finds the package of the sources and the library of the build.
use_package() { export TALLY_LIBRARY=$LIBRARY PYTHONPATH=$root/src/python; }

# use_stand_in: the CUDA driver in the folder STAND_IN takes CPU tensors for GPU memory.  PyTorch loads a real NVRTC, so
# the stand-in's takes the name of a later version, which its driver asks for.
use_stand_in() {
    mkdir "$work/nvrtc" && ln -s "$STAND_IN/libnvrtc.so.13" "$work/nvrtc/libnvrtc.so.14"
    export STAND_IN_CUDA_ANY_ADDRESS=1 STAND_IN_CUDA_VERSION=14000 LD_LIBRARY_PATH=$work/nvrtc${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
}

# with_full_exit COMMAND...: Python finalizes all objects at exit, as a user's does; see tests/python/startup.py.
with_full_exit() { TALLY_TEST_QUICK_PYTHON=0 "$@"; }

# captured COMMAND...: $work/out gets its standard output, and then its standard error.  In one stream, mpirun may put
# a message into the middle of a line.  While the command runs, its standard error is in $work/out.stderr.
# $launch_seconds replaces its time limit.
captured() {
    local code=0

    timeout "${launch_seconds:-300}" "$@" >"$work/out" 2>"$work/out.stderr" || code=$?
    cat "$work/out.stderr" >>"$work/out"
    return "$code"
}

# program RANKS NAME ARGUMENTS: tests/python/NAME.py under mpirun; its output is in $work/out.
# shellcheck disable=SC2086 # MPIEXEC has options
program() { MEETING=$work/meeting.$1 captured $MPIEXEC -n "$1" "$python" "$root/tests/python/$2.py" "${@:3}"; }

# runner RANKS ARGUMENTS: python -m tally.torch under mpirun; its output is in $work/out.
# shellcheck disable=SC2086 # likewise
runner() { captured $MPIEXEC -n "$1" "$python" -m tally.torch "${@:2}"; }
