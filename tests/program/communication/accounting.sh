#!/usr/bin/env bash
# Time and bytes go to their purpose, judged by the simulator's clock and by arithmetic.
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

train() { "$TALLY" train --data digits --threads 1 --quiet --json "$@" >out 2>err || fail "$*: $(cat err)"; }

# takes SECONDS ARGUMENTS...: 60 steps of 10 ms each on a rank of speed 1.
takes() {
    train --model mlp:hidden=16 --steps 60 --trainer.nap 0.01 "${@:2}"
    within 0.05 "$(nested seconds <out)" "$1" || fail "${*:2}: $(nested seconds <out) s instead of $1"
}

# ---- unequal ranks ----

takes 0.3 --comm sim:ranks=4,speeds=2
takes 1.2 --comm sim:ranks=4,speeds=4x0.5
takes 0.9 --comm sim:ranks=4,speeds=2 --attack straggler:ranks=1,seconds=0.01
takes 0.96 --comm sim:ranks=4 --attack straggler:ranks=3,factor=10,from=0.1,until=0.45
takes 1.14 --comm sim:ranks=4 --attack straggler:ranks=3,factor=10,until=0.05,period=0.2
expect 2 "3 speeds for ranks=4" "$TALLY" train --comm sim:ranks=4,speeds=1x2x3
expect 2 "expected numbers" "$TALLY" train --comm sim:ranks=2,speeds=0x1
expect 2 "from < until" "$TALLY" train --comm sim:ranks=4 --attack straggler:ranks=1,from=2,until=1

# ---- an evaluation hides neither a wait nor a transfer ----

for method in --strategy={allreduce,vote,diloco,sparseloco} --mix=gossip; do
    takes 6 "$method" --comm sim:ranks=4 --validate 157 --attack straggler:ranks=3,factor=10
done
# 11 rounds and a last one each send a message that takes 0.5 s, whenever the run is interrupted.
train --model mlp:hidden=16 --steps 60 --mix streaming:every=5,fragments=1,overlap=2 --exchange gather \
    --comm sim:ranks=2,alpha=0,beta=1.033e-4 --checkpoint-every 1
awk -v s="$(nested seconds <out)" 'BEGIN { exit !(s >= 6) }' || fail "transfers hide in checkpoints: $(nested seconds <out) s"

# ---- a run that saves nothing collects its weights only to score them ----

train --model mlp:hidden=16x16 --strategy pdadmm --hosts 3
[[ $(nested traffic sent checkpoints <out) == 0 ]] || fail "checkpoints without --output: $(nested traffic sent <out)"
train --model mlp:hidden=16x16 --strategy pdadmm --hosts 3 --output layers
(($(nested traffic sent checkpoints <out) > 0)) || fail "no checkpoints with --output: $(nested traffic sent <out)"

# ---- every trainer is charged for its computation ----

for method in --strategy={allreduce,async,pdadmm,dladmm,mdlam,altmin,layerwise} --trainer={hogwild,policy}; do
    seconds=()
    for speed in 1 2; do
        seconds+=("$("$TALLY" train "$method" --steps 4 --threads 1 --json \
            --comm sim:ranks=2,node=0,alpha_node=0,beta_node=0,speeds=$speed --trainer.flops 1e9 2>err | nested seconds)")
    done
    within 0.1 "$(awk -v s="${seconds[1]}" 'BEGIN { print 2 * s }')" "${seconds[0]}" || fail "$method: ${seconds[*]} s"
done

# ---- batch normalization ----

resnet=(--model resnet:depth=8 --batch-size 4 --steps 6 --schedule constant --warmup 0 --trainer.nap 0.05)
far=sim:ranks=4,alpha=10e-3,beta=1e-9
for method in --strategy={allreduce,powersgd,vote} --compression=topk; do
    train "${resnet[@]}" --comm $far "$method"
    [ "$(nested traffic sent statistics <out)" = 0 ] || fail "$method shares the statistics"
done
hash=$(field final_model_xxh3 <out)
train "${resnet[@]}" --comm sim:ranks=4 --compression topk --steps 3 --output run
train --resume run --steps 6 --comm sim:ranks=4
[ "$(field final_model_xxh3 <out)" = "$hash" ] || fail "local statistics depend on the links or on a resume"
for flag in --batch-norm=sync --model.sync=true --shards=sizes; do
    rm -r run
    train "${resnet[@]}" --comm $far --strategy vote "$flag" --output run
    statistics=$(nested traffic sent statistics <out) gradients=$(nested traffic sent gradients <out)
    ((statistics > gradients / 2)) || fail "$flag: $statistics bytes of statistics"
done
within 0.001 "$(field bytes_sent_per_rank_per_step <out)" $(((statistics + gradients) / 24)) || fail "bytes per step"
within 0.05 "$(grep '"gradient/seconds/0"' run/metrics.jsonl | field value)" 0.3 || fail "latency counts as computation"
for method in allreduce vote; do
    train "${resnet[@]}" --comm $far --strategy $method --batch-size 3
    (($(nested traffic sent statistics <out) > 0)) || fail "$method normalizes over 3 samples"
done
finish
