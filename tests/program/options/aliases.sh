#!/usr/bin/env bash
# aliases.sh — standard names mean what the stored names mean, and --data takes a path.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
cd "$work" || exit 1
export XDG_CACHE_HOME=$work/cache

# same "OPTIONS" "OPTIONS": both resolve to the same run, without a warning.
same() {
    local i=0 options
    for options in "$1" "$2"; do
        i=$((i + 1))
        # shellcheck disable=SC2086
        "$TALLY" train $options --dry-run >"resolved-$i" 2>err || fail "$options: $(cat err)"
        ! grep -q '^tally: warning' err || fail "$options: $(cat err)"
        sed -i '/^# derived: exchange = /d' "resolved-$i" # why it was chosen; its value has its own line
    done
    cmp -s resolved-1 resolved-2 || fail "$1 differs from $2: $(diff resolved-1 resolved-2)"
}

same "--optimizer adam --lr 0.01 --batch-size 8 --output a" "--rule adam --rate 0.01 --batch 8 --out a"
same "--learning-rate=0.01 --optimizer adam --optimizer.beta2 0.9" "--rate 0.01 --rule adam:beta2=0.9"
same "--stall-timeout 9 --check-finite-every 7 --loss mse" "--patience 9 --census 7 --loss squared"
same "--model linear --shards iid --compression none" "--model softmax"
printf 'optimizer = adamw\nlr = 0.002\nbatch_size = 16\nweight-decay = 0.1\n' >run.ini
same run.ini "--rule adamw:decay=0.1 --rate 0.002 --batch 16"

# Weight decay is part of the gradient where it is in PyTorch, and decoupled where it is there.
for optimizer in sgd momentum adam rmsprop adagrad; do
    same "--weight-decay 0.1 --optimizer $optimizer" "--rule $optimizer:l2=0.1"
done
for optimizer in adamw lion muon; do
    same "--optimizer $optimizer:weight_decay=0.1" "--rule $optimizer:decay=0.1"
done
expect 2 "optimizer rprop has no option weight_decay" "$TALLY" train --optimizer rprop --weight-decay 0.1

# Compression implies the exchange that it needs.
same "--compression topk:k=0.01" "--exchange gather --codec topk:k=0.01"
same "--aggregate median" "--exchange gather --aggregate median"
same "--compression powersgd:rank=2" "--exchange powersgd:rank=2"
same "--compression bf16 --strategy async --comm sim:ranks=2" "--codec bf16 --strategy async --comm sim:ranks=2"

# A suggestion is right or absent.
expect 2 "has no option lr; set the learning rate with --lr" "$TALLY" train --optimizer adam:lr=0.01
expect 2 "as in hidden=64x32" "$TALLY" train --model mlp:hidden=64,32
expect 2 "has no option l1$" "$TALLY" train --optimizer adam:l1=0.01
expect 2 "lr=fast is not a number" "$TALLY" train --lr fast
expect 2 "no optimizer AdamW; did you mean adamw?" "$TALLY" train --optimizer AdamW
expect 2 "no optimizer Adam; did you mean adam?" "$TALLY" train --optimizer Adam
expect 2 "use beta1=0.9,beta2=0.999" "$TALLY" train --optimizer adam:betas=0.9,0.99
expect 2 "local SGD is --mix outer" "$TALLY" train --strategy local-sgd
expect 2 "a strategy has no options" "$TALLY" train --strategy powersgd:rank=2
expect 2 "ranks are started with tally launch" "$TALLY" train -n 4
expect 2 "did you mean tally info optimizer adam?" "$TALLY" info adam
same "--optimizer adam:eps=1e-6" "--rule adam:epsilon=1e-6"
same "--strategy powersgd --exchange.rank 2" "--strategy powersgd --exchange powersgd:rank=2"

# The kind of data follows from the path.
{
    echo "length,mass,species"
    for ((i = 0; i < 200; i++)); do echo "$((30 + i % 2 * 15 + i % 7)),$((3000 + i % 13 * 50)),kind$((i % 2))"; done
} >penguins.csv
cp penguins.csv penguins.txt
cp penguins.csv "a,b.csv"
printf '# sparse\n1 1:0.5 3:1\n0 2:1\n' >sparse
cp "$top/LICENSE" book.txt
cp "$top/LICENSE" book
mkdir mnist-files
for part in images-idx3 labels-idx1; do
    ln -s "$top/src/data/image/embedded/mnist1k-train-$part-ubyte.gz" "mnist-files/train-$part-ubyte.gz"
    ln -s "$top/src/data/image/embedded/mnist1k-test-$part-ubyte.gz" "mnist-files/t10k-$part-ubyte.gz"
