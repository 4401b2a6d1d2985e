#!/usr/bin/env bash
# A run's lines name the steps that they count, a straggler by its time per sample, and an attack.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

job=(train --data digits --model mlp:hidden=16 --threads 1)

# Runs the job, whatever its exit code, and keeps its messages in `said`.
said() {
    "$TALLY" "${job[@]}" "$@" >out 2>said
}

has() {
    grep -qE -- "$1" said || fail "no '$1' in: $(<said)"
}

lacks() {
    ! grep -qE -- "$1" said || fail "'$1' in: $(<said)"
}

# ---- a resumed run ----
for strategy in vote async pdadmm layerwise; do
    said --hosts 2 --strategy $strategy --steps 30 --output $strategy
    has "^30 steps in"
    lacks "since step|remaining"
    "$TALLY" train --resume $strategy --hosts 2 --steps 50 2>said || fail "resume: $(<said)"
    has "^20 steps in [0-9.]+ s .* since step 30,"
    has "^total traffic .* since step 30"
    has "^total time .* since step 30"
    has "^expected time: [0-9.e-]+ s for the remaining steps"
done

# ---- stragglers ----
# The slowest rank of a run's report, and its time over the median.
slowest() {
    "$TALLY" report "$1" --format markdown | grep -A 2 "slowest / median" | tail -n 1 |
        awk -F '|' '{ printf "%d %.0f", $6, $7 }'
}

slow=(--steps 60 --trainer.flops 1e5)
said "${slow[@]}" --comm sim:ranks=3 --batch-shares 1x1x4 --output larger
lacks "they wait for it"
[[ $(slowest larger) == *" 1" ]] || fail "the report blames a larger share: $(slowest larger)"
said "${slow[@]}" --comm sim:ranks=3,speeds=1x0.33x1 --batch-shares 1x1x4 --output slower
has "rank 1 .*they wait for it"
lacks "rank 2 .*they wait for it"
said "${slow[@]}" --comm sim:ranks=3,speeds=1x0.33x1 --balance --output balanced
said "${slow[@]}" --comm sim:ranks=3,speeds=1x0.33x1 --trainer server --output served
has "rank 1 is the straggler: it computes 3.0 times as long per sample"
for run in slower balanced served; do
    [[ $(slowest $run) == "1 3" ]] || fail "the report of $run has $(slowest $run)"
done

# ---- attacks ----
said --hosts 7 --attack sign_flip:ranks=4 --dry-run
has "^attack: sign_flip by rank 4 \(1 of 7\)"
said --hosts 7 --strategy vote --optimizer signum --steps 300 --attack sign_flip:ranks=3-6 --output flipped
has "^attack: sign_flip by ranks 3-6 \(4 of 7\)"
has "warning: .*--attack is the likely cause"
lacks "warning: .*(learning rate|--lr)"
said --hosts 3 --steps 20 --attack nan:ranks=2
has "--attack is the likely cause"
lacks "lower --lr"
said --hosts 3 --steps 60 --optimizer sgd --lr 1e30 --attack straggler:ranks=2,factor=2
has "learning rate|lower --lr"
lacks "likely cause"
finish
