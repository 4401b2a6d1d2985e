#!/usr/bin/env bash
# A short run of bench/studies/elastic-soak: random events under tally launch --elastic.
. "$(dirname "$0")/../program/lib.sh"

[ -n "$MPIEXEC" ] || skip "there is no mpirun"
why=$("$TALLY" cluster can 2>&1) || skip "$why"
[ -x /usr/sbin/sshd ] || skip "there is no sshd"
unset MPIEXEC
"$(dirname "$0")/../../bench/studies/elastic-soak" --tally "$TALLY" --events 4 --seed "${SEED:-2}" --latency 0 \
    --host-timeout 3 || fail "the soak"
finish
