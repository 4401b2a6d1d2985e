#!/bin/bash
# train.sbatch — a job that goes on after a preemption or its time limit: sbatch train.sbatch run.ini
# To stop it with a checkpoint: scancel JOB
#SBATCH --job-name=tally
#SBATCH --nodes=1-2
#SBATCH --ntasks-per-node=2
#SBATCH --cpus-per-task=1
#SBATCH --time=00:30:00
#SBATCH --signal=B:XCPU@120
#SBATCH --requeue
#SBATCH --open-mode=append
#SBATCH --output=tally-%j.log

[ $# -gt 0 ] || set -- --data digits --model mlp:hidden=64 --epochs 5 # a demonstration

# Where srun cannot start your MPI, set JOB_LAUNCHER="tally launch".
${JOB_LAUNCHER:-srun --mpi=pmix --cpus-per-task=${SLURM_CPUS_PER_TASK:-1}} \
    "${TALLY:-tally}" train --auto-resume "${RUN:-runs/$SLURM_JOB_ID}" "$@" &

# Each signal asks for a checkpoint, and exit code 75.  Only the time limit sends XCPU.
signal=''
trap '[ -n "$signal" ] || kill -USR1 $!; signal=${signal:-limit}' XCPU
trap '[ -n "$signal" ] || kill -USR1 $!; signal=stop' USR1 TERM
while kill -0 $! 2>/dev/null; do wait $!; done
wait $!
code=$?

# In an array, the plain job ID of one task would name all tasks.
job=${SLURM_ARRAY_JOB_ID:-$SLURM_JOB_ID}${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}

# Slurm itself requeues a job that loses a node or is preempted, but not always one that exits in its grace time.
is_preempted() { [[ $(scontrol show job "$job") == *\ PreemptTime=[0-9]* ]]; }

# With --signal=USR1@SECONDS only the ranks get a signal.  It is the time limit if under 20 minutes are left.
is_at_limit() { [[ $signal == limit || $(squeue -h -j "$job" -o %L) == @(?|1?):?? ]]; }

# Failures in a row.  SLURM_RESTART_COUNT would also count time limits and preemptions.
failures=.tally-$job.failures
may_retry() { echo "$code" >>"$failures" && (($(wc -l <"$failures") <= 5)); }

requeue() {
    echo "train.sbatch: requeued after $1; to stop the job, use scancel $job" >&2
    scontrol requeue "$job"
    exit "$code"
}

case $code in 0 | 75) rm -f "$failures" ;; esac
if [[ $code != 0 && $signal != stop ]]; then
    is_preempted && requeue "a preemption"
    [[ $code == 75 ]] && is_at_limit && requeue "a signal near the time limit"
    # The network has failed, or a rank has crashed or was killed.
    [[ $code == @(6|134|135|137|139) ]] && may_retry && requeue "a failure"
fi
rm -f "$failures"
exit "$code"
