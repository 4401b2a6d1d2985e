#!/usr/bin/env bash
# A collapsed or diverged run keeps its last healthy checkpoint.  That advice, and that for extending a run, works.
. "$(dirname "$0")/../lib.sh"

compat=$(realpath "$(dirname "$0")/../../compat")
cd "$work" || exit 1
mkdir bin && ln -s "$TALLY" bin/tally
base=(--data digits --model mlp:hidden=16 --batch-size 32 --threads 1 --quiet)
steps_in() { find "$1/checkpoints" -name 'step-*' | sed 's/.*step-0*//' | sort -n | xargs; }
has_steps() { [ "$(steps_in "$1")" = "$2" ] || fail "$1 has the steps $(steps_in "$1"), not $2"; }
below() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a != "" && a + 0 < b + 0) }'; }

# go_back FOLDER STEP: runs the command in err as a shell reads it; the run then ends well.
go_back() {
    local command
    command=$(sed -n 's/.*to go back to it: //p' err | tail -n 1)
    PATH=$work/bin:$PATH bash -c "$command --json" >out 2>err || fail "$command: $(<err)"
    grep -q "resumed from step $2 " err || fail "$command has not gone back to step $2: $(<err)"
    below 0.7 "$(field test_accuracy <out)" || fail "$command has not recovered: $(<out)"
}

# ---- a collapse, which a resumed run remembers ----

run="it's a run"
"$TALLY" train "${base[@]}" --schedule constant --steps 200 --checkpoint-every 50 --keep 1 --output "$run"
has_steps "$run" 200
cp -a "$run" healthy
expect 0 "has collapsed" "$TALLY" train --resume "$run" --steps 350 --lr 10 --checkpoint-every 10
grep -q "add --schedule" err && fail "advice on a schedule that is constant: $(<err)"
has_steps "$run" "200 350"
expect 0 "is that of step 200" "$TALLY" train --resume "$run" --steps 380
has_steps "$run" "200 380"
go_back "$run" 200
has_steps "$run" "200 380"

# ---- a stored run of an earlier release, which has no statistics of its loss ----

for stored in shares reproducible; do # the second has local steps
    cp -r --no-preserve=mode "$compat/5/runs/$stored" $stored
    expect 0 "is that of step 60" "$TALLY" train --resume $stored --steps 300 --schedule constant --lr 3
    has_steps $stored "60 300"
done

# ---- the first bad update is saved before any loss shows it ----

cp -a healthy diverged
expect 7 "is that of step 200" "$TALLY" train --resume diverged --steps 220 --lr 1e30 --checkpoint-every 1
go_back diverged 200

# ---- every strategy ----

for strategy in vote diloco async; do
    flags=(--strategy "$strategy" --ranks 3 --schedule constant --checkpoint-every 24 --keep 1)
    "$TALLY" train "${base[@]}" "${flags[@]}" --steps 192 --output $strategy 2>err || fail "$strategy: $(<err)"
    has_steps $strategy 192
    "$TALLY" train --resume $strategy --steps 312 --lr 30 2>err
    [[ $(steps_in $strategy) == 192* ]] || fail "$strategy has kept only $(steps_in $strategy)"
    go_back $strategy 192
done

# ---- another loss has another scale ----

for change in "--loss.smoothing 0.5" "--loss mse"; do
    rm -rf other && cp -a healthy other
    for steps in 260 320; do
        # shellcheck disable=SC2086
        "$TALLY" train --resume other --steps $steps --lr 0.001 $change 2>err || fail "$change: $(<err)"
        ! grep "collapsed\|loss rose" err || fail "$change is taken for a collapse"
    done
done
expect 7 "is that of step 320" "$TALLY" train --resume other --steps 340 --lr 1e30

# ---- extending a finished run ----

for schedule in cosine cosine:hold=0.5 step:every=10; do
    rm -rf short && "$TALLY" train "${base[@]}" --schedule $schedule --lr 0.003 --steps 100 --output short --json >out 2>err
    loss=$(field test_loss <out)
    expect 0 "add --schedule constant" "$TALLY" train --resume short --steps 102 --output "$schedule-102"
    grep -q "learn almost nothing" err || fail "$schedule: $(<err)"
    expect 0 "add --schedule constant" "$TALLY" train --resume short --steps 400 --output "$schedule-400"
    read -ra advice < <(sed -n 's/.* add \(--schedule .*\)/\1/p' err)
    "$TALLY" train --resume short --steps 400 "${advice[@]}" --json >out 2>err
    grep -q "add --schedule" err && fail "advice against the advice: $(<err)"
    below "$(field test_loss <out)" "$(awk "BEGIN { print 0.9 * $loss }")" ||
        fail "$schedule: from a loss of $loss, the advice gives $(field test_loss <out)"
done
finish
