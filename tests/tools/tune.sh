#!/usr/bin/env bash
# tally tune: the command at its end does what the best trial did, a search that was killed
# goes on, and what cannot be searched is refused.
. "$(dirname "$0")/../program/lib.sh"

options="--data digits --model softmax --epochs 2 --threads 1"

# ---- the best command, on two ranks that train apart ----
command=$(ranks 2 tune $options --vary lr=1e-4..1 --vary 'optimizer=adam|sgd' --trials 10 --out "$work/two" --quiet --json) ||
    fail "a search on two ranks"
line=$(sed -n 's/.*"command": *"\([^"]*\)".*/\1/p' <<<"$command")
same=$("$TALLY" ${line#tally } --quiet --json | sed 's/.*"validate_loss": *\([^,]*\).*/\1/')
grep -qF "\"validate_loss\":$same," <<<"${command// /}" || fail "$line has loss $same: $command"
[ -s "$work/two/report.html" ] || fail "no page"
grep -q "Hyperparameter importance" "$work/two/report.html" || fail "the page lacks the importances"

# ---- killed, and gone on with ----
search="--vary rate=1e-3..1 --search random --trials 8 $options"
"$TALLY" tune $search --out "$work/whole" >/dev/null 2>&1 || fail "a whole search"
"$TALLY" tune $search --epochs 4 --out "$work/killed" >/dev/null 2>&1 &
await grep -qs '"trial": *2' "$work/killed/tune.json"
{ kill -9 $! && wait $!; } 2>/dev/null
"$TALLY" tune $search --epochs 4 --out "$work/again" >/dev/null 2>&1 || fail "the same search"
"$TALLY" tune --resume "$work/killed" >/dev/null 2>&1 || fail "going on with a killed search"
trials() { sed 's/.*"trials":\[//; s/"seconds":[^,]*//g' "$1/tune.json"; }
[ "$(trials "$work/killed")" = "$(trials "$work/again")" ] || fail "a killed search found something else"
expect 2 "has a search already" "$TALLY" tune $search --out "$work/whole"
expect 2 "leave --epochs out" "$TALLY" tune --resume "$work/whole" --epochs 3
expect 2 "leave --lr out" "$TALLY" tune --resume "$work/whole" --rate 1
expect 3 "tune.json" "$TALLY" tune --resume "$work/none"

# ---- halving, with two ranks a trial ----
ranks 4 tune $options --epochs 4 --vary rate=1e-3..1 --search halving --together 2 --trials 8 >"$work/out" 2>"$work/err" ||
    fail "halving: $(cat "$work/err")"
grep -q "pruned after epoch 1" "$work/err" || fail "halving ended nothing: $(cat "$work/err")"
expect 2 "between epochs" "$TALLY" tune $options --epochs 1 --vary rate=1e-3..1 --search halving

# ---- more ranks are as much faster ----
seconds() {
    "$TALLY" tune --data digits --epochs 1 --threads 1 --trainer.flops 1e9 --comm "sim:ranks=$1" --vary rate=1e-4..1 --vary batch=16..128 --trials 32 --quiet --json | field seconds
}
awk -v two="$(seconds 2)" -v eight="$(seconds 8)" 'BEGIN { exit !(two > 3.2 * eight) }' ||
    fail "8 ranks are not 3.2 times as fast as 2"

# The best command does not take over the search's ranks, nor any of their options.
line=$("$TALLY" tune $options --vary lr=1e-4..1 --trials 2 --comm sim:ranks=2 --comm.seed 3 --quiet --json)
line=$(sed -n 's/.*"command": *"\([^"]*\)".*/\1/p' <<<"$line")
[[ $line == "tally train "* && $line != *--comm* ]] || fail "the best command is $line"

# ---- what came to nothing ----
"$TALLY" tune $options --model mlp:hidden=8 --vary rate=1e30..1e36 --trials 3 >"$work/out" 2>"$work/err"
[ $? -eq 7 ] || fail "a search of what diverges: $(cat "$work/err")"
grep -q "all 3 trials failed" "$work/err" || fail "not said that all diverged: $(cat "$work/err")"
expect 2 "did you mean rate" "$TALLY" tune $options --vary raet=1e-3..1
expect 2 "is not in (0, inf)" "$TALLY" tune $options --vary rate=-1..1
expect 2 "something to vary" "$TALLY" tune $options
finish
