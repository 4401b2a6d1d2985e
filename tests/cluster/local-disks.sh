#!/usr/bin/env bash
# Runs are resumed on hosts with their own disks, some of which miss a job.  Each history runs as ordinary jobs and as
# elastic ones, and both leave the same files.  CASES selects some of the histories.
# shellcheck disable=SC2317 # the histories are called by name
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/cluster/disks-lib.sh
. "$(dirname "$0")/disks-lib.sh"

make_disks 3
awk 'BEGIN { srand(1); print "a,b,y"; for (i = 0; i < 200; i++) print i % 2 + rand() "," rand() ",c" i % 2 }' >table.csv
model=(--label y --model mlp:hidden=4x4 --threads 1 --checkpoint-every 20)

# The names of the run's files on any host.  Only an elastic job has its history, and it copies more to idle disks.
list_files() {
    for host in 1 2 3; do on $host "cd '$run' 2>/dev/null && find . -type f ! -path './tensorboard/*'"; done |
        grep -vE '/(elastic.json|lock|received)$' | sort -u
}

saved_steps() { on "$1" "cat '$run/metrics.jsonl'" | sed -n 's|^{"step":\([0-9]*\),"name":"checkpoint/seconds".*|\1|p'; }

# compare HISTORY ARGUMENTS...: a history ends by printing what both kinds of job must have left.
compare() {
    [[ " ${CASES:-$1} " == *" $1 "* ]] || return 0
    for kind in ordinary elastic; do
        run=$work/disk/$1-${2:-}-$kind
        "$@" >$kind.left
    done
    [[ -s ordinary.left ]] || fail "$*: no files"
    diff ordinary.left elastic.left >&2 || fail "$*: ordinary and elastic jobs leave different files"
}

# ---- jobs that are stopped by a signal, so their steps differ ----

newest() { on "$1" "ls '$run/checkpoints' 2>/dev/null" | sed -n 's/^step-0*\([0-9]\+\)$/\1/p' | tail -n 1; }
has_passed() { (($(newest "$1") + 0 > $2)) || has_ended; }

# interrupt "HOSTS" OPTIONS...: resumes from $step, and stops after a new checkpoint, whose step becomes $step.
interrupt() {
    local first=${1%% *} what="$kind $method on hosts $1" pid

    start "$@"
    await has_passed "$first" "$step"
    if [[ $kind == elastic ]]; then
        kill -TERM "$job"
    else
        for pid in $(ip netns pids "$CLUSTER-$first"); do
            [[ ! /proc/$pid/exe -ef $TALLY ]] || kill -USR1 "$pid"
        done
    fi
    wait "$job"
    [[ $? == 75 ]] || fail "$what was not stopped: $(<err)"
    ((step == 0)) || grep -q "resumed from step $step " err || fail "$what is not at step $step: $(<err)"
    ! grep -E 'skipped newer|damaged|another branch' err >&2 || fail "$what finds damage"
    step=$(($(newest "$first") + 0))
}

# script "HOSTS"
script() {
    rm -rf scratch.* && scratch=$(mktemp -d scratch.XXXX) && cp table.csv "$scratch"
    # shellcheck disable=SC2086 # the method is several words
    interrupt "$1" --data "$scratch/table.csv" "${model[@]}" $method --steps 1000000 --keep 3 --output "$run" --resume "$run"
}

# strategy NAME "HOSTS" METHOD: the second job changes an option and runs without host 3.  The third repeats the first
# script with its data in a new folder, and has rank 0 on host 3.
strategy() {
    method=$3 step=0
    script "1 2 3"
    stopped=$step
    interrupt "$2" --resume "$run" --keep 4
    script "3 1 2"
    [[ $(on 3 "cat '$run/manifest.json'" | nested options keep) == 4 ]] || fail "$kind $method: the script has undone a change"
    saved_steps 3 >saved
    if ! sort -cn saved || ! grep -qx "$stopped" saved || ! grep -qx "$step" saved; then
        fail "$kind $method: the metrics do not cover all three jobs"
    fi
    list_files | sed 's/[0-9]\+/N/g' | sort -u
}

compare strategy vote "2 1" "--strategy vote"
compare strategy async "2 1" "--strategy async"
compare strategy servers "2 1 1" "--trainer server:servers=2"
compare strategy pdadmm "2 1" "--strategy pdadmm"
if is_full; then # the histories below use all-reduce too
    compare strategy allreduce "2 1" "--strategy allreduce"
    compare strategy auto "2 1" "--strategy auto"
fi

# ---- jobs that run to their end, with the same ranks and kernels in both kinds ----

# begin "HOSTS" OPTIONS...: trains for 40 steps.
begin() {
    train "$1" --data table.csv "${model[@]}" --ranks 2 --reproducible --schedule constant --steps 40 --output "$run" "${@:2}" ||
        fail "$kind: the first job: $(<err)"
}

# continues "HOSTS" FROM TO OPTIONS...
continues() {
    train "$1" --resume "$run" --steps "$3" "${@:4}" && grep -q "resumed from step $2 " err && return
    fail "$run: hosts $1 do not go from step $2 to $3: $(<err)"
}

# result HOST: the files, the checkpoints that the metrics record, and the weights.
result() {
    list_files
    saved_steps "$1"
    on "$1" "cd '$run' && cksum checkpoints/step-*0/weights.safetensors | tail -n 1"
}

