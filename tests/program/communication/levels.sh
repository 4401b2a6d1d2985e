#!/usr/bin/env bash
# Hosts with several ranks send the bytes of one rank, learn, and resume on any placement.  The exceptions stay flat.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
stored=$(realpath "$(dirname "$0")/../../compat")
cd "$work" || exit 1
common=(--data digits --model mlp:hidden=128 --global-batch-size 120 --steps 60 --threads 1)

# train COMM OPTIONS...: the result goes to out.
train() { timeout -k 5 120 "$TALLY" train --comm "sim:$1" "${@:2}" --json >out 2>err || fail "$*: $(tail -n 3 err)"; }

holds() { awk "BEGIN { exit !($1) }" || fail "$name: $2: not $1"; }

interrupt() { rm -rf run && cp -r whole run && rm -r run/checkpoints/step-000000000060 run/metrics.jsonl; }

method() {
    local bytes hash loss
    name=$*
    train ranks=2 "${common[@]}" "$@"
    bytes=$(field bytes_away_per_rank_per_step <out) loss=$(field test_loss <out)
    rm -rf whole
    train ranks=6,node=3 "${common[@]}" "$@" --output whole --checkpoint-every 31
    holds "3 * $(field bytes_away_per_rank_per_step <out) <= 1.1 * $bytes" "bytes between hosts"
    holds "$(field test_loss <out) <= 1.5 * $loss" "loss"
    hash=$(field final_weights_xxh3 <out) loss=$(field test_loss <out)
    interrupt
    train ranks=6,node=3 --resume run
    [[ $(field final_weights_xxh3 <out) == "$hash" ]] || fail "$name: the resumed run differs"
    interrupt
    rm -f run/checkpoints/step-000000000031/rank-00001.safetensors
    train ranks=6,node=4 --resume run
    holds "$(field test_loss <out) <= 1.25 * $loss" "loss on other hosts, without a rank's file"
}

method --compression bf16
method --compression qsgd:levels=127,norm=inf --exchange gather:back=coded
method --compression topk:k=0.05
method --compression sign
method --strategy sparseloco --lr 0.005
method --strategy sparseloco --groups 2
method --strategy diloco --groups 2

# has_levels 1|2 COMM OPTIONS...
has_levels() {
    rm -rf run
    train "$2" --data digits --model mlp:hidden=4 --steps 1 --threads 1 --output run "${@:3}"
    [[ $(grep -c '"exchange": .*levels=2' run/manifest.json) == $(($1 - 1)) ]] || fail "expected levels $*"
}

has_levels 2 ranks=3,node=2 --zero
has_levels 2 ranks=4,node=2 --compression bf16 --attack sign_flip:ranks=1
for option in "--exchange.levels 1" "--aggregate median" "--optimizer signum" "--ranks 4"; do
    read -ra words <<<"$option"
    has_levels 1 ranks=4,node=2 --compression bf16 "${words[@]}"
done

# The slices of a sparse round are as long as the buckets of one rank.
has_levels 2 ranks=4,node=2 --strategy sparseloco --model.hidden 4096 --batch-size 1
grep -q '"bucket": "2048"' run/manifest.json || fail "SparseLoCo has $(grep '"bucket"' run/manifest.json)"

# Runs of earlier releases keep their form.
rm -rf run && cp -r "$stored/9/runs/two-levels" run
train ranks=4,node=2 --resume run --steps 100
[[ $(nested options exchange <out) == *back=full* ]] || fail "a stored run has changed its replies"
rm -rf run && cp -r "$stored/1/runs/topk" run
train ranks=4,node=2 --resume run --steps 100
[[ $(nested options exchange <out) != *levels=2* ]] || fail "a stored run has changed its levels"

