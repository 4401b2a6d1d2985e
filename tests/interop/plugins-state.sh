#!/usr/bin/env bash
# Plug-ins learn their context, and each rank's state is its own and is saved with the run.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
# shellcheck source=tests/tools/bench-lib.sh
. "$(dirname "$0")/../tools/bench-lib.sh"
use_pytorch_2
export TALLY_PYTHON=$python
cd "$work" || exit 1
cp "$root"/docs/example/{ef21,low_rank}.py "$root/tests/parallel/plugin/stateful.py" .
echo "calls = 0" >counter.py
data=(--data digits --model mlp:hidden=16 --threads 1 --precision float)
job=("${data[@]}" --optimizer sgd --lr 0.1)

weights() { "$@" --quiet --json 2>>err | field final_weights_xxh3; }
equal() { [[ -n $2 && $2 == "$3" ]] || fail "$1: $2, expected $3: $(<err)"; }

# resumes FILES FLAGS...: from the middle of the run, to the same weights.
resumes() {
    local train=("$TALLY" train --comm sim:ranks=3) file
    for file in $1; do train+=(--plugin "$file"); done
    rm -rf run again err
    equal "$*" "$(weights "${train[@]}" "${job[@]}" "${@:2}" --steps 12 --checkpoint-every 6 --output run)" \
        "$(weights "${train[@]}" --resume run/checkpoints/step-000000000006 --output again)"
    ! grep -E "state lacks|is reset" err || fail "$*: not all is saved"
}

"${CC:-cc}" -shared -fPIC -I"$root/include" "$root/docs/example/ef21.c" -lm -o ef21.so
resumes ef21.so --compression ef21_int8 --bucket 1
# The example sums each sender's differences, so with a wrong sender it would not follow all-reduce.
loss() { "$TALLY" train "${job[@]}" --recipe manual --precision float --comm sim:ranks=3 --steps 40 --quiet --json "$@" | field test_loss; }
awk "BEGIN { exit ($(loss) / $(loss --plugin ef21.so --compression ef21_int8) - 1) ^ 2 > 1e-6 }" || fail "EF21 in C differs from all-reduce"
resumes "ef21.so stateful.py" --compression ef21_int8 --aggregate smooth
resumes ef21.so --compression ef21_int8 --trainer server --consistency bsp
resumes ef21.py --compression ef21 --trainer server:servers=all --consistency bsp
resumes stateful.py --compression scaled --trainer server --consistency bsp
resumes low_rank.py --compression low_rank --bucket 1
resumes stateful.py --compression scaled --aggregate smooth
resumes stateful.py --compression scaled --model.sparse true
resumes stateful.py --exchange vote --aggregate smooth_pieces
resumes ef21.py --compression ef21 --strategy sparseloco
resumes ef21.py --compression ef21 --exchange.back coded --bucket 1
expect 0 "reset on all ranks: plug-in state" "$TALLY" train --plugin ef21.py --resume run --steps 14 --comm sim:ranks=2

async=("$TALLY" train --plugin ef21.so --comm sim:ranks=4 --quiet)
"${async[@]}" "${data[@]}" --compression ef21_int8 --strategy async --steps 30 --output async 2>err || fail "$(<err)"
if ! "${async[@]}" --resume async --steps 40 2>err || grep "is reset" err; then fail "async: $(<err)"; fi

own=(train "${job[@]}" --steps 6 --plugin stateful.py)
equal "simulated ranks" "$(weights "$TALLY" "${own[@]}" --compression scaled --comm sim:ranks=2)" \
    "$(weights ranks 2 "${own[@]}" --compression scaled)"
for method in --exchange=gather --mix=gossip:method=choco --trainer=server:servers=1; do
    "$TALLY" "${own[@]}" --compression checked --comm sim:ranks=3 $method >out 2>&1 || fail "$method: $(<out)"
done
expect 2 "needs form=all" "$TALLY" "${own[@]}" --compression checked --comm sim:ranks=3 --exchange.back coded
expect 0 "state lacks steps of unsaved" "$TALLY" "${own[@]}" --compression unsaved --output lossy

# Equal methods get equal recipes, and no row inherits the state of another.
holds "named['half']['target_bytes'] == named['fp16']['target_bytes'] > 0 and len(rows) == 4 and
    len({x['loss'] for x in rows if 'scaled' in x['strategy']}) == 1" train "${data[@]}" --plugin stateful.py \
    --comm sim:ranks=3 --rounds 1 --baseline none --epochs 1 --target-loss 2 --compare fp16,half,scaled,scaled:seed=1
finish
