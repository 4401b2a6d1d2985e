#!/bin/bash
# mpirun.sbatch — mpirun inside a Slurm job, where srun has no PMIx:
# sbatch mpirun.sbatch run.ini
#SBATCH --job-name=tally
#SBATCH --nodes=2
#SBATCH --ntasks-per-node=2
#SBATCH --time=00:30:00
#SBATCH --output=tally-%j.log

[ $# -gt 0 ] || set -- --data digits --model mlp:hidden=64 --epochs 5 # a demonstration

# The run folder is the one that the arguments or the run file name; else RUN, or one for this job.
run='' previous=''
for word; do
    case $previous in
    -o | --output | --out | --resume) run=$word ;;
    esac
    case $word in
    --output=* | --out=* | --resume=*) run=${word#*=} ;;
    -*) ;;
    *) [ -n "$run" ] || [[ ! -f $word || ($previous == --* && $word != *.ini) ]] ||
        run=$(sed -nE 's/^\s*out(put)?\s*[=:]\s*"?([^";#]*[^";#[:space:]]).*/\2/p' "$word") ;;
    esac
    previous=$word
done
[ -n "$run" ] || { run=${RUN:-runs/$SLURM_JOB_ID} && set -- "$@" --output "$run"; }

# mpirun takes hosts and slots from the job.  Unbound ranks divide the job's CPUs among them.
mpirun -n "$SLURM_NTASKS" --bind-to none "${TALLY:-tally}" train "$@"
