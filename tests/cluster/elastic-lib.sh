# elastic-lib.sh — what the tests of `tally launch --elastic` on emulated hosts share.  Sourced after lib.sh.
#
# Hosts are reached by ssh, and each has its own $work/disk.
# shellcheck shell=bash disable=SC2154,SC2034

export CLUSTER=${CLUSTER:-e$$} CLUSTER_OWNER=$$ CLUSTER_SSH=yes
export OMPI_MCA_mpi_yield_when_idle=1
unset TALLY_EQUAL_HOSTS # these tests also cover the measurement of the hosts
run=$work/disk/run
hosts=/tmp/cluster-$CLUSTER/hosts

cluster() { "$TALLY" cluster "$@"; }

# make_cluster HOSTS
make_cluster() {
    local why

    [ -n "$MPIEXEC" ] || skip "there is no mpirun"
    unset MPIEXEC # it has flags; tally launch knows its launcher
    why=$(cluster can 2>&1) || skip "$why"
    [ -x /usr/sbin/sshd ] || skip "there is no sshd"
    trap 'cluster down; rm -rf "$work"' EXIT
    mkdir "$work/disk"
    cluster up "$1" && cluster private "$work/disk" || exit 1
    remote_shell=$(cluster ssh)
    cd "$work" || exit 1
}

# supervise HOST ARGUMENTS: starts the supervisor there.  Its process is $job, and its messages are added to $work/err.
supervise() {
    "$TALLY" cluster exec "$1" "${program:-$TALLY}" launch --elastic --hostfile "$hosts" --remote-shell "$remote_shell" \
        "${@:2}" >"$work/out" 2>>"$work/err" </dev/null &
    job=$!
}

# From here on, `said` looks only at new messages.
note_messages() { seen=$(wc -l <"$work/err"); }
said() { tail -n "+$((${seen:-0} + 1))" "$work/err" 2>/dev/null | grep -q -- "$1"; }
ended() { ! kill -0 "$job" 2>/dev/null; }
said_or_ended() { said "$1" || ended; }

# await_message PATTERN
await_message() {
    await said_or_ended "$1" && said "$1" && return
    fail "no message \"$1\": $(tail -n 8 "$work/err")"
    finish
}

# The step from which the last launch went on.
last_start() { sed -n 's/^tally launch: launch .* from step \([0-9]*\),.*/\1/p' "$work/err" | tail -n 1; }

# processes HOST PATTERN: those of that host whose command line matches.
processes() {
    local pid

    for pid in $(ip netns pids "$CLUSTER-$1" 2>/dev/null); do
        if { tr '\0' ' ' <"/proc/$pid/cmdline" | grep -qE -- "$2"; } 2>/dev/null; then echo "$pid"; fi
    done
}
training_process='^[^ ]*tally train '

# newest_checkpoint HOST
newest_checkpoint() {
    cluster exec "$1" sh -c "ls '$run/checkpoints' 2>/dev/null" | sed -n 's/^step-0*\([0-9]*\)$/\1/p' | tail -n 1
}

# stop_and_compare HOST RANKS OPTIONS...: stops a run that would not end by itself.  The folder on that host, the
# one of rank 0, must hold the checkpoint of as many undisturbed steps, and each step once in its metrics.
stop_and_compare() {
    local host=$1 ranks=$2 step file
    shift 2

    kill -TERM "$job"
    await ended || kill -KILL "$job"
    wait "$job"
    [ $? = 75 ] || fail "the stopped job did not return 75: $(tail -n 8 "$work/err")"
    rm -rf "$work/result" "$work/undisturbed"
    cluster exec "$host" cp -r "$run" "$work/result"
    step=$(newest_checkpoint "$host")
    "$TALLY" train "$@" --ranks "$ranks" --steps "$step" --checkpoint-every 1000000 --reproducible --quiet \
        --output "$work/undisturbed"
    for file in "$work"/undisturbed/checkpoints/*/{weights,shard}*; do
        [ ! -e "$file" ] || cmp "$file" "$work/result${file#"$work/undisturbed"}" || fail "other weights after step $step"
    done
    sed -n 's|^{"step":\([0-9]*\),"name":"train/loss".*|\1|p' "$work/result/metrics.jsonl" | cmp - <(seq "$step") ||
        fail "the metrics do not have each of $step steps once"
}
