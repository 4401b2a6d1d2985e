#!/usr/bin/env bash
# pdADMM's recipe for graphs gives the same model at any scale of the features.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
root=$(realpath "$(dirname "$0")/../../..")
cd "$work" || exit 1

# A ring of four arcs, in which a node's only feature is its class.
PYTHONPATH=$root/tests/bench python3 -B - <<'PYTHON' || fail "no graphs"
from fixtures import write_npz

count = 200
classes, offsets = [i // 50 for i in range(count)], range(count + 1)
for scale in 1.0, 0.001, 1000.0:
    write_npz(f"{scale:g}.npz", labels=classes,
              adj_data=[1.0] * count, adj_indices=[*range(1, count), 0], adj_indptr=offsets, adj_shape=[count, count],
              attr_data=[scale] * count, attr_indices=classes, attr_indptr=offsets, attr_shape=[count, 4])
PYTHON

for scale in 1 0.001 1000; do
    "$TALLY" train --data "graph:file=$scale.npz,features=raw,per_class=20,validate=40,test=80" --model gamlp:hidden=32 \
        --strategy pdadmm --comm sim:ranks=2 --threads 1 --quiet --json >$scale.json
    within 0.05 "$(field test_accuracy <$scale.json)" 1 || fail "the accuracy at scale $scale: $(<$scale.json)"
    within 0.05 "$(field test_loss <$scale.json)" "$(field test_loss <1.json)" || fail "the loss at scale $scale: $(<$scale.json)"
done
finish
