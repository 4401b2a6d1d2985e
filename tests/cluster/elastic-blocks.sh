#!/usr/bin/env bash
# An elastic job in block order loses a host with its blocks, and ends with the weights of an undisturbed run.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/elastic-lib.sh"

source=$(realpath "$(dirname "$0")/../data/order")
python3 "$source/parts.py" "$work/parts" 6 9000 # the recipe reads all of a table of up to 50,000 rows
make_cluster 3
export TALLY_CACHE=$work/disk/cache TALLY_CACHE_MIN=0 TALLY_BLOCK_BYTES=512 TALLY_LARGE_DATA_BYTES=1
# The job is stopped at any step, so its learning rate must not depend on its length.
training=(--data "$work/parts" --label label --model mlp:hidden=8 --schedule constant --warmup 0)
has_saved() { (($(newest_checkpoint "$1") + 0 > $2)); }
cached() { cluster exec "$1" python3 "$source/stored.py" "$TALLY_CACHE"; }

supervise 1 -x TALLY_CACHE -x TALLY_CACHE_MIN -x TALLY_BLOCK_BYTES -x TALLY_LARGE_DATA_BYTES train "${training[@]}" \
    --trainer.nap 0.02 --steps 1000000 --log-every 1 --ranks 3 --output "$run"
await_message "launch 1 runs on 3 hosts with 3 ranks, after"
await has_saved 2 1
TALLY_CACHE=$work/whole "$TALLY" train "${training[@]}" --steps 1 --quiet
within 0.14 "$(cached 2)" $(($(python3 "$source/stored.py" whole) * 114 / 300)) ||
    fail "a host stores $(cached 2) of $(python3 "$source/stored.py" whole) bytes"
cluster destroy 3
await_message "runs on 2 hosts with 3 ranks from step [1-9]"
await has_saved 1 "$(last_start)"
TALLY_CACHE=$work/whole "$TALLY" train "${training[@]}" --steps 1000000 --ranks 3 --reproducible --dry-run --quiet >"$work/plan.ini"
stop_and_compare 1 3 "$work/plan.ini"
finish
