# shellcheck shell=bash disable=SC2154 # $work is from program/lib.sh
# holds EXPRESSION ARGUMENTS...: a Python expression of the JSON `r` of that benchmark, and its `rows`.
holds() {
    "${launch[@]}" bench "${@:2}" --json >"$work/out" 2>"$work/err" || fail "bench ${*:2}: $(<"$work/err")"
    python3 -c "
import json, sys
r = json.load(sys.stdin)
rows = r['rows']
named = {row.get('strategy', '').split(':')[0]: row for row in rows}
near = lambda a, b: abs(a / b - 1) < 0.03
sys.exit(not ($1))" <"$work/out" || fail "bench ${*:2}: not $1: $(<"$work/out")"
}
launch=("$TALLY")
