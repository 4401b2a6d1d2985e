#!/usr/bin/env bash
# --shards blocks and --shards local.  Ranks in different working directories count as hosts with their own files.
. "$(dirname "$0")/../lib.sh"
generator=$(realpath "$(dirname "$0")/../../data/order/parts.py")
cd "$work" || exit 1
export TALLY_CACHE=$work/cache
small=(--data parts --label label --model mlp:hidden=8 --threads 1)
near() { within "$1" "$2" "$3" || fail "$4: $2, expected $3"; }

python3 "$generator" parts 40 100
in_blocks() { TALLY_CACHE_MIN=0 TALLY_BLOCK_BYTES=${bytes:-200} "$TALLY" "$@"; }
fixed=(train "${small[@]}" --shards blocks:window=0.2 --recipe manual --precision float --schedule constant --global-batch-size 48
    --class-weights balanced --quiet --json)

# Other ranks take the same steps, also after resuming, and hold out the same samples.
loss=$(in_blocks "${fixed[@]}" --steps 100 | field validate_loss)
in_blocks "${fixed[@]}" --steps 30 --comm sim:ranks=3 --output run >/dev/null
bytes=400 expect 8 "other blocks" in_blocks train --resume run --steps 100
near 1e-4 "$(in_blocks train --resume run --steps 100 --comm sim:ranks=2 --quiet --json | field validate_loss)" \
    "$loss" "the loss after resuming"
near 1e-4 "$(in_blocks eval --checkpoint run --json | field loss)" "$loss" "the loss of tally eval"

# Every rank has samples of all classes, so the vote needs no warning.
in_blocks train "${small[@]}" --shards blocks --strategy vote --comm sim:ranks=4 --epochs 8 --json >out 2>err
! grep "worse model" err || fail "a warning about shards"
near 0.05 "$(field validate_accuracy <out)" 0.96 "the accuracy of the vote"

# pdADMM speaks before it reads: this file has no rows.
truncate -s 1T huge.npy
expect 4 "needs all samples in memory" "$TALLY" train --data csv:train=huge.npy --strategy pdadmm

[[ -n $MPIEXEC ]] || { skip_part "--shards local needs MPI" && finish; }
python3 "$generator" a/parts 1 300 cd 1
python3 "$generator" b/parts 3 400 abcd 2
mkdir pooled
cp b/parts/* pooled
cp a/parts/part-000.csv pooled/part-009.csv
# shellcheck disable=SC2086
on_hosts() { $MPIEXEC -n 1 -wdir "$work/a" "$TALLY" train "$@" : -n 2 -wdir "$work/b" "$TALLY" train "$@"; }
private=("${small[@]}" --shards local --quiet --json)

# With whole shards as batches, the steps are those on the pooled rows.
whole=(--validate 0 --steps 20 --recipe manual --precision float --class-weights balanced --test-data "$work/parts/part-015.csv")
near 1e-3 "$(on_hosts "${private[@]}" "${whole[@]}" --batch-size 600 | field test_loss)" \
    "$("$TALLY" train "${private[@]}" "${whole[@]}" --data pooled --batch-size 1500 | field test_loss)" "private files"
for method in "--strategy async" "--strategy auto" "--mix federated --lr 0.2"; do
    # shellcheck disable=SC2086
    near 0.07 "$(on_hosts "${private[@]}" --steps 300 $method | field validate_accuracy)" 0.95 "$method"
done
# The hosts have 300 and 2 x 600 samples, so an epoch has 5 steps of 100 samples on each rank.
unequal=("${small[@]}" --shards local --validate 0 --batch-size 100 --epochs 1)
expect 0 "leaves out 200 of 1500 training samples and has 200 repetitions; 200 samples are not used" on_hosts "${unequal[@]}"
expect 0 "the workers left out [0-9]* of 1500" on_hosts "${unequal[@]}" --strategy async
expect 2 "only servers" on_hosts "${private[@]}" --strategy async --trainer.computes false --trainer.servers 1
finish
