#!/usr/bin/env bash
# A run of bench/studies/elastic-soak: random events under tally launch --elastic.
. "$(dirname "$0")/../program/lib.sh"

[ -n "$MPIEXEC" ] || skip "there is no mpirun"
why=$("$TALLY" cluster can 2>&1) || skip "$why"
[ -x /usr/sbin/sshd ] || skip "there is no sshd"
unset MPIEXEC
events=4
! is_full || events=100
"$(dirname "$0")/../../bench/studies/elastic-soak" --tally "$TALLY" --events "$events" --seed "${SEED:-2}" --latency 0 \
    --host-timeout 3 || fail "the soak"
finish
