#!/usr/bin/env bash
# NumPy programs that own their loop: tally.DistOptimizer, and dicts in tally.Exchange.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package

captured "$python" "$root/tests/python/declarations.py" || fail "$(tail -n 20 "$work/out")"
for n in 1 3; do
    with_full_exit program "$n" numpy_loop || fail "$n ranks: $(tail -n 20 "$work/out")"
    [[ $(grep -c "compresses only matrices" "$work/out") == 2 ]] || fail "no warnings of PowerSGD on a vector"
done
finish
