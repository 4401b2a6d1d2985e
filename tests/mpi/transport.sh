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
if unshare -nu true 2>/dev/null; then
    TMPDIR=$work unshare -n sh -c 'ip link set lo up; exec "$@"' - "${mpirun[@]}" --mca plm_rsh_agent "$work/shell" \
        --mca oob_tcp_if_include lo --mca rtc ^hwloc --host tally-a,tally-b --mca btl self,vader \
        "$TALLY" "${train[@]}" >out 2>err && fail "ranks without a transport have trained"
    grep -q "connecting tally-. to the other ranks with MPI's transport (pml ob1, btl .*self) failed" err ||
        fail "hosts without a transport: $(<err)"
else
    skip_part "two hosts need namespaces"
fi

if (($(nproc) >= 2)); then
    "$golden/../../bench/fast-link" "$(dirname "$TALLY")" --sizes 4,64 --warmup 0 --repeats 2 >out
    is "$(grep -cE '^ +[0-9]+( +[0-9.]+){4}$' out)" 2
fi

# Virtual ranks complete their last sends.
for option in --ranks=4 --snapshot-every=1; do
    "${mpirun[@]}" -n 2 env "LD_PRELOAD=$1" "$TALLY" "${train[@]}" $option >out 2>err || fail "$option: $(<err)"
done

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
finish
