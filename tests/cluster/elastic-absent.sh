#!/usr/bin/env bash
# A new supervisor finds a host that lacks some error feedback.  It waits for the listed hosts that have it, and resets
# that state only after --host-wait, or once they are no longer listed.
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/cluster/elastic-lib.sh
. "$(dirname "$0")/elastic-lib.sh"

make_cluster 3
training=(--data digits --model mlp:hidden=8 --batch-size 8 --schedule constant --exchange gather --compression topk)

# start HOST OPTIONS-OF-LAUNCH...
start() {
    [[ ! -f $work/err ]] || note_messages
    supervise "$1" --host-timeout 3 "${@:2}" train "${training[@]}" --trainer.nap 0.05 --steps 1000000 --log-every 1 \
        --ranks 3 --keep 1 --output "$run"
}

stop() {
    kill -TERM "$job"
    wait "$job"
}

start 1
await_message "runs on 3 hosts"
stop

cluster cut 1,2
start 3
await_message "parts of the checkpoint are missing: waiting\|runs on"
cluster restore
await_message "runs on 3 hosts"
! said "lacks rank-" || fail "state was reset although its hosts returned: $(<"$work/err")"
stop_and_compare 3 3 "${training[@]}"

# The supervisor's host and the next one now have the whole folder.
cluster cut 1,3
cluster exec 2 cp -a "$run" "$run.before"
start 2 --host-wait 1
await_message "runs on 1 host with 3 ranks from step [1-9]"
said "waiting up to 1 s" && said "lacks rank-" || fail "after --host-wait: $(<"$work/err")"
stop

cluster exec 2 sh -c "rm -r '$run' && mv '$run.before' '$run'"
sed -n 2p "$hosts" >"$work/hosts"
hosts=$work/hosts
start 2
await_message "runs on 1 host with 3 ranks from step [1-9]"
! said "waiting" && said "lacks rank-" || fail "with a shorter list: $(<"$work/err")"
stop
finish
