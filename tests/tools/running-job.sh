#!/usr/bin/env bash
# TensorBoard's event files and `tally report` show a job while it runs, and the events follow its resumes.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"

tools=$(realpath "$(dirname "$0")")
cd "$work" || exit 1
job=(train --data digits --model mlp:hidden=8 --threads 1 --quiet --batch-size 8 --log-every 20)

has_events_after() {
    PYTHONPATH=$tools python3 -B -c 'import sys, event_files
sys.exit(max(event_files.read_scalars("run/tensorboard")[0].get("train/loss", [0])) <= int(sys.argv[1]))' "$1"
}

events_are_metrics() {
    python3 -B "$tools/event_files.py" "$1" || fail "the events of $1 are not its metrics $2"
}

"$TALLY" "${job[@]}" --steps 1000000 --checkpoint-every 100 --validate 100 --validate-every 30 --trainer.nap 0.002 \
    --output run 2>err &
pid=$!
await has_events_after 130
kill -0 $pid || fail "the job has ended: $(cat err)"
for format in html markdown; do
    "$TALLY" report run --format $format -o - >"page.$format" 2>err-report || fail "report: $(cat err-report)"
    grep -q "run has not finished\|run is in progress" "page.$format" || fail "$format does not say that it is running"
    for text in "train/current.*loss" "validate/subset.*loss" "checkpoint of run is that of step [1-9]"; do
        grep -q "$text" "page.$format" || fail "$format lacks $text"
    done
done
grep -q "<dt>validation loss" page.html || fail "the summary has no validation loss"
kill -KILL $pid
wait $pid 2>/dev/null

# Values after the last checkpoint are replaced, although the resumed run logs other steps.
newest=$(find run/checkpoints -name 'step-*[0-9]' | sort | tail -n 1)
steps=$((10#${newest##*-} + 150))
"$TALLY" train --resume run --steps $steps --log-every 25 --quiet >out 2>err || fail "resume: $(cat err)"
events_are_metrics run "after a kill"

"$TALLY" "${job[@]}" --steps 300 --checkpoint-every 100 --keep 3 --output back >out 2>err || fail "$(cat err)"
cp -r back/tensorboard before
"$TALLY" train --resume back --quiet >out 2>err || fail "a finished run: $(cat err)"
diff -r before back/tensorboard || fail "a finished run has got new events"
first=back/checkpoints/step-000000000100
"$TALLY" train --resume $first --steps 150 --output branch --quiet >out 2>err || fail "a branch: $(cat err)"
events_are_metrics branch "in a new folder"
"$TALLY" train --resume $first --steps 150 --quiet >out 2>err || fail "going back: $(cat err)"
events_are_metrics back "after going back"

# Earlier releases wrote no events.
rm -r back/tensorboard
"$TALLY" train --resume back --steps 200 --quiet >out 2>err || fail "a run without events: $(cat err)"
events_are_metrics back "in a folder that had none"

rm -r back/tensorboard
echo mine >back/tensorboard
"$TALLY" train --resume back --steps 250 --quiet >out 2>err || fail "events that cannot be written: $(cat err)"
[ "$(cat back/tensorboard)" = mine ] || fail "a user's file was replaced"

"$TALLY" "${job[@]}" --steps 100 --strategy async --comm sim:ranks=3,seed=1 --output served >out 2>err ||
    fail "async: $(cat err)"
events_are_metrics served "under a parameter server"
finish
