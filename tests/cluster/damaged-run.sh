#!/usr/bin/env bash
# Each file of a run on two hosts' disks is removed or truncated in turn, and an ordinary or an elastic job resumes it.
# That job ends with the weights of an undisturbed one, or is refused.  No file of a checkpoint is lost.
# SEED chooses the damage and the job for each file; the long form tries all.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/cluster/disks-lib.sh
. "$(dirname "$0")/disks-lib.sh"

make_disks 2
RANDOM=${SEED:-1}
run=$work/disk/run
options=(--data digits --model mlp:hidden=8 --zero --optimizer adam --ranks 2 --reproducible --schedule constant --threads 1
    --validation-split 0.1 --validate-every 4 --checkpoint-every 4 --keep 9 --json)
kinds=(ordinary elastic) damages=(remove truncate) resumed=0

weights() { field final_weights_xxh3 <out; }
checksums() { on "$1" "find run -type f $2 -exec cksum {} + 2>/dev/null" | cut -d' ' -f1,2 | sort -u; }

# try HOST FILE DAMAGE, as a job of the kind $kind
try() {
    local what="$kind resume of an $writer run after: $3 $2 on host $1" host code kept=()

    for host in 1 2; do on $host "rm -rf run && cp -r $writer run"; done
    if [[ $3 == remove ]]; then
        on "$1" "rm 'run/$2'"
    else
        on "$1" "truncate -s \$((\$(stat -c %s 'run/$2') * $((RANDOM % 100)) / 100)) 'run/$2'"
    fi
    for host in 1 2; do kept[host]=$(checksums $host "-path 'run/checkpoints/*' ! -path 'run/$2'"); done
    train "1 2" --resume "$run" --steps 12 --json
    code=$?
    if ((code == 0)); then
        resumed=$((resumed + 1))
        [[ $(weights) == "$undisturbed" ]] && grep -q "resumed from step [48] " err || fail "$what: other weights: $(<err)"
    elif ((code != 3 && code != 4 && code != 12)) || ! grep -q "^tally" err; then
        fail "$what: exit code $code: $(<err)"
    fi
    for host in 1 2; do
        [[ -z $(comm -23 - <(checksums $host "") <<<"${kept[host]}") ]] || fail "$what: host $host has lost a file"
    done
}

kind=ordinary
train "1 2" "${options[@]}" --steps 12 || fail "$(<err)"
undisturbed=$(weights)
for kind in "${kinds[@]}"; do
    train "1 2" "${options[@]}" --steps 8 --output "$run" || fail "$(<err)"
    for host in 1 2; do on $host "mv run $kind"; done
done

# A host that cannot name its run is present all the same.
writer=ordinary kind=elastic
try 2 manifest.json remove
try 2 manifest.json truncate

for writer in "${kinds[@]}"; do
    for host in 1 2; do
        for file in $(on $host "cd $writer && find * -type f | sort"); do
            # Of the elastic run, which has most files twice, the short form takes a quarter.
            if is_full; then
                for kind in "${kinds[@]}"; do
                    for damage in "${damages[@]}"; do try $host "$file" "$damage"; done
                done
            elif [[ $writer == ordinary ]] || ((RANDOM % 4 == 0)); then
                kind=${kinds[RANDOM % 2]}
                try $host "$file" "${damages[RANDOM % 2]}"
            fi
        done
    done
done
((resumed >= 20)) || fail "only $resumed jobs have resumed"
finish
