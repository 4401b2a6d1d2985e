# cluster-links.sh — the network of launch/cluster: a bridge, and a token bucket at both ends of each host's link.
#
# Frames of a path with latency, loss or a shared rate are redirected before they reach the bridge: to an ifb device
# with netem, or to tally-switch (src/tools/switch) if the kernel has no netem.  Other paths stay in the kernel.
# Only tally-switch has been tested with real traffic.  Under netem, a change of a link drops the packets in flight.
# shellcheck shell=bash disable=SC2154 # launch/cluster sets self, state and switch

mac_prefix=02:00:0a:4d:00

# The bridge cannot learn an address from redirected frames, so it is told.
connect_host() {
    local there mac

    there=$(host "$1")
    printf -v mac '%s:%02x' "$mac_prefix" "$1"
    ip -n "$switch" link add "port$1" type veth peer name eth0 address "$mac" netns "$there"
    attach_port "$1"
    bridge -n "$switch" fdb replace "$mac" dev "port$1" master static
    printf '%s\n' "addr add 10.77.0.$1/24 dev eth0" "link set eth0 up" "link set lo up" | ip -n "$there" -batch -
    set_congestion "$1"
    echo "0 2000 65535" >"$state/link.$1"
}

# limit_end NAMESPACE DEVICE RATE BURST
limit_end() {
    tc -n "$1" qdisc del dev "$2" root 2>/dev/null || true
    # shellcheck disable=SC2046 # two words
    (($3 == 0)) || tc -n "$1" qdisc add dev "$2" root tbf rate "$3bit" burst "$4" $(queue_limit "$1")
}

# set_host_link I RATE BURST SEGMENTS: a link that stays as it is keeps its queued packets.
set_host_link() {
    local rate segments

    read -r rate _ segments <"$state/link.$1"
    if [[ $2 != "$rate" ]]; then
        limit_end "$(host "$1")" eth0 "$2" "$3"
        limit_end "$switch" "port$1" "$2" "$3"
    fi
    [[ $4 == "$segments" ]] || ip -n "$(host "$1")" link set eth0 gso_max_segs "$4"
    echo "${*:2}" >"$state/link.$1"
}

# ---- netem ----

has_netem() {
    unshare -n sh -c 'ip link add try0 type ifb && tc qdisc add dev try0 root handle 1: htb &&
        tc qdisc add dev lo root netem delay 1ms' 2>/dev/null
}

# add_netem DEVICE: an htb class for each shared rate, and below it a class with netem for each path.  netem keeps
# packets in order if it has a rate.  Its limit also counts the packets that it delays.
add_netem() {
    ip -n "$switch" link add "$1" type ifb
    ip -n "$switch" link set "$1" txqueuelen 30000 up
    awk -v device="$1" -v mac="$mac_prefix" '
        BEGIN { print "qdisc add dev " device " root handle 1: htb" }
        {
            class = sprintf("%x", 100 * $1 + $2)
            parent = $6 ? sprintf("1:%x", 10000 + $6) : "1:"
            rate = $6 ? $7 "bit" : "100gbit"
            burst = sprintf("%.0f", $6 ? 2000 + $7 / 8000 : 1e7)
            limit = $6 ? 100 + ($3 + $4 + 50000) * 1e-6 * $7 / 8 / 1514 : 1000000
            bucket = " ceil " rate " burst " burst " cburst " burst " quantum 1514"
            if ($6 && !made[$6]++) print "class add dev " device " parent 1: classid " parent " htb rate " rate bucket
            print "class add dev " device " parent " parent " classid 1:" class " htb rate " ($6 ? "8bit" : rate) \
                ($6 ? " ceil " rate " burst 1 cburst " burst " quantum 1514" : bucket)
            printf "qdisc add dev %s parent 1:%s netem limit %d delay %sus %sus loss %.7f%% rate 100gbit\n",
                device, class, limit, $3, $4, 100 * $5
            printf "filter add dev %s parent 1: pref %d protocol all u32 match ether src %s:%02x", device, $1, mac, $1
            printf " match ether dst %s:%02x flowid 1:%s\n", mac, $2, class
        }' "$state/paths" | tc -n "$switch" -batch -
}

