#!/usr/bin/env bash
# What depends on the host's memory: refusals, warnings and their advice, micro-batches, dry runs of large jobs,
# and the switch to block order.
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1
export TALLY_CACHE=$work/cache

cc -shared -fPIC -o host.so -x c - -ldl <<'END' || skip "needs a C compiler"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
#include <unistd.h>
void *open_file(const char *path, const char *mode) __asm__("fopen");
void *fopen64(const char *, const char *) __attribute__((alias("fopen")));
void *open_file(const char *path, const char *mode)
{
    void *(*real)(const char *, const char *) = dlsym(RTLD_NEXT, "fopen");
    const char *name = strrchr(path, '/');
    const int is_of_system = !strncmp(path, "/proc/", 6) || !strncmp(path, "/sys/fs/cgroup/", 15);
    return real(is_of_system && !access(name + 1, R_OK) ? name + 1 : path, mode);
}
END
# train_with MEGABYTES OPTIONS...: on a host with that much memory.
train_with() {
    printf '%s: %d000 kB\n' MemTotal "$1" MemAvailable "$1" >meminfo
    LD_PRELOAD=$work/host.so "$TALLY" train --threads 1 --steps 1 --json "${@:2}"
}

expect 5 "with any model; raise the limit" train_with 25 --model softmax
expect 5 "use a smaller model" train_with 100 --model mlp:hidden=8000x8000

# The many small allocations for the names of a wide table count before they exceed the limit.
{ seq -s , -f c%g 131072 && seq -s , 131072 && seq -s , 2 131073; } >wide.csv
expect 5 "no memory for the name of column" train_with 80 --data wide.csv --label c1

# ---- only hard limits refuse ----

# on_host TOTAL AVAILABLE SWAP COMMAND...: in megabytes.
on_host() {
    printf '%s: %d000 kB\n' MemTotal "$1" MemAvailable "$2" SwapTotal "$3" >meminfo
    LD_PRELOAD=$work/host.so "${@:4}"
}
short="warning: host .* may swap or run out of memory"
large=(train --data digits --model mlp:hidden=4200x4200 --steps 1 --batch-size 1 --validate 0 --threads 1)
expect 0 "$short" on_host 4000 1 0 "$TALLY" "${large[@]}" --output large
expect 0 "$short" on_host 4000 1 0 "$TALLY" eval large
expect 0 "$short" on_host 100 100 4000 "$TALLY" "${large[@]}" --dry-run
expect 5 "cgroup allows 0.102 GB: raise the limit" on_host 100 100 0 "$TALLY" export large -o large.safetensors
expect 5 "this host or its cgroup has 0.102 GB;" on_host 50 50 50 "$TALLY" "${large[@]}"
expect 0 "$short" on_host 4000 1 0 ranks 2 train --data digits --steps 1 --threads 1
on_host 4000 3000 0 "$TALLY" train --data digits --steps 1 --threads 1 >out 2>err
! grep "$short" err || fail "a warning with enough memory"
# Slightly short of memory, with a batch size that cannot be reduced.
[ -z "$MPIEXEC" ] || expect 0 "would fit in [0-9.]* GB with one rank per host" on_host 4000 450 0 ranks 8 train \
    --data digits --model mlp:hidden=2048x2048 --batch-size 1 --validate 0 --threads 1 --dry-run

