#!/usr/bin/env bash
# tally launch explains a misplaced or misspelled word, and the job scripts follow their arguments.

# shellcheck disable=SC2016
examples=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../launch/examples")
# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../program/lib.sh"
cd "$work" || exit 1
mkdir bin
install /dev/stdin bin/mpirun <<'END'
#!/bin/sh
case $1 in
--version) echo "mpirun (Open MPI) 4.1.4" ;;
--allow-run-as-root | -n | --quiet | --site-option) echo "started $*" >&2 ;;
*) echo "mpirun: Error: unknown option \"$1\"" >&2 && exit 1 ;;
esac
END
export MPIEXEC=$work/bin/mpirun
: >script.sh
install /dev/null script.py
printf '%s\n' "steps = 1" >run.ini

while IFS='|' read -r code words message; do
    # shellcheck disable=SC2086
    expect "$code" "$message" "$TALLY" launch -n 1 $words </dev/null
done <<'END'
2|--strategy vote train|--strategy is an option of the command, and goes after train
2|--output=runs/a train|--output is an option of the command
2|--elastic --balance train|--balance is an option of the command
2|--elastc train|did you mean --elastic?
2|--hostfle hosts train|did you mean --hostfile?
2|--nproc-per-node 2 train|-n RANKS
2|--frobnicate train|neither tally launch nor mpirun has the option --frobnicate
2|train --steps 1 --elastic|--elastic is an option of tally launch, and goes before train
2|train run.ini -n 2|-n is an option of tally launch
2|train run.ini --stepz 1|^tally launch: .*did you mean --steps?
2|train --strategy ps|^tally launch: .*--strategy async
2|train --hosts 4|^tally launch: .*--hosts simulates hosts
2|trian|did you mean train?
2|tally trian|did you mean train?
2|4 train|did you mean -n 4?
2|script.py|write: python3 script.py
2|./script.sh|chmod +x
2|run.ini|write: train run.ini
0|--host 127.0.0.2 trian|WARNING: .*did you mean train?
0|--quiet --site-option 3 true|^started .*--quiet --site-option 3
0|train --output -n|^started
END

# mpirun gets standard input only if the program may read it.
install /dev/stdin greedy <<'END'
#!/bin/sh
[ "$1" = --version ] && exec echo "mpirun (Open MPI) 4.1.4"
cat >/dev/null
END
echo "data = libsvm:train=-" >piped.ini
printf '%s\n' {0,1}" 1:"{1..9} | "$TALLY" train --data libsvm:train=- --steps 1 --quiet --output piped || fail "no run"
while IFS='|' read -r left words; do
    # shellcheck disable=SC2086
    got=$(echo line | { MPIEXEC=$work/greedy "$TALLY" launch -n 1 $words 2>err || echo failed; cat; })
    [[ $got == "$left" ]] || fail "launch $words leaves \"$got\" of its input: $(<err)"
done <<'END'
line|train run.ini
line|env tally train run.ini
line|eval run
line|doctor
line|predict run rows.csv -o out.csv
line|predict run --probabilities rows.csv
line|predict run --data digits
|predict run
|predict run -o out.csv --format csv
|train --resume piped --steps 2
|train --resume=piped --steps 2
|train --data libsvm:train=-
|train piped.ini
|cat
END

# mpirun needs some open files for each rank.
install /dev/stdin limited <<'END'
#!/bin/bash
[ "$1" = --version ] && exec echo "mpirun (Open MPI) 4.1.4"
echo "limit $(ulimit -Sn)" >&2
END
with_limits() { (ulimit -Sn 64 && ulimit -Hn 512 && MPIEXEC=$work/limited exec "$TALLY" launch "$@"); }
expect 0 "^limit 512" with_limits -n 100 true
expect 2 "200 ranks need about 824 open files" with_limits -n 200 true

# Without a launcher, nothing tells its options from those of train.
mkdir plain && ln -s /usr/bin/env plain/
expect 0 "WARNING: .*--quiet is an option" env MPIEXEC= PATH="$work/plain" "$TALLY" launch -n 1 --quiet help

# A program may be only on the hosts of an elastic job.  This one finds no host, and ends.
expect 6 "WARNING: .*no command or program elsewhere" \
    "$TALLY" launch --elastic --host-discovery-script /bin/true --host-wait 0.1 elsewhere

