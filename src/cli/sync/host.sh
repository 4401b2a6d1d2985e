# host.sh — what `tally launch --sync` runs on another host, which has nothing of Tally yet.
#
# remote.c sends this file to sh, between its variables and the calls of these functions.
#
#     $cache/root/PATH       the copy of the launching host's PATH
#     $cache/started/KEY     exists while a job's results are only here; it contains the path of the run folder
#     $cache/tmp             files that are being copied
#
# shellcheck shell=sh disable=SC2154 # cache, key and folder are set
root=$cache/root
started=$cache/started/$key
set -e
exec 2>&1
echo # a login script may have left its line open

# reply NAME VALUE: the tag tells it from the output of login scripts.
reply() { printf '\ntally-sync %s %s\n' "$1" "$2"; }

# describe_system MPIRUN
describe_system() {
    existing=$cache
    while [ ! -d "$existing" ]; do existing=$(dirname "$existing"); done
    reply cache "$cache"
    reply system "$(uname -sm)"
    reply glibc "$(getconf GNU_LIBC_VERSION 2>/dev/null | cut -d ' ' -f 2)"
    reply rsync "$(command -v rsync)"
    reply mpirun "$(command -v "$1")"
    reply free "$(df -Pk "$existing" | awk 'END { print $4 }')"
    if [ -w "$existing" ]; then reply writable yes; fi
}

describe_run() {
    if [ ! -e "$started" ]; then return; fi
    reply cache "$cache"
    reply unfetched yes
    if [ -n "$folder" ]; then describe_folder "$root$folder"; fi
    if [ -n "$(find "$root$folder/metrics.jsonl" -cnewer "$started" 2>/dev/null)" ]; then reply written 1; fi
}

describe_folder() {
    reply run "$(sed -n 's/.*"run": *"\([0-9a-f]*\)".*/\1/p' "$1/manifest.json" 2>/dev/null | head -n 1)"
    if [ -f "$1/metrics.jsonl" ]; then reply metrics "$(wc -c <"$1/metrics.jsonl")"; fi
    for checkpoint in "$1"/checkpoints/step-*[0-9]; do
        if [ -f "$checkpoint/manifest.json" ]; then reply step "${checkpoint##*-}"; fi
    done
}

# find_python CHECK REQUIREMENTS CANDIDATE...: a candidate that starts with ./ is in the home folder.
find_python() {
    check=$1 requirements=$2
    shift 2
    for candidate; do
        case $candidate in ./*) candidate=$HOME/${candidate#./} ;; esac
        candidate=$(command -v "$candidate") || continue
        if lacks=$("$candidate" -B -c "$check" check "$requirements" 2>&1); then
            reply python "$candidate"
            return
        fi
        reply lacks "$candidate: $(echo "$lacks" | tail -n 1)"
    done
}

# list_requirements PYTHON CHECK SCRIPT IS_WHEEL: for the launching host.
list_requirements() {
    requirements=$("$1" -B -c "$2" list "$3" "$4")
    reply requirements "$requirements"
}

make_cache() {
    mkdir -p "$root" "$cache/started" "$cache/tmp"
    chmod 700 "$cache"
    cat "$cache"/started/* 2>/dev/null | while IFS= read -r path; do reply protected "$path"; done
}

make_folder() {
    if [ -L "$root$1" ] || [ -f "$root$1" ]; then rm -f "$root$1"; fi
    [ -d "$root$1" ] || mkdir -p "$root$1"
}

# make_link LINK TARGET
make_link() {
    if [ -d "$root$1" ] && [ ! -L "$root$1" ]; then mv "$root$1" "$root$1.$$"; fi
    [ "$(readlink "$root$1")" = "$root$2" ] || ln -sfn "$root$2" "$root$1"
}

# The launching host has had all of it, and has deleted or continued it.
remove_run() { [ -e "$started" ] || rm -rf "${root:?}${folder:?}"; }

set_run_aside() {
    if mv "$root$folder" "$cache/unfetched.$$" 2>/dev/null; then reply moved "$cache/unfetched.$$"; fi
    mark_fetched
}

# mark_started TALLY PYTHON
mark_started() {
    "$root$1" --version >/dev/null
    ln -sfn "${2:-python3}" "$cache/python.$key"
    [ -e "$started" ] || printf '%s\n' "$folder" >"$started"
}

mark_fetched() { rm -f "$started"; }

# list_outputs PATH...: the files there that the job has written, without the run folders of other jobs.
list_outputs() {
    if [ ! -e "$started" ]; then return; fi
    cd "$root"
    for path; do
        [ ! -e ".$path" ] ||
            find ".$path" -type d \( -name __pycache__ -o -name .cache -o -exec test -e {}/checkpoints \; -exec \
                sh -c 'grep -qsxF "${1#.}" "$0"/*' "$cache/started" {} \; \) -prune -o -type f -newer "$started" -print0
    done >"$cache/tmp/outputs.$key"
    if [ -s "$cache/tmp/outputs.$key" ]; then reply outputs "$cache/tmp/outputs.$key"; fi
}
