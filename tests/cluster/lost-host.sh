#!/usr/bin/env bash
# A vote on hosts with their own disks loses a host for good, continues on the others, and ends near the AUC of an
# undisturbed run.  The data is the folder flights of TALLY_TEST_DATA.
# shellcheck source=tests/cluster/sync-lib.sh
. "$(dirname "$0")/sync-lib.sh"
flights=${TALLY_TEST_DATA:-$work}/flights
[[ -f $flights/train.csv.gz ]] || skip "needs flights in the folder TALLY_TEST_DATA"
create_desk
for host in a b c; do create_host $host; done
mkdir -p $home/venv/bin
cp "$TALLY" $home/venv/bin/tally
cp "$flights"/{train,test}.csv.gz .
chown -R 4001 $home
vote=(train --data train.csv.gz --test-data test.csv.gz --label late --strategy vote --threads 1 --json)

# lose HOST: ends its processes, sshd among them.
lose() {
    local process

    for process in /proc/[0-9]*; do
        [[ ! $process/ns/net -ef /proc/${keeper[$1]}/ns/net ]] || ((${process#/proc/} == keeper[$1])) ||
            kill -KILL "${process#/proc/}" 2>/dev/null
    done
}

launch 0 --host a,b,c "${vote[@]}"
undisturbed=$(field test_auc <"$work/out")
third=$(($(nested steps <"$work/out") / 3))

alice tally launch --sync --host a,b,c "${vote[@]}" --checkpoint-every $third --trainer.nap 0.02 --output run \
    >"$work/out" 2>"$work/err" &
job=$!
for host in b c; do await in_job $host "project/run/checkpoints/$(printf step-%012d $third)" >/dev/null; done
lose a
wait $job && fail "the job has survived the loss of a host"

# An elastic job takes over such a checkpoint too.
alice cp -r run elastic
launch 0 --elastic --host b,c train --resume elastic --trainer.nap 0
said 1 'resumed from step [1-9]'
said 1 'lacks rank-00000'

launch 0 --host b,c train --resume run --trainer.nap 0 --json
said 1 'resumed from step [1-9]'
said 1 'written by 3 ranks, not 2, and lacks rank-00000'
resumed=$(field test_auc <"$work/out")
grep -E 'resumed from|the checkpoint' "$work/err"
echo "test AUC: $undisturbed undisturbed, $resumed after the loss of a host"
awk -v a="$undisturbed" -v b="$resumed" 'BEGIN { exit !(a > 0.75 && b > a - 0.01 && b < a + 0.01) }' ||
    fail "the AUC differs by more than 0.01"
finish
