#!/usr/bin/env bash
# Each strategy is stopped and resumed twice on hosts with their own disks.  The second job changes an option and runs
# without host 3.  The third repeats the first script with its data in a new folder, and has rank 0 on host 3.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"

export CLUSTER=${CLUSTER:-d$$} CLUSTER_OWNER=$$ CLUSTER_SLOTS=2 OMPI_MCA_mpi_yield_when_idle=1 TALLY_CACHE=$work/cache
[[ -n $MPIEXEC ]] || skip "there is no mpirun"
unset MPIEXEC
cluster() { "$TALLY" cluster "$@"; }
why=$(cluster can 2>&1) || skip "$why"
trap 'cluster down; rm -rf "$work"' EXIT
mkdir "$work/disk"
cluster up 3 && cluster private "$work/disk" && cd "$work" || exit 1
awk 'BEGIN { srand(1); print "a,b,y"; for (i = 0; i < 200; i++) print i % 2 + rand() "," rand() ",c" i % 2 }' >table.csv

newest() { cluster exec "$1" ls "$run/checkpoints" 2>/dev/null | sed -n 's/^step-0*\([0-9]\+\)$/\1/p' | tail -n 1; }
has_passed() { (($(newest "$1") + 0 > $2)) || ! kill -0 "$job" 2>/dev/null; }

# train "HOSTS" OPTIONS...: resumes from $step, and stops after a new checkpoint, whose step becomes $step.
train() {
    local first=${1%% *} hosts=10.77.0.${1// /,10.77.0.} pid

    "$TALLY" cluster mpirun --host "$hosts" -n "$(wc -w <<<"$1")" --map-by seq "$TALLY" train "${@:2}" >out 2>err </dev/null &
    job=$!
    await has_passed "$first" "$step"
    for pid in $(ip netns pids "$CLUSTER-$first"); do
        [[ ! /proc/$pid/exe -ef $TALLY ]] || kill -USR1 "$pid"
    done
    wait "$job"
    [[ $? == 75 ]] || fail "$method on hosts $1 was not stopped: $(<err)"
    ((step == 0)) || grep -q "resumed from step $step " err || fail "$method on hosts $1 is not at step $step: $(<err)"
    ! grep -E 'skipped newer|damaged' err || fail "$method on hosts $1 finds damage"
    step=$(($(newest "$first") + 0))
}

# script "HOSTS"
script() {
    rm -rf scratch.* && scratch=$(mktemp -d scratch.XXXX) && cp table.csv "$scratch"
    # shellcheck disable=SC2086 # the method is several words
    train "$1" --data "$scratch/table.csv" --label y --model mlp:hidden=4x4 $method --steps 1000000 --threads 1 \
        --checkpoint-every 20 --keep 3 --auto-resume "$run"
}

while IFS='|' read -r name all fewer returned method; do
    run=$work/disk/$name step=0
    script "$all"
    stopped=$step
    train "$fewer" --resume "$run" --keep 4
    script "$returned"
    cluster exec 3 cat "$run/manifest.json" >manifest
    [[ $(nested options keep <manifest) == 4 ]] || fail "$method: the script has undone a change"
    cluster exec 3 cat "$run/metrics.jsonl" | sed -n 's|^{"step":\([0-9]*\),"name":"checkpoint/seconds".*|\1|p' >saved
    if ! sort -cn saved || ! grep -qx "$stopped" saved || ! grep -qx "$step" saved; then
        fail "$method: the metrics do not cover all three jobs"
    fi
done <<'TABLE'
allreduce|1 2 3|2 1|3 1 2|--strategy allreduce
vote|1 2 3|2 1|3 1 2|--strategy vote
async|1 2 3|2 1|3 1 2|--strategy async
servers|1 2 3|2 1 1|3 1 2|--trainer server:servers=2
pdadmm|1 2 3|2 1|3 1 2|--strategy pdadmm
auto|1 2 3|2 1|3 1 2|--strategy auto
TABLE

# Host 1 continues its older copy of the metrics without host 2, whose lines fill the gap when it returns.
# A line of another program changes nothing.
run=$work/disk/gap step=0 method="--strategy allreduce" stops=()
script "1 2"
# shellcheck disable=SC2016 # for that shell
cluster exec 1 sh -c 'echo "$0" >>"$1"' '{"name": "mine", "step": 1, "value": 0.5}' "$run/metrics.jsonl"
for hosts in "2 1" "1 3" "2 1"; do
    stops+=("$step")
    train "$hosts" --resume "$run"
done
cluster exec 2 cat "$run/metrics.jsonl" >merged
sed -n 's|^{"step":\([0-9]*\),"name":"checkpoint/seconds".*|\1|p' merged >saved
sort -cnu saved || fail "the merged metrics repeat steps, or are out of order"
for stopped in "${stops[@]}"; do
    grep -qx "$stopped" saved || fail "the merged metrics lack step $stopped"
    # Totals need the last count of one job, and then the zero of the next.
    [[ $(sed -n 's|^{"step":'"$stopped"',"name":"train/seconds","value":\(.*\)}|\1|p' merged | xargs) == *[1-9]*" 0.0" ]] ||
        fail "the merged metrics lack a counter of step $stopped: $(grep "^{.step.:$stopped,.*train/seconds" merged)"
done
finish
