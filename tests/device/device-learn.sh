#!/usr/bin/env bash
# An unedited DDP program learns Fashion-MNIST under --strategy vote through the calls for GPU memory, on the stand-in
# driver, within a point of torchrun.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/../interop/python-lib.sh"
[[ -d ${TALLY_TEST_DATA:-}/fashion-mnist ]] || skip "needs fashion-mnist in the folder TALLY_TEST_DATA"
use_pytorch_2
use_package
export OMP_NUM_THREADS=1 CUDA_VISIBLE_DEVICES=
steps=800
program=("$root/bench/gpu_parts/learn.py" "$TALLY_TEST_DATA/fashion-mnist" "$steps")

accuracy() { sed -n 's/^test accuracy \([0-9.]*\) %.*/\1/p' "$work/out"; }

captured "$python" -m torch.distributed.run --standalone --local-addr=127.0.0.1 --nproc-per-node=2 "${program[@]}" ||
    fail "torchrun: $(tail -n 20 "$work/out")"
exact=$(accuracy)

use_stand_in
# shellcheck disable=SC2086
captured $MPIEXEC -n 2 "$python" "$root/tests/device/on_stand_in.py" --strategy vote --group-size 1 "${program[@]}" ||
    fail "the vote: $(tail -n 20 "$work/out")"
voted=$(accuracy)
read -r kernels _ < <(grep ' kernels launched' "$work/out")

echo "torchrun $exact %, the vote $voted %; $(grep -m 1 ' kernels launched' "$work/out")"
((kernels >= 3 * steps)) || fail "only ${kernels:-0} kernels ran on the device"
awk -v exact="$exact" -v voted="$voted" 'BEGIN { exit !(exact > 88 && voted > exact - 1) }' ||
    fail "the vote reaches $voted %, and torchrun $exact %"
finish
