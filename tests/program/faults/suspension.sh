#!/usr/bin/env bash
# A job that is suspended for longer than its timeouts loses no rank and no host.
. "$(dirname "$0")/../lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
job=(train --data digits --model softmax --batch-size 8 --steps 100000 --trainer.nap 0.05 --checkpoint-every 5 --threads 1
    --timeout 6 --stall-timeout 4 --quiet --output run)
pause=7

tree() {
    local child
    echo "$1"
    for child in $(pgrep -P "$1"); do tree "$child"; done
}
saves() { grep -cs checkpoint/seconds run/metrics.jsonl; }
has_saved() { [[ $(saves) -ge $1 ]] || ! kill -0 "$launcher"; }

# The processes wake one after the other, like the hosts of a cluster.
suspend_all() {
    local pids pid
    mapfile -t pids < <(tree "$launcher")
    kill -STOP "${pids[@]}"
    sleep $pause
    for pid in "${pids[@]}"; do
        kill -CONT "$pid"
        sleep 0.1
    done
}

suspend_launcher() {
    kill -TSTP "$launcher"
    sleep $pause
    [[ $(ps -o state= -p "$(rank_process 1)") == T ]] || fail "Ctrl-Z has not stopped a rank"
    kill -CONT "$launcher"
}

# survives SUSPENSION ARGUMENTS...: of tally launch.
survives() {
    mark
    env -u MPIEXEC "$TALLY" launch "${@:2}" >out 2>err &
    launcher=$!
    await has_saved 1
    $1
    await has_saved $(($(saves) + 3))
    kill -USR1 "$launcher"
    wait "$launcher"
    if (($? != 75)) || grep -E "lost|launch 2|silent|the run ends|excluded" err; then fail "$*: $(<err)"; fi
}

in_parallel survives suspend_all --elastic --host-timeout 6 -n 2 "${job[@]}"
in_parallel survives suspend_launcher --host-timeout 6 -n 2 "${job[@]}" --snapshot-every 5
in_parallel survives suspend_all -n 2 "${job[@]}" --trainer server:computes=false
finish
