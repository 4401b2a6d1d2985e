#!/usr/bin/env bash
# The limits of an allocation: the program starts no thread that it does not use, and warns once if the ranks of a
# host do not fit together into the memory that is left.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
cd "$work" || exit 1

# status_in_main VARIABLE=VALUE...: the threads and CPUs of the program while it waits for its run file.
status_in_main() {
    mkfifo run.ini
    env -u OPENBLAS_NUM_THREADS "$@" "$TALLY" train run.ini --dry-run >/dev/null 2>err &
    exec 3>run.ini
    awk '/^(Threads|Cpus_allowed_list):/ { print $2 }' "/proc/$!/status" | xargs
    echo "data = digits" >&3
    exec 3>&-
    wait $!
    rm run.ini
}

cpus=$(awk '/^Cpus_allowed_list:/ { print $2 }' /proc/self/status)
for setting in A=1 OPENBLAS_NUM_THREADS=8 OMP_PLACES=cores OMP_PROC_BIND=close; do
    got=$(status_in_main "$setting")
    [ "$got" = "1 $cpus" ] || fail "with $setting, threads and CPUs are \"$got\", not \"1 $cpus\""
    ! grep libgomp err || fail "with $setting, OpenMP complains"
done

# with_memory_left MEGABYTES COMMAND...: on a host of 8 GB.
with_memory_left() {
    printf 'MemTotal: 8000000 kB\nMemAvailable: %d kB\n' $(($1 * 1000)) >meminfo
    unshare -m bash -c 'mount --bind meminfo /proc/meminfo && exec "$@"' bash "${@:2}"
}

if [ -n "$MPIEXEC" ] && with_memory_left 1 true 2>/dev/null; then
    read -ra launcher <<<"$MPIEXEC"
    job=(train --data digits --steps 1 --batch-size 1 --threads 1 --model mlp:hidden=2048x2048 --strategy vote --quiet)
    with_memory_left 140 "$TALLY" "${job[@]}" >/dev/null 2>err || fail "one rank: $(<err)"
    ! grep "out of memory" err || fail "one rank fits"
    expect 0 "warning: .* the 4 ranks on this host .* GB left" with_memory_left 140 "${launcher[@]}" -n 4 "$TALLY" "${job[@]}"
    with_memory_left 400 "${launcher[@]}" -n 4 "$TALLY" "${job[@]}" --output run >/dev/null 2>err || fail "four ranks: $(<err)"
    with_memory_left 30 "$TALLY" eval run >/dev/null 2>err || fail "scoring needs only the weights: $(<err)"
else
    skip_part "the memory check needs MPI and a mount namespace"
fi
finish
