#!/usr/bin/env bash
# The data cache gives way on a full disk: a small tmpfs, on which a mapped file keeps its space when it is removed.
if [[ ${1:-} != inside ]] && unshare -rm true 2>/dev/null; then exec unshare -rm bash "$0" inside; fi
. "$(dirname "$0")/../lib.sh"
cd "$work" && mkdir disk || exit 1
if [[ ${1:-} != inside ]] || ! mount -t tmpfs -o size=16m none disk; then skip "needs user and mount namespaces"; fi
trap 'umount "$work/disk"; rm -rf "$work"' EXIT

# It hides the disk's size, as a quota is hidden from statvfs.
echo 'int statvfs(const char *path, void *info) { return -1; } int statvfs64(const char *path, void *info) { return -1; }' >quota.c
cc -shared -fPIC -o quota.so quota.c || skip "needs a C compiler"
export XDG_CACHE_HOME=$work/disk TALLY_CACHE='' TALLY_CACHE_MIN=0 TALLY_BLOCK_BYTES=40000
# A megabyte in the cache.  The rows are wide, since the run's manifests have a hash of each.
for seed in 1 2; do
    awk -v seed=$seed 'BEGIN { srand(seed); for (k = 0; k < 60; k++) printf "x%d,", k; print "y"
        for (i = 0; i < 4000; i++) { for (k = 0; k < 60; k++) printf "%s,", a = rand(); print (a > .5 ? "p" : "q") } }' >$seed.csv
done
train() {
    LD_PRELOAD=$work/quota.so "$TALLY" train --label y --model mlp:hidden=64x128 --steps 30 --checkpoint-every 10 --keep 1 \
        --validate 0.01 --threads 1 --json --comm "sim:ranks=${ranks:-2}" --data "$@"
}
cached() { find disk -name '*.blocks*' -size +4k | wc -l; } # smaller ones describe the columns

# prepare KILOBYTES DATA...: a disk with the cache of those files, and so much free space.
prepare() {
    rm -rf disk/*
    for data in "${@:2}"; do train "$data" --steps 1 >out 2>err || fail "cannot fill the cache: $(<err)"; done
    fallocate -l $(($(df -k --output=avail disk | tail -n 1) - $1))k disk/filler
}

# succeeds CASE: the run is saved, with the undisturbed weights.
succeeds() {
    train 1.csv --output disk/run >out 2>err || fail "$1: $(<err)"
    [[ $(field final_weights_xxh3 <out) == "$weights" && -s disk/run/best/score.json ]] || fail "$1: $(<out)"
    grep -q '^{"step":30,' disk/run/metrics.jsonl || fail "$1: the metrics are incomplete"
}

weights=$(train 1.csv 2>err | field final_weights_xxh3)
[[ -n $weights ]] || fail "the undisturbed run: $(<err)"

prepare 800 2.csv
succeeds "older data is in the way of the new"
! grep -q "stays in memory" err || fail "the cache has given up, although it could evict"

prepare 0 2.csv 1.csv
succeeds "older data is in the way of the run folder"

prepare 100 1.csv
TALLY_CACHE=$work/disk/tally/blocks succeeds "the run's own, mapped data is in the way of a checkpoint"

cp -r disk/run trained
prepare 0 2.csv
"$TALLY" export trained --output disk/model.onnx 2>err || fail "older data is in the way of an export: $(<err)"

prepare 800
succeeds "the data of two ranks does not fit"

prepare 800
ranks=1 train 1.csv --output disk/run >out 2>err || fail "the data does not fit: $(<err)"
if ! grep -q "stays in memory" err || (($(cached))); then fail "the cache keeps $(cached) files: $(<err)"; fi

prepare 800
ranks=1 TALLY_CACHE=$work/disk/chosen expect 3 "No space left" train 1.csv
(($(cached) == 0)) || fail "a failed preparation leaves $(cached) files"

finish
