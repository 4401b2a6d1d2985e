#!/usr/bin/env bash
# The runner's --strategy: the program's backend inside each group, and Tally between the groups.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"

use_pytorch_2
use_package
programs=$root/tests/python/backend

says() { grep -q -- "$1" "$work/out" || fail "expected \"$1\" in: $(tail -n 20 "$work/out")"; }

"$python" "$root/tests/python/device_codecs.py" || fail "device_codecs.py"

runner 4 --strategy sparseloco --group-size 2 "$programs/groups.py" "$work/checkpoint" || fail "$(tail -n 40 "$work/out")"
says "start a new round from its weights"
! grep "tally: WARNING" "$work/out" || fail "the runner warns"

# With SGD, averaging the weights after every step is synchronous training.
with_full_exit runner 2 --strategy diloco --mix.every 1 --mix.rate 1 --outer sgd --group-size 1 \
    "$programs/frameworks.py" "$work" "$golden/lm/llama3-rope" zero &&
    [[ $(grep -c ' passed$' "$work/out") == 8 ]] || fail "$(tail -n 40 "$work/out")"

runner 2 --strategy vote --group 'site=no-such-*' "$programs/failures.py" alone || fail "alone: $(tail -n 20 "$work/out")"
says "matches no host"
says "all ranks are in one group"

"$python" -m tally.torch --strategy vote --mix.every 5 "$programs/failures.py" alone >"$work/out" 2>&1 && fail "vote has rounds"
says "every"
finish
