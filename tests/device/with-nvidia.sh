#!/usr/bin/env bash
# with-nvidia.sh COMMAND... — runs it with the NVRTC and the CUDA headers that come with the tests' PyTorch.
set -euo pipefail

python=$("$(dirname "$0")/../python/environment" python)
packages=$("$python" -c 'import sysconfig; print(sysconfig.get_path("platlib"))')
cuda=$packages/nvidia/cu13
if [[ ! -f $cuda/lib/libnvrtc.so.13 || ! -f $cuda/include/cuda.h ]]; then
    echo "SKIPPED: needs a PyTorch for CUDA 13, as launch/setup --test installs; there is no NVRTC in $cuda"
    exit 77
fi
LD_LIBRARY_PATH=$cuda/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH} C_INCLUDE_PATH=$cuda/include exec "$@"
