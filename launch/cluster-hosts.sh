# cluster-hosts.sh — the hosts of launch/cluster: their namespaces, private folders and sshd.
# shellcheck shell=bash disable=SC2154 # launch/cluster sets name, state and switch

host() { echo "$name-$1"; }

# The numbers of the hosts that exist, in the order of their creation.
host_numbers() { sed 's/^10\.77\.0\.//; s/ .*//' "$state/hosts"; }

check_host() {
    [[ $1 =~ ^[1-9][0-9]?$ && -f $state/keeper.$1 ]] ||
        fail "there is no host ${1:-without a number}: expected one of $(host_numbers | xargs)"
}

# A process that sleeps holds the host's name and mounts: MPI takes hosts for machines.
start_keeper() {
    local there
    there=$(host "$1")
    mkfifo "$state/started"
    # shellcheck disable=SC2016
    ip netns exec "$there" setsid unshare -u -m bash -c '
        hostname "$1"
        mount -t tmpfs -o size=1g tmpfs /dev/shm
        echo $$ >"$2/keeper.$3"
        echo >"$2/started"
        exec sleep infinity >"$2/log.$3" 2>&1' _ "$there" "$state" "$1" </dev/null >/dev/null 2>&1 &
    disown
    read -r -t 10 <>"$state/started" || fail "host $there did not start"
    rm "$state/started"
}

# enter I COMMAND...: becomes COMMAND there, in the folder where we are.
enter() {
    local i=$1
    shift
    # shellcheck disable=SC2016
    exec nsenter -t "$(<"$state/keeper.$i")" -n -u -m \
        bash -c 'unset TALLY_PROGRAM; cd "$1" && TMPDIR=$2 exec "${@:3}"' _ "$PWD" "$state/tmp.$i" "$@"
}

# ---- sshd ----

has_ssh() { [[ -f $state/ssh/config ]]; }

# Keys that only this cluster knows, and no passwords.  As on real hosts, a login inherits no variables, except
# for the sanitizers' options.
write_ssh_settings() {
    local ssh=$state/ssh
    local environment="*SAN_OPTIONS"

    [[ -x /usr/sbin/sshd ]] && command -v ssh >/dev/null ||
        fail "CLUSTER_SSH=yes: there is no ssh or sshd: install openssh-server"
    mkdir -p /run/sshd
    mkdir -m 700 "$ssh"
    ssh-keygen -q -t ed25519 -N '' -C "$name" -f "$ssh/key"
    ssh-keygen -q -t ed25519 -N '' -C "$name" -f "$ssh/host"
    echo "* $(cut -d ' ' -f 1,2 "$ssh/host.pub")" >"$ssh/known"
    cat >"$ssh/sshd" <<END
AuthorizedKeysFile $ssh/key.pub
StrictModes no
UsePAM no
UseDNS no
PasswordAuthentication no
KbdInteractiveAuthentication no
PermitRootLogin prohibit-password
PrintMotd no
MaxStartups 200
AcceptEnv $environment
END
    cat >"$ssh/config" <<END
User root
IdentityFile $ssh/key
IdentitiesOnly yes
UserKnownHostsFile $ssh/known
StrictHostKeyChecking yes
BatchMode yes
ConnectTimeout 5
LogLevel ERROR
SendEnv $environment
END
}

# It listens on every address of its host, such as that of a tunnel made later.  With SHLVL set, bash does not read
# ~/.bashrc: all hosts share that home, and a login that is killed with its host could leave a lock there.
start_sshd() {
    (enter "$1" /usr/sbin/sshd -4 -f "$state/ssh/sshd" -h "$state/ssh/host" -E "$state/ssh/log.$1" \
        -o "PidFile=$state/ssh/pid.$1" -o "SetEnv=TMPDIR=$state/tmp.$1 SHLVL=1")
}

# ---- creation and destruction ----

# mount_private I FOLDER
mount_private() { (enter "$1" mount -t tmpfs -o size=2g tmpfs "$2"); }

create_host() {
    local i=$1 there folder

    there=$(host "$i")
    if ((i > $(<"$state/count"))); then echo "$i" >"$state/count"; fi
    ip netns add "$there"
    connect_host "$i"
    mkdir "$state/tmp.$i"
    start_keeper "$i"
    while IFS= read -r folder; do mount_private "$i" "$folder"; done <"$state/private"
    if has_ssh; then start_sshd "$i"; fi
    echo "10.77.0.$i slots=$(<"$state/slots")" >>"$state/hosts"
}

# delete_namespace NAME: with its processes, which may be starting others.
delete_namespace() {
    local pids

    for _ in 1 2 3 4 5; do
        pids=$(ip netns pids "$1" 2>/dev/null) && [[ -n $pids ]] || break
        xargs kill -9 <<<"$pids" 2>/dev/null || true
    done
    ip netns del "$1" 2>/dev/null || true
}

# The link goes first, so that no peer learns of the end from a closed connection.
destroy_host() {
    ip -n "$switch" link del "port$1"
    sed -i "/^10\.77\.0\.$1 /d" "$state/hosts"
    rm "$state/keeper.$1"
    delete_namespace "$(host "$1")"
    rm -rf "$state/tmp.$1"
}
