# disks-lib.sh — runs the same command as an ordinary or as an elastic job, on emulated hosts that each have their own
# $work/disk.  Sourced after lib.sh.
# shellcheck shell=bash disable=SC2154,SC2034

export CLUSTER=${CLUSTER:-d$$} CLUSTER_OWNER=$$ CLUSTER_SLOTS=2 OMPI_MCA_mpi_yield_when_idle=1 TALLY_CACHE=$work/cache
cluster() { "$TALLY" cluster "$@"; }

# make_disks HOSTS
make_disks() {
    local why

    [[ -n $MPIEXEC ]] || skip "there is no mpirun"
    unset MPIEXEC
    why=$(cluster can 2>&1) || skip "$why"
    trap 'cluster down; rm -rf "$work"' EXIT
    mkdir "$work/disk"
    cluster up "$1" && cluster private "$work/disk" && cd "$work" || exit 1
    cat >shell <<'END'
#!/bin/bash
while [[ $1 == -* ]]; do shift; done
exec "$TALLY_PROGRAM" cluster exec "${1##*.}" sh -c "${*:2}"
END
    sed -i "s|\$TALLY_PROGRAM|$TALLY|" shell && chmod +x shell
}

# start "HOSTS" OPTIONS...: starts a job of the kind $kind with one slot for each word, and rank 0 on the first host.  Its
# process is $job, and it writes to $work/out and $work/err.
start() {
    local hosts=10.77.0.${1// /,10.77.0.} launcher

    if [[ $kind == elastic ]]; then
        launcher=(exec "${1%% *}" "$TALLY" launch --elastic --remote-shell "$work/shell" --host "$hosts" --host-timeout 60)
    else
        launcher=(mpirun --host "$hosts" -n "$(wc -w <<<"$1")" --map-by seq "$TALLY")
    fi
    : >"$work/err"
    "$TALLY" cluster "${launcher[@]}" train "${@:2}" >"$work/out" 2>"$work/err" </dev/null &
    job=$!
}

has_ended() { ! kill -0 "$job" 2>/dev/null; }

# train "HOSTS" OPTIONS...: the same to its end, which must come long before the default of --host-wait.
train() {
    start "$@"
    await has_ended || kill "$job"
    wait "$job"
}

# on HOST SCRIPT: runs it in that host's $work/disk.
on() { cluster exec "$1" sh -c "cd '$work/disk' && $2"; }
