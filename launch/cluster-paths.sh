# cluster-paths.sh — from the link options of launch/cluster to the settings of each path between two hosts.
#
# An option becomes a rule, "SETTING VALUE HOSTS HOSTS", and of the rules that match a path the last one counts.
# HOSTS is a list (1,2,5), "all", or in the second place "others".  Times are in microseconds, rates in bits a second.
# The settings are latency, jitter, loss, cut, shared (a rate between groups) and rate (of a host's own link).
# shellcheck shell=bash disable=SC2154 # launch/cluster sets state and port_queue

# expand_hosts LIST MAX: 1-3,5 as 1,2,3,5.
expand_hosts() {
    local range first last list=

    [[ $1 =~ ^[1-9][0-9]?(-[1-9][0-9]?)?(,[1-9][0-9]?(-[1-9][0-9]?)?)*$ ]] ||
        fail "${1:-nothing} is not a list of hosts: expected 3, 1-2 or 1,4"
    for range in ${1//,/ }; do
        first=${range%-*} last=${range#*-}
        ((first <= last && last <= $2)) || fail "there is no host $range: expected 1 to $2"
        list+=,$(seq -s , "$first" "$last")
    done
    echo "${list#,}"
}

check_disjoint() {
    local i

    for i in ${1//,/ }; do
        [[ $i == all || ,$2, != *,$i,* ]] || fail "host $i is in both groups"
    done
}

# parse_value OPTION TEXT: prints the number.
parse_value() {
    local number='^([0-9]+(\.[0-9]+)?)' scale

    case $1:$2 in
    --rate:none | --latency:0 | --jitter:0 | --loss:0) echo 0 && return ;;
    --rate:*)
        [[ $2 =~ $number([kmgt]?bit)$ && $2 == *[1-9]* ]] ||
            fail "$2 is not a bandwidth: expected 100mbit, 1gbit or none"
        ;;
    --loss:*)
        [[ $2 =~ ^([0-9]{1,2}(\.[0-9]+)?|100)(%)$ ]] || fail "--loss $2: expected 0% to 100%, such as 0.1%"
        ;;
    *) [[ $2 =~ $number(us|ms|s)$ ]] || fail "$1 $2: expected a time, such as 20ms or 500us" ;;
    esac
    case ${BASH_REMATCH[3]} in
    %) scale=-2 ;;
    bit | us) scale=0 ;;
    kbit | ms) scale=3 ;;
    mbit | s) scale=6 ;;
    gbit) scale=9 ;;
    tbit) scale=12 ;;
    esac
    echo "${BASH_REMATCH[1]}e$scale"
}

# parse_links MAX OPTIONS...: sets the array `rules`.
parse_links() {
    local max=$1 first=all second=all setting value unused=

    rules=()
    shift
    while (($# > 0)); do
        case $1 in
        --host)
            [[ -z $unused ]] || break
            first=$(expand_hosts "${2:-}" "$max")
            second=all unused=${*:1:2}
            shift 2
            ;;
        --between)
            [[ -z $unused ]] || break
            first=$(expand_hosts "${2:-}" "$max")
            second=$(expand_hosts "${3:-}" "$max")
            check_disjoint "$first" "$second"
            unused=${*:1:3}
            shift 3
            ;;
        --link)
            [[ ${2:-} == ?*,?* ]] ||
                fail "--link ${2:-}: expected a bandwidth and a one-way latency, such as 1gbit,25us for Ethernet or 100mbit,20ms between sites"
            value=$(sed -E 's/ //g; s/^([0-9.]+[kKmMgGtT]?)(bits?\/s|bps|b\/s),/\1bit,/; s/,tcp$//I' <<<"$2")
            value=${value,,}
            [[ $value != *,*,* ]] || fail "--link $2: emulated hosts have only TCP"
            set -- --rate "${value%%,*}" --latency "${value#*,}" "${@:3}"
            ;;
        --latency | --jitter | --loss | --rate)
            (($# > 1)) || fail "$1 needs a value"
            setting=${1#--} unused=
            value=$(parse_value "$1" "$2")
            if [[ $setting == rate && $second != all ]]; then setting=shared; fi
            rules+=("$setting $value $first $second")
            shift 2
            ;;
        *) fail "$1 is not an option of links; see $me --help" ;;
        esac
    done
    [[ -z $unused ]] || fail "$unused selects links for the options after it: add one, such as --latency 20ms"
}

# resolve_rules RULES PATHS: prints "HOST RATE BURST SEGMENTS" for each host, and writes
# "FROM TO LATENCY JITTER LOSS BOTTLENECK RATE" to the file PATHS for each path that is impaired.
#
# BURST is what passes a link at once, in bytes: a millisecond's worth, and a frame at least.  More would let a step's
# messages pass unlimited; less is lost when the timer is late.  SEGMENTS limits the host's offloaded frames, which
# are lost or queued as a whole: to one packet under loss, to a burst of a shared rate, and to a quarter of a port's
# queue unless the host's own link already cuts them short.
resolve_rules() {
    : >"$2"
    awk -v hosts="$(host_numbers | xargs)" -v paths="$2" -v queue="$port_queue" '
        function has(list, i) { return list == "all" || index("," list ",", "," i ",") }
        function joins(i, j) { return has($3, i) && ($4 == "others" ? !has($3, j) : has($4, j)) }
        function burst(bits) { return bits > 16e6 ? bits / 8000 : 2000 }
        BEGIN { split(hosts, host, " ") }
        $1 == "rate" {
            for (a in host) if (has($3, host[a])) rate[a] = $2 + 0
            next
        }
        {
            for (a in host) for (b in host) if (a != b && (joins(host[a], host[b]) || joins(host[b], host[a]))) {
                value[$1, a, b] = $2 + 0
                if ($1 == "shared") group[a, b] = NR " " joins(host[a], host[b])
            }
        }
        END {
            for (a in host) {
                segments = 65535
                if (queue && queue < 256 * 1024 && (!rate[a] || burst(rate[a]) > queue / 2))
                    segments = 1 + int(queue / 4 / 1514)
                for (b in host) {
                    latency = value["latency", a, b]; jitter = value["jitter", a, b]
                    loss = value["loss", a, b]; shared = value["shared", a, b]
                    if (shared && burst(shared) / 1514 < segments) segments = int(burst(shared) / 1514)
                    if (loss) segments = 1
                    if (value["cut", a, b]) loss = 1
                    if (shared && !(group[a, b] in number)) number[group[a, b]] = ++bottlenecks
                    if (latency || jitter || loss || shared)
                        printf "%d %d %.0f %.0f %.9f %d %.0f\n", host[a], host[b], latency, jitter, loss,
                            shared ? number[group[a, b]] : 0, shared >paths
                }
                printf "%d %.0f %.0f %d\n", host[a], rate[a], burst(rate[a]), segments
            }
        }' "$1"
}
