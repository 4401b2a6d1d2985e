#!/usr/bin/env bash
# Dedicated servers are spread over the hosts, and the planner keeps the fastest hosts.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

holds() { python3 -c 'import json, sys; sys.exit(not eval(sys.argv[1], json.load(sys.stdin)))' "$1" <"$work/json" || fail "$1"; }
train() { "$TALLY" train --threads 1 --json "$@" >"$work/json" 2>"$work/said" || fail "$*: $(cat "$work/said")"; }
seconds() { python3 -c 'import json, sys; print(json.load(sys.stdin)["seconds"])' <"$work/json"; }
plan() { "$TALLY" train --threads 1 --dry-run "$@" >"$work/dry" 2>&1 || fail "$*: $(cat "$work/dry")"; }

# ---- servers ----

servers=(--data digits --model mlp:hidden=256 --trainer "server:servers=4,flops=1e9" --batch-size 8 --steps 20)
nodes=sim:ranks=16,node=4,beta=8e-8
is_predicted() {
    plan "$@"
    holds "0.7 < $(sed -n 's/^expected time: \([0-9.]*\).*/\1/p' "$work/dry") / seconds < 1.3"
}
train "${servers[@]}" --comm $nodes --trainer.spread 0
is_predicted "${servers[@]}" --comm $nodes --trainer.spread 0
together=$(seconds)
train "${servers[@]}" --comm $nodes --output "$work/spread"
is_predicted "${servers[@]}" --comm $nodes
holds "seconds < 0.5 * $together"
train --resume "$work/spread" --comm $nodes --steps 40
holds "seconds < 0.5 * $together"

# A run without the key keeps its servers on the first host.
train "${servers[@]}" --comm $nodes --output "$work/old" --attack sign_flip:ranks=4,factor=0.001
train --resume "$work/old" --comm $nodes --steps 40
holds "seconds > 0.8 * $together and 'spread' not in options['trainer']"

# The placement changes no result, and no server sits behind a slow link.
for spread in 0 1; do
    train "${servers[@]}" --comm $nodes --consistency bsp --trainer.spread $spread
    loss[spread]=$(field test_loss <"$work/json")
done
[ "${loss[0]}" = "${loss[1]}" ] || fail "bsp ends with ${loss[*]}"
train "${servers[@]}" --comm $nodes,slow_node=3,slow_factor=10
holds "seconds < 1.5 * $together"

# Ranks of an attack or a fault are those of the job: 1 works, and 4 serves.
train "${servers[@]}" --comm $nodes,fault=kill@150,fault_rank=1
holds 'lost_workers == 1'
grep -q "worker rank 1 has been silent" "$work/said" || fail "another number: $(cat "$work/said")"
train "${servers[@]}" --comm $nodes --consistency bsp --attack straggler:ranks=1,seconds=1
holds 'seconds > 20'
train "${servers[@]}" --comm $nodes --consistency bsp --attack straggler:ranks=4,seconds=1
holds 'seconds < 10'

# The messages of a resumed run, which has stored the key.
! "$TALLY" train --resume "$work/spread" --comm $nodes --attack sign_flip:ranks=4 2>"$work/said" || fail "a server lies"
grep -q "ranks 4 to 15 if you add --trainer.spread 0" "$work/said" || fail "$(cat "$work/said")"
train --resume "$work/spread" --comm $nodes --steps 44 --trainer.servers 1
grep -q "spread=1 has no effect with servers=1:" "$work/said" || fail "$(cat "$work/said")"

# ---- one rank per host ----

async=(--data digits --model mlp:hidden=256 --strategy async --trainer.flops 1e9)
plan "${async[@]}" --comm $nodes
grep -q "up to [0-9.]* times as fast: use tally launch -n auto.* --threads 4" "$work/dry" || fail "no advice: $(cat "$work/dry")"
plan "${async[@]}" --comm sim:ranks=16,node=4,beta=0,alpha=0
! grep -q "one rank per host" "$work/dry" || fail "advice on a fast link"

