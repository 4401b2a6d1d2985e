#!/usr/bin/env bash
# Each method resumes without the files of a lost rank, and on other ranks.  It says what it has reset, and its loss
# stays near that of the undisturbed run.  With all files it is exact, and a damaged file is never taken for a lost one.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
root=$(realpath "$(dirname "$0")/../../..")
cd "$work" || exit 1
common=(--data digits --model mlp:hidden=24 --steps 120 --seed 3 --threads 1 --log-every 5 --checkpoint-every 70)
step=checkpoints/step-000000000070

train() { timeout -k 5 120 "$TALLY" train --comm "sim:ranks=$1" "${@:2}" --json; }

# peak RUN: the highest training loss that it has logged after the checkpoint.
peak() {
    sed -n 's/^{"step":\([0-9]*\),"name":"train\/loss","value":\([^,}]*\).*/\1 \2/p' "$1/metrics.jsonl" |
        awk '$1 > 70 && $2 > max { max = $2 } END { print max }'
}

not_above() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a != "" && b != "" && a + 0 <= 1.5 * b + 0.1) }'; }

# interrupted [FILE...]: run <- the run as a failure after the checkpoint leaves it, without those files.
interrupted() {
    rm -rf run && cp -r whole run
    rm -r run/checkpoints/step-000000000120 run/metrics.jsonl
    local file
    for file; do compgen -G "run/$step/$file" | xargs rm || fail "$name has no $file"; done
}

