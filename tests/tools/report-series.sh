#!/usr/bin/env bash
# Series of `tally report`: which runs are averaged, what the legend says, the plots against an option, the base of
# a speedup, and the spikes of a long curve.  report-series.py checks the files.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/runs.sh"

here=$(cd "$(dirname "$0")" && pwd)
cd "$work" || exit 1

train() {
    "$TALLY" train --data digits --model mlp:hidden=8x8 --threads 1 --quiet --output "$@" 2>err || fail "$1: $(cat err)"
}

for seed in 1 2; do
    for ranks in "" 4 1x3-4; do
        train "attacks/a$ranks-s$seed" --hosts 5 --strategy vote --optimizer signum --steps 12 --seed $seed \
            --log-every $((seed + 2)) ${ranks:+--attack sign_flip:ranks=$ranks}
    done
    for bits in 2 8; do
        train "bits/b$bits-s$seed" --hosts 2 --strategy pdadmm --steps 3 --trainer.bits $bits --seed $seed
    done
    train "hosts/one-s$seed" --hosts 1 --steps 12 --seed $seed
    for job in allreduce:2 allreduce:8 vote:2 vote:8; do
        train "hosts/${job/:/}-s$seed" --strategy "${job%:*}" --hosts "${job#*:}" --link 1gbit,50us --steps 12 --seed $seed
    done
done
for job in allreduce:1 vote:1 vote:2 pdadmm:2; do
    train "teams/${job/:/}-s1" --strategy "${job%:*}" --hosts "${job#*:}" --ranks-per-host 2 --steps 12
done
mv teams/allreduce1-s1 teams/one-s1
for job in 8:1 8:2 32:1 32:2; do
    train "batches/b${job/:/-}" --batch-size "${job%:*}" --hosts "${job#*:}" --steps 12
done
for protocol in "" ,tcp ,rdma; do
    train "links/l$protocol" --hosts 2 --link "25gbit,2us$protocol" --steps 12
done
jitter=straggler:ranks=all,factor=10,chance=0.1
for hosts in 1 2 4; do
    for attack in "" $jitter; do
        train "grid/plain$hosts${attack:+j}" --hosts $hosts --steps 12 ${attack:+--attack $attack}
        [ $hosts = 1 ] && continue
        train "grid/bits$hosts${attack:+j}" --hosts $hosts --steps 12 --compression qsgd ${attack:+--attack $attack}
        train "grid/async$hosts${attack:+j}" --hosts $hosts --steps 12 ${attack:+--attack $attack} --strategy async
    done
    for link in 1gbit,50us 25gbit,2us; do
        train "nets/$link-$hosts" --hosts $hosts --steps 12 --link $link
    done
done
# Hyperparameters are scaled by hand, with two seeds, beside a line that keeps them.
for hosts in 1 2 4; do
    for seed in 1 2; do
        train "scaled/plain$hosts-$seed" --hosts $hosts --steps 12 --batch-size $((64 / hosts)) --lr 0.0$hosts --seed $seed
    done
    [ $hosts = 1 ] && continue
    train "scaled/vote$hosts" --hosts $hosts --steps 12 --strategy vote --lr 0.00$hosts
    train "scaled/fixed$hosts" --hosts $hosts --steps 12 --batch-size 8
    for rate in 1 2; do
        train "unscaled/$hosts-$rate" --hosts $hosts --steps 12 --lr 0.0$hosts$rate
    done
done
i=0
for codec in "topk --compression.k 0.1" qsgd:norm=inf,levels=3,bucket=64 randk:k=0.2; do
    for hosts in 2 4; do train methods/$((++i)) --hosts $hosts --steps 2 --compression $codec; done
done
train methods/7 --hosts 2 --steps 2 --strategy vote --optimizer signum:beta=0.5
train methods/8 --hosts 2 --steps 2 --optimizer adam:beta1=0.5,beta2=0.9
mkdir jitter
cp -r grid/*j jitter
# Cells are missing, and options are spelled in several ways.
echo "lr = 0.01" >rate.ini
train cells/one --steps 12 --hosts 1
train cells/a --steps 12 --hosts 2
train cells/b --steps 12 --hosts 4
train cells/c --steps 12 --hosts 2 --lr 0.01
train cells/d rate.ini --steps 12 --hosts 4
train cells/e --steps 12 --hosts 4 --rate 1e-2 --seed 2
train cells/f --steps 12 --hosts 8 --lr 0.03
train cells/g --steps 12 --hosts 2 --compression topk
train cells/h --steps 12 --hosts 8 --codec topk
train cells/i --steps 12 --hosts 4 --optimizer adamw
train cells/j --steps 12 --hosts 4 --ranks 4
train keys/a --steps 12 --optimizer sgd
train keys/b --steps 12 --optimizer adam
train keys/c --steps 12 --optimizer adam --optimizer.beta1 0.5
train bits/none --hosts 2 --strategy pdadmm --steps 3 --trainer.quantize none
train hosts/short --hosts 4 --link 1gbit,50us --strategy vote --steps 12
sed -i '/"step":1[0-9],/d' hosts/short/metrics.jsonl
mkdir old # as before release 0.8, without flags
for run in hosts/{one,allreduce?}-s?; do
    cp -r "$run" old
    edit_manifest "old/${run#*/}" 's/"flags"/"unknown"/'
