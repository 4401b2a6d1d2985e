#!/usr/bin/env bash
# Plots as files, from `tally report` and the benchmarks: plots.py reads them with other parsers and compares
# their numbers with the runs'.  Also the totals and the phases that they show, and whose files are replaced.
. "$(dirname "$0")/../program/lib.sh"

here=$(cd "$(dirname "$0")" && pwd)
cd "$work" || exit 1
job=(--data digits --model mlp:hidden=16x16x16 --threads 1)
odd='=学习率 <b>&"x", a name that is much too long for the legend of any plot, WWWWWWWWWW'

train() { "$TALLY" train "${job[@]}" --json --output "runs/$1" "${@:2}" >"$1.json" 2>err || fail "$1: $(cat err)"; }
tally() { "$TALLY" "$@" >out 2>err || fail "$*: $(cat err)"; }

for strategy in allreduce vote sparseloco; do
    train $strategy --hosts 4 --strategy $strategy --epochs 2
done
train layerwise --hosts 5 --strategy layerwise --epochs 2 # one more than it has layers
train async --hosts 8 --link 100mbit,5ms --strategy async --epochs 2 # leaves hosts idle
train pdadmm --hosts 4 --strategy pdadmm --steps 4
train "$odd" --hosts 2 --epochs 2 --validate 100
train pipeline --hosts 4 --pipeline 2 --epochs 1
train servers --hosts 4 --trainer server:servers=2 --steps 10
cp -r runs/servers runs/upgraded
cp -r runs/async runs/stored
sed -i '/"\(gradient\|exchange\|wait\)\/seconds"/d' runs/{stored,upgraded}/metrics.jsonl # as 0.9 logged them
for run in servers upgraded; do
    tally train --resume runs/$run --hosts 4 --steps 20
done
train hogwild --comm sim:ranks=2,node=2 --trainer hogwild --epochs 1
cp -r runs/async runs/running
sed -i '/\/[0-9]*","value"/d' runs/running/metrics.jsonl
printf '{"step":9999,"name":"%s/loss","value":"nan"}\n' test validate >>runs/vote/metrics.jsonl

tally report runs --plots all -o page.html
tally report runs/vote runs/async runs/allreduce "runs/$odd" -o few/
tally bench train "${job[@]}" --hosts 2 --rounds 1 --target 0.6 --epochs 3 --json --plots train \
    --compare allreduce,vote,async,vote:lr=1e-9
mv out train.json
tally bench scaling "${job[@]}" --hosts 2,4 --strategy vote --epochs 1 --json --plots scaling
mv out scaling.json
tally bench predict --parameters 1M --compute 0.1 --hosts 2..4 --link 10gbit,25us --json --plots predict
mv out predict.json
tally bench train "${job[@]}" --hosts 5 --rounds 2 --steps 4 --batch-size 8 --finish --json --plots final \
    --compare allreduce,vote:batch=16,layerwise,pdadmm
mv out final.json
grep -q -- "--comm.clock cpu charges" err || fail "the clock is not explained beside JSON: $(cat err)"
! grep -q -- "with --finish" err || fail "the advice repeats a given flag: $(cat err)"
tally bench train "${job[@]}" --hosts 2 --link 100mbit,50us --comm.clock cpu --rounds 1 --steps 2 --plots equal \
    --compare allreduce,vote --batch-size 8 --baseline none
! grep -q "comm.clock" out equal/time.svg || fail "the CPU clock charges for compression: $(cat out)"
! grep -q "Samples per step" equal/*.svg || fail "a note on equal steps"
python3 -B "$here/plots.py" "$odd" || fail "the plots"

# A resumed run is labeled with the ranks of its last job.
cp -r runs/async resumed
used=$(sed -n 's/^  "ranks": \([0-9]*\),$/\1/p' resumed/manifest.json)
epochs=2
for step in "9:($used of 9 ranks)" 1:; do
    tally train --resume resumed --comm "sim:ranks=${step%%:*}" --epochs $((++epochs))
    tally report resumed --plots "resumed-$epochs.svg"
    label=$(grep -o "([0-9]* of [0-9]* ranks)" "resumed-$epochs.svg" | sort -u)
    [[ $label == "${step#*:}" ]] || fail "resumed on ${step%%:*} ranks: $label"
done

# A target that nobody reaches leaves no table of dashes.
tally bench train "${job[@]}" --hosts 2 --rounds 1 --target 1 --steps 2 --compare allreduce,vote
! grep -q "to the target" out || fail "tables without values: $(cat out)"

# In one pipe, the messages follow the tables.
"$TALLY" bench train "${job[@]}" --hosts 2 --rounds 1 --compare allreduce,vote --plots speed 2>&1 | cat >out
grep -q "^Compression, plug-ins .* --comm.clock cpu" out || fail "the clock is not explained: $(cat out)"
[[ $(tail -n 2 out) == "--plots DIR plots the final accuracy with --finish"*"(6 files); --plots time.svg writes only"* ]] ||
    fail "the last lines: $(cat out)"
files=(speed/*)
[ ${#files[@]} -eq 6 ] || fail "not 6 files: ${files[*]}"

# ---- one file ----
tally report runs -o figure.svg
cmp -s figure.svg all/loss-steps.svg || fail "figure.svg is not the first plot"
grep -q "accuracy-time" err || fail "the other plots are not named: $(cat err)"
tally report runs -o accuracy-time.csv
cmp -s accuracy-time.csv all/accuracy-time.csv || fail "the name does not choose the plot"
tally report runs --format csv
cmp -s out all/loss-steps.csv || fail "--format csv prints something else"
tally report runs --format svg -o only
[ "$(cd only && find -- * -type f | sort)" = "$(cd all && find -- * -name '*.svg' | sort)" ] || fail "--format svg wrote $(ls only)"
[ ! -e report.html ] || fail "a page that nobody asked for"

# ---- a folder keeps the user's files ----
tally report runs/allreduce --plots few
! grep -q vote few/loss-steps.csv || fail "its own files are not replaced"
echo "<!-- edited -->" >>few/details/phases.svg
cp few/details/phases.svg edited
expect 3 "are not replaced.*phases.svg" "$TALLY" report runs/vote --plots few
cmp -s edited few/details/phases.svg || fail "an edited plot was replaced"
mkdir mine
echo precious >mine/loss-time.csv
expect 3 "are not replaced.*loss-time.csv" "$TALLY" report runs/vote -o mine
[ "$(cat mine/loss-time.csv)" = precious ] || fail "a user's file was replaced"

# ---- refusals ----
expect 2 "rsvg-convert -f pdf" "$TALLY" report runs -o figure.pdf
expect 2 "rsvg-convert -f png" "$TALLY" report runs --format png
expect 2 "rsvg-convert -f png" "$TALLY" bench train --plots figure.png
expect 2 "use --plots figure.svg" "$TALLY" bench train --html figure.svg
expect 2 "ends in .csv" "$TALLY" report runs --format csv -o figure.svg
expect 2 "both ask for plots" "$TALLY" report runs -o figure.svg --plots all
expect 3 "page.html is not a folder" "$TALLY" bench scaling --data digits --plots page.html/plots
finish
