#!/usr/bin/env bash
# Two sites, one behind NAT, train through WireGuard as docs/ssh-hosts.md describes, and the switch between
# them sees only the tunnel.  Before that, tally doctor finds what is wrong without it.  All addresses exist only
# in the cluster's namespaces.
#
#     host 1 (A) 203.0.113.1 --- switch, 20 ms --- 203.0.113.2 host 2 (NAT) 192.168.7.1 --- 192.168.7.2 host 3 (B)
. "$(dirname "$0")/../program/lib.sh"

examples=$(cd "$(dirname "$0")/../.." && pwd)/docs/example/wireguard
export CLUSTER=${CLUSTER:-w$$} CLUSTER_OWNER=$$ CLUSTER_SSH=yes
cluster() { "$TALLY" cluster "$@"; }
on() { cluster exec "$1" sh -ec "$2" || fail "on host $1: $2"; }

[[ -n $MPIEXEC ]] || skip "there is no mpirun"
why=$(cluster can 2>&1) || skip "$why"
for program in wg-quick tcpdump nft /usr/sbin/sshd; do
    command -v $program >/dev/null || skip "there is no $program: launch/setup --test"
done
WG_QUICK_USERSPACE_IMPLEMENTATION=$(type -P wireguard-go || type -P wireguard) && [ -c /dev/net/tun ] ||
    unshare -n ip link add wg0 type wireguard 2>/dev/null || skip "there is no WireGuard: launch/setup --test"
export WG_QUICK_USERSPACE_IMPLEMENTATION

trap 'cluster down; rm -rf "$work"' EXIT
# The doctor makes hundreds of round trips, in which the ranks spin: it gets a shorter latency.
cluster up 3 --latency 3ms || exit 1
mkdir -p /run/wireguard "$work/bin"
cluster private /run/wireguard
cd "$work" || exit 1
printf '#!/bin/sh\nexec %s %s "$@"\n' "$(command -v ssh)" "$(cluster ssh | cut -d ' ' -f 2-)" >bin/ssh
chmod +x bin/ssh
# UCX would find that the hosts share their memory.
export PATH=$work/bin:$PATH HYDRA_LAUNCHER_EXEC=$work/bin/ssh UCX_TLS=tcp,self OMP_NUM_THREADS=1
export MPIEXEC=${MPIEXEC%% *} OMPI_MCA_mpi_yield_when_idle=1
launch() {
    timeout -k 5 90 "$TALLY" cluster exec 1 env PATH="$PATH" "$TALLY" launch -n 2 --host "$hosts" "$@" </dev/null
}

finds() { # LEVEL CHECK WORDS [FIX]
    grep -A 1 "^$1  *$2  .*$3" out | grep -q -- "${4:-.}" || fail "no $*: $(cat out err)"
}

# ---- without a tunnel ----

for host in 1 2; do on $host "ip address flush dev eth0; ip address add 203.0.113.$host/24 dev eth0"; done
hosts=203.0.113.1,203.0.113.2
expect 2 "has no such interface" launch --interface wg0 doctor
on 1 "ip link add only1 type veth peer name only2; ip address add 10.8.0.1/24 dev only1; ip link set only1 up"
TALLY_INTERFACE=only1 expect 2 "host $CLUSTER-2 has no such interface .* eth0 (203.0.113.2)" \
    cluster exec 2 "$MPIEXEC" -n 1 "$TALLY" train --data digits
on 1 "ip link del only1"

on 2 "ip link set eth0 mtu 1450; echo reno >/proc/sys/net/ipv4/tcp_congestion_control
    echo 1 >/proc/sys/net/ipv4/tcp_slow_start_after_idle; echo 4096 16384 1048576 >/proc/sys/net/ipv4/tcp_wmem"
launch --interface 203.0.113.0/24 doctor >out 2>err || [ -s out ] || { cat err; exit 1; }
finds warning exposure "public address 203.0.113.1 (eth0)" "--interface wg0"
finds warning mtu "1500 on $CLUSTER-1, but 1450 on $CLUSTER-2" "ip link set eth0 mtu 1450"
finds warning tcp "congestion control" "tcp_congestion_control=bbr"
finds warning tcp "slow start" "tcp_slow_start_after_idle=0"
finds warning tcp "socket buffers" "tcp_wmem="

on 2 "nft 'add table ip hole; add chain ip hole in { type filter hook input priority 0; }
    add rule ip hole in ip protocol udp ip length > 1400 drop'"
