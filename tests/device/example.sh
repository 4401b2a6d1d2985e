#!/usr/bin/env bash
# example.sh NVCC LIBRARY_FOLDER — docs/example/cuda.cu builds without a warning, and says so if there is no GPU.
. "$(dirname "$0")/../program/lib.sh"

top=$(cd "$(dirname "$0")/../.." && pwd)

# nvcc refuses a host compiler that is newer than itself, so try the installed ones.
echo 'int main() {}' >"$work/empty.cu"
for host in g++ /usr/bin/g++-* ""; do
    [ -n "$host" ] || skip "needs a g++ that $1 accepts"
    ! "$1" -ccbin "$host" -c "$work/empty.cu" -o "$work/empty.o" 2>/dev/null || break
done

"$1" -ccbin "$host" --Werror all-warnings "$top/docs/example/cuda.cu" -I"$top/include" -L"$2" -ltally \
    -o "$work/cuda" || fail "it does not build"
expect 1 "CUDA\|driver" env CUDA_VISIBLE_DEVICES= LD_LIBRARY_PATH="$2" "$work/cuda"
finish
