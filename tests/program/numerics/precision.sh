#!/usr/bin/env bash
# --precision int16 learns, has the same bits on any instruction set and number of threads, and reports divergence;
# --precision auto says what it chose, agrees between ranks, and stays the same in a resumed run.  It is the
# default, except where exact gradients are needed.
. "$(dirname "$0")/../lib.sh"

wide=(train --data digits --model mlp:hidden=256x128 --batch-size 128 --lr 0.05 --json)

weights() { "$TALLY" "${wide[@]}" --quiet "$@" | field final_weights_xxh3; }

int16=$(weights --steps 8 --precision int16 --threads 1)
[[ -n $int16 ]] || fail "int16 printed no hash"
[[ $int16 != "$(weights --steps 8 --precision float --threads 1)" ]] || fail "int16 has the bits of float"
[[ $int16 == "$(weights --steps 8 --precision int16 --threads 3)" ]] || fail "int16 depends on the threads"
[[ $int16 == "$(TALLY_ISA=portable weights --steps 8 --precision int16 --threads 1)" ]] ||
    fail "int16 depends on the instruction set"
weights --steps 4 --precision int16 --threads 1 --output "$work/int16" >/dev/null
[[ $int16 == "$("$TALLY" train --resume "$work/int16" --steps 8 --quiet --json | field final_weights_xxh3)" ]] ||
    fail "a resumed int16 run differs"

split=(--steps 3 --precision int16 --threads 1 --accumulate 1 --comm sim:ranks=2)
loss() { "$TALLY" "${wide[@]}" "${split[@]}" "$@" 2>/dev/null | field test_loss; }
ordered=$(loss --exchange ordered)
for flags in --zero "--exchange=ordered "{--recompute,--bucket=1,"--pipeline=2 --comm=sim:ranks=4"}; do
    # shellcheck disable=SC2086
    [[ $ordered && $ordered == "$(loss $flags)" ]] || fail "int16 has another loss with $flags"
done

weights --steps 1 --lr 1e-30 --precision float --init-from "$work/int16" --output "$work/copy" >/dev/null
predictions() { "$TALLY" predict "$work/$1" --data digits --probabilities; }
[[ $(predictions int16) && $(predictions int16) == "$(predictions copy)" ]] || fail "predictions are not those of float"

accuracy=$("$TALLY" "${wide[@]}" --epochs 10 --precision int16 --threads 1 --quiet | field test_accuracy)
awk "BEGIN { exit !($accuracy > 0.9) }" || fail "int16 reaches an accuracy of $accuracy"
expect 7 "is nan" "$TALLY" "${wide[@]}" --steps 50 --lr 1e9 --precision int16 --threads 1

fastest=$("$TALLY" info machine | sed -n 's/^precision  auto is \([a-z0-9]*\);.*/\1/p')
slowest=$(TALLY_ISA=portable "$TALLY" info machine | sed -n 's/^precision  auto is \([a-z0-9]*\);.*/\1/p')
auto=(train --recipe fixed --data digits --model mlp:hidden=256x128 --batch-size 128 --precision auto --threads 1)
expect 0 "auto: $fastest, the fastest" "$TALLY" "${auto[@]}" --steps 2 --output "$work/auto"
grep -q "\"compute\": *\"$fastest\"" "$work/auto/manifest.json" || fail "the manifest does not record $fastest"
TALLY_ISA=portable expect 0 "resumed from step 2" "$TALLY" "${auto[@]}" --steps 4 --resume "$work/auto"
[[ $("$TALLY" train --resume "$work/auto" --steps 6 --quiet --json | field final_weights_xxh3) == \
    "$("$TALLY" "${auto[@]}" --steps 6 --quiet --json | field final_weights_xxh3)" ]] || fail "a resumed auto run differs"
"$TALLY" train --data digits --trainer admm --precision auto --steps 1 --quiet --json | grep -q '"compute":"float"' ||
    fail "auto is not float for a trainer that has no other precision"

# ---- the default ----

[[ $fastest != bf16 && $slowest == float ]] || fail "auto is $fastest, and $slowest with portable kernels"
default=auto
if "$TALLY" info machine | grep "double precision" >/dev/null; then default=float; fi
[[ $(weights --steps 8 --threads 1) == "$(weights --steps 8 --threads 1 --precision $default)" ]] ||
    fail "the default is not $default"

defaults_to() {
    "$TALLY" train --dry-run "${@:2}" >"$work/run.ini" 2>/dev/null
    grep -q "^# derived: precision = $1 (" "$work/run.ini" || fail "the precision of ${*:2} is not $1"
}
awk 'BEGIN { print "a,b,y"; for (i = 0; i < 200; i++) print i * 1e6 + 0.5 "," i % 17 / 7 "," i % 2 }' >"$work/table.csv"
table=(--data "$work/table.csv" --label y)
for flag in --optimizer={lbfgs,third_order} --estimator={svrg,zeroth} --probe=noise --task=multitask \
    --accumulate=0 --model=softmax; do
    defaults_to float "$flag"
done
defaults_to float "${table[@]}" --data.scale none
defaults_to $default "${table[@]}"
for flag in --recipe=fixed --strategy={vote,async} --optimizer=adam; do
    defaults_to $default "$flag"
done
cp "$work/run.ini" "$work/adam.ini"
defaults_to float "$work/adam.ini" --probe noise

weights --steps 4 --precision float --threads 1 --output "$work/float" >/dev/null
[[ $(weights --steps 8 --threads 1 --resume "$work/float") == "$(weights --steps 8 --threads 1 --precision float)" ]] ||
    fail "a resumed float run has taken the default"
"$TALLY" report "$work/float" --format markdown -o "$work/report.md" >/dev/null
grep -q -e "--precision float" "$work/report.md" || fail "the report's command would take the default"

if [[ -n $MPIEXEC ]]; then
    # shellcheck disable=SC2016,SC2086
    expect 0 "auto: $slowest, the fastest on the CPUs of all" timeout 60 $MPIEXEC -n 2 sh -c \
        '[ "${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" = 0 ] || export TALLY_ISA=portable; exec "$@"' sh \
        "$TALLY" "${auto[@]}" --steps 2
    # shellcheck disable=SC2086
    timeout 60 $MPIEXEC -n 1 "$TALLY" "${auto[@]}" : -n 1 "$TALLY" "${auto[@]}" --precision fp8 >"$work/said" 2>&1
    grep -q fp8 "$work/said" || fail "ranks with different precisions: $(<"$work/said")"
fi
finish
