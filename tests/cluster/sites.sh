#!/usr/bin/env bash
# File systems and MPI configurations as clusters have them: failing locks, node-local locks, no shared windows.
. "$(dirname "$0")/../program/lib.sh"

tiny=(--data digits --model mlp:hidden=8 --threads 1)

# A library whose flock fails with $FLOCK_ERRNO, or succeeds without locking if that is 0.  $FAST_SLEEP
# shortens every sleep.
cat >"$work/flock.c" <<'END'
#include <errno.h>
#include <stdlib.h>
#include <time.h>
int flock(int file, int operation) { errno = atoi(getenv("FLOCK_ERRNO")); return errno ? -1 : 0; }
int nanosleep(const struct timespec *t, struct timespec *left)
{
    errno = clock_nanosleep(CLOCK_MONOTONIC, 0, getenv("FAST_SLEEP") ? &(struct timespec){0, 1000} : t, left);
    return errno ? -1 : 0;
}
END
cc -shared -fPIC -o "$work/flock.so" "$work/flock.c" || skip "needs a C compiler"
with_flock() { FLOCK_ERRNO=$1 LD_PRELOAD=$work/flock.so timeout 120 "$TALLY" "${@:2}"; }

for errno in 524 22; do
    with_flock $errno train "${tiny[@]}" --steps 1 --quiet --output "$work/errno-$errno" || fail "flock fails with $errno"
done

# A live run is refused by name, whatever flock says.
"$TALLY" train "${tiny[@]}" --trainer.nap 0.01 --steps 1000000 --checkpoint-every 1000000 --log-every 1 \
    --schedule constant --quiet --output "$work/run" --trace "$work/trace.json" 2>"$work/err-first" &
first=$!
await grep -qs '^{"step":10,' "$work/run/metrics.jsonl"
owner="another run is using .*process $first on host $(uname -n)"
expect 9 "$owner" "$TALLY" train --resume "$work/run" --steps 5
expect 9 "$owner" with_flock 0 train --resume "$work/run" --steps 5

# A suspended one is replaced; it then ends with code 9 and leaves no trace in the folder.
kill -STOP $first
FAST_SLEEP=1 expect 0 "no sign of life; taking it over after 10 s" \
    with_flock 0 train --resume "$work/run" --steps 5 --timeout 20 --quiet --trace "$work/trace.json"
cp "$work/trace.json" "$work/trace-before.json"
cp -r "$work/run" "$work/before"
sleep 2 # a heartbeat is overdue, as after the real wait
kill -CONT $first
wait $first
code=$?
if [ $code != 9 ] || ! grep -q "another run has taken over" "$work/err-first"; then
    fail "the first run ends with $code: $(<"$work/err-first")"
fi
sed -n 's|^{"step":\([0-9]*\),"name":"train/loss".*|\1|p' "$work/run/metrics.jsonl" | cmp - <(seq 5) ||
    fail "the metrics are not those of the second run alone"
diff -r -x tensorboard "$work/before" "$work/run" || fail "the first run has written"
cmp "$work/trace-before.json" "$work/trace.json" || fail "the first run has replaced the trace"
[ ! -e "$work/run.rescued" ] || fail "the first run has saved itself beside the folder"

if [ -n "$MPIEXEC" ] && "$TALLY" info machine | grep -q '^MPI  *Open MPI 4'; then
    usual=$(ranks 2 train "${tiny[@]}" --steps 3 --quiet --json | field final_model_xxh3)
    export OMPI_MCA_osc=^sm
    expect 0 "MPI has no shared windows" ranks 2 train "${tiny[@]}" --steps 3 --json
    [ "$(field final_model_xxh3 <"$work/out")" = "${usual:-none}" ] || fail "other weights without shared windows"
    expect 0 "MPI has no shared windows" ranks 2 train "${tiny[@]}" --steps 3 --strategy async
    expect 0 "MPI has no shared windows" ranks 2 train "${tiny[@]}" --steps 3 --trainer hogwild
    ranks 2 doctor | grep -q '^warning  *memory .*no shared windows' || fail "doctor does not report it"
fi
finish