# ---- the switch in user space ----

# It lies beside the program in a build folder or a wheel, and in libexec once installed.
find_switch_program() {
    local top=${self%/*/*} program

    for program in "$top" "${TALLY_PROGRAM:+${TALLY_PROGRAM%/*}/../libexec/tally}" "$top/../libexec/tally" \
        "$top/build/release"; do
        [[ -x $program/tally-switch ]] && echo "$program/tally-switch" && return
    done
    fail "this kernel has no netem, and the program tally-switch is missing: build or install all of Tally"
}

# Starts the switch or signals it, and waits until it has read the paths.
update_switch_program() {
    local program answer

    [[ -p $state/switch.ready ]] || mkfifo "$state/switch.ready"
    if [[ -f $state/switch.pid ]]; then
        kill -HUP "$(<"$state/switch.pid")"
    else
        program=$(find_switch_program)
        printf '%s\n' "link add wire type veth peer name wire-end" "link set wire master bridge" \
            "link set wire type bridge_slave learning off flood off" "link set wire up" "link set wire-end up" |
            ip -n "$switch" -batch -
        # shellcheck disable=SC2016
        ip netns exec "$switch" setsid sh -c 'echo $$ >"$1/switch.pid"; exec "$0" wire-end "$1/paths"' \
            "$program" "$state" </dev/null 1<>"$state/switch.ready" 2>>"$state/switch.log" &
        disown
    fi
    read -r -t 20 answer <>"$state/switch.ready" || true
    cat "$state/switch.log" >&2
    : >"$state/switch.log"
    [[ ${answer:-} == ready ]] || fail "tally-switch does not respond"
}

# ---- changes ----

# redirect DEVICE PREFERENCE: filters for the impaired paths.
redirect() {
    awk -v device="$1" -v preference="$2" -v mac="$mac_prefix" '
        !seen[$1]++ { print "qdisc replace dev port" $1 " ingress" }
        {
            printf "filter add dev port%d ingress pref %d protocol all u32 match ether dst %s:%02x", $1, preference, mac, $2
            print " action mirred egress redirect dev " device
        }' "$state/paths" | tc -n "$switch" -batch - ||
        fail "latency, loss and cuts need the kernel modules sch_ingress, cls_u32 and act_mirred"
}

# The new filters are added before the old ones are deleted, so that no frame passes unimpaired.
impair_paths() {
    local old=2 new

    [[ ! -f $state/preference ]] || old=$(<"$state/preference")
    new=$((3 - old))
    if [[ ! -f $state/switch.pid ]] && has_netem; then
        add_netem "netem$new"
        redirect "netem$new" "$new"
    else
        update_switch_program
        redirect wire "$new"
    fi
    echo "$new" >"$state/preference"
    host_numbers | sed "s/.*/filter del dev port& ingress pref $old/" |
        tc -n "$switch" -force -batch - 2>/dev/null || true
    ip -n "$switch" link del "netem$old" 2>/dev/null || true
}

# change_links RULE...: adds the rules of cluster-paths.sh to those before, and applies all to the current hosts.
change_links() {
    local links link

    touch "$state/rules" "$state/paths"
    { cat "$state/rules" && { (($# == 0)) || printf '%s\n' "$@"; }; } >"$state/rules.new"
    links=$(resolve_rules "$state/rules.new" "$state/paths.new")
    check_paths "$state/paths.new"
    while read -r -a link; do
        ((${#link[@]} == 0)) || set_host_link "${link[@]}"
    done <<<"$links"
    if [[ -s $state/paths.new || -s $state/paths ]]; then
        mv "$state/paths.new" "$state/paths"
        impair_paths
    fi
    mv "$state/rules.new" "$state/rules"
}
