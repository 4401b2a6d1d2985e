#!/usr/bin/env bash
# pipeline.sh — --pipeline against one rank: losses, replicas, other splits, records, failures and memory plans.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
cd "$work" || exit 1

losses() { sed -n 's/.*"\(train\|test\|validate\)\/loss".*"value": *\([^,}]*\).*/\2/p' "$1/metrics.jsonl"; }

# expect_losses REFERENCE RUN: their losses, 20 of training and those of evaluation, agree within 1e-5.
expect_losses() {
    paste <(losses "$1") <(losses "$2") |
        awk '$2 == "" || ($1 - $2) ^ 2 > (1e-5 * $1) ^ 2 { bad = 1 } END { exit bad || NR < 20 }' ||
        fail "$2: $(paste <(losses "$1") <(losses "$2"))"
}

# train RUN RANKS OPTIONS: 20 steps of the current options on simulated ranks, whose sends wait for their receives.
train() {
    "$TALLY" train --steps 20 --log-every 1 --threads 1 --quiet --json --recipe manual --precision float --batch-norm sync "${options[@]}" --output "$1" \
        --comm "sim:ranks=$2,rendezvous=true" "${@:3}" >"$1.json" || fail "$*"
}

# near A B SHARE: two numbers differ by at most that share.
near() { awk -v a="$1" -v b="$2" -v share="$3" 'BEGIN { exit !(a > 0 && (a - b) ^ 2 <= (share * a) ^ 2) }'; }

# ---- a transformer: tied embeddings, dropout, clipping, uneven stages, and a short last batch in each epoch ----

seq 1000 1900 | tr '\n' ' ' >book.txt
options=(--data book.txt --model "transformer:layers=3,heads=2,width=16,block=16,dropout=0.1" --lr 0.01
    --clip norm:max=0.3 --bucket 2 --validate 20 --batch-size 4)
train one 1 --accumulate 6
train five 5 --accumulate 6 --pipeline 5
train all 6 --accumulate 3 --pipeline 3 --zero --recompute
ranks 2 train "${options[@]}" --steps 20 --log-every 1 --threads 1 --quiet --json --accumulate 6 --pipeline 2 \
    --recipe manual --precision float --batch-norm sync --output real --trace trace.json >real.json || fail "2 ranks"
