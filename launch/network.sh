#!/usr/bin/env bash
# network.sh — what launch/run tells mpirun about the network: the job's interface, and the eager limit.
#
# Tally's library sets the ranks' side itself (src/comm/transport/mpi/network.c).  These settings are for the
# launcher's own connections, and for programs that start MPI without Tally.
# shellcheck disable=SC2154 # launch/run has the variables

# The hosts that the options name, directly or in a file.
named_hosts() {
    local k

    for ((k = 0; k + 1 < ${#given[@]}; k++)); do
        case ${given[k]} in
        -H | -host | --host | -hosts | --hosts) tr , '\n' <<<"${given[k + 1]}" ;;
        -f | -hostfile | --hostfile | -machinefile | --machinefile) cat -- "${given[k + 1]}" 2>/dev/null || true ;;
        esac
    done | sed -E 's/^[[:blank:]]*([^ @]*@)?//; s/[[:blank:]:#].*//; /^$/d'
}

# ssh connects to a host by the name in the host file, whatever mpirun is told.  Of many hosts, the first are checked.
check_routes() {
    local host address route

    for host in $(named_hosts | sed -n 1,16p); do
        read -r address _ < <(getent ahostsv4 "$host") && route=$(ip -o route get "$address" 2>/dev/null) || continue
        [[ $route == local* || $route == *" dev ${device%%:*} "* ]] && continue
        echo "$me: WARNING: ssh reaches $host outside $device: name the hosts by their addresses on $device" >&2
        return
    done
}

# Sets `device`, this host's name for $TALLY_INTERFACE.
choose_interface() {
    device=$("$rank_script" --device) || exit 2
    check_routes
    set_variable TALLY_INTERFACE
}

network_for_open_mpi() {
    local setting

    if $placed && ! $is_tally && ! is_set btl_tcp_eager_limit; then
        environment+=(OMPI_MCA_btl_tcp_eager_limit=1048576)
    fi
    [[ -n ${TALLY_INTERFACE:-} ]] || return 0
    ! is_set '(btl_tcp|oob_tcp|prte)_if_(include|exclude)' ||
        fail "--interface $TALLY_INTERFACE: an if_include or if_exclude parameter of Open MPI is set too; remove one"
    choose_interface
    line+=(--mca btl_tcp_if_include "$TALLY_INTERFACE")
    if [[ $version =~ "Open MPI) "[5-9] ]]; then
        line+=(--prtemca prte_if_include "$TALLY_INTERFACE")
    else
        line+=(--mca oob_tcp_if_include "$TALLY_INTERFACE")
    fi
    # RDMA would bypass the interface.
    for setting in pml=ob1 btl=^openib,ofi,uct,usnic; do
        [[ " ${given[*]} " == *"mca ${setting%=*} "* || -v OMPI_MCA_${setting%=*} ]] ||
            environment+=("OMPI_MCA_$setting")
    done
}

# Hydra's proxies connect to the address of -localhost.  Its -iface would impose this host's device name on all.
network_for_mpich() {
    [[ -n ${TALLY_INTERFACE:-} ]] || return 0
    [[ ! " ${given[*]} " =~ \ --?(iface|localhost)[=\ ] ]] ||
        fail "--interface $TALLY_INTERFACE: -iface or -localhost is given too; remove one"
    choose_interface
    line+=(-localhost "$("$rank_script" --address)")
}

network_for_others() {
    [[ -n ${TALLY_INTERFACE:-} ]] || return 0
    choose_interface
    echo "$me: WARNING: --interface applies to the ranks, but not to the connections of $launcher itself" >&2
}
