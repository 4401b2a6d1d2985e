#!/usr/bin/env bash
# Two racks of four hosts: the bytes on an uplink, against a ring's.  In vectors per step:
#
#     levels of neighbors 1      ring 1.75      to the owners and back through neighbors 2.5      to all peers 4
# shellcheck source=switches-lib.sh
. "$(dirname "$0")/switches-lib.sh"

expect 1 "expected the hosts of a rack" cluster up 4 --racks 2
expect 1 "is not a bandwidth" cluster up 4 --racks 2,10
expect 1 "cannot be combined" cluster up 2 --racks 1,1gbit --latency 1ms

# TCP's CPU time is measured, and a prediction for other links takes it.  On a loaded machine, a short message
# may seem to cost more than a long one, and bench net then rightly gives no value.
for _ in {1..10}; do
    net=$(cluster with 2 none -n 2 "$TALLY" bench net --rounds 1 --sizes 8,64KiB --json | grep '^{' | nested sim)
    [[ $net != *tcp_byte=* ]] || break
done
[[ $net == *tcp_message=*tcp_byte=* ]] || fail "no cost of TCP: $net"
"$TALLY" bench predict --parameters 1M --hosts 2 --net "$net" --link 25gbit,25us,tcp >"$work/out" || fail "--net $net"
awk -v byte="${net##*tcp_byte=}" '$1 == "transport:" { ok = $3 > 0.99e9 * byte && $3 < 1.01e9 * byte } END { exit !ok }' \
    "$work/out" || fail "not the cost of $net: $(<"$work/out")"

cluster up 8 --racks 4,1gbit --queue 64MiB || exit 1
train --exchange allreduce:algorithm=ring
ring=$uplink_bytes
((ring > 5250000)) || fail "the ring's bytes bypass the uplink"
train --exchange allreduce:algorithm=direct
((10 * uplink_bytes > 18 * ring)) || fail "messages to all peers do not flood the uplink"

# at_most PERCENT OPTIONS...: of the ring's bytes.
at_most() {
    train "${@:2}"
    ((100 * uplink_bytes <= $1 * ring)) || fail "train ${*:2}: more than $1 % of the ring's bytes"
}

at_most 100
at_most 150 --zero
at_most 77 --compression bf16
finish
