#!/usr/bin/env bash
# tally doctor names faults that are planted, each with its fix, and none in a good launch.
. "$(dirname "$0")/../program/lib.sh"

top=$(cd "$(dirname "$0")/../.." && pwd)

# examine CODE COMMAND...: what it says is in $work/out.
examine() {
    local code=$1 got
    shift
    timeout 60 "$@" >"$work/out" 2>"$work/err"
    got=$?
    [ "$got" -eq "$code" ] || fail "exit $got, expected $code: $*: $(cat "$work/out" "$work/err")"
}

# finds LEVEL CHECK WORDS FIX: a line of that level and check has the words, and under it
# stands the fix.
finds() {
    grep -A 1 "^$1  *$2  .*$3" "$work/out" | grep -q -- "-> .*$4" ||
        fail "no $1 $2 \"$3\" -> \"$4\": $(cat "$work/out")"
}

# ---- one process, no launcher ----

export OPENBLAS_NUM_THREADS=1
examine 0 "$TALLY" doctor --json --out "$work/new/folder"
grep -q '"wrong":0,' "$work/out" || fail "alone, something is wrong: $(cat "$work/out")"
[ ! -e "$work/new" ] && [ -z "$(ls -A "$work" | grep '^\.tally')" ] || fail "it leaves files: $(ls -A "$work")"

mkdir "$work/empty"
examine 8 env -u OPENBLAS_NUM_THREADS OMP_NUM_THREADS=many TMPDIR=/nowhere TALLY_ISA=portable \
    PATH="$work/empty" /bin/bash -c 'ulimit -n 64; "$0" doctor --out /proc/runs' "$TALLY"
finds wrong folder "/proc cannot be written" "--output DIR"
finds warning matmul "OMP_NUM_THREADS=many is not a number" "OMP_NUM_THREADS=1"
finds wrong limits "may open 64 files" "ulimit -n 4096"
finds wrong scratch "TMPDIR=/nowhere is missing" "TMPDIR=/tmp"
! "$TALLY" info machine | grep -q 'vectors    avx' ||
    finds warning build "uses portable kernels" "unset TALLY_ISA"
expect 2 "did you mean --json" "$TALLY" doctor --jsn
expect 2 "there is no comm foo" "$TALLY" doctor --comm foo
expect 2 "checks real ranks" "$TALLY" doctor --comm sim:ranks=2
if unshare -m true 2>/dev/null; then
    mkdir "$work/small"
    examine 8 unshare -m bash -c 'mount -t tmpfs -o size=8m tmpfs "$1" && "$0" doctor --out "$1/runs"' \
        "$TALLY" "$work/small"
    finds wrong folder "has 8 MiB left" "--output DIR"
fi
if unshare -m true 2>/dev/null && grep -q '^0::' /proc/self/cgroup && [ "$(nproc)" -ge 2 ]; then
    mkdir "$work/groups"
    echo "50000 100000" >"$work/groups/cpu.max"
    rationed() { unshare -m bash -c 'mount --bind "$0" /sys/fs/cgroup && exec "$@"' "$work/groups" "$@"; }
    export -f rationed
    export work
    examine 8 bash -c 'OPENBLAS_NUM_THREADS=2 rationed "$0" doctor' "$TALLY"
    finds wrong matmul "uses 2 threads in all, more than the quota of 0.5 CPU" "OPENBLAS_NUM_THREADS=1"
    examine 0 bash -c 'unset OPENBLAS_NUM_THREADS && rationed "$0" doctor' "$TALLY"
    grep -q "^ok  *matmul .* 1 thread per rank" "$work/out" || fail "threads of a quota: $(cat "$work/out")"
fi

# ---- some ranks ----

[ -n "$MPIEXEC" ] || { finish; exit; }
launcher=${MPIEXEC%% *}

# A site that has only srun needs no mpirun.
printf '#!/bin/sh\necho slurm 23.11.4\n' >"$work/empty/srun" && chmod +x "$work/empty/srun"
examine 0 env MPIEXEC= PATH="$work/empty" "$TALLY" doctor
grep -q "^ok  *mpi " "$work/out" || fail "a site with only srun: $(cat "$work/out")"

