#!/usr/bin/env bash
# `tally bench scaling` runs what `tally train` would on each number of hosts, and assigns each delay to its cause.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/tools/bench-lib.sh
. "$(dirname "$0")/bench-lib.sh"

data=(--data digits --model mlp:hidden=8 --threads 1)
job=("${data[@]}" --epochs 1)
parts="['ideal', 'extra_samples', 'link', 'fixed', 'imbalance', 'evaluation', 'start', 'other']"
adds_up="all(abs(sum(x[k + '_s'] for k in $parts) - x['seconds']) < 1e-9 for x in rows)"

# ---- the runs are those of train ----
for strategy in allreduce vote sparseloco; do
    for n in 1 3; do
        "$TALLY" train "${job[@]}" --strategy $strategy --hosts $n --quiet --json >"$work/$n" || fail "train on $n"
    done
    holds "len(rows) == 2 and $adds_up and r['plain_baseline'] == ('$strategy' == 'allreduce') and all(
        x['loss'] == t['test_loss'] and x['options'].items() <= t['options'].items() and x['samples'] == t['samples']
        and near(x['seconds'], t['time']['total']) for x in rows for t in [json.load(open('$work/%d' % x['hosts']))])" \
        scaling "${job[@]}" --strategy $strategy --baseline $strategy --hosts 3 --comm sim:clock=flops
done
holds "rows[0]['loss'] != json.load(open('$work/1'))['test_loss'] and r['plain_baseline'] and
    rows[1]['loss'] == json.load(open('$work/3'))['test_loss']" \
    scaling "${job[@]}" --strategy sparseloco --hosts 3 --comm.clock flops
"$TALLY" train "${job[@]}" --comm sim:ranks=1 --trainer.flops 1e7 --quiet --json >"$work/1" || fail "train on one host"
for method in "--strategy pdadmm --trainer.bits 4" "--strategy layerwise" "--strategy diloco --mix.every 4"; do
    read -ra flags <<<"$method"
    holds "r['plain_baseline'] and near(rows[0]['seconds'], json.load(open('$work/1'))['time']['total'])" \
        scaling "${job[@]}" "${flags[@]}" --trainer.flops 1e7 --hosts 2 --comm.clock flops
done
printf 'data = digits\nmodel = mlp:hidden=8\nsteps = 3\n' >"$work/run.ini"
holds "[x['hosts'] for x in rows] == [1, 2, 4, 16] and r['clock'] == 'cpu' and rows[3]['steps'] == 3 and $adds_up" \
    scaling "$work/run.ini"
holds "[x['ranks'] for x in rows] == [2, 4, 6]" scaling "$work/run.ini" --comm sim:ranks=6,node=2
holds "[x['hosts'] for x in rows] == [1, 2, 3]" scaling "$work/run.ini" --hosts 3,2,3 --rounds 2

# ---- causes ----
fixed=(scaling "${data[@]}" --steps 10 --hosts 4 --trainer.flops 1e5 --comm.clock flops)
holds "near(rows[1]['speedup'], 4) and rows[1]['same_quality'] and r['best_hosts'] == 4" "${fixed[@]}" --global-batch-size 32
holds "near(rows[1]['extra_samples_s'], 3 * rows[1]['ideal_s'])" "${fixed[@]}" --batch-size 8
holds "near(rows[1]['fixed_s'], 7.5)" "${fixed[@]}" --global-batch-size 32 --trainer.nap 1
holds "rows[1]['link_s'] > 200 and rows[0]['link_s'] == 0 and r['best_hosts'] == 1" "${fixed[@]}" --link 1gbit,30s
# The CPU time of TCP, here a second for each message, is that of the link.
for strategy in vote layerwise; do
    holds "rows[1]['link_s'] > 10 and abs(rows[1]['fixed_s']) < 0.05 * rows[1]['link_s']" \
        scaling "${data[@]}" --steps 10 --hosts 2 --strategy $strategy --comm sim:clock=cpu,tcp_message=1
done
# ADMM waits while it sums, and the sends of those sums count once.
sums=(scaling --data digits --model mlp:hidden=32x32 --strategy dladmm --steps 4 --hosts 4 --comm.clock flops --quiet)
"$TALLY" bench "${sums[@]}" --link 10gbit,25us,rdma --json >"$work/rdma" || fail "dladmm over RDMA"
holds "abs(rows[1]['fixed_s'] / json.load(open('$work/rdma'))['rows'][1]['fixed_s'] - 1) < 0.1" \
    "${sums[@]}" --link 10gbit,25us
holds "near(rows[1]['imbalance_s'], 0.75 * rows[1]['ideal_s'])" "${fixed[@]}" --global-batch-size 32 --comm.speeds 1x1x1x0.5
holds "rows[1]['speedup'] > 2 and not rows[1]['same_quality'] and r['best_hosts'] == 1" \
    "${fixed[@]}" --global-batch-size 32 --lr 1e-9 --baseline allreduce:lr=0.1

# ---- bench train: one host, and the busiest worker ----
unequal=(train "${data[@]}" --comm "sim:ranks=2,speeds=1x3" --trainer.flops 1e7 --batch-size 8 --steps 60 --rounds 1)
holds "len(rows) == 2 and near(named['allreduce']['speedup'], 2) and r['one_host']['bytes_sent'] == 0 and
    named['allreduce']['busiest_share'] == 0.5 and 0.7 < named['async']['busiest_share'] < 0.8" "${unequal[@]}" --compare allreduce,async
holds "r['one_host'] is None and rows[0]['speedup'] is None and rows[0]['busiest_share'] == 0.75" \
    "${unequal[@]}" --compare allreduce --batch-shares 1x3 --baseline none

# ---- failures ----
expect 2 "nothing to compare" "$TALLY" bench scaling "${job[@]}" --hosts 1
expect 2 "nothing to compare" "$TALLY" bench scaling "${job[@]}" --comm self
expect 2 "has only 2 hosts" "$TALLY" bench scaling "${job[@]}" --comm sim:ranks=2 --hosts 4
expect 2 "at most 4096" "$TALLY" bench scaling "${job[@]}" --hosts 5000
expect 2 "either --link" "$TALLY" bench scaling "${job[@]}" --link 1gbit,1ms --comm sim:beta=1e-9
expect 2 "does not use --out" "$TALLY" bench scaling "${job[@]}" --output "$work/run"
expect 2 "expected one strategy" "$TALLY" bench scaling "${job[@]}" --baseline vote,async
expect 2 "1 host (see --baseline)" "$TALLY" bench scaling "${job[@]}" --pipeline 2
expect 3 "cannot write the page" "$TALLY" bench scaling "${job[@]}" --html "$work/nowhere/page.html"

# ---- real ranks ----
expect 3 "is not a folder" ranks 2 bench scaling --data "idx:dir=$work/nowhere"
loss=$(ranks 2 train "${job[@]}" --quiet --json | field test_loss)
launch=(ranks 3)
holds "[x['ranks'] for x in rows] == [1, 2, 3] and abs(rows[1]['loss'] - $loss) < 1e-9 and $adds_up" scaling "${job[@]}"
for strategy in allreduce async; do
    holds "len(rows) == 1 and [(x['hosts'], x['outcome']) for x in r['failed']] == [(2, 'diverged'), (3, 'diverged')]" \
        scaling "${job[@]}" --strategy $strategy --lr 1e300 --baseline allreduce:lr=0.1
done
finish
