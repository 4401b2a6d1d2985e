#!/usr/bin/env bash
# bench/pytorch-strategies on the 1,000 embedded MNIST images: every strategy learns as in `tally train`.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package

for file in "$root"/src/data/image/embedded/mnist1k-*; do
    name=${file##*/mnist1k-}
    ln -s "$file" "$work/${name/test/t10k}"
done
# Two runs differ by up to 3 points on these 200 test images, and one that does not learn by 70.
MPIEXEC=${MPIEXEC%% *} "$python" "$root/bench/pytorch-strategies" --tally "$TALLY" --data "$work" --ranks 2 --epochs 5 --seeds 1 \
    --tolerance 7 >"$work/out" 2>&1 || fail "$(tail -n 20 "$work/out")"
[[ $(grep -cE '\| [789][0-9]\.[0-9]+ \| [-+]' "$work/out") == 6 ]] || fail "below 70 %: $(cat "$work/out")"
finish
