#!/usr/bin/env bash
# Eight hosts on a switch whose ports queue 32 KiB: the default exchanges lose few packets, as a ring does.  A run
# that loses many says so.
# shellcheck source=switches-lib.sh
. "$(dirname "$0")/switches-lib.sh"

expect 1 "expected a size" cluster up 2 --queue 50ms
expect 1 "this kernel has" cluster up 1 --congestion none

# An idle port would drop an offloaded frame that is longer than its queue.
cluster up 1 1gbit --queue 32KiB || exit 1
segments=$(cluster exec 1 ip -d link show eth0 | grep -o "gso_max_segs [0-9]*")
((${segments#* } * 1514 < 16384)) || fail "a frame fills most of a port's queue: $segments"
cluster down

warnings() { grep -c "warning: TCP retransmitted" "$work/log"; }

# A run has 31,000 full packets, so this is 0.3 %.
max_drops=100

loses_few() {
    train "$@"
    ((drops <= max_drops && $(warnings) == 0)) || fail "train $*: $drops drops and $(warnings) warnings"
}

cluster up 8 20mbit --queue 32KiB --congestion cubic || exit 1
train --exchange allreduce:algorithm=direct
((drops > 2 * max_drops)) || fail "messages to all peers do not overflow the ports"
loses_few --exchange allreduce:algorithm=ring
loses_few
loses_few --zero
loses_few --compression bf16
cluster down

cluster up 2 --loss 3% || exit 1
train --steps 10
(($(warnings) == 1)) || fail "no single warning of retransmissions: $(<"$work/log")"
finish