# in_cgroup USED SWAP COMMAND...: in one of 1,000 MB on a large host, in megabytes.
in_cgroup() {
    echo 0::/ >cgroup
    echo 1000000000 >memory.max
    echo "${1}000000" >memory.current
    echo "inactive_file 0" >memory.stat
    printf '%s: %d000 kB\n' MemTotal 8000 MemAvailable 8000 SwapFree "$2" >meminfo
    LD_PRELOAD=$work/host.so "${@:3}"
}
medium=(train --data digits --model mlp:hidden=2048x2048 --steps 1 --batch-size 1 --threads 1 --strategy vote)
expect 5 "their cgroup has 0\.[0-9]* GB left of 1;" in_cgroup 950 0 "$TALLY" "${large[@]}"
expect 0 "$short" in_cgroup 950 4000 "$TALLY" "${large[@]}"
advised="no memory for .*; this machine or its cgroup allows 1 GB: raise the limit"
expect 5 "cgroup" in_cgroup 950 0 "$TALLY" eval large
expect 5 "$advised" in_cgroup 950 0 "$TALLY" export large -o large.onnx
expect 5 "$advised" in_cgroup 950 0 "$TALLY" bench exchange --sizes 60MB
in_cgroup 980 0 "$TALLY" bench exchange --sizes 64KiB >out 2>err || fail "small sizes need much memory: $(<err)"
truncate -s 60M large/metrics.jsonl
expect 5 "$advised" in_cgroup 950 0 "$TALLY" report large
rm -r large
expect 0 "$short" in_cgroup 950 0 "$TALLY" "${large[@]}" --dry-run --comm sim:ranks=2
in_cgroup 850 0 "$TALLY" "${medium[@]}" >out 2>err || fail "one rank does not fit: $(<err)"
expect 0 "$short" in_cgroup 945 0 "$TALLY" "${medium[@]}" # short by less than the error of the plan
[ -z "$MPIEXEC" ] || expect 5 "all ranks on this host .* GB left" in_cgroup 850 0 ranks 4 "${medium[@]}"

supervisor_below() { pgrep -x -P "$1" tally || supervisor_below "$(pgrep -P "$1")"; }

# After a loss, the cgroup may still hold the memory of the last launch.
if [[ -n $MPIEXEC && $MPIEXEC != *mpiexec.mpich* ]]; then
    mark
    MPIEXEC=${MPIEXEC%% *} in_cgroup 0 0 timeout 300 "$TALLY" launch -n 3 --host-timeout 60 train \
        --data digits --model mlp:hidden=1024x1024 --steps 1000000 --threads 1 --snapshot-every 2 --log-every 1 \
        --output lost >out 2>err </dev/null &
    launcher=$!
    await grep -qs '"step": *5,' lost/metrics.jsonl
    echo 1000000000 >memory.current
    kill -KILL "$(rank_process 2)"
    await grep -q "launch 2 runs" err
    kill -TERM "$(supervisor_below "$launcher")"
    wait "$launcher"
    (($? == 75)) || fail "no recovery in a full cgroup: $(tail -n 5 err)"
fi
rm cgroup memory.*

# ---- ulimit ----

# The libraries' own mappings count, and oneDNN crashes if it gets the last pages.
under_limit() {
    (ulimit -c 0 -v $(($1 * 1024)) && OPENBLAS_NUM_THREADS=1 exec timeout 60 "$TALLY" train --data digits --steps 1 \
        --model mlp:hidden=1500x1500 --batch-size 1000 --threads 1 --quiet) >out 2>err
}
for ((mib = 290; mib < 1200; mib += 5)); do
    under_limit $mib && break
    code=$?
    ((code == 5)) && grep -q "ulimit -v.*\(raise the limit\|would fit\|smaller model\)" err ||
        fail "code $code under ulimit -v of $mib MiB: $(<err)"
done
((mib < 1200)) || fail "no limit suffices"

# OpenBLAS would retry forever to map its buffer.
expect 5 "ulimit -v" bash -c 'ulimit -v 235000 && OPENBLAS_NUM_THREADS=1 exec timeout 60 "$@"' - \
    "$TALLY" bench exchange --sizes 64KiB --repeats 1

seq 3000 >text.txt
"$TALLY" train --data text.txt --model transformer:layers=1,heads=2,width=16,block=32 --steps 1 --quiet -o text 2>err
"$TALLY" train --data digits --model mlp:hidden=8 --steps 1 --quiet -o small 2>err
for command in "predict small --data digits" "generate text --prompt 1234567890123456 --threads 2"; do
    codes=
    for mib in 200 260 320 380 440 1000; do
        # shellcheck disable=SC2086
        (ulimit -c 0 -t 5 -v $((mib * 1024)) && exec "$TALLY" $command) >out 2>err
        codes+="$? "
    done
    [[ $codes =~ ^(5\ )+(0\ )+$ ]] || fail "$command under ulimit -v: codes $codes"
done

# The butterfly's workspace has a limit, and so is no second copy of the gradient.
planned() {
    "$TALLY" train --data digits --model mlp:hidden=6144x6144 --hosts 2 --link 10gbit,25us --threads 1 --dry-run "$@" 2>&1 |
        awk '/^every rank/ && $NF == "MB" { print $(NF - 1) }'
}
for algorithm in butterfly one_hop; do
    within 40 "$(planned --exchange.algorithm $algorithm)" "$(planned --exchange.algorithm ring)" ||
        fail "the memory plan of $algorithm"