done
train long/run --steps 1500 --log-every 1
sed -i -E '/^\{"step":701,"name":"train\/current_loss"/s/"value":[^}]*/"value":9.0/' long/run/metrics.jsonl

# Equal command lines, but for the seed.
mkdir model data placement nodes machine plugin extended clock many
write_table() { awk -v k="$1" 'BEGIN { print "a,y"; for (i = 0; i < 200; i++) print i % 7 ",c" i % k }' >table.csv; }
from_files() {
    "$TALLY" train --data table.csv --label y --model file:path=net.txt --steps 12 --threads 1 --quiet --seed "$1" \
        --output "${@:2}" 2>err || fail "$2: $(cat err)"
}
write_table 2
printf 'dense out=4\ntanh\ndense\n' >net.txt && from_files 3 model/other
printf 'dense out=4\nrelu\ndense\n' >net.txt
for seed in 1 2; do
    from_files $seed model/same$seed
    for folder in data placement nodes machine plugin extended clock; do cp -r model/same$seed $folder; done
done
from_files 3 clock/other --hosts 1
from_files 3 extended/other --steps 4 # its warmup is that of fewer steps
for run in extended/{other,same2}; do
    "$TALLY" train --resume "$run" --steps 12 --quiet 2>err || fail "$run: $(cat err)"
done
sed -i 2s/c0/c1/ table.csv && from_files 3 data/other
for folder in placement nodes machine plugin; do cp -r model/same1 $folder/other; done
for run in placement/*; do edit_manifest "$run" 's/"ranks": 1,/"ranks": 2,/'; done
edit_manifest placement/other 's/"ranks_on_node_0": 1/"ranks_on_node_0": 2/'
edit_manifest nodes/other 's/"nodes": 1/"nodes": 2/'
edit_manifest machine/other 's/"machine": "/&another /'
edit_manifest plugin/other 's/^  "ranks": 1,/& "plugins": [{"path": "own.py", "xxh3": "0123456789abcdef"}],/'
# The source is replaced by almost the same weights, and one run is resumed afterwards.
for steps in 20 21; do
    rm -rf first first.safetensors && train first --steps $steps
    cp first/checkpoints/*$steps/weights.safetensors first.safetensors
    for run in $([ $steps = 20 ] && echo same1 same2 || echo other3); do
        train "weights/$run" --init-from first --steps 12 --seed "${run: -1}"
        train "imported/$run" --init-from first.safetensors --steps 12 --seed "${run: -1}"
    done
done
cp -r weights/same1 resumed
"$TALLY" train --resume resumed --steps 14 --quiet 2>err || fail "resumed: $(cat err)"
grep -qF "$(grep initial_weights_xxh3 weights/same1/manifest.json || echo none recorded)" resumed/manifest.json ||
    fail "a resume changes the checksum of the initial weights"
cp -r weights unrecorded && edit_manifest unrecorded/other3 /initial_weights_xxh3/d
ln -s model/same1 link
"$TALLY" report model model/same2/ link ./model -o twice.md 2>err || fail "twice: $(cat err)"
[ ! -s err ] || fail "twice: $(cat err)"
for ((i = 0; i < 70; i++)); do
    mkdir many/$i && cp model/same1/{manifest.json,metrics.jsonl} many/$i
    edit_manifest many/$i "s/\"machine\": \"/&$i /"
done
mkdir -p nested/{2,8} && cp -r hosts/allreduce2-s? nested/2 && cp -r hosts/allreduce8-s? nested/8
"$TALLY" report a=b=nested Vote=hosts/vote8-s{1,2} --plots plots/named -o named.md 2>err || fail "names: $(cat err)"
"$TALLY" report hosts -o hosts.html 2>err || fail "$(cat err)"

for runs in model data placement nodes machine plugin extended clock weights imported unrecorded many attacks bits \
    hosts teams batches links old long grid jitter nets cells keys scaled unscaled methods; do
    "$TALLY" report $runs --plots "plots/$runs" -o $runs.md 2>err || fail "$runs: $(cat err)"
done
python3 -B "$here/report-series.py" || fail "the series"
"$TALLY" report attacks -o loss-steps-range.csv 2>err || fail "$(cat err)"
cmp -s loss-steps-range.csv plots/attacks/loss-steps-range.csv || fail "the name does not choose the ranges"
finish
