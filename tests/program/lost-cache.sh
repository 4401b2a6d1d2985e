#!/usr/bin/env bash
# A run survives the loss of the cache files that it has mapped.  A truncated file raises SIGBUS, like one that another
# NFS client has removed.  The two working directories are hosts, which have exchanged blocks.
. "$(dirname "$0")/lib.sh"
generator=$(realpath "$(dirname "$0")/../data/order/parts.py")
cd "$work" || exit 1
[[ -n $MPIEXEC ]] || skip "needs MPI"
export TALLY_CACHE=cache TALLY_CACHE_MIN=0 TALLY_BLOCK_BYTES=1000 OMPI_MCA_odls_base_sigkill_timeout=0
# shellcheck disable=SC2086
on_hosts() { timeout -k 5 120 $MPIEXEC -n 1 -wdir "$work/a" "$TALLY" "$@" : -n 1 -wdir "$work/b" "$TALLY" "$@"; }
job=(train --data parts --label label --model softmax --shards blocks --recipe fixed --schedule constant --validate 0
    --batch-size 200 --threads 1 --quiet --json)
for host in a b; do python3 "$generator" $host/parts 4 1000; done

# Faults in a host's cache.  With a folder `lose`, each file is removed once while it is written;
# with a file `full`, none can be stored.
cc -shared -fPIC -o faults.so -x c - <<'END' || skip "needs a C compiler"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
int rename(const char *from, const char *to)
{
    char marker[256];
    if (strstr(to, ".blocks")) {
        if (!access("full", F_OK)) return errno = ENOSPC, -1;
        snprintf(marker, sizeof marker, "lose%s", strrchr(to, '/'));
        if (!mkdir(marker, S_IRWXU)) unlink(from);
    }
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
END

checkpoints() { find run/checkpoints -maxdepth 1 -regex '.*step-[0-9]*' 2>/dev/null | sort | tail -n 1; }
has_advanced() { [[ $(checkpoints) > $1 ]]; }
start() {
    mark
    LD_PRELOAD=$work/faults.so on_hosts "${job[@]}" --steps 1000000 --checkpoint-every 40 --output "$work/$1" >out 2>err &
    await has_advanced ""
}
survives_loss() {
    truncate -s 0 {a,b}/cache/*.blocks
    await has_advanced "$(checkpoints)" && await has_advanced "$(checkpoints)"
    for host in a b; do [[ -n $(find $host/cache -name '*.blocks' -size +0) ]] || fail "$host has restored nothing"; done
}

start run
mkdir {a,b}/lose
survives_loss
rmdir {a,b}/lose/*.blocks {a,b}/lose || fail "no file was lost while another was restored"
survives_loss
kill -USR1 "$(rank_process 0)"
wait $!
(($? == 75)) || fail "the run has not survived: $(cat err)"
steps=$((10#$(checkpoints | tr -dc 0-9) + 1))
on_hosts train --resume "$work/run" --steps $steps --quiet >out || fail "resume"
on_hosts "${job[@]}" --steps $steps --output "$work/whole" >out || fail "the undisturbed run"
weights=checkpoints/$(printf 'step-%012d' $steps)/weights.safetensors
cmp {run,whole}/"$weights" || fail "the weights differ"

rm -r {a,b}/cache
mkdir {a,b}/lose
LD_PRELOAD=$work/faults.so on_hosts "${job[@]}" --steps $steps --output "$work/early" >out || fail "a loss at the start"
cmp {early,whole}/"$weights" || fail "the weights differ after a loss at the start"
rmdir {a,b}/lose/*.blocks {a,b}/lose || fail "no file was lost at the start"

# The default cache falls back to memory, but mapped blocks from another host need a file.
rm -r run
TALLY_CACHE='' XDG_CACHE_HOME=/proc/self/cwd start run
touch b/full
truncate -s 0 b/tally/blocks/*.blocks
wait $!
(($? == 3)) && grep -q "No space left on device" err || fail "a full disk: $(cat err)"
rm -r {a,b}/tally
TALLY_CACHE='' XDG_CACHE_HOME=/proc/self/cwd LD_PRELOAD=$work/faults.so \
    on_hosts "${job[@]}" --steps $steps --output "$work/in-memory" >out || fail "a disk that is full at the start"
cmp {in-memory,whole}/"$weights" || fail "the weights differ with the data in memory"
rm b/full

# Without the data files, the blocks are gone.
rm -r run
start run
sed -i 's/,a$/,b/' b/parts/*
truncate -s 0 b/cache/*.blocks
wait $!
(($? == 8)) && grep -q "has changed since it was first read" err || fail "changed files: $(cat err)"
finish
