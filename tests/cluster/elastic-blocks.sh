#!/usr/bin/env bash
# An elastic job in block order loses a host with its blocks, and ends with the weights of an undisturbed run.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/elastic-lib.sh"

python3 "$(dirname "$0")/../data/order/parts.py" "$work/parts" 48 50
make_cluster 3
export TALLY_CACHE=$work/disk/cache TALLY_CACHE_MIN=0
training=(--data "$work/parts" --label label --shards blocks --model mlp:hidden=8 --batch-size 32
    --recipe fixed --schedule constant)
has_saved() { (($(newest_checkpoint "$1") + 0 > $2)); }
cached() { cluster exec "$1" find "$TALLY_CACHE" -type f | wc -l; }

supervise 1 -x TALLY_CACHE -x TALLY_CACHE_MIN train "${training[@]}" --trainer.nap 0.02 --steps 1000000 --log-every 1 \
    --ranks 3 --output "$run"
await_message "launch 1 runs on 3 hosts with 3 ranks from step 0"
await has_saved 2 1
(($(cached 2) >= 16 && $(cached 2) <= 24)) || fail "a host has $(cached 2) cache files for 48 parts"
cluster destroy 3
await_message "runs on 2 hosts with 3 ranks from step [1-9]"
await has_saved 1 "$(last_start)"
stop_and_compare 1 3 "${training[@]}"
finish
