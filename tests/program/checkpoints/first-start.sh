#!/usr/bin/env bash
# --output RUN --resume RUN starts a missing run, and takes no damaged or unreadable run for a missing one.
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
export TALLY_CACHE=$work/cache
options=(--data digits --model softmax --steps 6 --checkpoint-every 2 --threads 1 --json)
same=(--output run --resume run)

train() { "$TALLY" train "${options[@]}" "$@"; }
disturbed() { LD_PRELOAD=$FILE_FAULTS FAULT_DIR=$(realpath run) FAULT=$1 FAULT_MATCH=$2 train "${@:3}"; }
listing() { find "$1" -type f ! -name lock -exec cksum {} + | sort; }

# reaches WEIGHTS COMMAND...
reaches() {
    "${@:2}" >out 2>err || fail "${*:2}: exit $?: $(<err)"
    [[ -n $1 && $(field final_weights_xxh3 <out) == "$1" ]] || fail "${*:2}: other weights: $(<err)"
}

# twice WEIGHTS COMMAND...: it starts the run, and then finds it finished.
twice() {
    rm -rf run
    reaches "$@"
    ! grep "resumed" err || fail "${*:2}: a new run is resumed"
    reaches "$@"
    grep -q "nothing is left to do" err || fail "${*:2}: the run is not resumed: $(<err)"
}

whole=$(train --quiet --output whole | field final_weights_xxh3)
ln -s . here && ln -s run link
for resume in run ./run/ run/. "$work//run" here/run link; do
    twice "$whole" train --output run --resume "$resume"
done
twice "$whole" train --output deep/er/run --resume ./deep/er/run
twice "$whole" train --auto-resume run
twice "$whole" train --auto-resume unused --output run
echo "output = run" >named.ini
twice "$whole" train --auto-resume unused named.ini
reaches "$whole" train --auto-resume unused --resume run
[ ! -e unused ] || fail "--auto-resume overrides another folder"
tuned=$(train --quiet --init-from whole | field final_weights_xxh3)
twice "$tuned" train "${same[@]}" --init-from whole

rm -r run
train "${same[@]}" --dry-run >out 2>err && [ ! -e run ] || fail "a dry run: $(<err)"
expect 3 "holds no run" train --resume run
expect 3 "no such folder" train --resume run --output other
expect 3 "holds no run" "$TALLY" train "${same[@]}" --steps 1
[ ! -e run/manifest.json ] || fail "a resume without data has started a run"
"$TALLY" train --trainer game --steps 1 --quiet --output game --resume game || fail "a game needs no data"
"$TALLY" train --steps 1 --quiet --auto-resume default || fail "--auto-resume on the default data"
mkdir run
reaches "$whole" train "${same[@]}"

# ---- a kill before the manifest, before the first checkpoint, and after it ----

for file in manifest.json checkpoints/step-000000000002 checkpoints/step-000000000004; do
    rm -r run && mkdir run
    (disturbed kill@1 "rename* */run/$file*" "${same[@]}" --init-from whole; exit) >out 2>err
    (($? == 137)) || fail "no kill before $file: $(<err)"
    reaches "$tuned" train "${same[@]}" --init-from whole
done

# ---- what is left of a run stays ----

# refused CODE DAMAGE
refused() {
    rm -rf run && cp -r whole run && (cd run && eval "$2")
    local before
    before=$(listing run)
    expect "$1" "^tally: " train "${same[@]}" --quiet
    [[ $(listing run) == "$before" ]] || fail "$2: the folder has changed"
}

refused 4 ": >manifest.json"
refused 3 "rm -r manifest.json checkpoints"
refused 3 "truncate -s 9 checkpoints/*/weights.safetensors"
refused 3 "rm -r ./* && ln -s unmounted manifest.json"
refused 3 "rm -r ./* && mkdir -p checkpoints/step-000000000002.unread"
rm -r run && cp -r whole run && rm run/manifest.json
expect 0 "resumed from step 6" train "${same[@]}"
expect 3 "Input/output error" disturbed eio@1+ "*" "${same[@]}"
rm -r run && ln -s unmounted/run run
expect 3 "^tally: " train "${same[@]}"
rm run

[ -n "$MPIEXEC" ] || { finish; exit; }

# ---- hosts with their own disks ----

mkdir disk-0 disk-1
on_two_disks() {
    # shellcheck disable=SC2016,SC2086
    timeout -k 5 300 $MPIEXEC -n 2 sh -c 'cd "disk-${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" && exec "$@"' sh \
        "$TALLY" train "${options[@]}" "${same[@]}"
}
on_two_disks >out 2>err || fail "two disks: $(<err)"
for lost in 0 1; do
    rm -r disk-$lost/run
    expect 0 "resumed from step 6" on_two_disks
    cmp disk-{0,1}/run/manifest.json || fail "rank $lost has started anew"
done
rm -r disk-1/run
(cd disk-1 && "$TALLY" train "${options[@]}" "${same[@]}" --quiet) || fail "another run"
expect 3 "holds a different run on this host" on_two_disks

# ---- an elastic job ----

elastic() { MPIEXEC=${MPIEXEC%% *} "$TALLY" launch --elastic -n 1 --host-timeout 60 "${launch[@]}" train "${options[@]}" "$@"; }
launch=()
portable=$(train --quiet --reproducible | field final_weights_xxh3)
twice "$portable" elastic --auto-resume run
twice "$portable" elastic --output run --resume ./run
rm -r run/manifest.json run/checkpoints run/metrics.jsonl
expect 3 "none of the hosts has its manifest.json" elastic "${same[@]}"
rm -r run && cp -r whole run && rm -r run/manifest.json run/checkpoints
before=$(listing run)
expect 3 "has parts of a run there" elastic "${same[@]}"
expect 3 "has parts of a run there" elastic --auto-resume run
[[ $(listing run) == "$before" ]] || fail "an elastic job has changed a damaged run"
rm -r run
launch=(--host "localhost,127.0.0.2" --remote-shell false)
expect 6 "cannot tell whether host 127.0.0.2 holds the run" elastic "${same[@]}"
finish
