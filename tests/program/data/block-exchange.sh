#!/usr/bin/env bash
# In block order, hosts exchange blocks once and store only theirs.  Ranks in different working directories count as hosts.
. "$(dirname "$0")/../lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
helpers=$(realpath "$(dirname "$0")/../../data/order")
cd "$work" || exit 1
export TALLY_CACHE_MIN=0 TALLY_BLOCK_BYTES=512
mkdir a b c
python3 "$helpers/parts.py" parts 4 12000

training=(--label label --model softmax --shards blocks --recipe manual --precision float --batch-size 256 --epochs 1 --threads 1 --json)
# on_hosts CACHE DATA ARGUMENTS: two ranks on host a, and one on b and on c.  A relative CACHE is each host's own.
on_hosts() {
    local command=(env "TALLY_CACHE=$1" "$TALLY" train --data "$work/$2" "${training[@]}" "${@:3}")

    # shellcheck disable=SC2086
    timeout 200 $MPIEXEC -n 2 -wdir "$work/a" "${command[@]}" : -n 1 -wdir "$work/b" "${command[@]}" : \
        -n 1 -wdir "$work/c" "${command[@]}" >out 2>err || fail "$*: $(tail -n 3 err)"
}
# check EXCHANGES CACHE DATA
check() {
    on_hosts "${@:2}"
    [[ $(field final_weights_xxh3 <out) == "$expected" ]] || fail "$*: other weights than on one host"
    [[ $(grep -c "have exchanged" err) == "$1" ]] || fail "$*: $(cat err)"
}
stored() { python3 "$helpers/stored.py" "$1"; }
# stores_its_share: each host has between 1 and 1.3 times its share of the data.
stores_its_share() {
    local whole host

    whole=$(stored whole)
    for host in a:2 b:1 c:1; do
        within 0.14 "$(stored "${host%:*}/cache")" $((whole * ${host#*:} * 114 / 400)) ||
            fail "host $host stores $(stored "${host%:*}/cache") of $whole bytes"
    done
}
on_one_host() {
    rm -rf whole ./?/cache
    expected=$(TALLY_CACHE=$work/whole ranks 4 train --data "$1" "${training[@]}" --quiet | field final_weights_xxh3)
    [[ -n $expected ]] || fail "no result on one host"
}

on_one_host parts
check 1 cache parts
stores_its_share
check 0 cache parts
stores_its_share
check 0 "$work/shared" parts

# A host without its cache gets its blocks again, and one with damaged files builds them.
rm -r b/cache
check 1 cache parts
stores_its_share
python3 -c 'import pathlib
for path in sorted(pathlib.Path("c/cache").iterdir())[::5]:
    path.write_bytes(b"damaged" + path.read_bytes()[7:])'
on_hosts cache parts
[[ $(field final_weights_xxh3 <out) == "$expected" ]] || fail "other weights with a damaged cache"

# One rank prepares a compressed file, and sends most of it away.
awk 'NR == 1 || FNR > 1' parts/* | gzip -1 >all.csv.gz
on_one_host all.csv.gz
check 1 cache all.csv.gz
stores_its_share
finish