done

# ---- micro-batches ----

head -c 60000 /dev/zero | tr '\0' '\1' >tokens.bin
wide=(--data "tokenized:train=$work/tokens.bin,dtype=uint16,vocabulary=258" --data.length 64 --validate 0
    --precision fp32 --model "transformer:layers=4,width=16,heads=16,block=64")
division() { sed -n 's/.*runs as --batch-size \([0-9]*\) --accumulate \([0-9]*\)$/\1 \2/p' err; }

whole=$(train_with 4000 "${wide[@]}" --global-batch-size 96 --output stored 2>err | field train_loss)
[ -z "$(division)" ] || fail "a batch that fits is divided: $(<err)"
divided=$(train_with 55 "${wide[@]}" --global-batch-size 96 2>err | field train_loss)
read -r batch parts < <(division)
((parts > 1 && batch * parts == 96)) || fail "96 samples are not divided: $(<err)"
within 1e-4 "$divided" "$whole" || fail "micro-batches give the loss $divided, not $whole"
expect 5 "would fit in .* with --batch-size $batch --accumulate $parts$" train_with 55 "${wide[@]}" --batch-size 96
expect 5 "would fit in .* with --batch-size" train_with 55 "${wide[@]}" --global-batch-size 96 --reproducible

# This model leaves no margin, but its activations are too small to matter.
train_with 300 --data digits --model mlp:hidden=3900x3900 --global-batch-size 128 --optimizer adamw --validate 0 \
    --precision fp32 --dry-run >out 2>err
grep -qx "batch-size = 128" out || fail "a batch is divided for no gain: $(<err)"

# A resumed run is divided only if it must be, and keeps that.
train_with 55 --resume stored --steps 2 >out 2>err || fail "no resume with less memory: $(<err)"
[ "$(division)" = "$batch $parts" ] || fail "resumed with other micro-batches: $(<err)"
train_with 4000 --resume stored --dry-run >out 2>err
grep -qx "accumulate = $parts" out || fail "the micro-batches are not stored: $(<out)"

for flags in "--recipe fixed" "--strategy vote --ranks 2" "--strategy async --comm sim:ranks=2" \
    "--strategy diloco --comm sim:ranks=2" "--strategy auto --comm sim:ranks=2"; do
    read -ra flags <<<"$flags"
    expect 0 "runs as --batch-size" train_with 60 "${wide[@]}" --global-batch-size 192 "${flags[@]}"
done
expect 0 "batch normalization sees" train_with 55 --data digits --global-batch-size 1024 --model resnet

# One rank with little memory decides for both.
if [ -n "$MPIEXEC" ]; then
    mkdir small large
    printf '%s: %d000 kB\n' MemTotal 75 MemAvailable 75 >small/meminfo
    printf '%s: %d000 kB\n' MemTotal 4000 MemAvailable 4000 >large/meminfo
    rank=(env "LD_PRELOAD=$work/host.so" "$TALLY" train --threads 1 --steps 1 --global-batch-size 192 "${wide[@]}")
    read -ra mpirun <<<"$MPIEXEC"
    expect 0 "runs as --batch-size" timeout 120 "${mpirun[@]}" -n 1 -wdir "$work/large" "${rank[@]}" : \
        -n 1 -wdir "$work/small" "${rank[@]}"
fi

# ---- GPT-2 is planned without being built ----

gpt2=(--data "tokenized:train=tokens.bin,dtype=uint16,vocabulary=50257" --threads 1
    --model "transformer:layers=12,heads=12,width=768,block=1024")
# on_login_node COMMAND...: it claims 8 GB, but prints its peak in MB as the last line.
on_login_node() {
    printf '%s: %d000 kB\n' MemTotal 8000 MemAvailable 8000 >meminfo
    LD_PRELOAD=$work/host.so python3 -c 'import resource, subprocess, sys
code = subprocess.call(sys.argv[1:])
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1000)
sys.exit(code)' "$TALLY" "$@"
}
is_small() { (($(tail -n 1 out) < 400)) || fail "$1 takes $(tail -n 1 out) MB"; }

