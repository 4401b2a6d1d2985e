#!/bin/bash
# elastic.sbatch — the job goes on when nodes fail: sbatch elastic.sbatch run.ini
#SBATCH --job-name=tally
#SBATCH --nodes=2-4
#SBATCH --ntasks-per-node=1
#SBATCH --time=00:30:00
#SBATCH --no-kill
#SBATCH --signal=B:USR1@120
#SBATCH --requeue
#SBATCH --open-mode=append
#SBATCH --output=tally-%j.log

# --no-kill keeps the allocation when a node fails.  If that node runs this script, Slurm queues the job again, and
# the same command resumes.  USR1, two minutes before the limit: a checkpoint, and exit code 75.
exec "${TALLY:-tally}" launch --elastic train --auto-resume "${RUN:-runs/$SLURM_JOB_ID}" "$@"
