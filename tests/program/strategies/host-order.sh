#!/usr/bin/env bash
# The order of fast and slow hosts changes the time of --strategy async and auto by at most 1.5 times.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

holds() { python3 -c 'import json, sys; sys.exit(not eval(sys.argv[1], json.load(sys.stdin)))' "$1" <"$work/json" || fail "$1: $(<"$work/said")"; }
train() { "$TALLY" train --threads 1 --json "$@" >"$work/json" 2>"$work/said" || fail "$*: $(<"$work/said")"; }
seconds() { nested seconds <"$work/json"; }

job=(--data "synthetic:features=22,classes=5,train=2000" --model mlp:hidden=64x64 --epochs 4 --precision float
    --trainer.flops 1e9)
fast=sim:ranks=8,speeds=1x1x1x1x0.1x0.1x0.1x0.1 slow=sim:ranks=8,speeds=0.1x0.1x0.1x0.1x1x1x1x1

# same_time NAME FAST SLOW OPTIONS...: also after a resume in the other order.
same_time() {
    local first accuracy

    train "${job[@]}" "${@:4}" --comm "$2" --output "$work/$1"
    first=$(seconds) accuracy=$(nested test_accuracy <"$work/json")
    train "${job[@]}" "${@:4}" --comm "$3"
    holds "seconds < 1.5 * $first and test_accuracy > $accuracy - 0.01"
    grep -q "takes the place of rank 0" "$work/said" || fail "$1 does not name its rank 0: $(<"$work/said")"
    train --resume "$work/$1" --epochs 8 --comm "$3"
    holds "seconds < 1.5 * $first"
}
same_time async $fast $slow --strategy async
same_time auto $fast $slow --strategy auto
same_time servers $fast $slow --strategy async --trainer.servers 2
same_time ssp $fast $slow --strategy async --consistency ssp
same_time nodes $fast,node=2 $slow,node=2 --strategy async
same_time none_idle sim:ranks=2,speeds=1x0.1 sim:ranks=2,speeds=0.1x1 --strategy async
same_time link sim:ranks=4,slow_node=3,slow_factor=100 sim:ranks=4,slow_node=0,slow_factor=100 --strategy async

# A dry run reports the same plan, once.
train "${job[@]}" --strategy async --comm $slow
"$TALLY" train --threads 1 --dry-run "${job[@]}" --strategy async --comm $slow >"$work/out" 2>"$work/dry" || fail "$(<"$work/dry")"
[[ $(grep chose: "$work/dry") == "$(grep chose: "$work/said")" && $(grep -c '^model = ' "$work/out") == 1 ]] ||
    fail "the dry run differs: $(cat "$work/dry" "$work/out")"

# A host that is only a little slower keeps rank 0.
train "${job[@]}" --strategy async --comm sim:ranks=4,speeds=0.75x1x1x1
holds "workers[0]['rank'] == 0 or options['trainer'].count('servers=')"
! grep "takes the place" "$work/said" || fail "rank 0 has moved for a small gain"
finish
