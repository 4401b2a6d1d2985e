#!/usr/bin/env bash
# A run survives the loss of the cache files that it has mapped.  A truncated file raises SIGBUS, like one that another
# NFS client has removed.  The two working directories are hosts, which have exchanged blocks.
. "$(dirname "$0")/../lib.sh"
generator=$(realpath "$(dirname "$0")/../../data/order/parts.py")
work=$(realpath "$work")
cd "$work" || exit 1
[[ -n $MPIEXEC ]] || skip "needs MPI"
export TALLY_CACHE=cache TALLY_CACHE_MIN=0 TALLY_BLOCK_BYTES=1000 OMPI_MCA_odls_base_sigkill_timeout=0
# shellcheck disable=SC2086
on_hosts() { timeout -k 5 120 $MPIEXEC -n 1 -wdir "$work/a" "$TALLY" "$@" : -n 1 -wdir "$work/b" "$TALLY" "$@"; }
steps=120
job=(train --data parts --label label --model softmax --shards blocks --recipe manual --precision float --schedule constant --validate 0
    --batch-size 200 --threads 1 --quiet --json --steps "$steps")
for host in a b; do python3 "$generator" $host/parts 4 1000; done

# It runs before each rename, in the directory of the host.  With a folder `lose`, each cache file is removed once while
# it is written; with a file `full`, none can be stored.  The script at-STEP runs while all ranks wait for that save.
cat >before-rename <<'END'
#!/usr/bin/env bash
name=${2##*/}
case $name in
*.blocks.*)
    [[ ! -e full ]] || exit 28 # ENOSPC
    ! mkdir "lose/${name%.*}" 2>/dev/null || rm "$2"
    ;;
step-*.partial)
    cd .. && script=at-$((10#${name//[^0-9]/}))
    [[ ! -e $script ]] || . "./$script"
    ;;
esac
exit 0
END
chmod +x before-rename

# disturbed OUTPUT: the job, with a checkpoint after every second epoch.
disturbed() {
    LD_PRELOAD=$FILE_FAULTS FAULT_DIR=/ FAULT=run@1+ FAULT_MATCH='rename *' FAULT_COMMAND=$work/before-rename \
        on_hosts "${job[@]}" --checkpoint-every 20 --output "$work/$1" >out 2>err
    local code=$?
    rm -f at-*
    return $code
}
weights=checkpoints/$(printf 'step-%012d' $steps)/weights.safetensors
on_hosts "${job[@]}" --output "$work/whole" >out || fail "the undisturbed run"

# Two losses, and then a stop.
restored='find {a,b}/cache -name "*.blocks" -size +0 | cut -c 1 | uniq >>restored'
echo 'mkdir {a,b}/lose; truncate -s 0 {a,b}/cache/*.blocks' >at-20
echo "$restored; rmdir {a,b}/lose/*.blocks {a,b}/lose && touch lost-again; truncate -s 0 {a,b}/cache/*.blocks" >at-40
echo "$restored; kill -USR1 \$PPID" >at-60
disturbed run
(($? == 75)) || fail "the run has not survived: $(cat err)"
[[ $(xargs <restored) == "a b a b" ]] || fail "after two losses, these hosts have restored files: $(xargs <restored)"
[[ -e lost-again ]] || fail "no file was lost while another was restored"
on_hosts train --resume "$work/run" --quiet >out || fail "resume"
cmp {run,whole}/"$weights" || fail "the weights differ"

rm -r {a,b}/cache
mkdir {a,b}/lose
disturbed early || fail "a loss at the start: $(cat err)"
cmp {early,whole}/"$weights" || fail "the weights differ after a loss at the start"
rmdir {a,b}/lose/*.blocks {a,b}/lose || fail "no file was lost at the start"

# The default cache falls back to memory, but mapped blocks from another host need a file.
echo 'touch b/full; truncate -s 0 b/tally/blocks/*.blocks' >at-20
TALLY_CACHE='' XDG_CACHE_HOME=/proc/self/cwd disturbed full
(($? == 3)) && grep -q "No space left on device" err || fail "a full disk: $(cat err)"
rm -r {a,b}/tally
TALLY_CACHE='' XDG_CACHE_HOME=/proc/self/cwd disturbed in-memory || fail "a disk that is full at the start: $(cat err)"
cmp {in-memory,whole}/"$weights" || fail "the weights differ with the data in memory"
rm b/full

# Without the data files, the blocks are gone.
echo 'sed -i "s/,a$/,b/" b/parts/*; truncate -s 0 b/cache/*.blocks' >at-20
disturbed changed
(($? == 8)) && grep -q "has changed since it was first read" err || fail "changed files: $(cat err)"
finish
