#!/usr/bin/env bash
# --guard behind firewalls and across network partitions, made by nftables inside the namespaces of
# launch/cluster.  Skipped (77) where those cannot be made.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/guard-lib.sh"

cluster=$(cd "$(dirname "$0")/../../launch" && pwd)/cluster
export CLUSTER=${CLUSTER:-p$$} CLUSTER_OWNER=$$

[[ -n $MPIEXEC && $MPIEXEC != *mpich* ]] || skip "launch/cluster needs Open MPI"
why=$("$cluster" can 2>&1) || skip "$why"
"$cluster" up 3 || exit 1
trap '"$cluster" down; rm -rf "$work"' EXIT
why=$("$cluster" exec 1 nft add table inet test 2>&1) || skip "no nftables: $why"

# firewall HOST RULE...: the rules for what arrives from other hosts; none lets all pass.
firewall() {
    local host=$1
    shift
    printf '%s\n' "flush ruleset" "table inet test { chain in {" \
        "type filter hook input priority 0" "iif lo accept" "$@" "}" "}" |
        "$cluster" exec "$host" nft -f - || fail "nft refuses: $*"
}

# ---- a firewall from the start ----

# It mostly waits, so it runs beside the rest, on hosts of its own.
(
    CLUSTER+=f work+=/firewall
    mkdir "$work"
    "$cluster" up 2 || exit 1
    trap '"$cluster" down' EXIT
    # The usual kind: it lets replies in, and one range of ports.
    for host in 1 2; do
        firewall $host "ct state established accept" "udp dport 50000-50001 accept" "meta l4proto udp drop"
    done
    timeout 60 "$cluster" mpirun -n 2 "$TALLY" doctor >"$work/doctor" 2>&1 </dev/null &
    doctor=$!
    expect 6 "from host $CLUSTER-2 do not reach port .* of host $CLUSTER-1.*TALLY_UDP_PORTS" \
        timeout 60 "$cluster" mpirun -n 2 "$TALLY" train $training --guard 10 --out "$work/run"
    [ ! -e "$work/run" ] || fail "a refused run has made its folder"
    # One process has the variable: the other takes its range.
    short="train $training --guard 10 --steps 2 --quiet"
    timeout 60 "$cluster" mpirun -n 1 "$TALLY" $short : -n 1 env TALLY_UDP_PORTS=50000-50001 "$TALLY" $short \
        2>"$work/err" || fail "with the open ports: $(<"$work/err")"
    wait "$doctor"
    grep -A 1 "^wrong  *udp .*do not reach" "$work/doctor" | grep -q -- "-> .*TALLY_UDP_PORTS=" ||
        fail "the doctor misses the firewall: $(<"$work/doctor")"
    finish
) &
behind_firewall=$!

# ---- partitions during a run ----

# As on real hosts, no process can observe or kill another, and mpirun may be cut off from it: each
# has a PID namespace, and files for its messages and its exit code.
cat >"$work/isolated" <<END
#!/bin/bash
unshare --pid --fork --kill-child --mount-proc "\$@" 2>"$work/err.\$OMPI_COMM_WORLD_RANK"
echo \$? >"$work/code.\$OMPI_COMM_WORLD_RANK"
END
printf '#!/bin/sh\nexec "%s" mpirun "$@"\n' "$cluster" >"$work/mpirun"
chmod +x "$work/isolated" "$work/mpirun"

reset() {
    rm -rf "$work"/err* "$work"/code.* "$work/run"
    for host in 1 2 3; do firewall $host; done
}

start() { # PROCESSES
    reset
    timeout 100 "$cluster" mpirun $recovery -n "$1" "$work/isolated" \
        "$TALLY" train $training $endless --patience 1 >"$work/err" 2>&1 </dev/null &
    launcher=$!
    await has_trained 25
}

signal() { # SIGNAL PROCESS
    local pid
    for pid in $(ip netns pids "$CLUSTER-$(($2 + 1))"); do
        if [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = tally ]; then kill "-$1" "$pid"; fi
    done
}

ends() { # PROCESS CODE WORDS
    await test -s "$work/code.$1"
    [ "$(<"$work/code.$1")" = "$2" ] && grep -q "$3" "$work/err.$1" ||
        fail "process $1: exit $(<"$work/code.$1"), expected $2 and \"$3\": $(<"$work/err.$1")"
}

continues() { # PROCESS WORDS WHAT
    await logged "$2"
    [ "$(cat "$work"/err.* | grep -c "processes are left")" = 1 ] || fail "$3: two sides continue"
    signal USR1 "$1"
    ends "$1" 75 "stopped by a signal"
    check_run "$3"
    firewall 1
    wait "$launcher"
}

# The smaller side has rank 0, and with it the lock of the run folder.
start 3
firewall 1 drop
ends 0 6 "no quorum: only 1 of 3 processes"
firewall 1 # mpirun's own connections recover in the meantime
continues 1 "2 of 3 processes are left" "host 1 cut off"

# Equal halves, and only datagrams are dropped, in one direction.
start 2
firewall 1 "meta l4proto udp drop"
await test -s "$work/code.1"
[ "$(<"$work/code.1")" != 0 ] || fail "the second half exits with 0"
continues 0 "1 of 2 processes are left" "equal halves"

# A stopped process keeps its flock, but gives no heartbeat: the others take the folder over.
start 3
signal STOP 0
await logged "processes are left"
signal CONT 0
ends 0 13 "has excluded this process"
continues 1 "2 of 3 processes are left" "process 0 stopped"

# No side has a quorum: the run fails, although mpirun exits with 0.
reset
MPIEXEC=$work/mpirun timeout 100 "$TALLY" launch -n 3 --map-by node --mca plm_rsh_args -q --survive \
    unshare --pid --fork --mount-proc "$TALLY" train $training $endless --patience 1 2>"$work/err" </dev/null &
launcher=$!
await has_trained 25
# One rule on the switch cuts all paths at once.
ip netns exec "$CLUSTER-switch" nft "add table bridge test;
    add chain bridge test pass { type filter hook forward priority 0; };
    add rule bridge test pass meta l4proto udp drop" || fail "nft has no rules for bridges"
wait "$launcher"
code=$?
[ "$code" = 6 ] && logged "no quorum" || fail "without a quorum: exit $code: $(<"$work/err")"
wait "$behind_firewall" || fail "behind a firewall"
finish
