#!/usr/bin/env bash
# tally launch --elastic goes on beside a faulty host, and ends with the weights of an undisturbed run.
# CASES selects some of the functions below.
# shellcheck disable=SC2317
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/elastic-lib.sh"

make_cluster 3
hosts=$work/hosts
list() { printf '10.77.0.%s slots=1\n' "$@" >"$hosts.new" && mv "$hosts.new" "$hosts"; }
has_saved() { (($(newest_checkpoint "$1") + 0 > $2)); }
compare() { stop_and_compare 1 4 "${training[@]}"; }

# start HOST HOSTS OPTIONS...: returns once so many hosts train.
start() {
    note_messages
    supervise "$1" --host-timeout 3 train "${training[@]}" --ranks 4 --trainer.nap 0.05 --steps 1000000 \
        --log-every 1 --output "$run" "${@:3}"
    await_message "runs on $2 host"
    note_messages
}

full_disk() {
    cluster exec 2 sh -c "mkdir '$run' && mount -t tmpfs -o size=1m none '$run'"
    start 1 3
    await has_saved 2 1
    cluster exec 2 sh -c "for i in 1 2 3; do cat /dev/zero >>'$run/full'; sleep 0.3; done" 2>/dev/null
    await_message "host 10.77.0.2 is excluded"
    await_message "runs on 2 hosts with 4 ranks from step [1-9]"
    compare
}

kill_until_excluded() {
    processes 3 "$training_process" | xargs -r kill -KILL 2>/dev/null
    said_or_ended "host 10.77.0.3 is excluded"
}

killed_process() {
    start 1 3
    await kill_until_excluded
    await_message "runs on 2 hosts"
    compare
}

cut_between_workers() {
    start 1 3
    await has_saved 2 1
    cluster cut 2 3
    await_message "host 10.77.0.3 is excluded: it is cut off from host 10.77.0.2"
    await_message "runs on 2 hosts"
    compare
    cluster restore
}

# stall HOST FILE: for 7 s, whoever opens the file there waits for a lease.  Fails if nobody does.
stall() {
    cluster exec "$1" python3 -c '
import fcntl, signal, sys, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
with open(sys.argv[1]) as file:
    fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
    print("stalled", flush=True)
    opened = signal.sigtimedwait([signal.SIGIO], 60)
    time.sleep(7)
sys.exit(not opened)' "$2" >stalled
}

# The unknown host is an event to store.
stalled_files() {
    start 1 3
    await has_saved 2 1
    stall 2 "$run/elastic.json" &
    await test -s stalled
    list 1 2 3 9
    wait $! && stall 1 "$hosts" || fail "nothing has waited for the files"
    ! said "is lost" || fail "a stalled file has lost a host: $(tail -n 5 "$work/err")"
    compare
}

# A step takes longer than mpirun waits before it kills.
signal_to_all_processes() {
    local host

    start 1 3 --checkpoint-every 1000 --trainer.nap 3
    for host in 3 2 1; do processes "$host" 'tally|mpirun|mpiexec|orted|prted|hydra'; done >pids
    grep -vxFf <(cat "/tmp/cluster-$CLUSTER"/keeper.*) pids | xargs kill -TERM
    wait "$job"
    [ $? = 75 ] && has_saved 1 0 || fail "no checkpoint after SIGTERM: $(tail -n 8 "$work/err")"
}

further_run_returns() {
    local step

    list 2 3
    start 2 2
    await has_saved 2 60
    kill -TERM "$job"
    wait "$job"
    step=$(newest_checkpoint 2)
    list 1
    start 1 1
    list 1 2 3
    await_message "runs on 3 hosts with 4 ranks from step $step,"
    cluster exec 1 sh -c "test -f '$run'/superseded-*/manifest.json" || fail "the shorter run is gone"
    compare
}

# Writes a remote shell under which host 3 has the kernels of an older CPU.
write_other_ssh() {
    cat >ssh <<END
#!/bin/bash
for word; do
    words+=("\$word")
    [ "\$word" != 10.77.0.3 ] || words+=("export OPENBLAS_CORETYPE=Sandybridge ONEDNN_MAX_CPU_ISA=AVX TALLY_ISA=portable;")
done
exec $remote_shell "\${words[@]}"
END
    chmod +x ssh
}

other_kernels() {
    grep -qw avx2 /proc/cpuinfo || return 0
    if [ -n "${OPENBLAS_CORETYPE:-}" ]; then
        skip_part "other_kernels: OPENBLAS_CORETYPE is set, and tally launch gives it to every host"
        return
    fi
    write_other_ssh
    training=(--data digits --model mlp:hidden=64 --batch-size 8 --schedule constant --strategy powersgd
        --reproducible=false)
    remote_shell=$work/ssh start 1 3
    await has_saved 3 100 # by then the ranks have compared their weights
    grep -q "warning: host .* may not be bit-identical" "$work/err" || fail "no warning about the kernels"
    ! grep "is excluded: its matrix kernels" "$work/err" || fail "PowerSGD's weights differ between the hosts"
    kill -TERM "$job"
    wait "$job"
}

# On hosts 2 and 3 the program is a script that trains with so many threads.
other_kernels_and_threads() {
    local host program=$work/disk/tally

    grep -qw avx2 /proc/cpuinfo || return 0
    write_other_ssh
    cluster exec 1 cp "$TALLY" "$program"
    for host in 2 3; do
        cat >wrapper <<END
#!/bin/sh
[ "\$1" = train ] && exec "$TALLY" "\$@" --threads $host
exec "$TALLY" "\$@"
END
        cluster exec $host install "$work/wrapper" "$program"
    done
    training=(--data digits --model mlp:hidden=400x400 --batch-size 32 --schedule constant --strategy powersgd
        --precision float)
    remote_shell=$work/ssh start 1 3
    await has_saved 3 2
    [ -n "$(processes 3 "$training_process.*--threads 3")" ] || fail "host 3 does not have three threads"
    list 1 3
    await_message "runs on 2 hosts with 4 ranks from step [1-9]"
    await has_saved 3 "$(last_start)"
    compare
    ! grep "matrix kernels" "$work/err" || fail "the kernels matter"
}

# Copies take many steps, so most checkpoints get none.  Hosts 2 and 3 are a site.
site_lost_during_copies() {
    cluster link --between 1 2-3 --rate 20mbit --latency 10ms
    training=(--data digits --model mlp:hidden=2000 --batch-size 8 --schedule constant --exchange gather
        --compression topk)
    start 1 3 --checkpoint-every 2 --keep 6
    await cluster exec 1 grep -q '"saved": [1-9]' "$run/elastic.json"
    await has_saved 1 40
    cluster destroy 2
    cluster destroy 3
    await_message "runs on 1 host with 4 ranks from step [1-9]"
    compare
}

: >"$work/err"
for name in ${CASES:-full_disk killed_process cut_between_workers stalled_files signal_to_all_processes \
    further_run_returns other_kernels_and_threads other_kernels site_lost_during_copies}; do
    echo "$name"
    run=$work/disk/$name
    training=(--data digits --model mlp:hidden=16 --batch-size 8 --optimizer adam --zero --schedule constant)
    list 1 2 3
    "$name"
done
finish