expect 8 "packets of 1360 bytes reach host $CLUSTER-2, .* ip link set eth0 mtu 1360" launch --interface eth0 doctor
on 2 "nft delete table ip hole; ip link set eth0 mtu 1500"

# ---- site B moves behind NAT, and the tunnel is made from the manual's files ----

ip -n "$CLUSTER-2" link add lan type veth peer name lan netns "$CLUSTER-3"
on 2 "ip address add 192.168.7.1/24 dev lan; ip link set lan up; echo 1 >/proc/sys/net/ipv4/ip_forward
    nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }
    add rule ip nat out oifname eth0 masquerade'"
on 3 "ip link set eth0 down; ip address add 192.168.7.2/24 dev lan; ip link set lan up
    ip route add default via 192.168.7.1"

ip netns exec "$CLUSTER-switch" tcpdump -Z root -n -l --immediate-mode -s 128 -B 16384 -i port1 -w capture -U 2>tcpdump &
capture=$!
await grep -q listening tcpdump

umask 077
key_a=$(wg genkey) key_b=$(wg genkey)
configurations=([1]=a.conf [3]=b.conf)
for host in 1 3; do
    mkdir $host
    sed "s|PRIVATE_KEY_A|$key_a|; s|PRIVATE_KEY_B|$key_b|
        s|PUBLIC_KEY_A|$(wg pubkey <<<"$key_a")|; s|PUBLIC_KEY_B|$(wg pubkey <<<"$key_b")|" \
        "$examples/${configurations[host]}" >$host/wg0.conf
    on $host "wg-quick up $work/$host/wg0.conf >$work/err.$host 2>&1"
done
is_connected() { cluster exec 1 wg show wg0 endpoints | grep -q 203.0.113.2; }
await is_connected || exit 1

hosts=10.9.0.1,10.9.0.2
launch --interface wg0 doctor >out 2>err || [ -s out ] || { cat err; exit 1; }
finds ok network "MPI uses wg0 between hosts, and so do the heartbeats"
finds ok exposure "encrypted by WireGuard"
finds ok udp "datagrams reach all ranks"
finds ok mtu "wg0 has an MTU of 1420, and such packets pass"

cluster link --rate 100mbit --latency 20ms
options=(--data digits --strategy vote --steps 10 --seed 3 --threads 1 --quiet --json)
launch --interface 10.9.0.0/24 train "${options[@]}" >out 2>err || fail "training: exit $?: $(<err)"
! grep WARNING err || fail "a warning"
near=$(ranks 2 train "${options[@]}" | field final_weights_xxh3)
[ "$(field hosts <out) $(field final_weights_xxh3 <out)" = "2 $near" ] || fail "one host has $near, the sites: $(<out)"

# A parameter server gets heartbeats.
launch --interface 10.9.0.0/24 train --data digits --trainer server --steps 10 --threads 1 --quiet 2>err ||
    fail "a server: exit $?: $(<err)"

# One datagram outside the tunnel ends the capture, and shows that it would see others.
count() { tcpdump -n -r capture "$1" 2>/dev/null | wc -l; }
has_marker() { (($(count 'udp dst port 9') > 0)); }
cluster exec 3 bash -c 'echo >/dev/udp/203.0.113.1/9'
await has_marker
kill "$capture"
wait "$capture"
grep -q "^0 packets dropped by kernel" tcpdump || fail "the capture is incomplete: $(<tcpdump)"
tunnel='udp port 51820 and udp[8] >= 1 and udp[8] <= 4 and udp[8:4] & 0xffffff == 0'
neighbor_discovery='arp or (ip6 and dst net ff02::/16)'
marker='udp dst port 9 or (icmp and icmp[30:2] == 9)'
others=$(tcpdump -n -r capture "not (($tunnel) or $neighbor_discovery or $marker)" 2>/dev/null) && [ -z "$others" ] ||
    fail "outside the tunnel: $(head <<<"$others")"
echo "$(count "$tunnel") tunnel packets"
(($(count "$tunnel") > 500)) || fail "the job did not use the tunnel"

on 1 "ip link set wg0 mtu 1500"
TALLY_INTERFACE=wg0 cluster exec 1 "$TALLY" doctor >out 2>err
finds warning mtu "the tunnel's packets are fragmented" "ip link set wg0 mtu 1420"
finish