# A stop must not wait for reports that srun's options hide.
install /dev/stdin srun <<'END'
#!/bin/sh
[ "$1" = --version ] && exec echo slurm 23.11.4
echo "reports $TALLY_REPORT_EVENTS" >&2
END
for option in "-o log" --export=NONE; do
    # shellcheck disable=SC2086
    expect 0 "^reports ___" env MPIEXEC="$work/srun" "$TALLY" launch -n 1 $option train
done

expect 0 "has 2 nodes.*tally launch train" env SLURM_JOB_NUM_NODES=2 "$TALLY" train run.ini -o short
[ -f short/manifest.json ] || fail "-o names no run folder"

# Each script starts the run in the folder that its arguments name, and continues it after a requeue.
install /dev/stdin bin/srun <<'END'
#!/bin/bash
while [[ $# -gt 0 && $1 != train ]]; do shift; done
exec "$PROGRAM" "$@"
END
install /dev/stdin bin/scontrol <<'END'
#!/bin/sh
[ "$1" = show ] && exec echo "   PreemptEligibleTime=2027-01-04T10:00:00 PreemptTime=${PREEMPTED:-None}"
echo "$*" >>requests
END
install /dev/stdin bin/squeue <<'END'
#!/bin/sh
echo "${LEFT:-29:58}"
END
export PROGRAM=$TALLY SLURM_JOB_ID=7 PATH=$work/bin:$PATH
batch() { TALLY=$work/bin/srun bash "$examples/$1.sbatch" "${@:2}"; }

# follows FOLDER ARGUMENTS...
follows() {
    local script
    for script in train mpirun elastic; do
        rm -rf "$1"
        batch $script "${@:2}" 2>err && [ -f "$1/manifest.json" ] || fail "$script.sbatch ${*:2}: $(<err)"
        expect 0 "resumed from step" batch $script "${@:2}"
    done
}

printf '%s\n' "steps = 1" "output = mine ; a comment" >named.ini
follows runs/7 run.ini --threads 1
RUN=chosen follows chosen run.ini
follows mine named.ini
follows mine --output=mine run.ini
follows branch --output branch --resume mine --steps 2
expect 0 "resumed from step" batch train --resume mine
[ ! -e requests ] || fail "a finished job is requeued"

# requeues REQUEST CODE SIGNAL...: with these signals to the script, the ranks end with that code.
install /dev/stdin ranks <<'END'
#!/bin/bash
trap 'sleep 0.3; exit $CODE' USR1
touch ready
[ -n "$SIGNALS" ] || exit "$CODE"
for _ in {1..1200}; do sleep 0.1; done
END
requeues() {
    rm -f ready && : >requests
    PROGRAM=$work/ranks CODE=$2 SIGNALS=${*:3} TALLY=$work/bin/srun bash "$examples/${SCRIPT:-train}.sbatch" run.ini &
    local job=$! signal
    await test -e ready
    for signal in "${@:3}"; do await catches $job 15 && kill "-$signal" $job; done
    wait $job
    (($? == $2)) && [[ $(<requests) == "$1" ]] || fail "code $2 after '${*:3}': the requests are '$(<requests)'"
}

grep -q -- "--signal=B:XCPU@" "$examples/train.sbatch" || fail "train.sbatch has another signal for its time limit"
requeues "requeue 7" 75 XCPU
SLURM_ARRAY_JOB_ID=7 SLURM_ARRAY_TASK_ID=3 requeues "requeue 7_3" 75 XCPU
requeues "" 7 XCPU
requeues "" 75
LEFT=1:04:58 requeues "" 75
LEFT=4:58 requeues "requeue 7" 75
LEFT=14:58 requeues "requeue 7" 75
LEFT=4:58 requeues "" 75 USR1
LEFT=4:58 requeues "" 75 TERM
requeues "" 75 XCPU TERM
for code in 6 137 139; do requeues "requeue 7" $code; done
requeues "" 3

# Only failures in a row use up the retries.
for _ in {1..4}; do SLURM_RESTART_COUNT=9 requeues "requeue 7" 137; done
requeues "requeue 7" 75 XCPU
for _ in {1..5}; do requeues "requeue 7" 137; done
requeues "" 137
! compgen -G ".tally-*" || fail "the count of failures is left behind"

# In a grace time only the ranks get SIGTERM, and may not yet catch it.
for script in train mpirun; do
    export SCRIPT=$script PREEMPTED=2027-01-04T10:05:00
    for code in 75 143; do requeues "requeue 7" $code; done
    requeues "" 0
    requeues "" 75 TERM
    PREEMPTED='' requeues "" 75
done
finish
