#!/usr/bin/env bash
# Every interface for PyTorch gives the same weights through the library's calls for GPU memory as through those for host
# memory.  The stand-in driver takes CPU tensors for GPU memory.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/../interop/python-lib.sh"
use_pytorch_2
use_package
use_stand_in
cases=$root/tests/device/device_torch.py

# passes RANKS GROUP_SIZE CASE...
passes() {
    with_full_exit runner "$1" --strategy allreduce --group-size "$2" "$cases" "${@:3}" &&
        [[ $(grep -c ' passed$' "$work/out") == $(($# - 2)) ]] && ! grep -qE 'stand-in driver|Exception ignored' "$work/out" ||
        fail "$1 ranks in groups of $2: $(tail -n 60 "$work/out")"
}

groups=test_each_rank_of_a_group_exchanges_its_part
mapfile -t others < <(sed -n 's/^def \(test_[a-z0-9_]*\).*/\1/p' "$cases" | grep -v "$groups")
passes 2 1 "${others[@]}"
passes 4 2 "$groups"
finish
