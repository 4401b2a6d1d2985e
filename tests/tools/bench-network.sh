#!/usr/bin/env bash
# The benchmarks of links and collectives, against the arithmetic of simulated links and beside MPI.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/bench-lib.sh"

# ---- net ----
net=(net --rounds 1 --sizes "8,64K,256K" --comm)
slow=sim:ranks=4,alpha=1e-3,beta=8e-8
holds "len(r['pairs']) == 6 and r['site_of_node'] == [0] * 4 and near(r['bisection_gb_per_s'], 0.025) and
    all(near(p['latency_us'], 1000) and near(p['gb_per_s'], 0.0125) and near(p['two_way_gb_per_s'], 0.025) and
        near(p['messages_per_s'], 1 / (10e-6 + 8 * 8e-8)) for p in r['pairs'])" "${net[@]}" $slow
"$TALLY" bench "${net[@]}" $slow | grep -q " 100 Mbit/s" || fail "no bandwidth in Mbit/s"
for site in 3 5; do
    holds "r['site_of_node'] == [k // $site for k in range(6)] and r['sim_mismatch'] is None and
        r['sim'].endswith(',site=$site,alpha_site=0.02,beta_site=8e-08') and near(rows[0]['alpha_most_us'], 50) and
        r['training_sites'] == 2 and near(r['training'][-1]['alpha_us'], 20000)" "${net[@]}" sim:ranks=6,site=$site
done
holds "near(r['bisection_gb_per_s'], 0.0125)" "${net[@]}" sim:ranks=4,site=2 # one shared link
holds "'and 4' in r['sim_mismatch']" "${net[@]}" sim:ranks=5,site=4,alpha_site=5e-4,beta_site=8e-9
holds "len(r['pairs']) == 31 and max(r['site_of_node']) == 2" "${net[@]}" sim:ranks=17,site=6
# A slow host is no site, and the simulation has it.
holds "r['slow_hosts'] == ['sim-2'] and r['site_of_node'] == [0] * 4 and r['training_sites'] == 1 and
    r['sim'].endswith('beta=8e-09,slow_node=2,slow_factor=5') and r['sim_mismatch'] is None and
    near(r['training'][0]['gb_per_s'], 0.025)" "${net[@]}" sim:ranks=4,gap=2e-6,slow_node=2,slow_factor=5
grep -q "warning: host sim-2 has a slow link: 200 Mbit/s" "$work/err" || fail "no warning: $(<"$work/err")"
holds "r['slow_hosts'] == ['sim-3'] and r['training_sites'] == 1" "${net[@]}" sim:ranks=4,site=3,alpha_site=5e-5
expect 0 "host sim-1 has a slow link: 250 Mbit/s" "$TALLY" train --steps 1 --comm sim:slow_node=1,slow_factor=4
expect 2 "slow_node=4 needs at least 5 hosts" "$TALLY" bench net --comm sim:slow_node=4,slow_factor=4
expect 2 "slow_node needs slow_factor" "$TALLY" bench net --comm sim:slow_node=1

# ---- collective ----
# Between two ranks, each operation fills the link; a push and its reply do so in turn.
holds "len(rows) == 7 and all(near(x['bus_gb_per_s'], 0.005 if x['op'] == 'push_pull' else 0.01) for x in rows)" \
    collective --comm sim:ranks=2,alpha=1e-5,beta=1e-7 --sizes 256K --repeats 1
holds "[x['bytes'] for x in rows] == [1024, 2048, 4096] * 2" \
    collective --comm sim:ranks=8,node=2,site=2 --op allgather,alltoall --sizes 1K..4K --factor 2 --warmup 0
expect 2 "op=gather is not one of allreduce|" "$TALLY" bench collective --op gather
expect 2 "needs several ranks" "$TALLY" bench collective --comm self
expect 2 "factor=1 is not a count" "$TALLY" bench collective --factor 1
expect 2 "the limit is 4GiB" "$TALLY" bench collective --sizes 5G

# ---- exchange ----
exchange=(exchange --comm "sim:ranks=4,alpha=0" --repeats 1)
holds "all(0.85 < x['bytes_sent'] / rows[0]['bytes_sent'] < 1.15 for x in rows)" \
    "${exchange[@]}" --exchange powersgd --sizes 256K,250000,262168
holds "all(x['checked'] == 'majority' for x in rows)" \
    "${exchange[@]}" --exchange vote:weights=5x1x1x1 --exchange vote:weights=2x1x1x0,tie=zero --sizes 4K
holds "[x['bytes'] for x in rows] == [(65 * 32 + 33 * 10) * int(r['precision'][1:]) // 8]" \
    "${exchange[@]}" --exchange powersgd --data digits --model mlp:hidden=32
expect 2 "remove --sizes" "$TALLY" bench exchange --data digits --sizes 4K

if [ -n "$MPIEXEC" ]; then
    launch=(ranks 3)
    holds "sum(x['library'] == 'mpi' for x in rows) == 10 and
        all(x['median_us'] <= x['p90_us'] <= x['p99_us'] == x['most_us'] for x in rows)" \
        collective --sizes 1,100003 --repeats 3
fi
finish