starts() {
    MPIEXEC=${MPIEXEC%% *} HWLOC_SYNTHETIC='pack:2 numa:1 core:2 pu:1' \
        "$TALLY" launch -n auto --dry-run --host 127.0.0.2,127.0.0.3 "${@:2}" >"$work/dry" 2>&1
    grep -q "$1 on a host" "$work/dry" || fail "${*:2}: $(cat "$work/dry")"
}
if [[ -n $MPIEXEC ]] && ! grep -qs '^[1-9]' /sys/fs/cgroup/{,cpu/}cpu.{max,cfs_quota_us}; then
    unset OPENBLAS_NUM_THREADS OMP_NUM_THREADS
    starts "1 rank of 4 cores" train --data digits --strategy async
    starts "2 ranks of 2 cores" train --data digits --strategy vote
    starts "2 ranks of 2 cores" train --data digits --strategy async --trainer.servers 2
    starts "2 ranks of 2 cores" --link 100gbit,2us train --data digits --strategy async
fi

# ---- idle hosts ----

table=(--data "synthetic:features=22,classes=5,train=3750" --model mlp:hidden=128x128 --epochs 4 --precision float
    --trainer.flops 1e10)
for strategy in auto async; do
    train "${table[@]}" --strategy $strategy --comm sim:ranks=8,speeds=1x1x1x1x0.1x0.1x0.1x0.1
    first=$(seconds)
    holds '1 < ranks <= 4'
    train "${table[@]}" --strategy $strategy --comm sim:ranks=8,speeds=1x0.1x0.1x0.1x0.1x1x1x1 --output "$work/$strategy"
    holds "seconds < 1.1 * $first"
    train --resume "$work/$strategy" --epochs 8 --comm sim:ranks=8,speeds=1x0.1x0.1x1x1x1x0.1x0.1
    holds "seconds < 1.3 * $first"
    for slow in "--attack straggler:ranks=1-4,factor=10" "--comm.slow_node 1 --comm.slow_factor 100"; do
        read -ra words <<<"$slow"
        train "${table[@]}" --strategy $strategy --comm sim:ranks=8 "${words[@]}"
        holds "seconds < 1.1 * $first and auto['idle_ranks'] > 0"
    done
done

# A straggler slows the ranks that it names, whatever their numbers among those that train.
late=("${table[@]}" --strategy async --comm "sim:ranks=8,speeds=1x0.1x0.1x0.1x0.1x1x1x1")
train "${late[@]}" --attack straggler:ranks=5-7,factor=3
holds "auto['idle_ranks'] > 0 and seconds > 1.15 * $first"
train "${late[@]}" --attack straggler:ranks=1-4,factor=2
holds "seconds < 1.1 * $first"

# Balancing does not shorten the update and the compression on a slow host, so it is no gain for a small model.
train --data synthetic:features=100,classes=5,train=20000 --model mlp:hidden=128x64 --epochs 4 --precision float \
    --strategy auto --comm sim:ranks=8,speeds=0.1x1x1x1x1x1x1x1
holds "'--balance' not in auto['flags'] and seconds < 2 * auto['expected_seconds']"
train --data digits --model mlp:hidden=64x64 --optimizer muon --epochs 2 --precision float --trainer.flops 1e8 \
    --strategy auto --batch-shares 1x8x8x8 --comm sim:ranks=4,speeds=0.1x1x1x1
holds "0.7 < auto['expected_seconds'] / seconds < 1.3"

# ---- jitter ----

# The few steps of a trial show frequent delays, but not rare ones.
jitter=(--data digits --model mlp:hidden=32 --trainer.flops 3e6 --batch-size 4 --epochs 3 --comm sim:ranks=32)
for strategy in async auto; do
    plan "${jitter[@]}" --strategy $strategy --attack straggler:ranks=all,factor=10,chance=0.1
    ! grep -q "stay idle" "$work/dry" || fail "$strategy leaves hosts with jitter idle"
    grep -q "^trainer = server" "$work/dry" || fail "$strategy has no server under jitter"
done
plan "${jitter[@]}" --strategy auto --seed 2 --attack straggler:ranks=all,factor=1000,chance=0.001
! grep -q "varying speed" "$work/dry" || fail "the planner knows delays that no trial has shown"

# A straggler does not slow the optimizer, which takes most of this step.
for strategy in async auto; do
    small=(--data digits --model mlp:hidden=256x256 --batch-size 1 --steps 40 --hosts 2 --ranks 2 --link "100gbit,1us,rdma"
        --strategy "$strategy" --attack "straggler:ranks=all,factor=10")
    train "${small[@]}"
    is_predicted "${small[@]}"
done
finish
