#!/bin/bash
# mpirun.sbatch — mpirun inside a Slurm job, where srun has no PMIx: sbatch mpirun.sbatch run.ini
# Unlike train.sbatch, it does not requeue itself at its time limit.
#SBATCH --job-name=tally
#SBATCH --nodes=2
#SBATCH --ntasks-per-node=2
#SBATCH --time=00:30:00
#SBATCH --signal=B:USR1@120
#SBATCH --open-mode=append
#SBATCH --output=tally-%j.log

[ $# -gt 0 ] || set -- --data digits --model mlp:hidden=64 --epochs 5 # a demonstration
"${TALLY:-tally}" launch train --auto-resume "${RUN:-runs/$SLURM_JOB_ID}" "$@" &

# Each signal asks for a checkpoint, and exit code 75.
stopped=''
trap '[ -n "$stopped" ] || kill -USR1 $!; stopped=true' USR1 TERM
while kill -0 $! 2>/dev/null; do wait $!; done
wait $!
code=$?

# Slurm does not always requeue a preempted job that exits in its grace time.
job=${SLURM_ARRAY_JOB_ID:-$SLURM_JOB_ID}${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}
[[ $code == 0 || $stopped || $(scontrol show job "$job") != *\ PreemptTime=[0-9]* ]] || scontrol requeue "$job"
exit "$code"
