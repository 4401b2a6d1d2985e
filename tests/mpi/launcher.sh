#!/usr/bin/env bash
# launcher.sh [HOST HOST] — tally launch with the real launcher that MPIEXEC names: slots, -n auto, status and stop,
# also in an elastic job, and the four strategies.  Without hosts, two loopback addresses stand in for them, and a
# remote shell runs their commands here.

# shellcheck disable=SC2016
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
# shellcheck source=tests/program/lib.sh
source "$here/../program/lib.sh"
[ -n "$MPIEXEC" ] || skip "needs MPI"
export MPIEXEC=${MPIEXEC%% *}
cd "$work" || exit 1
a=${1:-127.0.0.2} b=${2:-127.0.0.3} shell=()
if (($# == 0)); then
    install /dev/stdin shell <<'END'
#!/bin/sh
export REACHED=$1 TMPDIR=${0%/*}/$1
mkdir -p "$TMPDIR"
shift
exec sh -c "$*"
END
    shell=(--remote-shell "$work/shell" --start-timeout 120)
fi

# places HOSTS OPTIONS...: the ranks run on these hosts. 
places() {
    local found
    found=$("$TALLY" launch "${shell[@]}" "${@:2}" sh -c 'echo "on ${REACHED:-$SLURMD_NODENAME}"' 2>err </dev/null |
        sed -n 's/^on //p' | sort | xargs)
    [[ $found == "$1" ]] || fail "${*:2}: the ranks are on '$found', not on '$1': $(tail -n 20 err)"
}

printf '%s\n' "$a slots=2" "$b slots=1" >keywords
printf '%s\n' "$a:1" "$b:1" >colons
places "$a $a $b" --hostfile keywords
places "$a $b" -n 2 --hostfile colons
places "$a $b $b" --host "$a:1,$b:2"
printf '%s\n' "$a 2 all.q UNDEFINED" "$b 1 all.q UNDEFINED" >grid-engine
(($# > 0)) || PE_HOSTFILE=$work/grid-engine places "$a $a $b"
HWLOC_SYNTHETIC='pack:2 numa:1 core:2 pu:2' places "$a $a $b $b" -n auto --hostfile colons
expect 2 "goes after train" "$TALLY" launch -n 2 --strategy vote train
expect 2 "did you mean --elastic" "$TALLY" launch -n 2 --elastc train

# requests OPTIONS...: a status request is answered, and a stop saves.
requests() {
    rm -rf run err
    "$TALLY" launch "$@" train --data digits --model softmax --threads 1 --steps 100000 --trainer.nap 0.2 \
        --output "$work/run" >out 2>err </dev/null &
    local job=$!
    await grep -qs " parameters" err
    kill -USR2 $job
    await grep -qs "last collective started" err
    kill -TERM $job
    wait $job
    local code=$?
    ((code == 75)) || fail "$*: exit $code: $(tail -n 20 err)"
    compgen -G "run/checkpoints/step-*[0-9]" >/dev/null || fail "$*: no checkpoint"
    await no_process "output $work/run"
}

requests -n 2
requests -n 2 --elastic --host-timeout 60
"$here/stacks.sh" "$TALLY" launch -n 2 || fail "the strategies"
finish