# continues RANKS REPORT: it says REPORT once, or no report if that is empty, and goes on learning.
continues() {
    local what="$name on $1 ranks"

    train "$1" --resume run "${plugin[@]}" >out 2>err || { fail "$what: $(tail -n 3 err)" && return; }
    grep -q 'resumed from step 70 of 120' err || fail "$what has not resumed: $(<err)"
    [[ $(grep -cE "the checkpoint (lacks|was written).*$2" err) == $((${#2} > 0)) ]] ||
        fail "$what: expected \"$2\": $(grep warning err)"
    not_above "$(peak run)" "$(peak whole)" || fail "$what: the loss rises to $(peak run), not $(peak whole)"
    not_above "$(field test_loss <out)" "$(field test_loss <whole.json)" ||
        fail "$what: a test loss of $(field test_loss <out), not $(field test_loss <whole.json)"
}

# method TRAITS OPTIONS LOST MORE: the reports without the file of rank 1, and on six ranks.  The traits:
#     exact     the manual promises the same weights       even      it needs an even number of ranks
#     full      only in the long form of this test         several   it needs more than one rank
#     unsent    most progress is in the ranks' own weights, so the loss of all of them raises the training loss
method() {
    local options
    name=$2 plugin=()
    read -ra options <<<"$2"
    [[ $1 != *full* ]] || is_full || return 0
    [[ ${options[0]} != --plugin ]] || plugin=("${options[@]:0:2}")
    rm -rf whole
    train 4 "${common[@]}" "${options[@]}" --output whole >whole.json 2>err || { fail "$name: $(<err)" && return; }

    interrupted
    continues 4 ""
    [[ $1 != *exact* || $(field final_weights_xxh3 <out) == "$(field final_weights_xxh3 <whole.json)" ]] ||
        fail "$name is not exact"
    interrupted
    continues 6 "$4"
    interrupted
    [[ $1 == *several* ]] || train 1 --resume run "${plugin[@]}" >out 2>err || fail "$name on one rank: $(<err)"
    not_above "$(field test_loss <out)" "$(field test_loss <whole.json)" || fail "$name on one rank: $(<out)"
    [[ -n $3 ]] || { interrupted && continues 3 "" && return; }

    interrupted rank-00001.safetensors
    continues 4 "$3"
    interrupted rank-00001.safetensors
    [[ $1 == *even* ]] || continues 3 "by 4 ranks, not 3, and lacks rank-00001"
    interrupted 'rank-*'
    [[ $1 == *unsent* ]] || continues 4 "and . more file"
    interrupted
    printf x | dd of=run/$step/rank-00001.safetensors bs=1 seek=20 conv=notrunc status=none
    expect 3 "rank-00001.safetensors is corrupt.*remove a damaged" train 4 --resume run "${plugin[@]}"
    truncate -s -1 run/$step/rank-00001.safetensors
    expect 3 "rank-00001.safetensors has .* bytes" train 6 --resume run "${plugin[@]}"
}

feedback='error feedback \(error'
method exact "--strategy vote" 'reset on rank 1: momentum \(m, v\), error feedback \(residual, scale\)$' 'reset on ranks 4-5: momentum \(m, v\), error feedback'
method exact,full "--strategy vote --optimizer signum" 'reset on rank 1: momentum \(m\)$' 'reset on ranks 4-5: momentum \(m\)$'
method exact "--compression topk" "reset on rank 1: .*$feedback" "reset on ranks 4-5: .*$feedback"
method exact "--exchange powersgd" "reset on rank 1: $feedback" "reset on ranks 4-5: $feedback"
method exact,unsent "--strategy sparseloco --mix.every 8" "reset on rank 1: $feedback.*copied from another rank to rank 1: optimizer" \
    "reset on ranks 4-5: $feedback.*copied from another rank to ranks 4-5: optimizer"
method exact "--strategy diloco --mix.every 8" 'copied .* to rank 1: .*local model' 'copied .* to ranks 4-5: .*local model'
method exact "--mix outer:delay=1" 'copied .* to rank 1: .*start' 'copied .* to ranks 4-5: .*start'
method exact,full "--mix streaming:every=9,overlap=2,merge=carry" 'to rank 1: .*fragments' 'to ranks 4-5: .*fragments'
method exact,even,several "--mix outer --groups 2 --compression topk" 'to rank 1: .*local model' 'to ranks 4-5: .*local model'
method exact "--mix gossip:method=choco,graph=ring --compression topk" 'reset on all ranks: .*local model' 'reset on all ranks: .*local model'
method exact,full "--mix gossip:method=push_sum --optimizer momentum:form=heavyball --lr 0.03" 'reset on all ranks' 'reset on all ranks'
method exact "--mix federated:method=scaffold,every=8 --lr 0.1" 'reset on all ranks: .*own' 'reset on all ranks: .*own'
method exact,full "--estimator sarah" 'recomputed .* on all ranks: gradient' 'recomputed .* on all ranks: gradient'
method exact "--estimator saga" 'recomputed .* on all ranks: gradient' 'recomputed .* on all ranks: gradient'
method exact "--strategy pdadmm" 'recomputed from the weights on .*: trainer state' ""
method exact,full "--strategy mdlam" 'recomputed from the weights on .*: trainer state' ""
method exact "--trainer layerwise" "" ""
method - "--strategy async" "" ""
method exact "--trainer server:servers=all --consistency bsp --compression sign" \
    'reset on all ranks: trainer state \(known, memory' 'reset on all ranks: trainer state \(known, memory'
if "${CC:-cc}" -shared -fPIC -I"$root/include" "$root/tests/compat/7/runs/plugin.c" -o plugin.so; then
    method exact "--plugin ./plugin.so --compression truncate" "reset on rank 1: $feedback" "reset on ranks 4-5: $feedback"
else
    skip_part "a plug-in needs a C compiler"
fi

# The checkpoint before an incomplete one is preferred if it is complete, and then the run stays exact.
name=vote plugin=()
rm -rf whole
train 4 "${common[@]}" --strategy vote --output whole --quiet >whole.json
rm -rf run && cp -r whole run && rm run/checkpoints/*120/rank-00002.safetensors
expect 0 "skipped newer checkpoints: .*rank-00002.safetensors is missing" train 4 --resume run
[[ $(field final_weights_xxh3 <out) == "$(field final_weights_xxh3 <whole.json)" ]] || fail "the older one is not exact"
rm run/checkpoints/*/rank-00002.safetensors
expect 0 "resumed from step 120" train 4 --resume run

# Working directories stand for the disks of three hosts.  In another order the run is exact, and it survives rank 0's.
on_disks() {
    local disk words=()

    for disk in $1; do words+=(: -n 1 -wdir "$work/$disk" "$TALLY" train --json "${@:2}"); done
    # shellcheck disable=SC2086 # the launcher is several words
    timeout -k 5 120 $MPIEXEC "${words[@]:1}"
}
if [[ -n $MPIEXEC ]]; then
    mkdir a b c
    on_disks "a b c" "${common[@]}" --strategy vote --output run --quiet >whole.json
    rm -r {a,b,c}/run/checkpoints/*120 a/run/metrics.jsonl
    for disk in a b c; do cp -r $disk other-$disk; done
    expect 0 "resumed from step 70" on_disks "other-c other-a other-b" --resume run
    [[ $(field final_weights_xxh3 <out) == "$(field final_weights_xxh3 <whole.json)" ]] || fail "other disks: not exact"
    expect 0 "not 2, and lacks rank-00000.*dropped with 1 rank: momentum" on_disks "c b" --resume run

    # Disk b misses a job.  Its checkpoint of step 4 is complete, but must not take the run back.
    tiny=(--data digits --model mlp:hidden=8 --threads 1 --steps 4 --keep 5 --checkpoint-every 100)
    mkdir d e
    on_disks "a b" "${tiny[@]}" --strategy vote --output missed --quiet >/dev/null
    on_disks "a d" --resume missed --steps 8 --quiet >/dev/null
    expect 0 "resumed from step 8" on_disks "b a" --resume missed --steps 12
    expect 0 "resumed from step 4" on_disks "e b" --resume missed/checkpoints/step-000000000004 --steps 6
    expect 0 "resumed from step 6" on_disks "d a b" --resume missed
    on_disks "a b" "${tiny[@]}" --zero --optimizer adam --ranks 2 --output shards --quiet >/dev/null
    cp -r b/shards d
    on_disks "a d" --resume shards --steps 12 --quiet >/dev/null
    expect 3 "checkpoint of step 12, but these hosts cannot read all" on_disks "b a" --resume shards
    expect 0 "resumed from step 12" on_disks "d a" --resume shards
    [[ -z $(find {a,b,d}/{missed,shards} -name 'abandoned-0*') ]] || fail "a missed job counts as a branch"
    expect 0 "resumed from step 4" on_disks "a b" --resume shards/checkpoints/step-000000000004 --output fork --steps 5

    # Each disk continues the run on its own.  The longer branch wins, and the other stays whole.
    on_disks "a b" "${tiny[@]}" --strategy vote --validation-split 0.1 --validate-every 2 --keep 1 --output apart --quiet >/dev/null
    on_disks a --resume apart --steps 8 --quiet >/dev/null
    on_disks "b b" --resume apart --steps 10 --lr 0.0001 --quiet >/dev/null
    cp -r a/apart branch && cp -r b/apart/best winner
    mkdir {a,b}/apart/model && echo a >a/apart/model/model.safetensors && echo b >b/apart/model/model.safetensors
    expect 0 "resumed from step 10" on_disks "a b" --resume apart
    for part in checkpoints best metrics.jsonl manifest.json; do
        diff -r "branch/$part" "a/apart/abandoned-000000000008/$part" || fail "the other branch has lost its $part"
    done
    cmp {winner,a/apart/best}/manifest.json || fail "the best checkpoint is that of the other branch"
    [[ $(<a/apart/model/model.safetensors) == a ]] || fail "the user's model was replaced"
    [[ -z $(find a/apart/checkpoints -name 'rank-00001*') ]] || fail "the private state of rank 1 has spread"
    on_disks "a b" "${tiny[@]}" --ranks 4 --output virtual --quiet >/dev/null
    expect 0 "resumed from step 4" on_disks "e a" --resume virtual --steps 6
fi

# Running statistics of a rank's own.
printf '%s\n' 'dense out=16' batch_norm relu dense >net.txt
rm -rf whole
train 4 "${common[@]}" --model file:path=net.txt --batch-norm local --output whole --quiet >whole.json
interrupted buffers-00001.safetensors
name="batch norm" && continues 4 'reset on rank 1: buffers'

# A shard of the optimizer and a pipeline stage cannot be reset.
for split in "--zero shard-00001 optimizer" "--pipeline=2 weights-00001 stage"; do
    read -r option file word <<<"$split"
    rm -rf whole
    train 2 "${common[@]}" "$option" --output whole --quiet >/dev/null
    interrupted "$file.safetensors"
    expect 3 "$file.safetensors is missing, and no other file has .*$word.*copy" train 2 --resume run
done

# Runs of earlier releases.
for stored in 1/runs/{vote,topk,powersgd,admm} 2/runs/{gossip,outer} 4/runs/{diloco,sparseloco} 5/runs/pdadmm; do
    stored=$root/tests/compat/$stored
    rm -rf run && cp -r "$stored" run && rm run/checkpoints/*/rank-00000.safetensors
    expect 0 "lacks rank-00000" env -C "$root/tests/compat" "$TALLY" train --resume "$work/run" --json \
        --comm "sim:ranks=$(($(<"$stored.ranks") + 1))" --steps $(($(nested steps <"$stored.json") + 60))
    not_above "$(field test_loss <out)" "$(<"$stored.continued")" || fail "$stored: $(field test_loss <out)"
done
finish
