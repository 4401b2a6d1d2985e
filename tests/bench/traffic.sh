#!/usr/bin/env bash
# traffic.sh SOURCE TALLY — bench/traffic: as many bytes cross the links as every strategy reports, plus headers.
set -u
source=${1:?say where the source is} tally=${2:?say where the program is}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0
export CLUSTER=h$$ PYTHONDONTWRITEBYTECODE=1

fail() {
    echo "FAIL: $*" >&2
    failures=$((failures + 1))
}

# says CODE WORDS ARGUMENTS...
says() {
    local code=$1 words=$2 got
    shift 2
    "$source/bench/traffic" --tally "$tally" --results "$work/runs.jsonl" "$@" >"$work/said" 2>&1
    got=$?
    [ $got -eq "$code" ] || fail "exit $got, expected $code: $*: $(cat "$work/said")"
    grep -q -- "$words" "$work/said" || fail "no \"$words\": $*: $(cat "$work/said")"
}

says 1 "3 steps" --steps 3
says 2 "invalid choice: 'vtoe'" --only vtoe
echo '{"key": ["steps"' >"$work/torn.jsonl"
says 1 "torn.jsonl:1: incomplete record" --results "$work/torn.jsonl"

skip() {
    echo "SKIPPED: $*"
    exit $((failures > 0 ? 1 : 77))
}

[[ ${MPIEXEC:-} == *mpirun* || ${MPIEXEC:-} == *mpiexec* ]] || skip "there is no mpirun"
mpirun --version 2>/dev/null | grep -q "Open MPI" || skip "launch/cluster knows Open MPI's mpirun"
why=$("$source/launch/cluster" can 2>&1) || skip "$why"

says 0 "measured / reported" --steps 6 --rate none
[ "$(grep -c "^| [a-z].* | 1\.0[0-9][0-9] |$" "$work/said")" -eq 11 ] ||
    fail "not a ratio for each strategy: $(cat "$work/said")"
says 0 "^| bf16 |" --ranks-per-host 2 --hosts 2 --steps 4 --rate none --only bf16
# Recorded runs are reused, and a mismatch is reported.
sed -i 's/"reported": [0-9.]*/"reported": 1000/' "$work/runs.jsonl"
says 1 "vote: 1000 bytes reported" --steps 6 --rate none --only vote
exit $((failures > 0))
