#!/usr/bin/env bash
# transport.sh STRICT_LAYER — Tally keeps and names the transport that Open MPI is given, and fails at once without one.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../program/lib.sh"
cd "$work" || exit 1
read -ra mpirun <<<"$MPIEXEC"
two_hosts=(env "LD_PRELOAD=$1" STRICT=off STRICT_HOSTS=1)
train=(train --data digits --model softmax --steps 2 --threads 1 --quiet)
is() { [[ $1 == "$2" ]] || fail "'$1' is not '$2'"; }

"${mpirun[@]}" -n 2 --mca btl self,tcp --mca btl_tcp_if_include lo "$TALLY" "${train[@]}" --output tcp >out
is "$(nested transport <tcp/manifest.json)" "pml ob1, btl tcp,self"
"$TALLY" "${train[@]}" --comm sim:ranks=2 --output simulated >out
is "$(nested transport <simulated/manifest.json)" none

# On one host no rank opens a TCP port, unless shared memory is turned off.
while IFS='|' read -r btl expected; do
    echo "btl = $btl" >btl.conf
    OMPI_MCA_mca_base_param_files=$work/btl.conf "${mpirun[@]}" -n 2 --mca btl_tcp_if_include lo "$TALLY" "${train[@]}" \
        --output "btl-$btl" >out </dev/null
    is "$(nested transport <"btl-$btl/manifest.json")" "pml ob1, btl $expected"
done <<'END'
^openib,uct|vader,self
self,vader,tcp|vader,self
^openib,uct,vader|tcp,self
END

# An interface overrides the site's parameter file.
for setting in "include = absent0" "exclude = lo"; do
    printf '%s\n' {btl,oob}"_tcp_if_$setting" >interfaces.conf
    OMPI_MCA_mca_base_param_files=$work/interfaces.conf MPIEXEC=${mpirun[0]} "$TALLY" launch -n 2 --interface lo \
        --mca btl self,tcp "${train[@]}" >out 2>err || fail "a file with if_$setting: $(<err)"
done

# Virtual ranks send their rows one by one, and a run says so if that is more than the whole model.
warnings_of_bytes() {
    "${mpirun[@]}" -n 2 "${two_hosts[@]}" "$TALLY" "${train[@]}" --model mlp:hidden=64 --ranks 8 --model.sparse "$1" 2>&1 |
        grep -c "more than the .* fp32.*add --model.sparse false"
}
is "$(warnings_of_bytes true) $(warnings_of_bytes false)" "1 0"

# A site that selects libfabric without naming the pml.
echo "mtl = ofi
mtl_ofi_provider_include = tcp;ofi_rxm" >ofi.conf
OMPI_MCA_mca_base_param_files=$work/ofi.conf FI_TCP_IFACE=lo "${mpirun[@]}" -n 2 --mca btl self,vader --mca osc sm \
    "$TALLY" bench collective --op allreduce --sizes 4 --repeats 1 --json >out
is "$(nested transport <out)" "pml cm, mtl ofi, mtl_ofi_provider_include=tcp;ofi_rxm"

# Two hosts with no transport between them.  The remote shell only gives each its own name and temporary folder.
cat >shell <<'END'
#!/bin/sh
host=$1; shift
mkdir -p "$TMPDIR/$host"; TMPDIR=$TMPDIR/$host exec unshare -u sh -c "hostname $host; $*"
END
chmod +x shell
# unconnected ARGUMENTS...: of tally, which must fail and say why.
unconnected() {
    TMPDIR=$work unshare -n sh -c 'ip link set lo up; exec "$@"' - "${mpirun[@]}" --mca plm_rsh_agent "$work/shell" \
        --mca oob_tcp_if_include lo --mca rtc ^hwloc --host tally-a,tally-b --mca btl self,vader \
        --mca mtl_base_verbose 10 "$TALLY" "$@" >err 2>&1 && fail "$1 has succeeded without a transport"
    grep -q "connecting tally-. to the other ranks with MPI's transport (pml ob1, btl .*self) failed" err ||
        fail "$1 without a transport: $(<err)"
}
if unshare -nu true 2>/dev/null; then
    unconnected doctor
    unconnected "${train[@]}"
    compgen -G "/sys/class/infiniband/*" >/dev/null || ! grep -q "component psm" err || fail "MPI has probed for PSM"
else
    skip_part "two hosts need namespaces"
fi

