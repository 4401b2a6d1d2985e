#!/usr/bin/env bash
# host-weights.sh — processes that share their weights end with the bits of separate replicas.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
[ -n "$MPIEXEC" ] || skip "needs mpirun"

job=(train --data digits --model mlp:hidden=515x517 --batch-size 8 --schedule constant --threads 1 --quiet --json)

hash_of() { ranks 3 "$@" | field final_model_xxh3; }

# --resync broadcast keeps a replica on each rank.
for flags in "" "--clip norm --bucket 100" "--optimizer nesterov --compression topk"; do
    read -ra more <<<"$flags"
    separate=$(hash_of "${job[@]}" "${more[@]}" --steps 8 --resync broadcast)
    rm -rf "$work/run"
    ranks 3 "${job[@]}" "${more[@]}" --steps 4 --output "$work/run" >/dev/null || fail "with \"$flags\" it failed"
    shared=$(hash_of train --resume "$work/run" --steps 8 --quiet --json)
    [[ -n $shared && $shared == "$separate" ]] || fail "with \"$flags\": $shared, but separate replicas give $separate"
done

# Under the CPU clock, simulated hosts share their weights too, with the bits of the other clock.
simulate() { "$TALLY" "${job[@]}" --steps 4 --comm "sim:ranks=5,node=3,clock=$1" | field final_model_xxh3; }
shared=$(simulate cpu)
[[ -n $shared && $shared == "$(simulate flops)" ]] || fail "the CPU clock changes the weights"

# The weights, two moments and the gradients.
has_four_windows() {
    local pid
    pid=$(rank_process 1) && (($(grep -c '/tally-...... (deleted)' "/proc/$pid/maps") >= 4)) && catches "$pid" 10
}
mark
ranks 2 "${job[@]}" --steps 1000000 >/dev/null 2>"$work/err" &
await has_four_windows
kill -USR1 "$(rank_process 1)"
wait
finish