# A run that began on one rank sends what a new one does on many hosts, and has its buckets.
wide=(--data digits --model mlp:hidden=256x256 --global-batch-size 64 --threads 1)
for name in "--compression qsgd:norm=inf" "--compression sign" "--strategy vote" --zero; do
    read -ra words <<<"$name"
    train ranks=16,node=2 "${wide[@]}" "${words[@]}" --steps 2
    bytes=$(field bytes_away_per_rank_per_step <out) bucket=$(nested options bucket <out)
    rm -rf run
    train ranks=1 "${wide[@]}" "${words[@]}" --steps 1 --output run
    train ranks=16,node=2 --resume run --steps 3
    holds "$(field bytes_away_per_rank_per_step <out) == $bytes" "bytes after a start on one rank"
    holds "$(nested options bucket <out) == $bucket" "buckets after a start on one rank"
done
rm -rf run
train ranks=1 "${wide[@]}" --bucket 100 --steps 1 --output run
train ranks=4 --resume run --steps 2
holds "$(nested options bucket <out) == 100" "a given bucket after a resume"

# Derived levels give way to a flag that needs each rank's message, and given ones do not.
has_levels 2 ranks=4 --compression bf16
train ranks=4 --resume run --steps 2 --aggregate median
[[ $(nested options exchange <out) == gather:* && $(nested options exchange <out) != *levels=2* ]] ||
    fail "the median has $(nested options exchange <out)"
has_levels 2 ranks=4 --compression bf16 --exchange.levels 2
expect 2 "needs the message of each rank" "$TALLY" train --comm sim:ranks=4 --resume run --steps 2 --aggregate median

# A run file and a run on one host leave room for the flags that need one level.
equal_bits() {
    local node hashes=()
    for node in 4 2; do
        rm -rf run && cp -r whole run
        train "ranks=4,node=$node" "$@"
        hashes+=("$(field final_weights_xxh3 <out)")
    done
    [[ ${hashes[0]} == "${hashes[1]}" ]] || fail "$name: the hosts change the result of $*"
}
for name in --zero "--strategy vote" "--compression sign"; do
    read -ra words <<<"--data digits --model mlp:hidden=8 --steps 2 --threads 1 $name"
    rm -rf whole
    train ranks=4,node=4 "${words[@]}" --output whole
    "$TALLY" train "${words[@]}" --dry-run >run.ini 2>err || fail "$name: $(cat err)"
    for flag in --reproducible --ranks=4; do
        equal_bits --resume run --steps 4 "$flag"
        equal_bits run.ini "$flag"
    done
done
train ranks=4 run.ini --aggregate median
"$TALLY" train --data digits --model mlp:hidden=8 --steps 1 --strategy vote --recipe fixed --dry-run >run.ini 2>err
train ranks=2 run.ini
[[ $(nested options exchange <out) == *feedback=* ]] || fail "a run file has changed the method of the vote"
has_levels 2 ranks=4,node=2 --compression sign
train ranks=4,node=2 --resume run --steps 2 --reproducible
[[ $(nested options exchange <out) == *levels=2 ]] || fail "a run has lost the two levels that it used"

# One level that sends more than fp32 is named, with its remedy.
warns() { train ranks=16,node=8 "${wide[@]}" --steps 1 "${@:2}" && grep -q "more than the .* fp32.*$1" err; }
warns "remove --compression, or remove --reproducible" --compression bf16 --reproducible || fail "no warning of bytes"
warns "remove --zero" --zero --reproducible || fail "no warning of the bytes of --zero"
warns "remove --compression" --strategy diloco --compression bf16 --reproducible || fail "no warning of a round's bytes"
! warns "" --compression sign --reproducible || fail "a warning of bytes for signs"
! warns "" --compression bf16 --attack sign_flip:ranks=1 || fail "a warning of bytes under an attack"
! warns "" --compression bf16 || fail "a warning of bytes in two levels"

expect 2 "exchange.levels 1" "$TALLY" train --comm sim:ranks=4,node=2 --aggregate median --exchange.levels 2
expect 2 "1 or 2 levels" "$TALLY" train --comm sim:ranks=4,node=2 --zero --exchange.levels 1.5
finish
