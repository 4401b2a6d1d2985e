#!/usr/bin/env bash
# --reproducible gives the hashes of reproducible-hashes.txt on 1, 2 and 7 threads and under each instruction set.
# After a change of the arithmetic, this stores new ones, provided that those runs agree:
#     tests/program/numerics/reproducible-hashes.sh --renew build/release/tally
. "$(dirname "$0")/../lib.sh"

here=$(realpath "$(dirname "$0")")
stored=$here/reproducible-hashes.txt
renews=false
[ "${1:-}" != --renew ] || { renews=true; TALLY=$(realpath "${2:?expected the program}"); }
cd "$work" || exit 1
unset TALLY_ISA

"$TALLY" train --reproducible --dry-run 2>&1 | grep -q "this CPU or build" && skip "needs AVX2 or NEON, and float weights"
instruction_sets=()
for isa in avx512 avx2 portable; do
    if TALLY_ISA=$isa "$TALLY" train --dry-run >/dev/null 2>&1; then instruction_sets+=("$isa"); fi
done

# hash_of ISA THREADS OPTIONS...
hash_of() {
    TALLY_ISA=$1 "$TALLY" train --reproducible --recipe manual --precision float --batch-norm sync --steps 2 --warmup 0 --validate 0 --threads "${@:2}" \
        --quiet --json 2>err | field final_model_xxh3
}

# check NAME OPTIONS...
check() {
    local expected hash isa threads counts="1 2 7"

    expected=$($renews || sed -n "s/^$1 //p" "$stored")
    for isa in "${instruction_sets[@]}"; do
        for threads in $counts; do
            hash=$(hash_of "$isa" "$threads" "${@:2}")
            ! $renews || expected=${expected:-$hash}
            [[ -n $hash && $hash == "$expected" ]] ||
                fail "$1 with $isa on $threads threads: $hash, expected $expected $(<err)"
        done
        is_full || counts=2
    done
    echo "$1 $expected" >>hashes
}

# check_precisions NAME OPTIONS...
check_precisions() {
    check "$1-float" "${@:2}" --precision float
    check "$1-auto" "${@:2}" --precision auto
}

cp -r "$golden/lm/llama3-rope" like
python3 - <<'END'
import json, os, random, struct
os.mkdir("images")
for split, count in ("train", 64), ("t10k", 4):
    with open(f"images/{split}-images-idx3-ubyte", "wb") as file:
        file.write(struct.pack(">4I", 0x803, count, 16, 16) + random.Random(count).randbytes(count * 256))
    with open(f"images/{split}-labels-idx1-ubyte", "wb") as file:
        file.write(struct.pack(">2I", 0x801, count) + bytes(i % 10 for i in range(count)))
with open("like/config.json") as file:
    config = json.load(file)
config.update(hidden_size=128, intermediate_size=416, num_attention_heads=4, num_key_value_heads=2, head_dim=32,
              max_position_embeddings=256)
with open("like/config.json", "w") as file:
    json.dump(config, file)
END
"$here/../../../bench/random-model" like llama --layers 2 || exit 1
seq 2000 >train.txt
seq 100 >test.txt
text=text:file=train.txt,test=test.txt
mlp=(--data "synthetic:features=403,classes=10,train=512,test=16" --model mlp:hidden=200x130)
# Each method of convolution: direct with fused positions and without, Winograd's two, and a matrix multiplication.
cat >resnet.txt <<'END'
conv out=4 size=3 pad=1
conv out=32 size=3 pad=1
batch_norm
relu
residual
  conv out=32 size=3 pad=1
  group_norm groups=4
end
max_pool size=2
conv out=144 size=3 stride=2 pad=1
residual
  conv out=144 size=3 pad=1
  relu
  conv out=144 size=1
end
avg_pool size=0
dense
END

check_precisions mlp "${mlp[@]}" --batch-size 100 --optimizer adamw --lr 0.001 --schedule cosine
check_precisions resnet --data idx:dir=images --model file:path=resnet.txt --batch-size 18 --lr 0.01
check_precisions gpt --data $text --model transformer:layers=1,width=96,heads=2,block=136 --batch-size 2
check_precisions lora --data $text,length=140 --model llama --adapter lora --batch-size 1
check resnet8 --data idx:dir=images --model resnet --batch-size 13 --augment crop+mixup --precision float
check powersgd-muon "${mlp[@]}" --batch-size 4 --strategy powersgd --optimizer muon --ranks 2 --precision float

[ -z "$(cut -d ' ' -f 2 hashes | sort | uniq -d)" ] || fail "two cases have one hash, so int16 is unused: $(<hashes)"
finish
! $renews || cp hashes "$stored"
