# cluster-switches.sh — the switches of launch/cluster: port queues, racks and their uplinks.
#
#     host I: eth0 -- portI [bridge]                             one switch
#     host I: eth0 -- portI [rackR] upR -- downR [bridge]        with racks
#
# Linux charges a bridged packet to its sender's socket, so a full port slows the sender down and drops little.  With
# --queue or --racks the switch forwards a copy of each packet instead, which belongs to no socket.
# shellcheck shell=bash disable=SC2154 # launch/cluster sets state and switch

# Bytes of a port's queue, hosts per rack, bits per second of an uplink, and TCP's congestion control.  0: not set.
port_queue=0 rack_hosts=0 uplink_rate=0 congestion=

save_switches() { echo "$port_queue $rack_hosts $uplink_rate $congestion" >"$state/switches"; }
load_switches() { [[ ! -f $state/switches ]] || read -r port_queue rack_hosts uplink_rate congestion <"$state/switches"; }

# parse_switches OPTIONS...: sets the variables above, and leaves the other words in the array `link_options`.
parse_switches() {
    link_options=()
    while (($# > 0)); do
        case $1 in
        --queue)
            [[ ${2:-} =~ ^[1-9][0-9]{0,9}([KM]iB)?$ ]] && port_queue=$(numfmt --from=auto "${2%B}") &&
                ((port_queue >= 2048 && port_queue <= 1 << 30)) ||
                fail "--queue ${2:-}: expected a size from 2KiB to 1024MiB, such as 128KiB"
            ;;
        --racks)
            [[ ${2:-} =~ ^[1-9][0-9]?,[0-9] ]] ||
                fail "--racks ${2:-}: expected the hosts of a rack and the bandwidth of its uplink, such as 4,100mbit"
            rack_hosts=${2%%,*}
            uplink_rate=$(parse_value --rate "${2#*,}")
            uplink_rate=$(awk -v rate="$uplink_rate" 'BEGIN { printf "%.0f", rate }')
            ;;
        --congestion)
            [[ ${2:-} =~ ^[a-z0-9_]+$ ]] || fail "--congestion ${2:-}: expected a name, such as cubic or bbr"
            congestion=$2
            ;;
        *)
            link_options+=("$1")
            shift
            continue
            ;;
        esac
        shift 2
    done
}

copies_packets() { ((port_queue > 0 || rack_hosts > 0)); }

# queue_limit NAMESPACE: the options of tbf for the length of a queue there.  A host behind a switch that drops keeps
# its own packets, as a network card does.
queue_limit() {
    if [[ $1 == "$switch" ]] && ((port_queue > 0)); then
        echo "limit $port_queue"
    elif [[ $1 != "$switch" ]] && copies_packets; then
        echo "latency ${CLUSTER_QUEUE:-1s}"
    else
        echo "latency ${CLUSTER_QUEUE:-50ms}"
    fi
}

# add_bridge NAME: the copies enter it through NAME-in.
add_bridge() {
    ip -n "$switch" link add "$1" up type bridge
    copies_packets || return 0
    printf 'link %s\n' "add $1-in up type veth peer name $1-end" "set $1-end master $1 up" \
        "set $1-end type bridge_slave learning off flood off" | ip -n "$switch" -batch -
}

add_switch() {
    ip netns add "$switch"
    add_bridge bridge
}

add_rack() {
    local end burst=$((uplink_rate > 16000000 ? uplink_rate / 8000 : 2000))

    add_bridge "rack$1"
    printf 'link %s\n' "add up$1 type veth peer name down$1" "set dev up$1 master rack$1 up" \
        "set dev down$1 master bridge up" | ip -n "$switch" -batch -
    for end in up down; do limit_end "$switch" "$end$1" "$uplink_rate" "$burst"; done
    touch "$state/rack.$1"
}

# attach_port I: the filters of impaired paths have preferences 1 and 2, and so come first.
attach_port() {
    local bridge=bridge rack

    if ((rack_hosts > 0)); then
        rack=$((($1 - 1) / rack_hosts + 1))
        bridge=rack$rack
        [[ -f $state/rack.$rack ]] || add_rack "$rack"
    fi
    ip -n "$switch" link set "port$1" master "$bridge" up
    copies_packets || return 0
    printf '%s\n' "qdisc add dev port$1 ingress" \
        "filter add dev port$1 ingress pref 3 protocol ip u32 match u32 0 0 action mirred egress mirror dev $bridge-in drop" |
        tc -n "$switch" -batch - || fail "--queue and --racks need the kernel modules sch_ingress, cls_u32 and act_mirred"
}

# set_congestion I: a route may name any algorithm, but the sysctl of a namespace only those that all users may choose.
set_congestion() {
    [[ -z $congestion ]] || ip -n "$(host "$1")" route replace 10.77.0.0/24 dev eth0 congctl "$congestion" ||
        fail "--congestion $congestion: this kernel has $(</proc/sys/net/ipv4/tcp_available_congestion_control)"
}

# check_paths FILE: a frame that is delayed would bypass the switch of its rack.
check_paths() {
    ((rack_hosts == 0)) || awk '$3 || $4 || $5 < 1 || $6 { exit 1 }' "$1" ||
        fail "--racks cannot be combined with --latency, --jitter, --loss or --between"
}

print_ports() {
    tc -n "$switch" -s qdisc show | awk '
        $1 == "qdisc" { port = $2 == "tbf" ? $5 : "" }
        $1 == "Sent" && port { print port, $2, $4, $7 + 0 }' | sort -V
}