mpi=$("$TALLY" info machine | sed -n 's/^MPI  *\(Open MPI\|MPICH\).*/\1/p')
cores=$(nproc)
ranks=$((cores < 2 ? 1 : 2))

MPIEXEC=$launcher examine 0 "$top/launch/run" -n $ranks "$TALLY" doctor --json
grep -q "\"ranks\":$ranks,.*\"wrong\":0," "$work/out" || fail "a good launch: $(cat "$work/out")"

TALLY_UDP_PORTS=9-8 expect 2 "TALLY_UDP_PORTS=9-8 is not a port range" ranks 2 doctor

# Another MPI's launcher: lonely copies, of which one speaks.
other=$([ "$mpi" = MPICH ] && echo mpirun.openmpi || echo mpiexec.mpich)
if command -v "$other" >/dev/null; then
    examine 8 "$other" -n 3 "$TALLY" doctor
    finds wrong mpi "launcher started 3 processes, but MPI sees 1 rank" "-n 3 tally"
    [ "$(grep -c '^wrong' "$work/out")" = 1 ] || fail "lonely copies all speak: $(cat "$work/out")"
    examine 8 "$other" -n 1 "$TALLY" doctor
    finds wrong mpi "the launcher belongs to " "-n 1 tally"
fi
[ "$mpi" = "Open MPI" ] || { finish; exit; }

many=$((cores + 1)) few="$launcher --bind-to none --oversubscribe"
unset OMPI_MCA_mpi_yield_when_idle
examine 0 $few -n $many "$TALLY" doctor
finds warning ranks "$many ranks share the $cores CPU" "-n $cores"
grep -q "^ok  *yield" "$work/out" || fail "mpirun has them yield: $(cat "$work/out")"

small_memory() {
    if unshare -m true 2>/dev/null; then
        unshare -m bash -c 'mount -t tmpfs -o size=16m tmpfs /dev/shm && exec "$@"' _ "$@"
    else
        "$@"
    fi
}
export -f small_memory
examine 8 bash -c 'small_memory "$@"' _ $few --mca mpi_yield_when_idle 0 -x OPENBLAS_NUM_THREADS=$cores \
    --mca btl_vader_single_copy_mechanism none -n $many "$TALLY" doctor
finds wrong yield "busy-waits in MPI" "mpirun --mca mpi_yield_when_idle 1"
[ "$cores" -lt 2 ] || finds wrong matmul "uses $((many * cores)) threads in all" "mpirun -x OPENBLAS_NUM_THREADS=1"
finds warning memory "btl_vader_single_copy_mechanism=none" "btl_vader_single_copy_mechanism cma"
! unshare -m true 2>/dev/null || finds warning memory "/dev/shm has .* left of 16 MiB" "--shm-size=2g"

if [ "$cores" -ge 2 ]; then
    examine 8 "$launcher" --bind-to core -x OPENBLAS_NUM_THREADS=2 -n 1 "$TALLY" doctor
    finds wrong binding "bound to 1 of $cores CPUs and has 2 threads" "--map-by slot:PE=2"
    examine 0 env -u OPENBLAS_NUM_THREADS "$launcher" --bind-to core -n 1 "$TALLY" doctor
    finds warning binding "bound to 1 of $cores CPUs and starts as many threads" "--map-by slot:PE=$cores"
    examine 0 "$launcher" --bind-to none -n 2 "$TALLY" doctor
    finds warning binding "may migrate among all $cores CPUs" "--bind-to core"
fi
if command -v objcopy >/dev/null && [ "$cores" -ge 2 ]; then
    another "$work/tally"
    examine 8 "$launcher" --cpu-set 0 --bind-to none -n 1 "$TALLY" doctor : -n 1 "$work/tally" doctor
    finds wrong build "rank 1 runs a different build of tally" "copy .*/tally"
    finds wrong binding "2 ranks are bound to 1 of $cores CPUs" "--map-by slot:PE=1"
fi
finish
