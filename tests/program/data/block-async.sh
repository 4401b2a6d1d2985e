#!/usr/bin/env bash
# In block order, an epoch of asynchronous workers uses each sample once, at any speeds.
. "$(dirname "$0")/../lib.sh"
counter=$(realpath "$(dirname "$0")/../../data/order/uses.py")
cd "$work" || exit 1
python3 -c 'print(*(f"x{k}" for k in range(480)), "label", sep=",")
for i in range(480): print(*(float(k == i) for k in range(480)), "ab"[i % 2], sep=",")' >rows.csv

training=(--data rows.csv --data.scale none --label label --model softmax --recipe manual --precision float --optimizer sgd --schedule constant
    --batch-size 4 --validate 0 --threads 1 --shards blocks --strategy async)
losing=(--epochs 2 --trainer.nap 0.02 --stall-timeout 1 --checkpoint-every 10)
train() { "$TALLY" train "${training[@]}" --comm sim:ranks=4 --trainer.nap 0.05 "$@" >out 2>&1 || fail "$*: $(tail -n 3 out)"; }
# resume RUN ARGUMENTS: from its first checkpoint.
resume() {
    find "$1/checkpoints" -name 'step-*' | sort | tail -n +2 | xargs rm -r
    rm "$1/metrics.jsonl"
    "$TALLY" train --resume "$@" --comm sim:ranks=4 >out 2>&1 || fail "resuming: $(tail -n 3 out)"
}
# check USES AFTERWARDS ARGUMENTS
check() {
    local rate

    for rate in 0.001 0.002; do
        rm -rf $rate
        train --lr $rate --output $rate "${@:3}"
        $2 $rate
    done
    [[ $(python3 "$counter" 0.001 0.002) == "$1" ]] || fail "${*:2}: rows by their uses: $(python3 "$counter" 0.001 0.002)"
}

slow=(--attack "straggler:ranks=3,factor=3")
check "0 480" true --epochs 1 "${slow[@]}"
check "0 0 480" true --epochs 2 "${slow[@]}" --trainer.servers 2
check "0 480" true --epochs 1 "${slow[@]}" --consistency ssp
check "0 480" true --epochs 1 "${slow[@]}" --consistency downpour
check "0 480" resume --epochs 1 "${slow[@]}" --checkpoint-every 12 --keep 9

# The batches of a worker that is taken for lost go to another.
[[ -n $MPIEXEC ]] || { skip_part "losing a worker needs MPI" && finish; }
for rate in 0.001 0.002; do
    rm -rf $rate pid
    # shellcheck disable=SC2086,SC2016
    timeout -k 5 200 $MPIEXEC -n 2 "$TALLY" train "${training[@]}" "${losing[@]}" --lr $rate --output $rate : \
        -n 1 sh -c 'echo $$ >pid && exec "$@"' - "$TALLY" train "${training[@]}" "${losing[@]}" --lr $rate --output $rate >out 2>err &
    await compgen -G "$rate/checkpoints/step-????????????" >/dev/null
    kill -STOP "$(cat pid)"
    await grep -q "has been silent" err
    kill -CONT "$(cat pid)"
    wait $! || fail "with a lost worker: $(tail -n 3 err)"
done
[[ $(python3 "$counter" 0.001 0.002) == "0 0 480" ]] || fail "with a lost worker: $(python3 "$counter" 0.001 0.002)"
finish
