#!/usr/bin/env bash
# No option that names an output replaces an input, and each may replace its own earlier output.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
export TALLY_CACHE=$work/cache
tiny=(--steps 2 --threads 1 --model softmax --quiet)

# keeps FILE ARGUMENTS...
keeps() {
    local before
    before=$(cksum <"$1")
    expect 3 "the run reads\|did not write" "$TALLY" "${@:2}"
    [ "$(cksum <"$1")" = "$before" ] || fail "$1 is replaced by ${*:2}"
}
works() { "$TALLY" "$@" >out 2>err || fail "$*: $(<err)"; }

mkdir -p parts/more elsewhere
awk 'BEGIN { print "x,y"; for (i = 0; i < 60; i++) print i % 7 "," (i % 7 > 3) }' |
    tee table.csv table.dat new.csv parts/a.csv >parts/more/b.csv
ln -s table.csv link.csv
works train --data table.csv --label y "${tiny[@]}" --output run
works export run -o start.safetensors
works train --data csv:train=table.dat,label=y "${tiny[@]}" --init-from start.safetensors --output second
works train --data parts --label y "${tiny[@]}" --output folder
mkdir examples
printf '{"text": "the example number %d"}\n' {1..40} >examples/a.jsonl

keeps table.csv report run --plots table.csv
keeps table.csv report folder run -o link.csv
keeps table.dat report second -o table.dat
keeps table.csv predict run new.csv -o table.csv
keeps parts/more/b.csv predict folder new.csv -o "$work/parts/more/b.csv"
keeps examples/a.jsonl train --data "jsonl:train=examples/*.jsonl" --comm sim:ranks=2 --trainer server:record=examples/a.jsonl
keeps start.safetensors export second -o start.safetensors
works export run -o vector.safetensors
keeps start.safetensors hvp second --vector vector.safetensors -o start.safetensors
keeps start.safetensors hvp start.safetensors --vector vector.safetensors -o start.safetensors
keeps table.dat train --resume second --trace table.dat
keeps table.csv train --data table.csv --label y "${tiny[@]}" --comm sim:ranks=2 --trainer server:record=table.csv
keeps table.dat bench train --data csv:train=table.dat,label=y --html table.dat
echo "steps = 1" >run.ini
keeps run.ini train run.ini --trace run.ini
cd elsewhere && keeps ../table.csv predict ../run ../new.csv -o ../table.csv
cd "$work" || exit 1

keeps new.csv predict run new.csv -o new.csv
ln new.csv hard.csv
keeps new.csv predict run hard.csv -o new.csv
# shellcheck disable=SC2094
keeps new.csv predict run - -o new.csv <new.csv
keeps start.safetensors export start.safetensors -o start.safetensors
keeps vector.safetensors hvp run --vector vector.safetensors -o vector.safetensors
echo localhost >hosts
[ -z "$MPIEXEC" ] || MPIEXEC=${MPIEXEC%% *} keeps hosts launch --hostfile hosts --dry-run train --data digits --trace hosts
printf 'dense out=4\nrelu\ndense\n' >layers
mkdir links && cp table.csv target.csv && ln -s ../target.csv links/a.csv
works train run.ini --data links --label y --model file:path=layers --threads 1 --output layered
keeps layers train --data digits --model file:path=layers --trace layers
for name in layers run.ini; do keeps $name report layered --format markdown -o $name; done
keeps target.csv predict layered new.csv -o target.csv
echo {} >run/python-labels.json && ln -s run/python-labels.json labels
expect 3 "needs that file" "$TALLY" report run --format markdown -o labels

# A redirected stream is a regular file only behind a link.
for command in "predict run new.csv -o" "report run --format markdown -o"; do
    # shellcheck disable=SC2086 # several words
    expect 3 "not a regular file" "$TALLY" $command /dev/fd/9 9>stream
done

# A run inside the data is not data.
for output in parts/run parts/again parts parts/last; do
    "$TALLY" train --data parts --label y --steps 2 --threads 1 --output $output 2>err || fail "$output: $(<err)"
    grep -q "120 rows" err || fail "before $output: $(<err)"
done

# A plot replaces only a plot.
keeps new.csv report run --plots new.csv
works report run --plots figures
works report second --plots figures/loss-steps.svg
works report run --plots figures
echo "<!-- edited -->" >>figures/loss-steps.svg
keeps figures/loss-steps.svg report run --plots figures/loss-steps.svg
sed -i 's/Helvetica/Times/' figures/loss-time.svg
keeps figures/loss-time.svg report run --plots figures/loss-time.svg

# Without the list, a plot is the user's file.
mkdir old
works report folder --plots old/loss-steps.csv
rm old/.tally-plots
keeps old/loss-steps.csv report second --plots old/loss-steps.csv
printf '<svg xmlns="http://www.w3.org/2000/svg">\n</svg>\n' >old/drawing.svg
keeps old/drawing.svg report second --plots old/drawing.svg

mkdir game && cp table.csv game/samples.csv
keeps game/samples.csv train --trainer game --game gan --data game/samples.csv --label y --steps 2 --output game
cp table.csv game/shards.csv
keeps game/shards.csv train --data game/shards.csv --label y "${tiny[@]}" --hosts 2 --shards dirichlet --output game
works train --data game/samples.csv --label y "${tiny[@]}" --output game

for run in run second; do
    works report $run --plots loss.csv
    works predict $run new.csv -o predictions.csv
    works export run -o run/model.safetensors
    works train --data table.csv --label y "${tiny[@]}" --trace trace.json
done
finish
