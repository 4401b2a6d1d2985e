#!/usr/bin/env bash
# stacks.sh LAUNCHER-WORDS... — the four strategies on one MPI stack, each with a resume.
#
#     TALLY=build/release/tally tests/mpi/stacks.sh mpirun -n 3 --mca pml ucx
#
# The words are put before $TALLY, and must start 2 to 4 ranks, consecutive ones on each host.  The synchronous
# strategies must end with the weights of an uninterrupted run on simulated ranks, bit for bit.  The order of async's
# updates varies, so it must only learn.
# All hosts must see $TMPDIR.  STRATEGIES selects some of the four, and LIMIT is the timeout of a job in seconds.

# shellcheck source=tests/program/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/../program/lib.sh"
(($# > 0)) || { echo "usage: TALLY=PROGRAM stacks.sh LAUNCHER-WORDS..." >&2; exit 2; }
launcher=("$@")

# job NAME ARGUMENTS...: trains under the launcher; the summary goes to $work/NAME.json.
job() {
    local name=$1
    shift
    timeout -k 5 "${LIMIT:-300}" "${launcher[@]}" "$TALLY" train "$@" --quiet --json \
        >"$work/$name.out" 2>"$work/$name.err" </dev/null ||
        { fail "$name: exit $?: $(tail -n 20 "$work/$name.err")"; return 1; }
    grep '^{' "$work/$name.out" >"$work/$name.json" || { fail "$name printed no summary"; return 1; }
}

for strategy in ${STRATEGIES:-allreduce vote async pdadmm}; do
    # Messages of up to 64 KiB are above the eager limit of shared memory and of most fabrics.
    options=(--data digits --model mlp:hidden=128x128 --seed 3 --threads 1)
    [[ $strategy == async ]] || options+=(--strategy "$strategy")
    case $strategy in
    allreduce) options+=(--exchange allreduce:algorithm=ring --schedule constant) ;; # the default depends on the hosts
    vote) options+=(--schedule constant) ;;
    async) # --strategy async would leave out the ranks that do not speed up so small a model
        options+=(--trainer server --consistency async --optimizer adam --lr 1e-3 --schedule constant) ;;
    esac
    first=8 last=12
    [[ $strategy != pdadmm ]] || first=2 last=4
    [[ $strategy != async ]] || first=20 last=60
    job "$strategy" "${options[@]}" --steps $first --output "$work/$strategy" || continue
    job "$strategy-resumed" --resume "$work/$strategy" --steps $last || continue

    summary=$work/$strategy-resumed.json
    ranks=$(nested ranks <"$summary") hash=$(field final_weights_xxh3 <"$summary")
    ((ranks > 1)) || fail "$strategy ran on ${ranks:-no} ranks"
    [[ $(nested steps <"$summary") == "$last" ]] || fail "$strategy did not reach step $last: $(<"$summary")"
    if [[ $strategy == async ]]; then
        accuracy=$(field test_accuracy <"$summary")
        awk -v a="$accuracy" 'BEGIN { exit !(a + 0 > 0.5) }' || fail "async has the accuracy '$accuracy'"
    else
        hosts=$(nested hosts <"$summary") # the placement decides the order of pdADMM's sums
        simulator=sim:ranks=$ranks,node=$(((ranks + hosts - 1) / hosts))
        expected=$("$TALLY" train "${options[@]}" --steps $last --comm "$simulator" --quiet --json |
            field final_weights_xxh3)
        [[ -n $hash && $hash == "$expected" ]] || fail "$strategy ends with '$hash', on simulated ranks with '$expected'"
    fi
    echo "$strategy: $ranks ranks, weights $hash"
done
finish
