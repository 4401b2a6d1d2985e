#!/usr/bin/env bash
# Twelve ranks end with the same weights on any number of processes, simulated ones
# included, and a run goes on with another number.
. "$(dirname "$0")/../program/lib.sh"

run="--data digits --model mlp:hidden=24 --batch 8 --steps 60 --schedule constant --seed 3 --threads 1 --quiet --json"
processes=1
[ -z "$MPIEXEC" ] || processes="1 2 3 4"

for options in "--exchange ordered" "--exchange allreduce" "--strategy vote" \
    "--exchange gather --codec topk" "--exchange powersgd"; do
    simulated=$("$TALLY" train $run $options --comm sim:ranks=12 | field final_weights_xxh3)
    [ -n "$simulated" ] || fail "$options on simulated ranks printed no hash"
    for n in $processes; do
        hash=$(ranks "$n" train $run $options --ranks 12 | field final_weights_xxh3)
        [ "$hash" = "$simulated" ] || fail "$options: sim $simulated, $n processes $hash"
    done
done

# A process goes round the ring for all its ranks: with long blocks and empty ones, one rank
# in some processes, and more in others than messages may be under way.
for options in "4 --model mlp:hidden=1024" "41 --model mlp:hidden=1024" "24 --data sinusoids --model mlp:hidden=2"; do
    ring="$run --steps 3 --exchange allreduce:algorithm=ring ${options#* }"
    "$TALLY" train $ring --comm "sim:ranks=${options%% *}" >"$work/sim"
    for n in ${processes% 4}; do
        ranks "$n" train $ring --ranks "${options%% *}" >"$work/hosted"
        for key in final_weights_xxh3 bytes_sent_per_rank_per_step; do
            wanted=$(field $key <"$work/sim")
            [ "$(field $key <"$work/hosted")" = "${wanted:-none}" ] || fail "$key of a ring of $options on $n"
        done
    done
done

# Processes of unequal speed get 7, 1 and 4 ranks.
for algorithm in ${MPIEXEC:+auto ring}; do
    unequal="$run --steps 5 --exchange allreduce:algorithm=$algorithm"
    wanted=$("$TALLY" train $unequal --comm sim:ranks=12 | field final_weights_xxh3)
    hash=$(ranks 3 train $unequal --comm hosted:ranks=12,speeds=7x0.1x4 | field final_weights_xxh3)
    [ "$hash" = "${wanted:-none}" ] || fail "$algorithm with speeds: sim $wanted, hosted $hash"
done
expect 2 "expected a positive number for each" "$TALLY" train $run --comm hosted:ranks=4,speeds=1x2

# Errors of each rank's own are part of what goes on.
topk="--exchange gather --codec topk --ranks 12"
whole=$("$TALLY" train $run $topk | field final_weights_xxh3)
"$TALLY" train $run $topk --steps 23 --out "$work/run" >/dev/null || fail "the first 23 steps"
half=$(ranks "${processes##* }" train --resume "$work/run" --steps 60 --quiet --json | field final_weights_xxh3)
[ -n "$half" ] && [ "$half" = "$whole" ] || fail "whole $whole, resumed on other processes $half"

# One rank moves the weights and the shared state for all of its process, whatever the rule.
for options in "--rule adam --clip norm" "--rule nesterov:form=convex --prox soft" "--rule nadam" \
    "--rule madam" "--rule muon" "--estimator svrg" "--mix outer"; do
    simulated=$("$TALLY" train $run $options --comm sim:ranks=5 | field final_weights_xxh3)
    hash=$("$TALLY" train $run $options --ranks 5 | field final_weights_xxh3)
    [ -n "$hash" ] && [ "$hash" = "$simulated" ] || fail "$options: sim $simulated, hosted $hash"
done

expect 2 "comm sim has 3" "$TALLY" train $run --ranks 12 --comm sim:ranks=3
[ -z "$MPIEXEC" ] || expect 2 "2 ranks cannot be spread over 3 processes" ranks 3 train $run --ranks 2
finish
