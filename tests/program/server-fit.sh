#!/usr/bin/env bash
# --strategy async fits the server to the link, keeps given values, and resumes with its choice.
. "$(dirname "$0")/lib.sh"

job=(--data digits --model mlp:hidden=64 --threads 1 --strategy async --trainer.nap 0.002)
slow=(--comm "sim:ranks=4,beta=8e-7")
large=(--comm.ranks 12 --comm.beta 4e-8 --model.hidden 1400)
holds() { python3 -c 'import json, sys; sys.exit(not eval(sys.argv[1], json.load(sys.stdin)))' "$1" <"$work/json" || fail "$1"; }
train() { "$TALLY" train --json "$@" >"$work/json" 2>"$work/said" || fail "$*: $(cat "$work/said")"; }
choice() { "$TALLY" train "${job[@]}" --dry-run "$@" 2>&1 | sed -n 's/^--strategy async chose: //p'; }

train "${job[@]}" "${slow[@]}" --output "$work/run"
holds 'max(w["share"] for w in workers) < 0.35 and seconds < 0.002 * 4 * steps / 2.8 and test_accuracy > 0.9'
read -ra flags < <(sed -n 's/^--strategy async chose: //p' "$work/said")
[[ ${flags[*]} == *local_sgd*--compression* && ${flags[*]} == "$(choice "${slow[@]}")" ]] || fail "chose ${flags[*]}"
options=$(field consistency <"$work/json")$(field codec <"$work/json")$(field rate <"$work/json")
keeps_options() {
    train "$@"
    [ "$(field consistency <"$work/json")$(field codec <"$work/json")$(field rate <"$work/json")" = "$options" ] || fail "$*"
}

# The printed flags, a run file and a resume have the same options on another link.
keeps_options "${job[@]}" "${flags[@]}" --comm sim:ranks=4
"$TALLY" train "${job[@]}" "${slow[@]}" --dry-run --quiet >"$work/run.json"
keeps_options "$work/run.json" --comm sim:ranks=4
keeps_options "${job[@]}" --resume "$work/run" --comm sim:ranks=4 --epochs 11
keeps_options --resume "$work/run" --comm sim:ranks=2 --batch-size 16 --epochs 12

for kept in "--comm.beta 0" "--recipe fixed" "--consistency ssp" "--trainer.record $work/order"; do
    read -ra words <<<"$kept"
    [ -z "$(choice "${slow[@]}" "${words[@]}")" ] || fail "a choice with $kept"
done
omits() {
    local chosen
    chosen=$(choice "${slow[@]}" "${@:2}")
    [[ -n $chosen && $chosen != *$1* ]] || fail "${*:2}: $chosen"
}
omits compression --compression fp32
omits local_sgd --consistency lookahead
omits local_sgd --shards labels:k=4
omits local_sgd --trainer.in_flight 2
omits servers "${large[@]}" --trainer.servers 1
[[ $(choice "${slow[@]}" "${large[@]}") == *"servers all"* ]] || fail "no sharded servers"
OMPI_MCA_orte_enable_recovery=1 omits servers "${large[@]}"
[[ $(choice "${slow[@]}" --consistency lookahead --epochs 2000) == *batch-size* ]] || fail "no larger batch"
finish
