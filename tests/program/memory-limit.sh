#!/usr/bin/env bash
# What depends on the host's memory: the advice in a refusal, and the switch to block order.
. "$(dirname "$0")/lib.sh"
cd "$work" || exit 1
export TALLY_CACHE=$work/cache

cc -shared -fPIC -o host.so -x c - -ldl <<'END' || skip "needs a C compiler"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
void *open_file(const char *path, const char *mode) __asm__("fopen");
void *fopen64(const char *, const char *) __attribute__((alias("fopen")));
void *open_file(const char *path, const char *mode)
{
    void *(*real)(const char *, const char *) = dlsym(RTLD_NEXT, "fopen");
    return real(strcmp(path, "/proc/meminfo") ? path : "meminfo", mode);
}
END
# train_with MEGABYTES OPTIONS...: on a host with that much memory.
train_with() {
    printf '%s: %d000 kB\n' MemTotal "$1" MemAvailable "$1" >meminfo
    LD_PRELOAD=$work/host.so "$TALLY" train --threads 1 --steps 1 --json "${@:2}"
}

expect 5 "with any model; raise the limit" train_with 25 --model softmax
expect 5 "use a smaller model" train_with 100 --model mlp:hidden=8000x8000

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
