#!/usr/bin/env bash
# tally launch on ordinary hosts: real ssh, a bare and noisy login, Docker's bridge, and a network that leads nowhere.
# TALLY_TEST_MPIRUNS lists the launchers to try, such as that of Open MPI 5.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/elastic-lib.sh"

make_cluster 2
on() { cluster exec "$1" sh -ec "$2" || fail "on host $1: $2"; }
for host in 1 2; do
    on $host "ip link add docker0 type bridge; ip address add 172.17.0.1/16 dev docker0; ip link set docker0 up"
done
mkdir bin
printf 'Include %s\nHost desk.example\n HostName 10.77.0.2\n RemoteCommand tmux\n RequestTTY yes\n' "${remote_shell##* }" >config
echo "printf 'welcome {\\033]0;title\\007' >&2" >profile
cat >bin/ssh <<END
#!/bin/bash
words=()
for word; do
    words+=("\$word")
    [[ \$* == *-G* || ! \$word =~ ^(root@)?(10.7[78].0.2|desk.example)\$ ]] || words+=(". $work/profile;")
done
exec $(command -v ssh) -F $work/config "\${words[@]}"
END
cat >bin/show <<'END'
#!/bin/sh
echo "$(hostname | sed 's/.*-//') $HF_HOME $GLOO_SOCKET_IFNAME $MASTER_ADDR"
END
chmod +x bin/*
export PATH=$work/bin:$PATH HF_HOME=cache HYDRA_LAUNCHER_EXEC=$work/bin/ssh
launch() { cluster exec 1 timeout -k 5 60 "$TALLY" launch "$@" </dev/null; }
training=(train --data digits --model softmax --steps 5 --threads 1 --json)

# shows LINES OPTIONS...
shows() {
    local got

    got=$(launch "${@:2}" show 2>err | sort | xargs)
    [ "$got" = "$1" ] || fail "${MPIEXEC:-} ${*:2}: \"$got\", expected \"$1\": $(tail -n 8 err)"
}

# trains COMMAND...
trains() {
    [ "$("$@" "${training[@]}" 2>err </dev/null | field hosts)" = 2 ] || fail "$*: $(tail -n 8 err)"
    ! grep tally-report err || fail "a report is printed"
}

[ -z "$(cluster exec 1 ssh 10.77.0.2 'echo $HF_HOME; command -v show' 2>err)" ] || fail "the login is not bare"

# ---- the interface ----

trains cluster exec 1 timeout 100 mpirun --allow-run-as-root --bind-to none --host 10.77.0.1,10.77.0.2 "$TALLY"
for host in 1 2; do
    on $host "ip link add lab type veth peer name end; ip address add 192.168.5.$host/24 dev lab
        ip link set lab up; ip link set end up"
done
trains launch --host localhost,desk.example
launch --dry-run --host localhost,desk.example touch started >out
grep -q "^interface  *10.77.0.0/24" out && [ ! -e started ] || fail "--dry-run: $(<out)"

# ---- names, schedulers and the environment ----

both="1 cache eth0 2 cache eth0"
printf '10.77.0.%s\n' 1 2 >nodes
printf '10.77.0.%s 1 all.q UNDEFINED\n' 1 2 >pe
printf '%s\n' 10.77.0.1:1 'desk.example slots=1' >mixed
mpiruns=${TALLY_TEST_MPIRUNS:-mpirun $(type -P mpirun.mpich)}
for MPIEXEC in $mpiruns; do
    export MPIEXEC
    shows "$both" --host localhost,root@10.77.0.2
    shows "$both" --host 10.77.0.1,desk.example --remote-shell "ssh -o 'SetEnv A=b:22'"
    shows "$both" --hostfile mixed
    PBS_NODEFILE=nodes shows "$both"
    shows "1 cache eth0 10.77.0.1 2 cache eth0 10.77.0.1" --elastic --host-timeout 20 --max-restarts 0 \
        --host localhost:1,root@desk.example:1
    if [[ $MPIEXEC == *mpich ]]; then echo 10.77.0.2:2; else echo 10.77.0.2 slots=2; fi >workers
    OMPI_MCA_orte_default_hostfile=workers HYDRA_HOST_FILE=workers shows "2 cache lo 2 cache lo"
done
unset MPIEXEC
PE_HOSTFILE=pe shows "$both"
LSB_MCPU_HOSTS="10.77.0.2 1" shows "2 cache lo 127.0.0.1" --elastic --host-timeout 20

# The MPI Operator's script prints no slots.
printf '#!/bin/sh\necho 10.77.0.2\n' | install /dev/stdin discover
echo 10.77.0.2 slots=1 >workers
discovered=("2 cache lo 127.0.0.1" --elastic --host-timeout 20 --host-discovery-script discover)
OMPI_MCA_orte_set_default_slots=1 shows "${discovered[@]}"
OMPI_MCA_orte_default_hostfile=workers shows "${discovered[@]}"

# ---- a firewall that admits no connection to the launching host ----

on 1 "nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }
    add rule inet wall in iifname eth0 tcp flags == syn drop'"
for mode in "" --elastic; do
    XDG_CACHE_HOME=$work/cache expect 6 "host 10.77.0.2 cannot connect to this host" \
        launch $mode --sync --start-timeout 6 --host 10.77.0.2 true
    grep -q "nothing was copied" err || fail "$mode behind a firewall: $(<err)"
done
on 1 "nft delete table inet wall"

# ---- hosts in different subnets ----

on 2 "ip address flush dev eth0; ip address add 10.78.0.2/24 dev eth0; ip route add 10.77.0.0/24 dev eth0"
on 1 "ip route add 10.78.0.0/24 dev eth0"
trains launch --host 10.77.0.1,10.78.0.2

# ---- a login that hangs ----

echo "sleep 100" >profile
for mpirun in $mpiruns; do
    MPIEXEC=$mpirun expect 6 "have not started within 1 s" launch --start-timeout 1 --host 10.77.0.1,10.78.0.2 show
    grep -q "waiting for one of the hosts 10.78.0.2" err || fail "the host is not named: $(<err)"
done
finish
