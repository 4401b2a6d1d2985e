#!/usr/bin/env bash
# Processes that are killed: the others take over their ranks, and end with the weights of the
# undisturbed run.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/guard-lib.sh"

case $MPIEXEC in
*mpiexec.mpich* | "") exit 77 ;; # which end all ranks with one
esac

start() { # OPTIONS...
    rm -rf "$work/err" "$work/run"
    mark
    MPIEXEC=${MPIEXEC%% *} timeout 300 "$TALLY" launch -n 3 --oversubscribe --bind-to none \
        train $training "$@" >"$work/out" 2>"$work/err" </dev/null &
    launcher=$!
}

# lose SIGNAL "PROCESSES" SURVIVOR OPTIONS...
lose() {
    local pids=() what="SIG$1 to process $2" p
    start $endless "${@:4}"
    await has_trained 25
    for p in $2; do pids+=("$(rank_process "$p")"); done
    kill "-$1" "${pids[@]}" || fail "no process $2: $(tail -n 3 "$work/err")"
    await logged "$((3 - ${#pids[@]})) of 3 processes are left"
    kill -USR1 "$(rank_process "$3")"
    wait "$launcher"
    local code=$?
    [ "$code" = 75 ] || fail "$what: exit $code, expected 75: $(tail -n 5 "$work/err")"
    check_run "$what"
    ! grep -E "starting from step|resumed from" "$work/err" || fail "$what: two steps are reported"
}

# mpirun returns 0 under recovery, even if no process is left.
start $endless
await has_trained 5
kill -KILL "$(rank_process 0)" "$(rank_process 1)" "$(rank_process 2)"
wait "$launcher" && fail "all processes were killed, but tally launch returns 0"
logged "no rank reported the end of the run" || fail "all processes were killed: $(tail -n 3 "$work/err")"

lose KILL 0 1
! logged "from step 0" || fail "the snapshot was not used: $(<"$work/err")"
lose KILL 0 2 --checkpoint-every 5
lose KILL "0 1" 2 # confirmed deaths need no quorum
lose STOP 0 1 --patience 3

# A lost shard of the optimizer comes back from its snapshot.
compressed=$training
training="${training% --exchange*} --optimizer adam --zero"
lose KILL 1 0
training=$compressed

# Snapshots after every step take much of the time, and their replicas travel in several chunks.
training+=" --model mlp:hidden=600x600"
lose KILL 2 0 --guard 1 --trainer.nap 0
training=$compressed

# To the end, without a run folder, with long blocks of a ring under way, which the wire does not
# copy.
training+=" --exchange allreduce --codec fp32 --model mlp:hidden=1024 --steps 50 --json"
whole=$("$TALLY" train $training --quiet --comm sim:ranks=6 | field final_weights_xxh3)
hold_rank 1 70 0.002 # its two ranks are in step 35
start --ranks 6 --guard 10 --trainer.nap 0.002
await test -e "$work/held"
kill -KILL "$(rank_process 1)"
wait "$launcher" || fail "without process 1: exit $?: $(tail -n 5 "$work/err")"
logged "2 of 3 processes are left" || fail "nothing said of process 1: $(<"$work/err")"
[ -n "$whole" ] && [ "$(field final_weights_xxh3 <"$work/out")" = "$whole" ] ||
    fail "other weights without process 1: $(tail -n 5 "$work/err")"

expect 2 "snapshot-every cannot be used with --comm sim" "$TALLY" train $training --guard 10 --comm sim:ranks=6
finish
