#!/usr/bin/env bash
# Without --reproducible, ranks with different kernels keep equal weights where each repeats a multiplication.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

[ -n "$MPIEXEC" ] || skip "needs MPI"
"$TALLY" train --reproducible --dry-run 2>&1 | grep -q "this CPU or build" && skip "needs AVX2 or NEON, and float weights"

# The ranks compare their weights at the end, and fail if these differ.
check() {
    local rank=("$TALLY" train --data digits --model mlp:hidden=400x100 --precision float --steps 8 --threads 1 --quiet "$@")

    # shellcheck disable=SC2086 # MPIEXEC has flags
    timeout -k 5 300 $MPIEXEC -n 1 "${rank[@]}" : \
        -n 1 env TALLY_ISA=portable OPENBLAS_CORETYPE=Nehalem ONEDNN_MAX_CPU_ISA=SSE41 "${rank[@]}" || fail "$*"
}

check --strategy powersgd
check --optimizer muon
check --strategy diloco --mix.every 4 --outer muon
finish
