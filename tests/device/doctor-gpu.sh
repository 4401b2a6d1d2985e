#!/usr/bin/env bash
# tally doctor reports the GPUs of the stand-in driver, which is in the folder STAND_IN.
. "$(dirname "$0")/../program/lib.sh"

# says PATTERN FIX NAME=VALUE...: with these variables, the check has that line, and under it the fix, if any.
says() {
    local pattern=$1 fix=$2
    shift 2
    env LD_LIBRARY_PATH="$STAND_IN" "$@" "$TALLY" doctor >"$work/out" 2>"$work/err"
    grep -A 1 "^$pattern" "$work/out" | grep -q -- "${fix:+-> .*$fix}" ||
        fail "$*: no \"$pattern\" -> \"$fix\": $(cat "$work/out" "$work/err")"
    ! grep "stand-in driver" "$work/err" || fail "$*: a call breaks a rule of the driver"
}

says "ok  *gpu  *no NVIDIA GPU$" "" LD_LIBRARY_PATH="$STAND_IN/no-driver"
says "ok  *gpu  *no NVIDIA GPU$" "" STAND_IN_CUDA_GPUS=0
says "ok  *gpu  *GPU 0 (Stand-in), GPU 1 (Stand-in): the kernels give the CPU's results" "" STAND_IN_CUDA_GPUS=2
says "warning  *gpu .*driver is for CUDA 11.8" "update" STAND_IN_CUDA_VERSION=11080
says "warning  *gpu .*GPU 0 (Stand-in) needs NVRTC .*libnvrtc.so.12" "LD_LIBRARY_PATH" STAND_IN_CUDA_VERSION=12080
says "wrong  *gpu .*kernel store .*GPU 0 (Stand-in)" "CUDA_VISIBLE_DEVICES" STAND_IN_CUDA_SKIP=store

LD_LIBRARY_PATH=$STAND_IN
export LD_LIBRARY_PATH
if [ -n "$MPIEXEC" ]; then
    $MPIEXEC -n 2 "$TALLY" doctor >"$work/out" 2>&1
    [ "$(grep -c "^ok  *gpu  *GPU 0" "$work/out")" = 1 ] || fail "not one line for a host: $(cat "$work/out")"
fi
finish
