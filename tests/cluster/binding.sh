#!/usr/bin/env bash
# Ranks that starve on few cores get one sentence with the flag that mends it; that flag
# does mend it.  Flags are those of the launcher: Open MPI's, or MPICH's.
. "$(dirname "$0")/../program/lib.sh"

cores=$(nproc)
[ "$cores" -ge 2 ] || skip "needs two cores"

# warns COUNT "LAUNCHER AND FLAGS" OPTIONS...: so many lines of warning.
warns() {
    local count=$1 before=$2 said
    shift 2
    timeout 120 $before "$TALLY" train --data digits --steps 2 "$@" >"$work/out" 2>"$work/err" ||
        fail "$before: $*: $(head -c 400 "$work/err")"
    said=$(grep -c 'warning: .* CPUs' "$work/err")
    [ "$said" -eq "$count" ] || fail "$said warnings, expected $count: $before: $*: $(cat "$work/err")"
}

# The flag that the last warning named.
advice() {
    sed -n 's/.*: start with \(mpirun\|mpiexec\|srun\) //p' "$work/err"
}

warns 1 "taskset -c 0" --threads 2
warns 0 "taskset -c 0" --threads 1
warns 0 "" --threads 2
warns 0 "taskset -c 0" --comm sim:ranks=4
launcher=${MPIEXEC%% *}
case $([ -z "$launcher" ] || "$launcher" --version 2>&1) in
*"Open MPI"* | *OpenRTE*)
    warns 1 "$launcher --bind-to core -n 1" --threads 2
    warns 0 "$launcher $(advice) -n 1" --threads 2
    warns 0 "$launcher --bind-to none -n 1" --threads 2
    unset_threads="env -u OPENBLAS_NUM_THREADS -u OMP_NUM_THREADS"
    warns 1 "$unset_threads $launcher -n 1"
    warns 0 "$unset_threads $launcher $(advice) -n 1"
    warns 0 "$unset_threads $launcher -n 1" --threads 1
    warns 0 "$unset_threads SLURM_CPUS_ON_NODE=1 $launcher -n 1"
    warns 0 "$unset_threads SLURM_CPUS_ON_NODE=2 $launcher -n 2" --model softmax --strategy auto # on one rank
    warns 0 "$launcher --bind-to core -n 2" --threads 1
    warns 1 "$launcher --cpu-set 0 --bind-to none -n 2" --threads 1
    warns 0 "$launcher $(advice) -n 2" --threads 1
    warns 1 "$launcher --bind-to core -n 2" --threads $((cores + 1))
    warns 0 "$launcher $(advice) -n 2" --threads $((cores + 1))
    ;;
*HYDRA*)
    warns 1 "$launcher -bind-to core:1 -n 1" --threads 2
    warns 0 "$launcher $(advice) -n 1" --threads 2
    warns 0 "$launcher -bind-to core:1 -n 2" --threads 1
    warns 1 "$launcher -bind-to user:0,0 -n 2" --threads 1
    warns 0 "$launcher $(advice) -n 2" --threads 1
    ;;
"") ;;
*) echo "binding: the flags of $launcher are not known; its ranks are not tested" >&2 ;;
esac

# launched THREADS [VARIABLE=VALUE] -- WORDS...: under tally launch, a rank of Tally and one of another program have
# that many threads.
launched() {
    local expected=$1 words=(env -u OPENBLAS_NUM_THREADS -u OMP_NUM_THREADS MPIEXEC="$launcher") got
    shift
    [ "$1" = -- ] || words+=("$1")
    while [ "$1" != -- ]; do shift; done
    words+=(timeout 120 "$TALLY" launch "${@:2}")
    got=$("${words[@]}" train --data digits --steps 1 --quiet --json 2>"$work/err")
    [[ $got == *"\"threads\":$expected,"* ]] || fail "expected $expected threads: $got $(<"$work/err")"
    got=$("${words[@]}" printenv OMP_NUM_THREADS 2>"$work/err" | sort -u)
    [ "$got" = "$expected" ] || fail "OMP_NUM_THREADS=$got, expected $expected: $(<"$work/err")"
}
# planned KEY OPTIONS...
planned() {
    env -u OPENBLAS_NUM_THREADS -u OMP_NUM_THREADS MPIEXEC="$launcher" "$TALLY" launch --dry-run "${@:2}" true |
        sed -n "s/^$1  *//p"
}
usable=$(planned ranks)
if [ -n "$launcher" ] && [ "$usable" = "$cores" ]; then # no hyperthreads and no quota
    launched "$cores" -- -n 1
    launched "$cores" -- -n 1 -host localhost
    launched $((cores / 2)) -- -n 2 -host localhost:2
    launched 3 OMP_NUM_THREADS=3 -- -n 1
    launched "$cores" OMP_PLACES=cores -- -n 1
    launched "$cores" OMP_PROC_BIND=spread -- -n 1 -host localhost
    threads=$(planned threads -n auto)
    launched "$threads" OMPI_MCA_hwloc_base_binding_policy=core -- -n auto
    launched "$threads" -- -n auto
    launched "$threads" -- -n auto -host "localhost:$cores"
fi

# -n auto on two NUMA nodes of one core each: the ranks get a CPU each.
if [ -n "$launcher" ] && [ "$usable" = "$cores" ] && taskset -c 0,1 true 2>/dev/null; then
    printf '#!/bin/sh\nexec env -u OPENBLAS_NUM_THREADS HWLOC_THISSYSTEM=1 HWLOC_SYNTHETIC="package:2 [numa] core:1 pu:1" "%s" "$@"\n' "$TALLY" \
        >"$work/tally"
    chmod +x "$work/tally"
    got=$(TALLY_PROGRAM=$work/tally MPIEXEC=$launcher "$(dirname "$0")/../../launch/run" -n auto \
        grep Cpus_allowed_list /proc/self/status 2>"$work/err" | cut -f 2 | sort | xargs)
    [ "$got" = "0 1" ] || fail "-n auto has bound its ranks to $got: $(<"$work/err")"
    grep -q "2 ranks of 1 core on a host, one rank per NUMA node" "$work/err" || fail "-n auto: $(<"$work/err")"
fi
expect 2 "places and binds the ranks itself" "$TALLY" launch -n auto --bind-to core true

# --threads is what a run says it has; what is found without it suits the binding.
"$TALLY" train --data digits --steps 1 --threads 2 --quiet --json >"$work/out"
grep -q '"threads":2,' "$work/out" || fail "--threads 2: $(cat "$work/out")"
env -u OPENBLAS_NUM_THREADS -u OMP_NUM_THREADS taskset -c 0 "$TALLY" train --data digits --steps 1 --quiet --json >"$work/out"
grep -q '"threads":1,' "$work/out" || fail "on one core: $(cat "$work/out")"
finish
