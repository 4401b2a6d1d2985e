#!/usr/bin/env bash
# photos.sh — a folder of pictures, trained on two ranks, and answers for others.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
cd "$work" || exit 1
export XDG_CACHE_HOME=$work/cache

mkdir idx
for part in images-idx3 labels-idx1; do
    ln -s "$top/src/data/image/embedded/mnist1k-train-$part-ubyte.gz" "idx/train-$part-ubyte.gz"
done
"$top/bench/idx-to-png" idx photos --rows 800 || fail "write pictures"
mkdir photos/empty "photos/class 3/löwe"
threes=(photos/class\ 3/*.png)
mv "${threes[0]}" "photos/class 3/löwe/DSC 3.png"
mv "${threes[-1]}" "photos/class 3/half.png"
truncate -s 100 "photos/class 3/half.png"
echo "no picture" >photos/.DS_Store

# It learns on two ranks, and goes on to the same weights.
options="--data pictures:dir=photos,size=16 --model resnet:depth=8 --augment crop:pad=1 --augment flip:chance=0
    --batch 32 --optimizer momentum --lr 0.02 --threads 1 --seed 3"
# shellcheck disable=SC2086
ranks 2 train $options --steps 60 --out whole --json >json 2>err || fail "train: $(cat err)"
grep -q "data images: 799 images of 10 classes, class 0 class 1" err || fail "$(cat err)"
for words in "skipped: class 3/half.png (corrupt file" "1 file is no image: .DS_Store" "no images in empty"; do
    grep -qF "$words" err || fail "\"$words\" is not in $(cat err)"
done
accuracy=$(field test_accuracy <json)
awk "BEGIN { exit !($accuracy > 0.5) }" || fail "accuracy $accuracy"
# shellcheck disable=SC2086
ranks 2 train $options --steps 30 --out half --quiet >/dev/null || fail "the first half"
half=$(ranks 2 train --resume half --steps 60 --quiet --json | field final_weights_xxh3)
[ -n "$half" ] && [ "$half" = "$(field final_weights_xxh3 <json)" ] || fail "resumed $half: $(cat json)"

# Files, and folders of them; what has no picture is named.
"$TALLY" predict whole photos/class\ 3/löwe/*.png | grep -q "^photos/class 3/löwe/DSC 3.png,class" || fail "a name"
"$TALLY" predict whole photos/class\ 3/*.png "photos/class 4" -o answers.csv 2>err || fail "predict: $(cat err)"
grep -q "skipped: photos/class 3/half.png: corrupt file" err || fail "$(cat err)"
grep -q "samples; 1 unreadable file skipped" err || fail "$(cat err)"
[ "$(head -n 1 answers.csv)" = picture,predicted,probability ] || fail "$(head -n 2 answers.csv)"
expect 4 "has no readable image" "$TALLY" predict whole photos/.DS_Store
[ "$("$TALLY" eval --checkpoint whole --json | field accuracy)" = "$accuracy" ] || fail "another score"
rm -r photos/class\ [0-7] # the classes that are left keep their numbers
"$TALLY" eval --checkpoint whole | grep -q "^test accuracy" || fail "eval of fewer classes"
"$TALLY" train --data digits --steps 2 --quiet --out digits
expect 2 "several files only for a model of images" "$TALLY" predict digits a b
"$TALLY" predict digits photos/class\ 8/*.png | grep -qE "^photos/class 8/[0-9]+.png,[0-9],0" || fail "digits in files"

# A contest's folder: the test images have no labels, and tally predict takes them.
paint() { # FOLDER COLOR COUNT: BMP files of one pixel
    local i
    mkdir -p "$1"
    for ((i = 10; i < 10 + $3; i++)); do
        printf 'BM:\0\0\0\0\0\0\0006\0\0\0(\0\0\0\1\0\0\0\1\0\0\0\1\0\30\0\0\0\0\0\4\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0%s%s\0' \
            "$2" $i >"$1/$i.bmp"
    done
}
paint contest/train/cat A 20
paint contest/train/dog z 20
paint contest/test B 5
paint "new, too/cat" B 7
paint "new, too/dog" y 8
touch contest/test/notes.txt
contest=(train --data contest --data.size 4 --threads 1 --json)
"$TALLY" "${contest[@]}" --output pets >json 2>err || fail "contest: $(cat err)"
grep -q "(held out from the training images); left out: 5 unlabeled images in test" err || fail "$(cat err)"
expect 0 "predicted 5 samples; 1 file is no image: contest/test/notes.txt" "$TALLY" predict pets contest/test
expect 4 "no labeled images.* 5 unlabeled images" "$TALLY" eval pets --test-data contest/test
expect 2 "remove --data.size" "$TALLY" predict pets contest/test --data.size 8

# The defaults anneal the learning rate, over enough steps for batch normalization.
grep -q '"schedule":"cosine.*"epochs":"50"' json || fail "defaults: $(cat json)"
[ "$(field test_accuracy <json)" = 1.0 ] || fail "defaults: $(cat json)"
for given in "--optimizer momentum --lr 0.1" "--schedule constant" "--model softmax --lr 0.1"; do
    # shellcheck disable=SC2086
    "$TALLY" "${contest[@]}" $given --steps 1 --quiet | grep -q '"schedule":"constant' || fail "$given got a schedule"
done
for given in "--optimizer momentum" "--strategy vote --lr 0.1"; do
    # shellcheck disable=SC2086
    "$TALLY" "${contest[@]}" $given --steps 1 --quiet | grep -q '"schedule":"cosine' || fail "$given lost its schedule"
done

# Another folder is scored as a whole, the run's own folder by its test set.
for flag in --test-data --data; do
    "$TALLY" eval pets $flag "new, too" 2>err | grep -q "accuracy 100.00 %.* on 15 samples" || fail "$flag: $(cat err)"
done
[ "$("$TALLY" eval pets --data ./contest/ --json 2>err)" = "$("$TALLY" eval pets --json 2>err)" ] || fail "its own folder"
expect 0 ": 40 train, 15 test" "$TALLY" "${contest[@]}" --test-data "new, too" --steps 1 --output both
rm -r contest
"$TALLY" eval both 2>err | grep -q "on 15 samples" || fail "without the training images: $(cat err)"
finish
