#!/usr/bin/env bash
# divergence.sh STRICT_MPI PROGRAM: an exchange in two levels diverges on 2 hosts of 2 real ranks.  It encodes in
# callbacks, which also run on the progress thread; the simulator has none.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"

layer=$1 program=$2
ulimit -c 0

# diverges WORDS COMMAND...: the job exits with 7, says WORDS, and blames no rank but 3.
diverges() {
    local words=$1 code
    shift
    timeout -k 5 60 $MPIEXEC -n 4 env LD_PRELOAD="$layer" STRICT=off STRICT_HOSTS=2 "$@" >"$work/out" 2>&1
    code=$?
    [[ $code == 7 ]] && grep -qE "$words" "$work/out" && ! grep -qE 'Assertion|rank [0-2] sends' "$work/out" ||
        fail "exit $code: $*: $(head -c 600 "$work/out")"
}

train=("$TALLY" train --data digits --model mlp:hidden=64x64 --steps 40 --threads 1 --quiet --precision float)
for compressor in qsgd sign; do
    diverges "not finite|cannot be encoded" "${train[@]}" --optimizer sgd --lr 1000 --compression $compressor \
        --exchange.levels 2
done
diverges "not finite" "${train[@]}" --strategy vote --lr 1e30 --exchange.levels 2

culprit="host of ranks 2, 3 sends|rank 3"
diverges "$culprit" "$program" mpi:progress=thread sync sign 3
diverges "$culprit" "$program" mpi:progress=poll sync topk:k=0.01 3
diverges "cannot be encoded" "$program" mpi:progress=thread sync qsgd all
diverges "$culprit|message from rank 2" "$program" mpi:progress=thread sync qsgd 3
diverges "$culprit" "$program" mpi:progress=thread optimizer sign 3
finish
