#!/bin/bash
# train.sbatch — Slurm starts the ranks itself (PMIx): sbatch train.sbatch run.ini
#SBATCH --job-name=tally
#SBATCH --nodes=1-2
#SBATCH --ntasks-per-node=2
#SBATCH --cpus-per-task=1
#SBATCH --time=00:30:00
#SBATCH --signal=USR1@120
#SBATCH --requeue
#SBATCH --open-mode=append
#SBATCH --output=tally-%j.log

[ $# -gt 0 ] || set -- --data digits --model mlp:hidden=64 --epochs 5 # a demonstration

# The run folder is the one that the arguments or the run file name; else RUN, or one for this job.
run='' resume='' previous=''
for word; do
    case $previous in
    -o | --output | --out) run=$word ;;
    --resume) resume=$word ;;
    esac
    case $word in
    --output=* | --out=*) run=${word#*=} ;;
    --resume=*) resume=${word#*=} ;;
    -*) ;;
    *) [ -n "$run" ] || [[ ! -f $word || ($previous == --* && $word != *.ini) ]] ||
        run=$(sed -nE 's/^\s*out(put)?\s*[=:]\s*"?([^";#]*[^";#[:space:]]).*/\2/p' "$word") ;;
    esac
    previous=$word
done
run=${run:-$resume}
[ -n "$run" ] || { run=${RUN:-runs/$SLURM_JOB_ID} && set -- "$@" --output "$run"; }

# With --ranks, a run ends with the same weights on as many processes as there are nodes
# for.  Slurm ends a step when one of its processes dies, and has the job queued again
# when a node fails.  USR1, two minutes before the limit: a checkpoint, and exit code 75.
tally=${TALLY:-tally}
newest() { # "": there is none
    local at last=
    for at in "$run"/checkpoints/step-*[0-9]; do [ ! -d "$at" ] || last=$at; done
    echo "$last"
}

before=$(newest)
[ ! -e "$run/manifest.json" ] || set -- "$@" --resume "$run"
code=0
# srun does not take --cpus-per-task over from sbatch (Slurm 22.05 and newer).
srun --mpi=pmix --cpus-per-task="$SLURM_CPUS_PER_TASK" "$tally" train "$@" || code=$?

# Another turn goes on from the newest checkpoint, in the same log: unless this one has made
# none, or the run diverged (7), which it would do again.
if [ "$code" -ne 0 ] && [ "$code" -ne 7 ] && [ "$(newest)" != "$before" ]; then
    scontrol requeue "$SLURM_JOB_ID"
fi
exit "$code"
