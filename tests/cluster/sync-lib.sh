# sync-lib.sh — hosts as a user finds them, for tally launch --sync.
#
# alice works on "desk" and has the account "guest" on a, b and c.  Each host has a home folder at another path, a
# docker0 with the same address and a login that prints, and sees none of her files.  The test restarts itself in
# namespaces of its own, so nothing outlives it.
# shellcheck shell=bash

if [[ $$ != 1 ]] && ((EUID == 0)) && unshare --net --mount --uts --pid --fork true 2>/dev/null; then
    exec unshare --net --mount --uts --pid --fork --kill-child --mount-proc bash "$0" "$@"
fi
. "$(dirname "${BASH_SOURCE[0]}")/../program/lib.sh"
[[ $$ == 1 && -x /usr/sbin/sshd ]] && command -v rsync >/dev/null ||
    skip "needs root, namespaces, sshd and rsync: launch/setup --test"
source=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
home=/mnt/alice
declare -A keeper number=([a]=2 [b]=3 [c]=4)

alice() {
    setpriv --reuid 4001 --regid 4001 --clear-groups env -i HOME=$home USER=alice \
        PATH=$home/venv/bin:/mnt/launcher:/usr/bin:/bin timeout -k 5 400 "$@"
}

# on HOST COMMAND...: as root.
on() { nsenter -t "${keeper[$1]}" -n -m -u "${@:2}"; }

# cache HOST
cache() { echo "$work/$1/guest-$1/.cache/tally/sync/desk-4001"; }

# in_job HOST PATTERN: the files of its jobs that match, below alice's home folder.  Fails if there is none.
in_job() { compgen -G "$(cache "$1")/jobs/*/root$home/$2"; }

# hide HOST FILE...
hide() { on "$1" sh -c 'for file; do [ ! -f "$file" ] || mount --bind /dev/null "$file"; done' - "${@:2}"; }

add_docker='ip link set lo up; ip link add docker0 type bridge; ip address add 172.17.0.1/16 dev docker0
    ip link set docker0 up'

create_desk() {
    mkdir -p "$work"/desk/alice/{.ssh,project} /run/sshd
    # alice may be unable to read the build folder, which has the wrapper of mpirun.
    [[ $(command -v mpirun) != */launcher/path/mpirun ]] || install -D "$(command -v mpirun)" "$work/desk/launcher/mpirun"
    mount --bind "$work/desk" /mnt
    hostname desk
    { grep -E '^(root|sshd):' /etc/passwd && echo "alice:*:4001:4001::$home:/bin/bash"; } >"$work/passwd"
    printf '%s\n' '127.0.0.1 localhost' '10.78.0.1 desk' '10.78.0.2 a' '10.78.0.3 b' '10.78.0.4 c' >"$work/hosts"
    mount --bind "$work/passwd" /etc/passwd
    mount --bind "$work/hosts" /etc/hosts
    sh -ec "$add_docker; ip link add eth0 address 02:00:00:00:00:01 type bridge
        ip address add 10.78.0.1/24 dev eth0; ip link set eth0 up" || skip "cannot create a bridge"
    ssh-keygen -q -t ed25519 -N '' -f $home/.ssh/id_ed25519
    ssh-keygen -q -t ed25519 -N '' -f "$work/host_key"
    echo "* $(<"$work/host_key.pub")" >$home/.ssh/known_hosts
    printf '%s\n' 'User guest' 'KexAlgorithms curve25519-sha256' >$home/.ssh/config
    cd $home/project || exit 1
}

create_host() {
    local disk=$work/$1 guest=$work/$1/guest-$1

    mkdir -p "$guest/.ssh" "$disk/opt"
    cp "$work/host_key" "$disk"
    cp $home/.ssh/id_ed25519.pub "$guest/.ssh/authorized_keys"
    echo 'PATH=/mnt/opt:$PATH; echo "Welcome!"; echo "3 updates" >&2; printf "no newline"' >"$guest/.bashrc"
    chown -R 4002 "$guest"
    sed "s|^alice.*|guest:*:4002:4002::/mnt/guest-$1:/bin/bash|" /etc/passwd >"$disk/passwd"
    unshare --net --mount --uts sleep infinity &
    keeper[$1]=$!
    disown
    await grep -qx sleep "/proc/$!/comm"
    ip link add "port-$1" master eth0 up type veth peer name eth0 netns "${keeper[$1]}"
    on "$1" sh -ec "hostname $1; $add_docker; ip address add 10.78.0.${number[$1]}/24 dev eth0; ip link set eth0 up"'
        mount --rbind "$1" /mnt
        mount --bind /mnt/passwd /etc/passwd
        for folder in "$2" /tmp /dev/shm /usr/local /home; do mount -t tmpfs tmpfs "$folder"; done
        /usr/sbin/sshd -f /dev/null -h /mnt/host_key -o PidFile=none -o PasswordAuthentication=no' - "$disk" "$source"
}

# The working directory gets photos/, and the Hub's cache the model tests/vit.
create_inputs() {
    local model=$home/.cache/huggingface/hub/models--tests--vit commit file

    commit=$(printf '%040d' 7)
    mkdir -p "$model"/{refs,snapshots/"$commit"}
    cp -r "$golden/classifiers/vit" "$model/blobs"
    for file in "$model"/blobs/*; do ln -s "../../blobs/${file##*/}" "$model/snapshots/$commit"; done
    printf %s "$commit" >"$model/refs/main"
    python3 -c 'import os, struct
for name, gray in ("dark", 10), ("light", 190):
    os.makedirs(f"photos/{name}")
    for i in range(60):
        with open(f"photos/{name}/{i}.bmp", "wb") as file:
            file.write(struct.pack("<2sI4xIIiiHH24x", b"BM", 58, 54, 40, 1, 1, 1, 24) + bytes([gray + i] * 4))'
    cp -r "$source/tests/compat/3/data" $home/data
    # No built-in format matches this template.
    echo '{% for m in messages %}[{{ m.role | upper }}] {{ m.content + eos_token }}{% endfor %}'\
'{% if add_generation_prompt %}[ASSISTANT] {% endif %}' >$home/data/llama/chat_template.jinja
    chown -R 4001 $home
}

# launch CODE ARGUMENTS...: tally launch --sync exits with CODE, or the test ends.
launch() {
    alice tally launch --sync "${@:2}" >"$work/out" 2>"$work/err"
    local code=$?
    ((code == $1)) || { fail "exit $code, expected $1: ${*:2}: $(tail -n 20 "$work/err")" && finish; }
}

# said COUNT PATTERN
said() {
    [[ $(grep -cE -- "$2" "$work/err") == "$1" ]] || fail "expected \"$2\" $1 times: $(tail -n 20 "$work/err")"
}

# same_weights ARGUMENTS...: the last launch has ended with the weights that tally train gives on desk.
same_weights() {
    local expected

    expected=$(alice tally train "$@" --quiet --json | field final_weights_xxh3)
    [[ -n $expected && $(nested final_weights_xxh3 <"$work/out") == "$expected" ]] ||
        fail "other weights than those of: $*"
}
