#!/usr/bin/env bash
# messages.sh — the default size of the buckets, and the bytes of 16-bit gradients.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

train() {
    "$TALLY" train --data digits --model mlp:hidden=128x128x128x128x128 --steps 3 --trainer.flops 2e9 --threads 1 \
        --quiet --json --comm "sim:ranks=$1" "${@:2}"
}

for n in 2 3 8; do
    full=$(train "$n" --exchange allreduce:algorithm=ring | field bytes_sent_per_rank_per_step)
    for flags in bf16 fp16 "bf16 --exchange gather" "bf16 --optimizer sgd --lr 0.1"; do
        read -ra more <<<"$flags"
        half=$(train "$n" --compression "${more[@]}" | field bytes_sent_per_rank_per_step)
        within 0.01 "$(awk -v half="$half" 'BEGIN { print 2 * half }')" "$full" ||
            fail "$flags on $n ranks sends $half bytes, and fp32 $full"
    done
done
for flags in "--exchange.back full" "--exchange.form all" "--aggregate median"; do
    read -ra more <<<"$flags"
    [[ $(train 4 --compression bf16 "${more[@]}" | nested options exchange) == *back=full* ]] ||
        fail "$flags does not keep the replies in fp32"
done

for flags in "" "--compression bf16"; do
    read -ra more <<<"$flags"
    train 4 "${more[@]}" >"$work/derived"
    train 4 "${more[@]}" --bucket 1024 >"$work/whole"
    [[ $(field final_model_xxh3 <"$work/derived") == "$(field final_model_xxh3 <"$work/whole")" ]] ||
        fail "the buckets change the result of \"$flags\""
    awk -v a="$(field step_ms_median <"$work/derived")" -v b="$(field step_ms_median <"$work/whole")" \
        'BEGIN { exit !(a > 0 && a < 0.92 * b) }' || fail "the simulated messages of \"$flags\" overlap nothing"
done
for flags in "--compression topk" "--exchange allreduce:algorithm=ring"; do
    read -ra more <<<"$flags"
    [[ $(train 4 "${more[@]}" | nested options bucket) == 1024 ]] || fail "$flags depends on its buckets, which changed"
done
finish
