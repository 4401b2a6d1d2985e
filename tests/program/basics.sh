#!/usr/bin/env bash
# One case of each area whose full test is in the tier ci, mostly at the derived defaults.
. "$(dirname "$0")/lib.sh"
cd "$work" || exit 1
job=(train --data digits --model mlp:hidden=32x32 --threads 1 --quiet --json)
weights() { "$@" | field final_weights_xxh3; }
same() { [[ -n $2 && $2 == "$3" ]] || fail "$1: the weights are $2 and $3"; }

for strategy in allreduce vote powersgd diloco sparseloco async pdadmm auto; do
    accuracy=$("$TALLY" "${job[@]}" --comm sim:ranks=2 --strategy "$strategy" 2>err | field test_accuracy)
    within 0.15 "$accuracy" 1 || fail "$strategy: accuracy $accuracy: $(cat err)"
done

job+=(--steps 20 --batch-size 16 --precision float)
whole=$(weights ranks 2 "${job[@]}" --exchange ordered --checkpoint-every 10 --output run --trace trace.json)
same "simulated ranks" "$whole" "$(weights "$TALLY" "${job[@]}" --exchange ordered --comm sim:ranks=2)"
rm -r run/checkpoints/step-*20 run/verdict.json run/metrics.jsonl
same "a resumed run" "$whole" "$(weights ranks 2 train --resume run --quiet --json)"
grep -q '"name": *"step"' trace.json || fail "the trace has no step"
"$TALLY" report run --output report.html >out 2>err && grep -q "<svg" report.html || fail "the report: $(cat err)"

job+=(--recipe manual --precision float --accumulate 2)
one=$("$TALLY" "${job[@]}" | field test_loss)
within 1e-5 "$(ranks 2 "${job[@]}" --trainer server --consistency bsp | field test_loss)" "$one" || fail "a parameter server"
within 1e-5 "$(ranks 2 "${job[@]}" --pipeline 2 | field test_loss)" "$one" || fail "a pipeline"

expect 2 "did you mean adam" ranks 2 train --optimizer adm
expect 3 "is not a folder" "$TALLY" train --data idx:dir=nowhere
finish
