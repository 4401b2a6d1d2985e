#!/usr/bin/env bash
# On hosts with their own disks, async serves on a fast host, and the slow first host still gets the run folder.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/cluster/disks-lib.sh
. "$(dirname "$0")/disks-lib.sh"

make_disks 3
awk 'BEGIN { srand(1); print "a,b,y"; for (i = 0; i < 200; i++) print i % 2 + rand() "," rand() ",c" i % 2 }' >table.csv
new=(--data table.csv --label y --model mlp:hidden=4x4 --threads 1 --strategy async --checkpoint-every 10 --steps 20)

# slow HOST: that host gets a slow link, or slow gradients by the options in $delay.  An attack needs virtual ranks
# in an elastic job.
slow() {
    delay=(--attack "straggler:ranks=$(($1 - 1)),seconds=0.03")
    [[ $kind == ordinary ]] || { delay=() && cluster rate 4mbit "$1"; }
}

saved_steps() { on "$1" "cat '$run/metrics.jsonl'" | sed -n 's|^{"step":\([0-9]*\),"name":"checkpoint/seconds".*|\1|p'; }

# has_moved STEP: another host has served, and the first one has the run up to this step.
has_moved() {
    grep -q "has a faster host or link" err || fail "$kind: the first host serves: $(<err)"
    ! grep -E "warning.*(reset|copied|missing)" err || fail "$kind: state was lost"
    [[ $(saved_steps 1 | xargs) == "$(seq -s ' ' 10 10 "$1")" ]] || fail "$kind: the metrics have $(saved_steps 1)"
    on 1 "'$TALLY' predict '$run' '$work/table.csv'" >predicted 2>&1 || fail "$kind: $(<predicted)"
}

# Host 2 serves, and after the resume host 3.
start_and_resume() {
    run=$work/disk/$kind
    slow 1
    train "1 2 3" "${new[@]}" "${delay[@]}" --output "$run" || fail "$kind: $(<err)"
    has_moved 20
    on 1 "cat '$run/manifest.json'" | grep -q '"checksums"' || fail "$kind: the manifest lacks the files"
    train "1 3 2" --resume "$run" --steps 40 || fail "$kind: the resume: $(<err)"
    grep -q "resumed from step 20 " err || fail "$kind: not resumed: $(<err)"
    has_moved 40
    on 3 "grep -q checkpoint/seconds '$run/metrics.jsonl'" || fail "$kind: host 3 has not served"
}

kind=ordinary
start_and_resume

# The last copy would replace the run on the first host.
for host in 2 3; do on $host "rm -rf '$run'"; done
train "1 2 3" "${new[@]}" "${delay[@]}" --output "$run"
[[ $(grep -c "already holds a run" err) == 1 ]] || fail "a second run in the same folder: $(<err)"

kind=elastic
start_and_resume
finish