# Host 1 continues its older copy of the metrics without host 2, whose lines fill the gap when it returns.
# A line of another program changes nothing.
gap() {
    begin "1 2" --keep 20
    on 1 "echo '{\"name\": \"mine\", \"step\": 1, \"value\": 0.5}' >>'$run/metrics.jsonl'"
    continues "2 1" 40 80
    continues "1 3" 80 120
    continues "2 1" 120 160
    [[ $(saved_steps 2) == "$(seq 20 20 160)" ]] || fail "$kind: the merged metrics have the steps $(saved_steps 2)"
    on 2 "cat '$run/metrics.jsonl'" >merged
    for stopped in 40 80 120; do
        # Totals need the last count of one job, and then the zero of the next.
        [[ $(sed -n 's|^{"step":'$stopped',"name":"train/seconds","value":\(.*\)}|\1|p' merged | xargs) == *[1-9]*" 0.0" ]] ||
            fail "$kind: the merged metrics lack a counter of step $stopped: $(grep "^{.step.:$stopped,.*train/seconds" merged)"
    done
    result 2
}

# Only host 1 has the first metrics, and it returns without rank 0.
early_metrics() {
    begin "1 2" --keep 20
    on 2 "rm -f '$run/metrics.jsonl'"
    continues 2 40 80
    continues "2 1" 80 100
    [[ $(saved_steps 2) == "$(seq 20 20 100)" ]] || fail "$kind: the merged metrics have the steps $(saved_steps 2)"
    result 2
}

# Each host continues the run on its own.  The longer branch wins, and the other stays whole.
branches() {
    begin "1 2"
    continues 1 40 80 --lr 0.0001
    continues 2 40 100
    before=$(on 1 "cd '$run' && cksum checkpoints/*/* metrics.jsonl manifest.json")
    continues "1 2" 100 140
    grep -q "another branch" err || fail "$kind: no word of the other branch: $(<err)"
    [[ $(on 1 "cd '$run/abandoned-000000000080' && cksum checkpoints/*/* metrics.jsonl manifest.json") == "$before" ]] ||
        fail "$kind: the other branch is not whole"
    result 1
}

# No host has a shard of any checkpoint.  The job is refused at once, and changes nothing.
lost_shard() {
    begin "1 2" --zero --optimizer adam
    for host in 1 2; do on $host "rm -f '$run'/checkpoints/*/shard-00001.safetensors"; done
    before=$(result 1)
    train "1 2" --resume "$run" --steps 80
    [[ $? == 3 ]] && grep -q "shard-00001.safetensors is missing" err || fail "$kind: a lost shard: $(<err)"
    [[ $(result 1) == "$before" ]] || fail "$kind: a refused job has changed the run"
    result 1
}

# The job goes back while host 2 is absent, and later continues a checkpoint in a new folder.
going_back() {
    begin "1 2" --keep 20
    train "1 3" --resume "$run/checkpoints/step-000000000020" --steps 60 --lr 0.001 || fail "$kind: going back: $(<err)"
    continues "2 1" 60 80
    result 2
    train "1 2" --resume "$run/checkpoints/step-000000000060" --steps 100 --output "$run.new" || fail "$kind: a new folder: $(<err)"
    run=$run.new result 1
}

# Hosts 2 and 3 repeat the steps after 40, of which host 1 has the metrics and a damaged checkpoint.
repeated_steps() {
    begin "1 2" --keep 20 --steps 60
    on 1 "rm '$run/checkpoints/step-000000000060/manifest.json'"
    on 2 "rm -r '$run/checkpoints/step-000000000060' && rm -f '$run/metrics.jsonl'"
    continues "2 3" 40 100 --lr 0.0001
    continues "1 2" 100 120
    [[ $(saved_steps 1) == "$(seq 20 20 120)" ]] || fail "$kind: the merged metrics have the steps $(saved_steps 1)"
    result 1
}

for history in gap early_metrics repeated_steps branches lost_shard going_back; do compare $history; done

# ---- an elastic job waits for the shard of an ordinary one, although its own older checkpoint is complete ----

kind=elastic run=$work/disk/mixed
begin "1 2" --zero --optimizer adam --keep 20
kind=ordinary
continues "1 2" 40 80
: >err
"$TALLY" cluster exec 1 "$TALLY" launch --elastic --remote-shell false --host 10.77.0.1,10.77.0.2 \
    train --resume "$run" --steps 100 2>err >out </dev/null &
job=$!
await grep -q "waiting up to\|resumed from" err
kill "$job"
wait "$job"
grep -q "waiting up to" err && (($(newest 1) == 80)) || fail "an elastic job has not waited: $(<err)"

# ---- with more hosts than ranks, an elastic job takes those that have the checkpoint ----

kind=ordinary run=$work/disk/few
begin "2 3" --zero --optimizer adam
kind=elastic
continues "1 2 3" 40 60
kind=ordinary run=$work/disk/single
train 2 --data table.csv "${model[@]}" --steps 40 --output "$run" || fail "one rank: $(<err)"
cluster exec 2 "$TALLY" launch --elastic --remote-shell "$work/shell" --host 10.77.0.1,10.77.0.2 --host-wait 5 \
    train --resume "$run/checkpoints/step-000000000020" --output "$run.new" 2>err >out </dev/null
grep -q "resumed from step 20 " err || fail "the host of the named checkpoint was left out: $(<err)"
finish
