#!/usr/bin/env bash
# The plan of --dry-run is within 15 % or 50 MB of the measured peak.  A vector of this model has
# 34 MB, so a plan that lacks two fails.  bench/model-memory has more cases.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
options=(--data digits --model mlp:hidden=2048x2048x2048 --optimizer adamw --batch-size 64 --validate 0
    --steps 2 --threads 1)

train() { # PROCESSES OPTIONS...
    if [ "$1" = 1 ]; then "$TALLY" train "${@:2}"; else ranks "$1" train "${@:2}"; fi </dev/null
}

# check PROCESSES OPTIONS...
check() {
    local plan peak
    train "$@" --dry-run >/dev/null 2>err || fail "$*: $(<err)"
    plan=$(awk '/^(every rank|process of)/ { mb = $(NF - 1) * ($NF == "GB" ? 1000 : 1) } END { print int(mb) }' err)
    peak=$(train "$@" --quiet --json 2>err | field peak_rss_mib | awk '{ print int($1 * 1.048576) }')
    local error=$((plan > peak ? plan - peak : peak - plan))
    ((peak > 0 && (error <= 50 || 100 * error <= 15 * peak))) || fail "$*: plan $plan MB, peak $peak MB: $(<err)"
}

check 1 "${options[@]}" --precision fp16 --output run
check 1 --resume run --steps 3
check 1 "${options[@]}" --mix outer:every=2,delay=1 --outer nesterov

case $MPIEXEC in
*mpiexec.mpich* | "") skip_part "the memory of servers needs Open MPI" ;;
*)
    check 2 "${options[@]}" --trainer server
    check 2 "${options[@]}" --trainer server --checkpoint-every 1 --output server
    check 2 "${options[@]}" --zero
    ;;
esac
finish
