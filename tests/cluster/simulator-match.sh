#!/usr/bin/env bash
# Real ranks and the simulator give the same weights and bytes.  Above 32 ranks, a job takes the code for large ones.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"

cluster=$(dirname "$0")/../../launch/cluster
hosts=5 each=7
if is_full; then hosts=64 each=1; fi
export CLUSTER=m$$ CLUSTER_OWNER=$$ CLUSTER_SLOTS=$each

mpirun --version 2>/dev/null | grep -q "Open MPI" || skip "launch/cluster needs Open MPI's mpirun"
why=$("$cluster" can 2>&1) || skip "$why"
trap '"$cluster" down; rm -rf "$work"' EXIT
"$cluster" up $hosts || fail "no cluster"

figures() {
    python3 -c 'import json, sys
run = json.load(sys.stdin)
print(run["final_model_xxh3"], run["bytes_away_per_rank_per_step"],
      *(run["traffic"]["between_hosts"][purpose] for purpose in ("gradients", "statistics")))'
}

compare() {
    local job=(train --data digits --batch-size 2 --steps 4 --threads 1 --link "1gbit,50us" --json "$@") real simulated
    real=$(timeout 600 "$cluster" mpirun -n $((hosts * each)) "$TALLY" "${job[@]}" \
        </dev/null 2>"$work/err" | figures) || fail "$*: $(tail -c 400 "$work/err")"
    simulated=$("$TALLY" "${job[@]}" --quiet --hosts $hosts --ranks-per-host $each | figures)
    [[ -n $real && $real == "$simulated" ]] || fail "$*: $real under mpirun, but $simulated in the simulator"
}

compare --model resnet:depth=8
compare --model mlp:hidden=256x128 --strategy vote
compare --model mlp:hidden=256x128 --zero --clip 0.1
finish
