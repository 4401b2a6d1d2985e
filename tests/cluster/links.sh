#!/usr/bin/env bash
# The links of tally cluster: latency, jitter, loss, shared rates, cuts, and hosts that leave and join.  Load only
# lengthens a time, so most bounds are one-sided.  Skipped (77) where namespaces cannot be made.
. "$(dirname "$0")/../program/lib.sh"

probe=$(cd "$(dirname "$0")" && pwd)/probe
export CLUSTER=${CLUSTER:-l$$} CLUSTER_OWNER=$$
cluster() { "$TALLY" cluster "$@"; }

why=$(cluster can 2>&1) || skip "$why"
trap 'cluster down 2>/dev/null; rm -rf "$work"' EXIT

expect 1 "expected a time" cluster up 2 --latency 20
expect 1 "expected 0% to 100%" cluster up 2 1gbit --loss 101%
expect 1 "there is no host 2-3" cluster up 2 --host 2-3 --loss 1%
expect 1 "host 2 is in both groups" cluster up 3 --between 1-2 2-3 --loss 1%
expect 1 "selects links for the options after it" cluster up 2 --latency 1ms --host 2
expect 1 "emulated hosts have only TCP" cluster up 2 --link 25Gbit/s,2us,rdma
expect 1 "is not an option of links" cluster up 2 --delay 1ms
expect 1 "is not a bandwidth" cluster with 2 fast --latency 1ms -n 2 true

serve() {
    cluster exec "$1" "$probe" serve >"$work/serving.$1" 2>&1 &
    disown
    await grep -qs ready "$work/serving.$1"
    rm "$work/serving.$1"
}

# check FROM ping|send TO AMOUNT CONDITION: an awk condition on what the probe prints.
check() {
    local result

    result=$(cluster exec "$1" "$probe" "$2" "10.77.0.$3" "$4")
    echo "$*: $result"
    awk "{ ok = $5 } END { exit !ok }" <<<"$result" || fail "$*: $result"
}

# Two streams between the groups together take as long as their bytes need at 8 Mbit/s.
check_shared_rate() {
    local start=${EPOCHREALTIME/[.,]/} other

    cluster exec 1 "$probe" send 10.77.0.3 600000 >"$work/stream" &
    other=$!
    check 2 send 3 600000 '$1 < 8'
    wait "$other" || fail "the second stream failed"
    ((${EPOCHREALTIME/[.,]/} - start > 1200000)) || fail "the rate is not shared"
}

cluster up 3 --latency 20ms --jitter 5ms || exit 1
serve 2
serve 3
check 1 ping 2 100 '$1 >= 30 && $1 < 60 && $2 > $1 && $3 == 0 && $4 == 0'
cluster link --latency 0 --jitter 0 --host 3 --latency 30ms
check 1 ping 2 20 '$1 < 15 && $3 == 0'
check 1 ping 3 20 '$1 >= 60 && $1 < 90'

# A round trip loses 19 %.  A stream loses single packets, and the counters include the repeated ones.
cluster link --latency 1ms --loss 10%
check 1 ping 2 400 '$3 > 40 && $3 < 120'
cluster link --loss 2%
check 1 send 2 3000000 '$2 > 0.005 * $3'
cluster exec 1 awk '/eth0:/ { sub(/.*eth0:/, ""); exit $10 < 3000000 / 1500 }' /proc/net/dev ||
    fail "frames of several packets cross a lossy link"
cluster bytes | awk '$1 == 1 { sent = $2 } $1 == 2 { got = $3 } END { exit !(sent > got && got > 3e6) }' ||
    fail "bytes: $(cluster bytes)"

cluster link --latency 0 --loss 0 --between 1-2 3 --rate 8mbit --latency 10ms
check 1 send 2 3000000 '$1 > 8'
check_shared_rate

cluster cut 3
check 1 ping 3 3 '$3 == 3'
check 1 ping 2 3 '$3 == 0'
cluster restore 3
check 1 ping 3 3 '$1 >= 20 && $3 == 0'

# ---- hosts that leave and join ----

mkdir "$work/disk"
cluster private "$work/disk"
cluster exec 3 touch "$work/disk/file"
cluster link --latency 15ms
cluster destroy 3
! ip netns list | grep "^$CLUSTER-3\b" || fail "host 3 is left"
expect 1 "there is no host 3: expected one of 1 2" cluster exec 3 true
expect 1 "host 2 exists" cluster add 2
[ "$(cluster add)" = 10.77.0.4 ] && [ "$(cluster add 3)" = 10.77.0.3 ] || fail "add: $(cluster hosts)"
[ "$(cluster hosts | wc -l) $(cluster bytes | wc -l)" = "4 4" ] || fail "hosts: $(cluster hosts)"
cluster exec 4 touch "$work/disk/new"
[ -z "$(cluster exec 3 ls "$work/disk")$(ls "$work/disk")" ] || fail "a new host's disk is not empty and private"
check 4 ping 2 3 '$1 >= 30 && $3 == 0'
cluster down

# ---- netem, which this kernel may lack: a tc that records it, and installs a plain queue instead ----

unshare -n sh -c 'ip link add try0 type ifb && tc qdisc add dev try0 root htb' 2>/dev/null ||
    skip "this kernel has no ifb or htb"
mkdir "$work/bin"
cat >"$work/bin/tc" <<END
#!/bin/sh
case "\$*" in
*" netem "*) exit 0 ;;
*-batch*) tee -a "$work/commands" | sed 's/ netem limit \([0-9]*\) .*/ pfifo limit \1/' | $(command -v tc) "\$@" ;;
*) exec $(command -v tc) "\$@" ;;
esac
END
chmod +x "$work/bin/tc"
PATH=$work/bin:$PATH
cluster up 3 --loss 0.1% --between 1-2 3 --rate 8mbit --latency 20ms --jitter 2ms || exit 1
[ ! -e "/tmp/cluster-$CLUSTER/switch.pid" ] || fail "the switch runs beside netem"
[ "$(grep -c 'netem .* delay 20000us 2000us loss 0.10*% rate' "$work/commands")" = 4 ] || fail "netem: $(<"$work/commands")"
# tc parses its arguments before the kernel can refuse them.
while read -r -a words; do
    said=$(unshare -n "$(PATH=${PATH#*:} command -v tc)" qdisc add dev lo root "${words[@]}" 2>&1)
    [[ -z $said || $said == *"qdisc kind is unknown"* ]] || fail "${words[*]}: $said"
done < <(grep -o 'netem limit.*' "$work/commands" | sort -u)
cluster link --latency 10ms
serve 3
check_shared_rate
finish
