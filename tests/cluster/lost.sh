#!/usr/bin/env bash
# --snapshot-every on one host: tally launch restarts the run after the loss of a process, and it ends with the weights
# of the undisturbed run.  partition.sh loses a host.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"

[ -n "$MPIEXEC" ] || skip "there is no mpirun"
read -ra own_mpirun <<<"$MPIEXEC"
unset MPIEXEC
cd "$work" || exit 1
common=(--data digits --model mlp:hidden=24 --batch-size 8 --seed 3 --threads 1 --schedule constant)
# The error feedback of topk, and a shard of the optimizer, belong to single ranks.
compressed=("${common[@]}" --ranks 6 --exchange gather --compression topk)
sharded=("${common[@]}" --ranks 6 --optimizer adam --zero)
endless=(--trainer.nap 0.01 --steps 1000000 --log-every 1)

start() { # ARGUMENTS... of tally launch
    mark
    timeout --foreground -k 5 300 "$TALLY" launch -n 3 --host-timeout 60 "$@" >out 2>err </dev/null &
    launcher=$!
}
has_saved() { grep -qs '"saved": [1-9]' "$@"; }
has_temporary_checkpoint() { has_saved tally-run-*/elastic.json; }
has_temporary_folder() { compgen -G 'tally-run-*' >/dev/null; }

# lose SIGNAL "PROCESSES": the next launch continues from a checkpoint.
lose() {
    local pids=() p
    for p in $2; do pids+=("$(rank_process "$p")"); done
    kill "-$1" "${pids[@]}" || fail "no process $2: $(tail -n 3 err)"
    await grep -q "launch 2 runs .* from step [1-9]" err
}

# stop_and_compare FOLDER OPTIONS...: it has the weights of an undisturbed run, and each step once in its metrics.
stop_and_compare() {
    local checkpoint steps
    kill -TERM "$launcher"
    wait "$launcher"
    (($? == 75)) || fail "the stopped job did not return 75: $(tail -n 5 err)"
    checkpoint=$(cd "$1" && printf '%s\n' checkpoints/step-* | tail -n 1)
    steps=$((10#${checkpoint##*-}))
    rm -rf undisturbed
    "$TALLY" train "${@:2}" --steps "$steps" --comm sim:ranks=6 --quiet --output undisturbed 2>log || fail "$(<log)"
    cmp {"$1",undisturbed}/"$checkpoint/weights.safetensors" || fail "$*: other weights"
    sed -n 's|^{"step":\([0-9]*\),"name":"train/loss".*|\1|p' "$1/metrics.jsonl" | cmp - <(seq "$steps") ||
        fail "$*: the metrics do not have each of $steps steps once"
}

# ---- with the key in a run file, and then in the stored run ----

echo "snapshot-every = 10" >run.ini
start --survive train run.ini "${sharded[@]}" "${endless[@]}" --output run
await has_saved run/elastic.json
lose KILL "0 1"
stop_and_compare run "${sharded[@]}"
start train --resume run
await grep -q "launch 3 runs" err
stop_and_compare run "${sharded[@]}"

# ---- without --output: an interrupted run is kept ----

start train "${compressed[@]}" "${endless[@]}" --snapshot-every 10
await has_temporary_checkpoint
folder=$(echo tally-run-*)
[ "$(stat -c %a "$folder")" = 700 ] || fail "others may read $folder"
lose KILL "0 1 2"
stop_and_compare "$folder" "${compressed[@]}"
grep -q -- "--resume $folder" err || fail "the folder is not named: $(<err)"
rm -r "$folder"

# ---- without --output, to the end: the weights are those of the command without the option ----

short=(train "${common[@]}" --steps 50 --trainer.nap 0.002 --json)
whole=$("$TALLY" launch -n 3 "${short[@]}" --quiet 2>/dev/null | field final_weights_xxh3)
hold_rank 1 35 0.002
start "${short[@]}" --snapshot-every 10 --stall-timeout 1
unset LD_PRELOAD
await test -e held
await has_temporary_checkpoint
lose STOP 1
wait "$launcher" || fail "without process 1: exit $?: $(tail -n 5 err)"
grep -q "launch 2 runs .* from step 30," err || fail "more than 10 steps are lost: $(<err)"
[[ -n $whole && $(field final_weights_xxh3 <out) == "$whole" ]] || fail "other weights without process 1"
! has_temporary_folder || fail "a finished run has left its temporary folder"

# ---- without --output, a run that would be saved without the option stays ----

for long in "1e18 --checkpoint-every=2" "0 --seed=3"; do
    TALLY_LONG_RUN_SECONDS=${long% *} expect 0 "has all of tally-run-" "$TALLY" launch -n 1 --host-timeout 60 train \
        "${common[@]}" --steps 4 --snapshot-every 3 --quiet "${long#* }"
    [ -f "$(echo tally-run-*)/checkpoints/step-000000000004/weights.safetensors" ] || fail "$long: the model is lost"
    rm -rf tally-run-*
done

# ---- a job script that is repeated with more steps ----

for steps in 4 8; do
    ((steps == 4)) && begin="ranks, after" || begin="from step 4,"
    expect 0 "$begin" "$TALLY" launch -n 1 --host-timeout 60 train "${common[@]}" --snapshot-every 3 \
        --checkpoint-every 2 --keep 9 --steps $steps --auto-resume repeated
done
[[ -d repeated/checkpoints/step-000000000002 && -d repeated/checkpoints/step-000000000008 ]] ||
    fail "the checkpoints of the repeated job: $(ls repeated/checkpoints)"

# ---- a single process without a launcher saves as often ----

"$TALLY" train "${common[@]}" run.ini --steps 15 --quiet --output alone >out 2>err || fail "$(<err)"
[ -d alone/checkpoints/step-000000000010 ] || fail "the checkpoints of one process: $(ls alone/checkpoints)"

# ---- refusals and failures ----

expect 2 "snapshot-every needs .* tally launch" "${own_mpirun[@]}" -n 1 "$TALLY" train "${common[@]}" run.ini
expect 2 "remove --comm" "$TALLY" launch train "${common[@]}" --snapshot-every 10 --comm sim:ranks=6
expect 2 "cannot be used with" "$TALLY" launch -n 2 train --data digits --snapshot-every 10 --trainer server
expect 7 "that would repeat" "$TALLY" launch -n 1 --host-timeout 60 train "${common[@]}" --snapshot-every 1000 --lr 1e30
! has_temporary_folder || fail "a run without a checkpoint has left its temporary folder"
finish
