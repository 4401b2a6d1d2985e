#!/usr/bin/env bash
# Under Slurm, with saves of several seconds, a job of each strategy survives two requeues, and saves when it is canceled.
#
#     preemption.sh [SCRIPT:STRATEGY]...
. "$(dirname "$0")/../program/lib.sh"

top=$(cd "$(dirname "$0")/../.." && pwd)
export SLURM_PLACE=/tmp/tally-slurm-$$ SLURM_KILL_WAIT=30
[ -n "$MPIEXEC" ] && mpirun --version 2>/dev/null | grep -q "Open MPI" || skip "there is no Open MPI"
unset MPIEXEC
why=$("$top/launch/slurm" can 2>&1) || skip "$why"
trap '"$top/launch/slurm" down; rm -rf "$work"' EXIT
"$top/launch/slurm" up 2 || fail "no Slurm"
export TALLY TALLY_CACHE=$work/cache

slurm() { "$top/launch/slurm" run "$@"; }
has_ended() { [ -z "$(slurm squeue -h -j "$id" -t running,completing 2>/dev/null)" ]; }
starts() { cat err 2>/dev/null | grep -c " parameters"; }
saved() { find run/checkpoints -name 'step-*[0-9]' | sort | sed -n '$s/.*step-0*//p'; }

# Slurm delays a requeued job by two minutes, and may not start it at the first request.
is_training() {
    (($(starts) >= $1)) && return
    slurm scontrol update "JobId=$id" StartTime=now 2>/dev/null
    sleep 0.5
    return 1
}

# submit PRELOAD OPTIONS...: its number in $id.  With $FILE_FAULTS, each fsync of a checkpoint takes half a second.
submit() {
    id=$(LD_PRELOAD=$1 FAULT_DIR=$(realpath .) FAULT=run@1+ FAULT_MATCH="fsync */checkpoints*" FAULT_COMMAND=$delay \
        slurm sbatch --parsable --nodes=2 --ntasks-per-node=1 --output=out --error=err \
        "$top/launch/examples/$script.sbatch" "${training[@]}" --output run "${@:2}")
}

# interrupt START COMMAND...: the command stops that start of the job, which saves the step that it has reached.
interrupt() {
    await is_training "$1" || exit 1
    sleep 1
    local before=$step began=$SECONDS
    slurm "${@:2}" "$id"
    await has_ended
    step=$(saved)
    echo "$script, $strategy: ${*:2} has saved step $step, and ended within $((SECONDS - began)) s"
    ((${step:-0} > before && SECONDS - began < SLURM_KILL_WAIT)) || fail "$script, $strategy: ${*:2}: $(tail -n 20 err)"
    (($(grep -c "stopped by a signal after step $step\b" err) == 1)) ||
        fail "$script, $strategy: step $step is not that of the stop: $(tail -n 20 err)"
}

survives() {
    local script=${1%:*} strategy=${1#*:} step=0 id whole
    local training=(--data digits --model mlp:hidden=8 --strategy "$strategy" --steps 60 --threads 1 --json)
    [ "$script" != elastic ] || training+=(--reproducible)
    mkdir "$work/$1" && cd "$work/$1" || exit 1

    # ADMM cannot nap, so it waits for its saves.
    local slow=(--trainer.nap 0.5) fast=(--trainer.nap 0)
    [ "$strategy" != pdadmm ] || slow=(--checkpoint-every 7) fast=(--checkpoint-every 60)
    [ "$script" != elastic ] || fast+=(--resume run)
    submit "$FILE_FAULTS" "${slow[@]}"
    interrupt 1 scontrol requeue
    interrupt 2 scontrol requeue
    interrupt 3 scancel
    [[ $(slurm scontrol show job "$id") == *"JobState=CANCELLED "*"Restarts=2 "* ]] || fail "$1: $(slurm scontrol show job "$id")"
    submit "" "${fast[@]}"
    await is_training 4 && await has_ended
    [[ $(saved) == 60 && $(grep -c "resumed from step $step " err) == 1 ]] || fail "$1 has not finished: $(tail -n 20 err)"
    [ "$strategy" != async ] || return 0
    whole=$(slurm srun -Q --mpi=pmix -N 2 -n 2 "$TALLY" train "${training[@]}" --quiet | field final_weights_xxh3)
    echo "$script, $strategy: weights $(field final_weights_xxh3 <out), undisturbed $whole"
    [[ -n $whole && $(field final_weights_xxh3 <out) == "$whole" ]] || fail "$1: other weights"
}

delay=$work/delay
printf '#!/bin/sh\nexec sleep 0.5\n' | install /dev/stdin "$delay"
(($# > 0)) || set -- {train,mpirun}:{allreduce,vote,async,pdadmm} elastic:allreduce
for job; do survives "$job"; done
finish
