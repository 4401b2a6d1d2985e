#!/usr/bin/env bash
# tally launch in jobs of a real Grid Engine with the nodes a and b.  The test restarts itself in namespaces of its own,
# so nothing outlives it.
if [[ $$ != 1 ]] && ((EUID == 0)) && unshare --net --mount --uts --pid --fork true 2>/dev/null; then
    exec unshare --net --mount --uts --pid --fork --kill-child --mount-proc bash "$0" "$@"
fi
. "$(dirname "$0")/../program/lib.sh"
[[ $$ == 1 && -x /usr/sbin/sge_qmaster && -x /usr/sbin/sge_execd && -x /usr/sbin/sshd ]] ||
    skip "needs root, namespaces, sshd and Grid Engine: launch/setup --test"
unset MPIEXEC
export SGE_ROOT=/var/lib/gridengine SGE_CELL=default OMPI_MCA_mpi_yield_when_idle=1
share=/usr/share/gridengine tools=/usr/lib/gridengine spool=/var/spool/gridengine
cd "$work" || exit 1

on_b() { nsenter -t "$keeper" -n -u "$@"; }

create_nodes() {
    printf '%s\n' '127.0.0.1 localhost' '10.78.0.1 a' '10.78.0.2 b' >hosts
    { echo "root:*:0:0::$work:/bin/bash" && grep ^sshd: /etc/passwd; } >passwd
    for file in hosts passwd; do mount --bind $file /etc/$file; done
    for folder in /run $spool $SGE_ROOT/default; do mount -t tmpfs tmpfs "$folder"; done
    unshare --net --uts sleep infinity &
    keeper=$!
    await grep -qx sleep /proc/$keeper/comm
    ip link add eth0 type veth peer name eth0 netns $keeper
    local up='hostname $0; ip link set lo up; ip address add 10.78.0.$1/24 dev eth0; ip link set eth0 up'
    sh -ec "$up" a 1
    on_b sh -ec "$up" b 2
}

start_master() {
    mkdir -p $SGE_ROOT/default/common $spool/{spooldb,qmaster,execd} /run/gridengine
    sed 's/^admin_user.*/admin_user none/' $share/default-bootstrap >$SGE_ROOT/default/common/bootstrap
    echo a >$SGE_ROOT/default/common/act_qmaster
    sed -E 's/^(min_.id).*/\1 0/; s/^(load_report_time).*/\1 00:00:02/; s|^(mailer).*|\1 /bin/true|' \
        $share/default-configuration >global
    $tools/spoolinit berkeleydb libspoolb $spool/spooldb init
    $tools/spooldefaults configuration global
    $tools/spooldefaults complexes $share/util/resources/centry
    $tools/spooldefaults usersets $share/util/resources/usersets
    $tools/spooldefaults managers root
    /usr/sbin/sge_qmaster
    await qconf -sh
}

create_queue() {
    qconf -ah b
    qconf -as a,b
    qconf -ssconf | sed 's/^schedule_interval.*/schedule_interval 0:0:1/' >scheduler
    qconf -Msconf scheduler
    printf '%s\n' 'pe_name mpi' 'slots 4' {user_lists,xuser_lists,start_proc_args,stop_proc_args,qsort_args}' NONE' \
        'allocation_rule $round_robin' 'control_slaves TRUE' 'urgency_slots min' \
        {job_is_first_task,accounting_summary}' FALSE' >pe
    qconf -Ap pe
    qconf -sq | sed -E 's/^(qname).*/\1 all.q/; s/^(hostlist).*/\1 a b/; s/^(pe_list).*/\1 mpi/; s/^(slots).*/\1 2/
        s/^(load_thresholds).*/\1 NONE/; s|^(shell) .*|\1 /bin/sh|' >queue
    qconf -Aq queue
    /usr/sbin/sge_execd
    on_b /usr/sbin/sge_execd
}

start_sshd() {
    local sshd=(/usr/sbin/sshd -f /dev/null -h "$work/.ssh/id_ed25519" -o PidFile=none -o StrictModes=no)

    mkdir .ssh /run/sshd
    ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519
    cp .ssh/id_ed25519.pub .ssh/authorized_keys
    echo "* $(<.ssh/id_ed25519.pub)" >.ssh/known_hosts
    "${sshd[@]}" && on_b "${sshd[@]}"
}

# job SLOTS ARGUMENTS...: the manual's script, with its output in the files out and err.
job() {
    rm -f out err
    printf '%s\n' "#\$ -cwd -V -pe mpi $1" "OMP_NUM_THREADS=1 \"\$TALLY\" launch ${*:2}" >script
    timeout 120 qsub -sync y -o out -e err script || { fail "${*:2}: $(tail err $spool/execd/*/messages)" && finish; }
}

set -e
create_nodes
start_master
create_queue
set +e

# No sshd runs yet, so mpirun must use qrsh.
job 3 hostname
[[ $(sort out | xargs) == a\ [ab]\ b ]] || fail "three slots ran on: $(<out)"
job 4 -n 1 hostname
[[ $(<out) == [ab] ]] || fail "-n 1 ran on: $(<out)"

training=(train --data digits --model softmax --steps 5 --reproducible --json)
weights=$("$TALLY" "${training[@]}" --ranks 2 --quiet | field final_weights_xxh3)
trained() { [[ -n $weights && $(field hosts <out) == 2 && $(field final_weights_xxh3 <out) == "$weights" ]]; }
job 2 "${training[@]}"
trained || fail "train: $(cat out err)"

start_sshd
job 2 --elastic --host-timeout 30 --min-hosts 2 "${training[@]}" --ranks 2 --output run
trained || fail "--elastic: $(cat out err)"
finish
