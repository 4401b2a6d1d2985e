#!/usr/bin/env bash
# wrapper.sh WRAPPER DEADLOCKED_LAUNCHER — the wrapper of mpirun in tests/support, around fake launchers.

# shellcheck disable=SC2016
# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../program/lib.sh"
cd "$work" || exit 1
mkdir wrappers launchers
for name in shell deadlocked missing; do ln -s "$1" wrappers/$name; done
ln -s /bin/sh launchers/shell
ln -s "$2" launchers/deadlocked
PATH=$work/wrappers:$work/launchers:$PATH
has_ended() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }

# ends JOB CODE OUTPUT WHAT
ends() {
    wait "$1" 2>/dev/null
    local code=$?
    [[ $code == "$2" && $(<"$4") == "$3" ]] || fail "$4: exit $code, expected $2: $(<"$4")"
}

# These take seconds, so they run beside the others.
deadlocked 6 sh -c 'echo $PPID >deadlocked.pid; echo out; echo err >&2' >aborted 2>aborted.err &
aborted=$!
deadlocked 0 sh -c 'sleep 3; kill -0 $PPID && echo alive' >with-rank 2>/dev/null &
with_rank=$!
shell -c 'exec sleep 3' >idle 2>&1 &
idle=$!

echo in | shell -c 'cat; echo "$1" >&2; exit 75' - "two words" >streams 2>&1 &
ends $! 75 $'in\ntwo words' streams
expect 127 "cannot run missing" missing

for signal in USR1 USR2 TERM; do
    shell -c "trap 'echo $signal; exit 9' $signal; : >ready.$signal; while sleep 0.05; do :; done" >$signal &
    await test -e ready.$signal
    kill -$signal $!
    ends $! 9 $signal $signal
done

shell -c 'kill -TERM $$' >terminated &
ends $! 143 "" terminated

shell -c 'echo $$ >killed.pid; exec sleep 1000' >killed &
await test -s killed.pid
kill -KILL $!
ends $! 137 "" killed
await has_ended "$(<killed.pid)"

ends $aborted 6 out aborted
[[ $(<aborted.err) == "err"$'\n'"killed mpirun (process $(<deadlocked.pid))"* ]] || fail "its errors: $(<aborted.err)"
has_ended "$(<deadlocked.pid)" || fail "the deadlocked launcher is left"
ends $with_rank 0 alive with-rank
ends $idle 0 "" idle
finish