done
"$top/bench/idx-to-png" mnist-files photos --rows 100 >/dev/null || fail "write images"
ln -s photos digits
same "--label species --data penguins.txt" "--data csv:train=penguins.txt,label=species"
same "--data a,b.csv --target mass --test-data penguins.csv" "--data csv:train=(a,b.csv),test=penguins.csv,target=mass"
same "--data sparse" "--data libsvm:train=sparse"
same "--data book.txt" "--data text:file=book.txt"
same "--data mnist-files" "--data idx:dir=mnist-files"
same "--data digits:" ""
expect 2 "digits is ambiguous" "$TALLY" train --data digits
same "--data digits/" "--data images:dir=digits/"
ln -s digits images
same "--data images" "--data images:dir=images"
same "--data images --data.dir digits/" "--data digits/"
expect 2 "cannot tell what kind of data book is" "$TALLY" train --data book
expect 3 "cannot open nothing.csv" "$TALLY" train --data nothing.csv
expect 4 "read as a run file: give data with --data" "$TALLY" train penguins.csv

ranks 4 train --data penguins.csv --label species --optimizer adamw --lr 1e-3 --batch-size 16 --weight-decay 0.01 \
    --output runs/p --validate 0 --epochs 30 --threads 1 --quiet || fail "train on a table"
accuracy=$("$TALLY" eval --checkpoint runs/p --split train --batch-size 7 --json | field accuracy)
awk -v accuracy="$accuracy" 'BEGIN { exit !(accuracy > 0.9) }' || fail "accuracy $accuracy on the table"
"$TALLY" eval runs/p --test-data penguins.csv | grep -q "^train accuracy .* on 200 samples" || fail "eval RUN"
expect 2 "no test samples; name a file or a folder with --test-data" "$TALLY" eval runs/p
expect 2 "no validation samples" "$TALLY" eval runs/p --split val
expect 2 "not both" "$TALLY" eval runs/p --checkpoint runs/p
expect 0 "predicted 200 samples" "$TALLY" predict runs/p --data penguins.csv
"$TALLY" export runs/p --output p.onnx >/dev/null 2>&1 && [ -s p.onnx ] || fail "export --output"

ranks 4 train --data photos/ --data.size 8 --model resnet --compression topk:k=0.01 --batch-size 4 --steps 2 \
    --threads 1 2>err >/dev/null || grep -q "without its library" err || fail "train on images: $(cat err)"

"$TALLY" info optimizer | grep -q '^  adamw ' || fail "tally info optimizer"
"$TALLY" info loss mse | grep -q '^loss mse' || fail "tally info loss mse"
(($("$TALLY" train --help | grep -c '^  --') <= 28)) || fail "--help shows more than the common options"
"$TALLY" train --help-all | grep -A 1 -- '^  --snapshot-every ' | grep -q 'also --guard' || fail "--help-all"
for words in --help "train --help" "train --help-all"; do
    # shellcheck disable=SC2086
    ! "$TALLY" $words | grep '.\{101\}' || fail "tally $words is wider than 100 columns"
done
[ "$("$TALLY" train --help | grep -cE '^  (--(steps|seed|threads|comm)|allreduce|vote|async|pdadmm) ')" = 8 ] ||
    fail "--help lacks a strategy or a common option"
[ "$("$TALLY" --help | awk '/^  tally/ && n++ < 3 { print $2 }' | xargs)" = "train launch bench" ] || fail "the first commands"
for pair in signSGD:vote majority-vote:vote parameter-server:async ps:async admm:pdadmm; do
    expect 2 "is --strategy ${pair#*:}" "$TALLY" train --strategy "${pair%:*}"
done
names() { "$TALLY" train --dry-run "$@" 2>/dev/null | grep -oE '^(optimizer|lr|batch-size|compression|consistency|rule|rate|codec) ' | xargs; }
[ "$(names --compression topk)" = "optimizer compression lr batch-size" ] || fail "a dry run prints $(names --compression topk)"
[ "$(names)" = "optimizer lr batch-size" ] && [ -z "$(names --strategy pdadmm)" ] || fail "a dry run prints unread options"
same "--recipe fixed" "--recipe manual"
"$TALLY" help --help | grep -q '^  tally train ' || fail "tally help --help"
finish
