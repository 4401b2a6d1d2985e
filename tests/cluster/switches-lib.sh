# switches-lib.sh — what the tests of uplinks and port queues share.  Skips (77) where namespaces cannot be made.
# shellcheck shell=bash source=../program/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../program/lib.sh"

export CLUSTER=sw$$ CLUSTER_OWNER=$$ OPENBLAS_NUM_THREADS=1
cluster() { timeout 200 "$TALLY" cluster "$@" </dev/null; }

[ -n "$MPIEXEC" ] || skip "this build has no MPI"
mpirun --version 2>/dev/null | grep -q "Open MPI" || skip "tally cluster needs Open MPI"
why=$(cluster can 2>&1) || skip "$why"
trap 'cluster down 2>/dev/null; rm -rf "$work"' EXIT

# Waiting ranks nap for a millisecond, and leave the cores to the others.
echo 1000000 >/proc/self/timerslack_ns

counters() { cluster ports | awk '$1 == "up1" { bytes = $2 } { drops += $4 } END { print bytes + 0, drops }'; }

# train OPTIONS...: three steps on all hosts with one bucket of 1 MB.  Sets `uplink_bytes` and `drops`.
train() {
    local bytes_before drops_before

    read -r bytes_before drops_before < <(counters)
    cluster mpirun "$TALLY" train --data digits --model mlp:hidden=480x480 --batch-size 1 --bucket 2048 --steps 3 \
        --threads 1 --precision float --link 20mbit,50us "$@" >"$work/log" 2>&1 || fail "$*: $(tail -n 5 "$work/log")"
    read -r uplink_bytes drops < <(counters)
    uplink_bytes=$((uplink_bytes - bytes_before)) drops=$((drops - drops_before))
    echo "${*:-default}: $uplink_bytes bytes on the uplink, $drops drops"
}
