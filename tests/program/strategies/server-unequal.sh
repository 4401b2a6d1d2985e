#!/usr/bin/env bash
# The parameter server on unequal simulated ranks: nobody waits, partitions, and compressed local steps.
. "$(dirname "$0")/../lib.sh"

train() { "$TALLY" train --data digits --model mlp:hidden=32 --threads 1 --quiet --json --epochs 6 --batch-size 16 "$@"; }
served() { train --strategy async --comm sim:ranks=4 "$@"; }
holds() { awk "BEGIN { exit !($1) }" || fail "$2: $1"; }

# A slow rank that serves delays the others no more than one that only works.
for consistency in async lookahead downpour local_sgd easgd eamsgd; do
    slow=(--consistency "$consistency" --trainer.nap 0.01 --attack "straggler:ranks=3,factor=20")
    dedicated=$(served "${slow[@]}" --trainer.computes false | nested seconds)
    holds "$(served "${slow[@]}" --trainer.servers all | nested seconds) < 1.1 * $dedicated" "$consistency"
done

# With the server on the slowest host, the defaults use the summed speed and learn as all-reduce does.
train --comm sim:ranks=4,speeds=2 --trainer.flops 1e6 >"$work/equal"
served --comm.speeds 1x1x2x4 --trainer.flops 1e6 >"$work/unequal"
holds "$(field seconds <"$work/unequal") < 1.05 * $(field seconds <"$work/equal")" "the summed speed"
holds "$(field test_accuracy <"$work/unequal") > $(field test_accuracy <"$work/equal") - 0.02" "the accuracy"

# Nearly exact compression changes nearly nothing, also when local steps move a worker's weights.
for consistency in downpour local_sgd; do
    free=(--consistency "$consistency" --optimizer sgd --lr 0.03 --comm.beta 0)
    exact=$(served "${free[@]}" | field test_loss)
    holds "($(served "${free[@]}" --compression fp16 | field test_loss) / $exact - 1) ^ 2 < 0.01 ^ 2" "$consistency"
done

# Workers have the partition of as many synchronous ranks, and a fast one does not get the samples of others.
parts=(--shards labels:k=4 --optimizer sgd --lr 0.05)
synchronous=$(train "${parts[@]}" --comm sim:ranks=3 --exchange ordered | field final_weights_xxh3)
[ "$(served "${parts[@]}" --consistency bsp | field final_weights_xxh3)" = "$synchronous" ] || fail "bsp with --shards"
holds "$(served --shards labels:k=4 --trainer.nap 0.01 | field test_accuracy) > 0.85" "equal speeds"

# Each shard counts equally at any speeds, unless the limit is removed.
shares() { python3 -c 'import json, sys; print(max(w["share"] for w in json.load(sys.stdin)["workers"]))'; }
fast=(--shards labels:k=4 --trainer.computes true --trainer.nap 0.1 --comm.speeds 1000x1x1x1)
served "${fast[@]}" >"$work/out"
holds "$(field test_accuracy <"$work/out") > 0.85 && $(shares <"$work/out") < 0.27" "a fast worker's classes"
for method in "--trainer.record $work/order" "--consistency async --trainer.in_flight 2" "--consistency local_sgd:every=4"; do
    read -ra words <<<"$method"
    holds "$(served "${fast[@]}" "${words[@]}" | shares) < 0.29" "$method"
done
holds "$(served "${fast[@]}" --trainer.max_lead 0 | field test_accuracy) < 0.6" "one worker's classes"

# A recorded order releases the waiting workers at the same points, at any speeds.
waiting=(--shards labels:k=4 --trainer.nap 0.05)
recorded=$(served "${waiting[@]}" --comm.speeds 1x9x1x1 --trainer.record "$work/waits" | field final_weights_xxh3)
[ "$(served "${waiting[@]}" --trainer.replay "$work/waits" | field final_weights_xxh3)" = "$recorded" ] || fail "a replay on shards"

# The others wait neither for a dead worker, nor until one that returns has caught up.
served "${fast[@]}" --comm.fault kill@300 --comm.fault_rank 2 --stall-timeout 1 >"$work/out" 2>"$work/err"
holds "$(field lost_workers <"$work/out") == 1 && $(shares <"$work/out") < 0.35" "a dead worker"
served "${fast[@]}" --comm.fault freeze@150 --comm.fault_seconds 5 --comm.fault_rank 2 --stall-timeout 1 >"$work/out" 2>"$work/err"
holds "$(field returned_workers <"$work/out") == 1 && $(shares <"$work/out") > 0.27" "a worker that returns"
finish
