#!/usr/bin/env bash
# The torch.distributed backend and the runner: collectives, the runner's flags, and failures.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package
programs=$root/tests/python/backend

says() { grep -q -- "$1" "$work/out" || fail "expected \"$1\" in: $(tail -n 20 "$work/out")"; }

# expect_failure CODE: the job just run ended with this code, and no rank passed the barrier.
expect_failure() {
    local code=$?
    [[ $code == "$1" ]] || fail "exit code $code instead of $1: $(tail -n 20 "$work/out")"
    ! grep -q "passed the barrier" "$work/out" || fail "a rank passed the barrier"
}

(unset GLOO_SOCKET_IFNAME && with_full_exit program 3 in_turn "$programs"/{loopback,collectives}.py) ||
    fail "loopback and collectives: $(tail -n 30 "$work/out")"

PYTHONPATH=$PYTHONPATH:$programs runner 2 --exchange vote --output "$work/vote" --trace "$work/trace.json" \
    --local-rank -m gpu_program learn || fail "vote: $(tail -n 30 "$work/out")"
says "it runs on the CPU"
grep -q '"vote' "$work/vote/manifest.json" || fail "the run folder does not name the exchange"
[[ -s $work/trace.json && -s $work/trace-2.json ]] || fail "a model has no trace"

runner 2 --compression topk:k=0.1 --out "$work/begin" --resume "$work/begin" --local-rank \
    "$programs/gpu_program.py" begin "$work" || fail "begin: $(tail -n 30 "$work/out")"
runner 2 --codec topk:k=0.1 --resume "$work/begin" --output "$work/begin/" --checkpoint-every 2 --local-rank \
    "$programs/gpu_program.py" resume "$work" || fail "resume: $(tail -n 30 "$work/out")"
[[ -s $work/begin/resume-1/manifest.json ]] || fail "the resumed run has no manifest"

# unedited RANKS "FLAGS" CASE...
unedited() {
    # shellcheck disable=SC2086 # the flags are words
    (cd "$programs" && runner "$1" $2 unedited.py "${@:3}") || fail "${*:3}: $(tail -n 30 "$work/out")"
}

with_full_exit unedited 3 "" main_module gpu_tensor backend_name join monitored_barrier unreceived_message \
    two_backends profiler
says "pickled at exit: Settings"
says "ranks 1, 2 have not reached"

runner 2 --stall-timeout 0.2 "$programs/failures.py" late "$work/out.stderr"
expect_failure 6
says "rank 1 has not.*all_reduce of 40 bytes"
says "rank 1 has exited, but rank 0 needs it for all_reduce"

RANK=0 WORLD_SIZE=2 "$python" -m tally.torch "$programs/failures.py" alone >"$work/out" 2>&1
expect_failure 2
says "instead of torchrun"

"$python" -m tally.torch --exchange vote --compression topk "$programs/failures.py" alone >"$work/out" 2>&1
expect_failure 2
says "use --exchange gather, or remove --compression"

MPIEXEC=true "$TALLY" launch -n 2 python3 "$programs/gpu_program.py" >"$work/out" 2>&1
says "each process may train alone"

# The long form: each launch imports PyTorch on all its ranks.
if is_full; then
    with_full_exit unedited 2 "--compression topk:k=0.1 --output $work/models" moving_average loss_scale \
        overflow_without_scaler dropped_models
    unedited 2 "--compression topk:k=0.1 --resume $work/models" moving_average
    unedited 2 "--output $work/recorded" no_sync float64 sparse own_hook
    says "HAVE NO EFFECT"
    says "is not recorded"
    [[ -s $work/recorded/model-2/manifest.json ]] || fail "a float64 model has no run folder"

    runner 2 --timeout 0.5 "$programs/failures.py" hangs
    expect_failure 6
    says "timed out after 0.5 s: rank 0 is waiting for rank 1 in all_reduce"

    runner 2 "$programs/failures.py" exits
    expect_failure 3

    with_full_exit program 2 backend/failures raises
    expect_failure 1
    says "the reason of rank 1"

    runner 2 "$programs/failures.py" alone || fail "alone: $(tail -n 20 "$work/out")"
    says "EACH ONE TRAINS ALONE"
fi
finish
