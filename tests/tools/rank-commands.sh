#!/usr/bin/env bash
# One rank uses a model on its own, before and after MPI has started; launched ranks use it together.
. "$(dirname "$0")/../program/lib.sh"
[ -n "$MPIEXEC" ] || skip "needs MPI"
cd "${work:?}" || exit 1
read -ra mpiexec <<<"$MPIEXEC"
launch() { timeout -k 5 120 "${mpiexec[@]}" -n 2 "$@" >out 2>err || fail "$*: $(tail -n 5 err)"; }

seq 3000 >text.txt
"$TALLY" train --data text.txt --model transformer:layers=1,heads=2,width=16,block=32 --steps 1 --quiet -o text 2>err

cat >job.sh <<'END'
set -e
is_rank() { [ "${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" = "$1" ]; }
if is_rank 1; then "$TALLY" generate text --prompt 12 --tokens 4 >generated; fi
"$TALLY" train --data digits --model softmax --steps 20 --threads 1 --output run
if is_rank 0; then "$TALLY" eval run --json >alone.json; fi
if is_rank 1; then timeout 60 "$TALLY" predict run --data digits -o alone.csv; fi
if is_rank 1; then "$TALLY" export run -o alone.onnx; fi
"$TALLY" predict run --data digits -o each.csv
END
launch bash job.sh
[ "$(field ranks <alone.json)" = 1 ] || fail "eval of one rank: $(<alone.json)"
grep -q ^12 generated || fail "generate of one rank: $(<generated)"

launch timeout 60 "$TALLY" eval run --json
[ "$(field ranks <out)" = 2 ] || fail "eval of all ranks: $(<out)"
launch bash -c '"$@" --comm mpi; exit' - "$TALLY" eval run --json
[ "$(field ranks <out)" = 2 ] || fail "eval with --comm mpi: $(<out)"
launch "$TALLY" predict run --data digits
{ cmp out alone.csv && cmp out each.csv; } || fail "other predictions"
printf '#!/bin/sh\n"$@"\nexit\n' >wrapper.sh
launch sh wrapper.sh "$TALLY" predict run --data digits
cmp out alone.csv || fail "other predictions through a wrapper script"
cat >second.sh <<'END'
if [ "${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" = 1 ]; then "$@"; fi
exit
END
launch sh second.sh "$TALLY" predict run --data digits
cmp out alone.csv || fail "other predictions through a script that chooses a rank"

# A shell becomes its last command, and Open MPI starts only once in a rank.
# shellcheck disable=SC2016
launch bash -c 'test -z "$OMPI_FILE_LOCATION" || { "$0" eval run --comm mpi && exec "$0" predict run --data digits -o last.csv; }' "$TALLY"
[ ! -e last.csv ] || cmp last.csv alone.csv || fail "other predictions after MPI has ended"
# That also holds once another rank has exited.
cat >late.sh <<'END'
"$TALLY" eval run --comm mpi || exit
if [ "$OMPI_COMM_WORLD_RANK" = 0 ]; then echo $$ >first.pid && exit; fi
until [ -s first.pid ] && [ ! -e "/proc/$(cat first.pid)" ]; do sleep 0.05; done
exec "$TALLY" predict run --data digits -o late.csv
END
if [ -e last.csv ]; then
    launch bash late.sh
    cmp late.csv alone.csv || fail "other predictions after another rank has exited"
fi
launch "$TALLY" export run -o first.onnx
cmp first.onnx alone.onnx || fail "another export"
[ "$(grep -c exported err)" = 1 ] || fail "several ranks have exported: $(<err)"
finish
