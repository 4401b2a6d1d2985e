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
exec "${TALLY:-tally}" launch train --auto-resume "${RUN:-runs/$SLURM_JOB_ID}" "$@"