for flags in "" "--strategy auto" "--comm sim:ranks=16 --strategy "{vote,auto,async}; do
    read -ra flags <<<"$flags"
    expect 0 "expected time: [1-9]" on_login_node train "${gpt2[@]}" --global-batch-size 512 --dry-run "${flags[@]}"
    is_small "the dry run with ${flags[*]}"
done
expect 0 "async chose: .*--trainer.servers" on_login_node train "${gpt2[@]}" --dry-run --comm sim:ranks=32,beta=0 \
    --strategy async
server=(train "${gpt2[@]}" --dry-run --comm sim:ranks=32 --trainer server)
expect 5 "would fit .* --trainer.servers=all" on_login_node "${server[@]}"
read -ra advice < <(sed -n 's/.* GB with \(.*\) and one rank per host/\1/p' err)
expect 0 "expected time" on_login_node "${server[@]}" "${advice[@]}"
for flags in "" "--compute 10 --strategy vote"; do
    read -ra flags <<<"$flags"
    on_login_node bench predict "${gpt2[@]}" --ranks 256 --net sim "${flags[@]}" >out 2>err || fail "$(<err)"
    grep -q "should end in" out || fail "no time with ${flags[*]}: $(<out)"
    is_small "the prediction with ${flags[*]}"
done

# ---- a model that is not built is still checked ----

expect 9 "already holds a run" on_login_node train "${gpt2[@]}" --dry-run --output stored
expect 9 "already holds a run" on_login_node train "${gpt2[@]}" --dry-run --output stored --trainer server \
    --comm sim:ranks=2
expect 3 "cannot write" on_login_node train "${gpt2[@]}" --dry-run --output tokens.bin/run
expect 3 "cannot read --init-from" on_login_node train "${gpt2[@]}" --dry-run --init-from missing
expect 2 "needs images" on_login_node train "${gpt2[@]}" --dry-run --augment flip
expect 2 "one class label" on_login_node train "${gpt2[@]}" --dry-run --class-weights balanced
expect 2 "no such layer" on_login_node train "${gpt2[@]}" --dry-run --optimizer muon:output=missing
expect 0 "worse model" on_login_node train "${gpt2[@]}" --dry-run --comm sim:ranks=2 \
    --compression sign --exchange.memory none

# A resumed run gets the time of its remaining steps, whether its model is built or not.
seconds_left() {
    train_with "$1" --resume pair --comm sim:ranks=2 --steps "$2" --dry-run >out 2>err || fail "$(<err)"
    sed -n 's/^expected time: \([0-9.]*\) s\( for the remaining steps\)\?$/\1/p' err
}
train_with 4000 "${wide[@]}" --comm sim:ranks=2 --batch-size 96 --trainer.nap 10 --output pair >out 2>err ||
    fail "$(<err)"
for megabytes in 4000 120; do
    within 0.1 "$(seconds_left $megabytes 3)" 20 || fail "two steps of 10 s are left: $(<err)"
    [ -z "$(seconds_left $megabytes 1)" ] || fail "a finished run has a time: $(<err)"
done
grep -q "was not built" err || fail "the model was built with little memory: $(<err)"

# ---- the order ----

# has_order NAME MEGABYTES OPTIONS...: the summary calls iid "dealt".
has_order() {
    [[ $(train_with "${@:2}" 2>err | field shards) == "$1"* ]] || fail "no --shards $1 with ${*:2}: $(cat err)"
}
printf '\1\0\2\0' | tee medium.bin >large.bin
truncate -s 60M medium.bin
truncate -s 256M large.bin
tiny=(--data.dtype uint16 --data.length 16 --model "transformer:layers=1,width=8,heads=1" --batch-size 2 --validate 0)
has_order dealt 4000 --data medium.bin "${tiny[@]}" --output run
has_order blocks 100 --data medium.bin "${tiny[@]}"
grep -q "shuffled block by block" err || fail "the order is not announced: $(cat err)"
has_order dealt 100 --data medium.bin "${tiny[@]}" --shards iid
has_order dealt 100 --data medium.bin "${tiny[@]}" --reproducible
has_order dealt 100 --resume run --steps 2
has_order blocks 4000 --data large.bin "${tiny[@]}" --reproducible
finish