for run in five all real; do expect_losses one "$run"; done
[ "$(field parameters <one.json)" = "$(grep -o '"parameters":[0-9]*,"precision' all.json | tr -dc 0-9)" ] ||
    fail "parameters: $(cat all.json)"
near "$("$TALLY" eval all --json | field loss)" "$(field test_loss <all.json)" 1e-6 || fail "eval"
"$TALLY" generate all --tokens 5 >/dev/null 2>&1 || fail "generate"

for words in '"forward"' '"backward"' '"idle"' ', stage 1"'; do
    grep -qF "$words" trace.json || fail "the trace lacks $words"
done
"$TALLY" report real 2>/dev/null | grep -q "Stages of real" || fail "the report lacks the stages"

# Unsplit, 3 stages, 2 replicas of 2 stages with shards, unsplit.
train stayed 1 --accumulate 6 --steps 5
cp -r stayed moved
for steps in 10 15 20; do "$TALLY" train --resume stayed --steps "$steps" --quiet; done
"$TALLY" train --resume moved --steps 10 --quiet --comm sim:ranks=3 --pipeline 3
"$TALLY" train --resume moved --steps 15 --quiet --comm sim:ranks=4 --pipeline 2 --accumulate 3 --zero --recompute
"$TALLY" train --resume moved --steps 20 --quiet --comm sim:ranks=1 --pipeline 1 --accumulate 6
expect_losses stayed moved

"$TALLY" export one --output one.safetensors >/dev/null 2>&1 || fail "export"
train imported 1 --accumulate 6 --init-from one.safetensors
train imported-3 3 --accumulate 6 --pipeline 3 --init-from one.safetensors
train imported-2 2 --accumulate 6 --pipeline 2 --init-from one
for run in imported-3 imported-2; do expect_losses imported "$run"; done

# ---- frozen tensors: a tied embedding, and stages with nothing to train ----

options+=(--freeze 'embedding1+layer_norm1+attention1+layer_norm7' --accumulate 2)
train frozen 2 --init-from one --seed 2
train frozen-7 7 --init-from one.safetensors --seed 2 --pipeline 7 --accumulate 4 --recompute
train frozen-6 12 --init-from one --seed 2 --pipeline 6 --zero
for run in frozen-7 frozen-6; do expect_losses frozen "$run"; done
near "$("$TALLY" eval frozen-7 --json | field loss)" "$(field test_loss <frozen.json)" 1e-5 || fail "eval with --freeze"
train kept 1 --steps 5 --pipeline 1
train split 7 --steps 5 --pipeline 7
for steps in 10 20; do "$TALLY" train --resume kept --steps "$steps" --quiet; done
"$TALLY" train --resume split --steps 10 --quiet --pipeline 1
"$TALLY" train --resume split --steps 20 --quiet --pipeline 3
expect_losses kept split

# ---- bytes: 20 steps of 4 samples of 16 x 16 activations in each direction ----

options=(--data book.txt --model "transformer:layers=2,heads=2,width=16,block=16,tied=false" --batch-size 4 --pipeline 2)
sent() { grep -o '"stages":\[{"same_node":{[^}]*},"other_node":{[^}]*}' "$1.json" | field sent; }
train full 2
train half 2 --pipeline-compression bf16
train eighth 2 --pipeline-compression qsgd:levels=127,norm=inf
[ "$(sent full)" = $((20 * 4 * 256 * 4)) ] || [ "$(field precision <full.json)" != F32 ] || fail "$(sent full) bytes"
[ "$(sent half)" = $((20 * 4 * 256 * 2)) ] || fail "$(sent half) bytes in bf16"
near "$(sent eighth)" $((20 * 4 * 256)) 0.05 || fail "$(sent eighth) bytes in 8 bits"
for run in half eighth; do
    near "$(field train_loss <full.json)" "$(field train_loss <"$run.json")" 1e-3 || fail "the loss of $run"
done

# ---- batch statistics and buffers, shortcuts, and soft targets ----

cat >net.txt <<'END'
conv out=4 size=3 pad=1
batch_renorm
relu
residual
  conv out=4 size=3 pad=1
  batch_norm
end
relu
max_pool
dense out=16
dropout
dense
END
options=(--data digits --model file:path=net.txt --augment mixup --batch-size 3 --accumulate 4 --lr 0.02)
train file 2
train file-3 6 --pipeline 3 --recompute
expect_losses file file-3
options=(--data digits --model resnet --batch-size 2 --accumulate 2 --lr 0.01)
train resnet 1
train resnet-3 3 --pipeline 3
expect_losses resnet resnet-3

# ---- replicas with local steps or a vote, and state that belongs to a rank ----

options=(--data digits --model mlp:hidden=16x16 --batch-size 8 --accumulate 3 --penalty l2)
train local 2 --mix outer:every=4,delay=1 --clip 0.5
train local-3 6 --mix outer:every=4,delay=1 --clip 0.5 --pipeline 3
expect_losses local local-3
train vote 3 --strategy vote
train vote-2 6 --strategy vote --pipeline 2
near "$(field test_loss <vote.json)" "$(field test_loss <vote-2.json)" 1e-3 || fail "a vote" # zeros get other coins
train powersgd 4 --strategy powersgd --pipeline 2
train resumed 4 --strategy powersgd --pipeline 2 --steps 9
[ "$("$TALLY" train --resume resumed --comm sim:ranks=4 --steps 20 --quiet --json | field final_weights_xxh3)" = \
    "$(field final_weights_xxh3 <powersgd.json)" ] || fail "a resumed pipeline has other weights"

# The mean loss includes the penalty once, whatever the sequence length.
options=(--data book.txt --model "transformer:layers=1,heads=1,width=4,block=16,positions=rotary")
train plain 1 --steps 1
train short 1 --steps 1 --model.block 4
train plain-l2 2 --steps 1 --penalty l2:strength=100 --pipeline 2
train short-l2 1 --steps 1 --penalty l2:strength=100 --model.block 4
added() { awk -v a="$(field train_loss <"$1.json")" -v b="$(field train_loss <"$1-l2.json")" 'BEGIN { print b - a }'; }
near "$(added plain)" "$(added short)" 1e-4 || fail "a penalty of $(added plain), or $(added short)"

# ---- LoRA with dropout on matrices that have a bias ----

"$TALLY" export one --format hf --output base --quiet || fail "export of a base model"
options=(--model base --data book.txt --batch-size 2 --accumulate 2 --warmup 0 --lr 0.01)
train biased 1 --adapter lora
train dropped 1 --adapter lora:dropout=0.5
train dropped-2 2 --adapter lora:dropout=0.5 --pipeline 2
expect_losses dropped dropped-2
[ "$(field train_loss <biased.json)" != "$(field train_loss <dropped.json)" ] || fail "the dropout of LoRA has no effect"

# ---- LoRA on packed examples ----

for i in $(seq 30); do echo "{\"prompt\": \"Tom has $i\", \"completion\": \" $(seq -s ' ' $((i % 5 + 1)))\"}"; done >chats.jsonl
options=(--model "$golden/lm/llama-config4" --data chats.jsonl --adapter "lora:rank=2,dropout=0.1" --warmup 0 --lr 1e-3
    --batch-size 1)
train lora 1 --accumulate 4
train lora-3 6 --accumulate 2 --pipeline 3 --zero --recompute
expect_losses lora lora-3

# ---- the batch is divided unless --accumulate is given ----

divides() { "$TALLY" train --dry-run "${@:2}" 2>/dev/null | sed -n 's/^\(batch-size\|accumulate\) = //p' | xargs | grep -qx "$1"; }
divides "4 8" --pipeline 2 || fail "a batch of 32"
divides "1 37" --pipeline 3 --batch-size 37 || fail "a prime batch size"
divides "32 1" --pipeline 2 --accumulate 1 || fail "--accumulate 1"

options=(--data digits --model mlp:hidden=16x16)
train undivided 1 --batch-size 12
train divided 4 --batch-size 6 --pipeline 2 --steps 10
for split in "--comm sim:ranks=3 --pipeline 3 --batch-size 12" "--pipeline 3" "--batch-size 12" "--accumulate 2" \
    "--pipeline 1 --comm sim:ranks=3 --zero" "--pipeline 1 --batch-size 6"; do
    rm -rf again && cp -r divided again
    read -ra words <<<"$split"
    "$TALLY" train --resume again "${words[@]}" --steps 20 --quiet --json >again.json
    near "$(field test_loss <undivided.json)" "$(field test_loss <again.json)" 1e-5 || fail "resuming with $split"
done
expect 8 "x replicas = 12" "$TALLY" train --resume divided --batch-size 5
seq 200 | awk 'BEGIN { print "x,label" } { print $1 "," $1 % 2 }' >table.csv
"$TALLY" train --data table.csv --label label --pipeline 2 --comm sim:ranks=2 --steps 1 --quiet --json |
    grep -q '"batch":"4","accumulate":"8"' || fail "the default batch of a table"

# ---- failures ----

expect 7 "the loss of step" ranks 3 train --pipeline 3 --lr 1e9 --pipeline-compression qsgd --quiet
"$TALLY" export undivided --output nan.safetensors >/dev/null 2>&1
header=$(od -An -tu8 -N8 nan.safetensors)
first=$(grep -ao '"dense2.weight":{[^}]*}' nan.safetensors | sed 's/.*"data_offsets":\[\([0-9]*\).*/\1/')
head -c 8 /dev/zero | tr '\0' '\377' | dd of=nan.safetensors bs=1 seek=$((8 + header + first)) conv=notrunc status=none
expect 7 "dense2.weight of the weights" "$TALLY" train --data digits --init-from nan.safetensors --pipeline 3 --comm sim:ranks=3
expect 2 "needs a multiple of 2 ranks" "$TALLY" train --pipeline 2 --comm sim:ranks=3
expect 2 "only 3 blocks" "$TALLY" train --pipeline 4 --comm sim:ranks=4
expect 2 "needs all weights at once" "$TALLY" train --pipeline 2 --optimizer lbfgs
expect 2 "loss scale" "$TALLY" train --pipeline 2 --precision fp16
expect 2 "with --trainer server" "$TALLY" train --pipeline 2 --strategy async
expect 2 "needs --pipeline; remove --pipeline-compression" "$TALLY" train --pipeline-compression bf16

options=(--data digits --model mlp:hidden=16x16 --batch-size 64 --validate 100 --epochs 30 --early-stop 1 --lr 0.5
    --threads 1 --quiet --json --accumulate 4)
steps=$("$TALLY" train "${options[@]}" | field steps)
[ "$steps" -lt 150 ] || fail "no early stop"
[ "$("$TALLY" train "${options[@]}" --pipeline 3 --comm sim:ranks=3 --output early | field steps)" = "$steps" ] ||
    fail "a pipeline stops at another step"
"$TALLY" eval early/best >/dev/null || fail "the best checkpoint"

# A signal to one stage stops all after the same step; a stage that is killed ends the others.
for signal in USR1 KILL; do
    [ -n "$MPIEXEC" ] || break
    mark
    ranks 2 train --model mlp:hidden=16x16 --pipeline 2 --epochs 100000 --output "$work/$signal" --quiet 2>err &
    await test -d "$signal/checkpoints"
    await grep -qs train/loss "$signal/metrics.jsonl"
    kill "-$signal" "$(rank_process 1)"
    wait $!
    [ "$signal" = KILL ] || grep -q "stopped by a signal" err || fail "$signal: $(cat err)"
done
[ -z "$MPIEXEC" ] || "$TALLY" eval USR1 >/dev/null || fail "no checkpoint after a signal"

# ---- memory: 64 x 1000 + 1000 weights, then 1000 x 1000 + 1000, then 10010 ----

"$TALLY" train --model mlp:hidden=1000x1000 --optimizer adamw --pipeline 3 --zero --comm sim:ranks=6 --dry-run >/dev/null 2>plan
[ "$(field precision <full.json)" != F32 ] || grep -qE "^stage 1 +(4(\.0*)? MB +){3}" plan || fail "$(cat plan)"

# A frozen matrix is read in place: the activations of the plan have no copy of its 4 MB.
"$TALLY" train --model mlp:hidden=1000x1000 --freeze dense2 --batch-size 1 --dry-run >/dev/null 2>plan
grep -qE "^every rank( +[0-9.]+ kB){4} " plan || fail "$(cat plan)"

warns() { "$TALLY" train --steps 1 --recompute "$@" 2>&1 | grep "recompute saves less" >/dev/null; }
warns --model mlp:hidden=16x16 || fail "no warning that --recompute saves nothing"
warns --model mlp:hidden=16x16 --dry-run || fail "no such warning in a dry run"
! warns --data book.txt --model transformer:layers=3,heads=2,width=16,block=16 || fail "a warning of a transformer"

# A sanitizer cannot start under a limit on the address space.
limited() {
    (ulimit -v 3000000 && OPENBLAS_NUM_THREADS=1 "$TALLY" train --data book.txt --dry-run "$@")
}
large=(--model "transformer:layers=24,heads=16,width=2048,block=256")
if limited --model transformer >/dev/null 2>&1; then
    for more in "" --precision=fp16; do # which stages do not support
        expect 5 "it would fit in .* with --pipeline" limited "${large[@]}" $more
        read -ra advice < <(sed -n 's/.* GB with \(.*\) and one rank per host/\1/p' err)
        limited "${large[@]}" $more "${advice[@]}" >/dev/null 2>err || fail "${advice[*]} does not fit: $(cat err)"
    done
fi

# OpenBLAS retries a failed allocation forever.  Under any limit a run must end, with a result or a message.
with_data_limit() { (ulimit -d "${1}000" && OPENBLAS_NUM_THREADS=1 timeout -s KILL 120 "$TALLY" "${@:2}" >/dev/null 2>err); }
if with_data_limit 120 --version; then
    for stages in "" "--pipeline=2 --comm=sim:ranks=2"; do
        codes=
        for megabytes in 120 160 200 240 280 900; do
            with_data_limit $megabytes train --model mlp:hidden=2048x2048x64 --steps 1 --threads 1 $stages
            codes+="$? "
        done
        [[ $codes =~ ^(5\ )+(0\ )+$ ]] || fail "exit codes under ulimit -d $stages: $codes"
    done
fi

# ---- the prediction against the clock of simulated ranks, on links that take no CPU time ----

options=(--data digits --model mlp:hidden=256x256x256x256 --batch-size 64 --accumulate 8 --steps 2)
train alone 1
train timed 3 --pipeline 3 --comm sim:ranks=3,beta=2e-9,tcp=0
predicted=$("$TALLY" bench predict "${options[@]}" --pipeline 3 --net sim:beta=2e-9,tcp=0 --matmul 100 --memory 1e6 --json \
    --compute "$(field step_ms_median <alone.json)e-3" | field step_ms)
near "$(field step_ms_median <timed.json)" "$predicted" 0.1 || fail "predicted $predicted ms: $(cat timed.json)"
finish
