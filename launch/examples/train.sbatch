#!/bin/bash
# train.sbatch — a job that goes on after a preemption or its time limit: sbatch train.sbatch run.ini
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

# Slurm itself requeues a job that is preempted or loses a node.
case $signal$code in
limit75) scontrol requeue "$job" ;;
# With --signal=USR1@SECONDS only the ranks get a signal.  It is the time limit if under 20 minutes are left.
75) [[ $(squeue -h -j "$job" -o %L) != @(?|1?):?? ]] || scontrol requeue "$job" ;;
# The network has failed, or a rank has crashed or was killed.
6 | 134 | 135 | 137 | 139) ((${SLURM_RESTART_COUNT:-0} >= 5)) || scontrol requeue "$job" ;;
esac
exit "$code"
