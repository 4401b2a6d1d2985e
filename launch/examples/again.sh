#!/bin/bash
# again.sh — goes on with a run after a lost process or host, where the launcher ends them all:
#     launch/examples/again.sh runs/a "mpirun -n 4 --hostfile hosts" --data digits --ranks 4
# The launcher is asked anew each time, so that it may leave out a host that is gone; --ranks keeps
# the run's ranks on as many processes as there are then.
run=${1:?say the run folder} launcher=${2:?say the launcher, such as "mpirun -n 4"}
shift 2
tally=${TALLY:-tally}
newest() { # "": there is none
    local at last=
    for at in "$run"/checkpoints/step-*[0-9]; do [ ! -d "$at" ] || last=$at; done
    echo "$last"
}

set -- --output "$run" "$@"
while :; do
    before=$(newest)
    [ ! -e "$run/manifest.json" ] || set -- --resume "$run"
    code=0
    # shellcheck disable=SC2086 # the launcher is several words
    $launcher "$tally" train "$@" || code=$?
    # Done; diverged, which it would do again; or no further than before.
    if [ "$code" -eq 0 ] || [ "$code" -eq 7 ] || [ "$(newest)" = "$before" ]; then exit "$code"; fi
    echo "again.sh: code $code; going on after $(newest)" >&2
done
