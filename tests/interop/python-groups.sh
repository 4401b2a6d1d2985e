#!/usr/bin/env bash
# The runner's --strategy: the program's backend inside each group, and Tally between the groups.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package
programs=$root/tests/python/backend
launch_seconds=1500 # four ranks wait for each other thousands of times; the long programs limit each case themselves
MPIEXEC=${MPIEXEC/--timeout 300/--timeout $launch_seconds}

says() { grep -q -- "$1" "$work/out" || fail "expected \"$1\" in: $(tail -n 20 "$work/out")"; }

runner 4 --strategy sparseloco --group-size 2 "$programs/groups.py" "$work/checkpoint" || fail "$(tail -n 40 "$work/out")"
says "start a new round from its weights"
says "does not have the error feedback of every group"
says "steps of a model were never fully merged"
[[ $(grep -c "tally: WARNING" "$work/out") == 1 ]] || fail "the runner warns: $(grep WARNING "$work/out")"

runner 4 --strategy diloco --group-size 2 --checks strict "$programs/one_model.py" "$work" && fail "groups that train different models pass"
[[ $(grep -c ' passed$' "$work/out") == $(grep -c '^def test_' "$programs/one_model.py") ]] || fail "$(tail -n 40 "$work/out")"
says "under local steps the same optimizers"
says "TallyError: .*(at .*one_model.py:[0-9]*)"
! grep -q Traceback "$work/out" || fail "an error of the runner has a traceback"
says "rank 0 evaluates or saves while other ranks go on"

# recorded STRATEGY PROGRAM ARGUMENT
recorded() {
    runner 2 --strategy "$1" --group-size 1 --output "$work/$1" --trace "$work/$1.json" "$programs/$2" "$3" ||
        fail "$(tail -n 20 "$work/out")"
    grep -q '"exchange/bytes_sent/1","value":[1-9]' "$work/$1/metrics.jsonl" && [[ -s $work/$1.json ]] || fail "$1 has no records"
    ! grep "tally: WARNING" "$work/out" || fail "the runner warns"
}
recorded vote unedited.py moving_average

"$python" -m tally.torch --strategy vote --mix.every 5 "$programs/failures.py" alone >"$work/out" 2>&1 && fail "vote has rounds"
says "every"

# The long form: each launch imports PyTorch on all its ranks.
if is_full; then
    recorded sparseloco run_length.py "$work/trainers"

    # With SGD, averaging the weights after every step is synchronous training.
    with_full_exit runner 2 --strategy diloco --mix.every 1 --mix.rate 1 --outer sgd --group-size 1 \
        "$programs/frameworks.py" "$work" "$golden/lm/llama3-rope" zero &&
        [[ $(grep -c ' passed$' "$work/out") == 8 ]] || fail "$(tail -n 40 "$work/out")"

    runner 2 --strategy vote --group 'site=no-such-*' "$programs/failures.py" alone || fail "alone: $(tail -n 20 "$work/out")"
    says "matches no host"
    says "all ranks are in one group"
fi
finish
