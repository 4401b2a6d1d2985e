#!/usr/bin/env bash
# Stopping tally launch saves, however long a step takes.
. "$(dirname "$0")/../program/lib.sh"

[ -n "$MPIEXEC" ] || skip "needs MPI"
export WRAPPED=${MPIEXEC%% *}
unset MPIEXEC
cd "$work" || exit 1
training=(train --data digits --model softmax --threads 1 --steps 1000 --output "$work/run")

# start SECONDS OPTIONS...: with steps of that length.  Open MPI kills its ranks within two seconds of a SIGTERM.
start() {
    rm -rf run err
    env --default-signal=HUP "$TALLY" launch "${@:2}" "${training[@]}" --trainer.nap "$1" >out 2>err &
    job=$!
    await grep -qs " parameters" err
}

# ends CODE WHAT
ends() {
    wait $job
    local code=$?
    ((code == $1)) || fail "$2: exit $code, expected $1: $(tail -n 20 err)"
    (($1 != 75)) || compgen -G "run/checkpoints/step-*[0-9]" >/dev/null || fail "$2: no checkpoint"
    ! grep -E "@tally-report|non-zero" err || fail "$2: a report or a notice of mpirun is printed"
    await no_process "output $work/run"
}

# This takes seconds, so it runs beside the others.
install /dev/stdin deadlocks <<'END'
#!/bin/sh
[ "$1" = --version ] && { echo "mpirun (Open MPI) 4.1.4"; exit; }
echo @tally-report:e7 >&2
exec python3 -c 'import threading; threading.Event().wait()'
END
MPIEXEC=$work/deadlocks timeout -s KILL 300 "$TALLY" launch -n 1 train 2>deadlocked.err &
deadlocked=$!

start 3 -n 2
kill -INT $job
ends 75 Ctrl-C

start 3 -n auto
kill -TERM $job
ends 75 "SIGTERM behind the rank wrapper"

# As a scheduler does, and for longer than mpirun would wait.
descendants() {
    local pid
    for pid in $(pgrep -P "$1"); do echo "$pid" && descendants "$pid"; done
}
start 4 -n 2
# shellcheck disable=SC2046
kill -TERM $job $(descendants $job)
ends 75 "SIGTERM to all processes"

# What cannot be prevented is not announced as a checkpoint.
start 60 -n 1
kill -TERM $job
await grep -q "asking the ranks" err
kill -KILL "$(descendants $job | tail -n 1)"
wait $job
(($? != 75)) && grep -q "killed before they reported a save" err && ! grep "after this step" err ||
    fail "ranks that are killed during a stop: $(<err)"

# A rank gets SIGTERM from the scheduler and from its launcher.  A later one ends it.
for case in "2 0.2 75" "60 3 143"; do
    read -r nap pause code <<<"$case"
    rm -rf run err
    "$TALLY" "${training[@]}" --trainer.nap "$nap" 2>err &
    job=$!
    await grep -qs " parameters" err
    kill -TERM $job && sleep "$pause" && kill -TERM $job
    ends "$code" "a second SIGTERM after $pause s"
done

for options in "-n 1" "-n 1 --elastic --host-timeout 60"; do
    start 3 $options
    [[ $options != *elastic* ]] || await grep -q "runs on" err
    while kill -HUP $job 2>/dev/null; do sleep 0.4; done
    ends 75 "repeated SIGHUP with $options"
done

start 60 -n 2
while kill -INT $job 2>/dev/null; do sleep 0.4; done
ends 130 "a second Ctrl-C"

# The terminal is closed, so that each write to it fails.
rm -r run
python3 - "$TALLY" launch -n 2 "${training[@]}" --trainer.nap 3 --json <<'END' &
import os, pty, signal, sys
pid, terminal = pty.fork()
if not pid:
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    os.execv(sys.argv[1], sys.argv[1:])
seen = b""
while b" parameters" not in seen:
    seen += os.read(terminal, 4096)
os.close(terminal)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
END
job=$!
ends 75 "a closed terminal"

# A job that has not begun to train is not waited for.
install /dev/stdin loading <<'END'
#!/bin/sh
[ "$1" = --version ] && { echo "mpirun (Open MPI) 4.1.4"; exit; }
trap '' USR1
echo "loading the parameters" >&2
exec sleep 100
END
MPIEXEC=$work/loading start 0 -n 1
kill -INT $job
ends 130 "Ctrl-C before training"

# Intel's mpirun is a script that passes no signal on, and its Hydra dies of SIGUSR2.
install /dev/stdin hydra <<'END'
#!/bin/bash
trap 'exit 75' USR1
MPI_LOCALRANKID=0 bash -c 'trap "echo status >&2; exit" USR2; echo " parameters" >&2; while sleep 0.1; do :; done' &
while sleep 0.1; do :; done
END
install /dev/stdin script <<'END'
#!/bin/sh
[ "$1" = --version ] && { echo "Intel(R) MPI Library"; exit; }
"${0%/*}/hydra"
exit $?
END
MPIEXEC=$work/script start 0 -n 1
kill -USR2 $job
await grep -q ^status err
kill -USR1 $job
wait $job
(($? == 75)) || fail "a launcher behind a script: $(<err)"

# A site's own script around mpirun, which cleans up at its end.  One rank has no watchdog to answer for it.
install /dev/stdin wrapper <<'END'
#!/bin/bash
trap : EXIT
"$WRAPPED" "$@"
END
MPIEXEC=$work/wrapper start 0.1 -n 1
kill -USR2 $job
await grep -q "the run is at step" err
kill -TERM $job
ends 75 "a script with a trap on EXIT"

# Like Open MPI's mpirun in a job on other hosts, this one catches nearly all signals, and has no ranks as children.
install /dev/stdin catches <<'END'
#!/bin/bash
[ "$1" = --version ] && { echo "Intel(R) MPI Library"; exit; }
trap : TRAP VTALRM CONT
trap 'exit 75' USR1
echo " parameters" >&2
for _ in {1..300}; do sleep 0.1; done
END
MPIEXEC=$work/catches start 0 -n 1
kill -USR1 $job
wait $job
(($? == 75)) || fail "a launcher that catches all signals: $(<err)"

wait $deadlocked
(($? == 7)) || fail "an mpirun that deadlocks: $(<deadlocked.err)"
finish
