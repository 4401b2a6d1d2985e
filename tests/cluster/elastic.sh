#!/usr/bin/env bash
# tally launch --elastic on hosts with their own disks: one is destroyed, an empty one joins, the host of the
# supervisor and of rank 0 is destroyed, and one is taken off the list.  The weights are those of an undisturbed run.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/elastic-lib.sh"

make_cluster 3
cp "$hosts" "$work/hosts"
hosts=$work/hosts
# Each rank has its own shard of Adam's state.
training=(--data digits --model mlp:hidden=16 --batch-size 8 --optimizer adam --zero --schedule constant)
endless=(--host-timeout 10 train "${training[@]}" --trainer.nap 0.02 --steps 1000000 --log-every 1 --output "$run")
has_saved() { (($(newest_checkpoint "$1") + 0 > $2)); }

supervise 1 "${endless[@]}"
await_message "launch 1 runs on 3 hosts with 3 ranks, after"
await has_saved 2 1
cluster destroy 3
await_message "host 10.77.0.3 is lost"
await_message "runs on 2 hosts with 3 ranks from step [1-9]"

note_messages
cluster add 4 >>"$hosts"
await_message "host 10.77.0.4 has arrived"
await_message "runs on 3 hosts"
! said "stopped by a signal" || fail "an arrival is no stop: $(cat "$work/err")"

before=$(last_start)
note_messages
cluster destroy 1
wait "$job" 2>/dev/null
no_rank() { [ -z "$(processes 2 "$training_process")$(processes 4 "$training_process")" ]; }
await no_rank
sed -i '/10.77.0.[13] /d' "$hosts"
cluster add 5 >>"$hosts"
supervise 5 "${endless[@]}"
await_message "runs on 3 hosts with 3 ranks"
(($(last_start) >= before)) || fail "another supervisor went on from step $(last_start), before $before"

note_messages
sed -i '/10.77.0.2 /d' "$hosts"
await_message "host 10.77.0.2 has left"
await_message "runs on 2 hosts"

stop_and_compare 5 3 "${training[@]}"
"$TALLY" report "$work/result" -o "$work/report.md" 2>/dev/null
grep -q "host 10.77.0.3 is lost" "$work/report.md" || fail "the report does not show the changes"
finish
