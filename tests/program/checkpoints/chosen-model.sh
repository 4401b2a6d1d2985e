#!/usr/bin/env bash
# chosen-model.sh — with --early-stop, a run's results and its folder's model are those of the best checkpoint.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

# A third of the labels are random, so a model soon overfits.
rows() {
    awk -v first="$1" -v count="$2" 'function noise(i, k, x) { x = sin(i * 12.9898 + k * 78.233) * 43758.5453; return x - int(x) }
    BEGIN {
        for (i = first; i < first + count; i++) {
            line = (noise(i, 0) ^ 2 < 0.11 ? noise(i, 99) : noise(i, 1)) > 0
            for (k = 1; k <= 20; k++) line = line " " k ":" noise(i, k)
            print line
        }
    }'
}
rows 1 160 >train.svm
rows 1000 100 >test.svm
printf '%s\n' "dense out=32" batch_norm relu dense >norm.model

near() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a != "" && b != "" && (a - b) ^ 2 <= (1e-4 * b) ^ 2) }'; }
loss() { "$TALLY" eval "$@" --threads 1 --json 2>said | nested loss; }
train() { "$TALLY" train "$@" --threads 1 --json 2>said || fail "train $*: $(<said)"; }
job=(--data train.svm --test-data test.svm --validate 40 --epochs 40 --early-stop 3)
adam=(--model mlp:hidden=32x32 --optimizer adam --lr 0.03 --schedule constant --batch-size 8)

# check NAME OPTIONS...
check() {
    local name=$1

    train "${job[@]}" "${@:2}" --output "$name" >"$name.json"
    train "${job[@]}" "${@:2}" >unsaved.json
    mv said unsaved.log
    (($(field step <"$name/best/score.json") < $(nested steps <"$name.json"))) || fail "$name: the last step is the best"
    near "$(field validate_loss <"$name.json")" "$(field validate_loss <"$name/best/score.json")" ||
        fail "$name: the validation loss is not the lowest"
    near "$(field test_loss <"$name.json")" "$(loss "$name/best")" || fail "$name: the test loss is not that of best/"
    [[ $(loss "$name") == "$(loss "$name/best")" ]] || fail "$name: eval takes another model"
    if [[ $name == @(server|hogwild|rows) ]]; then # checkpoints change the order of the gradients
        grep -q "the best is $(printf %.4g "$(field validate_loss <unsaved.json)"), " unsaved.log || fail "$name: $(<unsaved.log)"
    else
        near "$(field test_loss <unsaved.json)" "$(field test_loss <"$name.json")" || fail "$name: another model without --output"
    fi
}

check plain "${adam[@]}"
check vote "${adam[@]:0:2}" --strategy vote --lr 0.03 --batch-size 4 --comm sim:ranks=3
check server "${adam[@]}" --trainer server:servers=2 --comm sim:ranks=4
check hogwild "${adam[@]}" --optimizer sgd --lr 0.3 --trainer hogwild --comm sim:ranks=3,node=3
check rows --model mlp:hidden=32,sparse=true "${adam[@]:2}" --trainer row_server --comm sim:ranks=2
check admm "${adam[@]:0:2}" --strategy pdadmm --steps 200 --comm sim:ranks=2
check local "${adam[@]}" --mix outer:every=3 --comm sim:ranks=2
check virtual "${adam[@]}" --model file:path=norm.model --ranks 2
check stages "${adam[@]}" --model file:path=norm.model --pipeline 2 --comm sim:ranks=2
check unexpired "${adam[@]}" --epochs 12 --early-stop 20

# All readers of the folder take that model.
for source in plain plain/best; do
    "$TALLY" predict "$source" test.svm -o "${source##*/}.csv" 2>said || fail "predict: $(<said)"
done
cmp plain.csv best.csv || fail "predict takes another model"
"$TALLY" export plain -o plain.safetensors >said 2>&1 || fail "export: $(<said)"
[[ $(loss plain.safetensors) == "$(loss plain/best)" ]] || fail "export takes another model"
near "$(train --init-from plain "${job[@]:0:6}" --steps 1 --optimizer sgd --lr 1e-12 | field test_loss)" "$(loss plain/best)" ||
    fail "--init-from takes another model"
"$TALLY" report plain -o report.md >said 2>&1 || fail "report: $(<said)"
grep -qF "| $(field validate_accuracy <plain.json | awk '{ printf "%.2f", 100 * $1 }') % |" report.md ||
    fail "the report has another validation accuracy"

train --resume plain/best --output again >/dev/null
! grep "no weight has changed" said || fail "going back to the best model warns"

# A resume ends with the same model, or continues from the last step.
[[ $(train --resume plain | field final_model_xxh3) == "$(field final_model_xxh3 <plain.json)" ]] || fail "a repeated run differs"
more=$(($(nested steps <plain.json) + 5))
train "${job[@]}" "${adam[@]}" --early-stop 0 --steps $more >whole.json
train --resume plain --early-stop 0 --steps $more >resumed.json
[[ $(field final_model_xxh3 <resumed.json) == "$(field final_model_xxh3 <whole.json)" ]] || fail "a resume leaves the last state"
near "$(loss plain)" "$(field test_loss <whole.json)" || fail "without --early-stop, the model is not the last"

mkdir -p occupied/best && touch occupied/best/notes.txt
expect 3 "best is no checkpoint" "$TALLY" train "${job[@]}" --output occupied
finish
