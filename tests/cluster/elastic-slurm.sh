#!/usr/bin/env bash
# tally launch --elastic in a Slurm job with --no-kill goes on when a node fails.
. "$(dirname "$0")/../program/lib.sh"

top=$(cd "$(dirname "$0")/../.." && pwd)
slurm=$top/launch/slurm
export SLURM_PLACE=/tmp/tally-slurm-$$

[ -n "$MPIEXEC" ] && mpirun --version 2>/dev/null | grep -q "Open MPI" || skip "there is no Open MPI"
unset MPIEXEC
why=$("$slurm" can 2>&1) || skip "$why"
trap '"$slurm" down; rm -rf "$work"' EXIT
"$slurm" up 3 || fail "no Slurm"
cd "$work" || exit 1

training=(--data digits --model mlp:hidden=8 --exchange gather --compression topk --steps 80 --json)
hash=$("$TALLY" train "${training[@]}" --ranks 3 --reproducible --quiet | field final_weights_xxh3)
TALLY=$TALLY RUN=run "$slurm" run sbatch --nodes=3 --output=out --error=err "$top/launch/examples/elastic.sbatch" \
    "${training[@]}" --trainer.nap 0.05 >/dev/null
await grep -qs '"saved": [1-9]' run/elastic.json
"$slurm" run scontrol update NodeName=n3 State=DOWN Reason=failed
job_has_ended() { [ -z "$("$slurm" run squeue -h)" ]; }
await job_has_ended
grep -q "runs on 2 hosts with 3 ranks from step [1-9]" err || fail "no launch without n3: $(cat err)"
[ "$(field final_weights_xxh3 <out)" = "$hash" ] || fail "other weights: $(cat err)"
finish
