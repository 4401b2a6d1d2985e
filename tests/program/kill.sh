#!/usr/bin/env bash
# One rank under MPI is killed again and again: at the start, between checkpoints and inside them.  Each time, the
# run goes on from its newest checkpoint, and it ends with the weights of the undisturbed run.
. "$(dirname "$0")/lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
work=$(realpath "$work")
export OMPI_MCA_odls_base_sigkill_timeout=0 # mpirun ends the other rank at once

# The step of the newest checkpoint; 0: there is none.
newest() {
    local path
    path=$(ls -d "$work"/run/checkpoints/step-???????????? 2>/dev/null | tail -n 1)
    basename "${path:-step-0}" | sed 's/step-0*\(.\)/\1/'
}

# killed RANK CALL STEP ARGUMENTS...: the rank dies before the first call that matches, and leaves that step.
killed() {
    LD_PRELOAD=$FILE_FAULTS FAULT_DIR=$work/run FAULT=kill@1 FAULT_RANK=$1 FAULT_MATCH=$2 \
        ranks 2 train "${@:4}" >"$work/out" 2>"$work/err"
    local code=$?
    ((code == 137)) || fail "exit code $code after a kill of rank $1 at $2: $(cat "$work/err")"
    [ "$(newest)" = "$3" ] || fail "step $(newest), not $3, after a kill of rank $1 at $2"
}

options=(--data digits --model mlp:hidden=64 --steps 60 --seed 3 --threads 1 --quiet --json)
resume=(--resume "$work/run" --quiet --json)

# ends_as_undisturbed OPTIONS...
ends_as_undisturbed() {
    local whole end
    whole=$(ranks 2 train "$@" | field final_weights_xxh3)
    end=$(ranks 2 train "${resume[@]}" 2>"$work/err" | field final_weights_xxh3)
    [[ -n $whole && $end == "$whole" ]] || fail "$*: $end after the kills, undisturbed $whole: $(cat "$work/err")"
    ! ls -d "$work"/run/checkpoints/*.partial 2>/dev/null || fail "a partial checkpoint was left"
    rm -r "$work/run"
}

vote=("${options[@]}" --batch 16 --rate 0.003 --exchange vote --rule signum --schedule cosine)
killed 1 'create */step-*10.partial/rank-*' 0 "${vote[@]}" --checkpoint-every 10 --out "$work/run"
killed 1 'fsync */step-*30.partial/rank-*' 20 "${resume[@]}"
killed 1 'remove */.seen-*' 20 "${resume[@]}"
killed 0 'rename */step-*40.partial' 30 "${resume[@]}"
killed 0 'remove */step-*20.*.partial/*' 40 "${resume[@]}" # while it prunes
ends_as_undisturbed "${vote[@]}"

derived=("${options[@]}" --strategy allreduce)
killed 0 'mkdir */step-*30.partial' 20 "${derived[@]}" --checkpoint-every 10 --out "$work/run"
killed 1 'read */weights.safetensors' 20 "${resume[@]}"
killed 0 'write */step-*50.partial/state.safetensors' 40 "${resume[@]}"
ends_as_undisturbed "${derived[@]}"
finish
