#!/usr/bin/env bash
# The vote, PowerSGD and top-k learn in every interface of PyTorch and NumPy, and their error feedback follows the optimizer.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
cases=$root/tests/python/backend/feedback.py

# mpirun's time limit applies to each launch.
table=test_every_interface_learns_as_exact_gradients_do
mapfile -t rules < <(sed -n 's/^def \(test_[a-z0-9_]*\).*/\1/p' "$cases" | grep -v "$table")
for names in "$table" "${rules[*]:0:5}" "${rules[*]:5:6}" "${rules[*]:11}"; do
    # shellcheck disable=SC2086 # the names are words
    runner 4 --strategy allreduce --group-size 1 "$cases" "$work" $names &&
        [[ $(grep -c ' passed$' "$work/out") == $(wc -w <<<"$names") ]] || fail "$(tail -n 60 "$work/out")"
done
finish