if (($(nproc) >= 2)); then
    "$golden/../../bench/fast-link" "$(dirname "$TALLY")" --sizes 4,64 --warmup 0 --repeats 2 >out
    is "$(grep -cE '^ +[0-9]+( +[0-9.]+){4}$' out)" 2
fi

# Virtual ranks complete their last sends.
"${mpirun[@]}" -n 2 env "LD_PRELOAD=$1" "$TALLY" "${train[@]}" --ranks 4 >out 2>err || fail "--ranks: $(<err)"

# with_port COMMAND...: on a host with an active InfiniBand port whose counter stands still.
with_port() {
    unshare -m sh -ec 'mount --bind class /sys/class; exec "$@"' - "$@"
}
port=class/infiniband/mlx5_0/ports/1
mkdir -p $port/counters class/net
echo "4: ACTIVE" >$port/state
echo 7 >$port/counters/port_xmit_packets
with_port true 2>/dev/null || { skip_part "a mock of sysfs needs a mount namespace"; finish; exit; }

printf 'pml = ucx\npml_ucx_tls = any\npml_ucx_devices = any\nbtl = self,vader\nmtl = ^ofi,psm,psm2\n' >ucx.conf
OMPI_MCA_mca_base_param_files=$work/ucx.conf UCX_TLS=sm,self UCX_NET_DEVICES=all MPIEXEC=${mpirun[0]} \
    with_port "$TALLY" launch -n 2 --oversubscribe --bind-to none --interface lo "${two_hosts[@]}" "$TALLY" doctor >out 2>err
grep -q "^warning *transport *pml ucx, UCX_TLS=sm,self, UCX_NET_DEVICES=all; RDMA port mlx5_0:1 of .* sends no RDMA" out ||
    fail "doctor with an idle port: $(cat out err)"
grep -q "RDMA" err && fail "doctor warns twice: $(<err)"

# on_ucx ARGUMENTS...: of tally, on two such hosts.
on_ucx() {
    OMPI_MCA_mca_base_param_files=$work/ucx.conf UCX_TLS=sm,self with_port "${mpirun[@]}" -n 2 "${two_hosts[@]}" \
        "$TALLY" "$@" >out 2>err || fail "$*: $(<err)"
}
idle_warnings() { grep -c "^tally: warning: pml ucx.*; RDMA port mlx5_0:1 of .* sends no RDMA" err; }
bench=(bench exchange --sizes 4 --repeats 1)

on_ucx "${train[@]}" --ranks 4
is "$(idle_warnings)" 1
on_ucx "${bench[@]}"
is "$(idle_warnings)" 1
echo 4294967295 >$port/counters/port_xmit_packets # it has stopped at its maximum
on_ucx "${train[@]}"
is "$(idle_warnings)" 0

# This counter grows with each reading.
rm $port/counters/port_xmit_packets
ln -s /proc/self/schedstat $port/counters/port_xmit_packets
if [[ $(cut -d ' ' -f 1 /proc/self/schedstat) == [1-9]* ]]; then
    on_ucx doctor
    grep -q "^ok *transport *pml ucx.*; RDMA port mlx5_0:1 carries traffic" out || fail "a busy port: $(<out)"
fi

# in_tunnel WORDS...: before tally, on two hosts with a port that a tunnel joins.
in_tunnel() {
    OMPI_MCA_mca_base_param_files=$work/site.conf UCX_TLS=sm,self with_port unshare -n sh -ec \
        'ip link set lo up; ip tuntap add tun0 mode tun; ip address add 10.9.0.1/24 dev tun0; ip link set tun0 up
        exec "$@"' - "${mpirun[@]}" -n 2 "${two_hosts[@]}" TALLY_INTERFACE=tun0 "$@" \
        "$TALLY" bench collective --op allreduce --sizes 4 --repeats 1 --json >out 2>err || fail "$*: $(<err)"
    is "$(grep -c warning err)" 1
}
if unshare -n ip tuntap add tun0 mode tun 2>/dev/null; then
    printf 'pml_ucx_tls = any\npml_ucx_devices = any\nbtl = self,vader\n' >site.conf # UCX would win
    in_tunnel
    is "$(nested transport <out | cut -d , -f 1)" "pml ob1"
    grep -q "tun0 is a tunnel, so RDMA is turned off" err || fail "a tunnel: $(<err)"
    in_tunnel FI_PROVIDER=verbs
    grep -q "tun0 is a tunnel, but FI_PROVIDER may select RDMA" err || fail "a tunnel and verbs: $(<err)"
else
    skip_part "a tunnel needs /dev/net/tun and a network namespace"
fi
finish
