#!/usr/bin/env bash
# Programs in Python with PyTorch: what several ranks do with arrays and models, and what becomes of
# them when one fails.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package
programs=$root/tests/python

for n in 1 2 3; do
    with_full_exit program "$n" arrays || fail "arrays on $n ranks: $(tail -n 20 "$work/out")"
done
sizes=(2)
if is_full; then
    sizes+=(3)
    program 1 models || fail "models on 1 rank: $(tail -n 20 "$work/out")"
fi
for n in "${sizes[@]}"; do
    with_full_exit program "$n" in_turn "$programs"/{wrappers,models}.py || fail "on $n ranks: $(tail -n 20 "$work/out")"
done
program 2 cases_device && grep -q "staged passed" "$work/out" || fail "staging: $(tail -n 20 "$work/out")"

example=$root/docs/example
awk '/^```/ { inside = $0 == "```python"; next } inside' "$root/README.md" >"$work/readme.py"
port=$("$python" -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
captured $MPIEXEC -n 2 bash -c 'RANK=${OMPI_COMM_WORLD_RANK:-$PMI_RANK} exec "$@"' - \
    env WORLD_SIZE=2 MASTER_ADDR=127.0.0.1 MASTER_PORT="$port" "$python" "$programs/in_turn.py" \
    "$example"/{ddp,train}.py "$work/readme.py" || fail "examples: $(tail -n 20 "$work/out")"

# A program for DistributedDataParallel moves by two lines besides its heading, and learns as much.
changed=$(diff <(tail -n +4 "$example/ddp.py") <(tail -n +4 "$example/train.py") | grep -c '^>')
[ "$changed" -le 4 ] || fail "ddp.py and train.py differ in $changed lines"
mapfile -t results < <(grep -o '2 ranks: .* loss [0-9.]*' "$work/out")
[[ ${#results[@]} == 2 && ${results[0]} == "${results[1]}" ]] || fail "DDP and Tally differ: ${results[*]}"

# The README's program learns: an untrained model has a loss of 1.6.
grep -q 'rank 1: loss 0\.[0-4]' "$work/out" || fail "the README's program does not learn: $(tail -n 5 "$work/out")"

# fails HOW CODE WORDS
fails() {
    with_full_exit program 2 fails "$1"
    local got=$?
    [ "$got" -eq "$2" ] || fail "$1: exit $got, expected $2: $(tail -n 20 "$work/out")"
    grep -q "$3" "$work/out" || fail "$1: nothing says \"$3\": $(tail -n 20 "$work/out")"
}

fails raises 1 "ValueError: a mistake"
fails killed 137 "signal 9"
fails exits 8 "do all ranks take as many steps?"
fails barrier 8 "not the same on all ranks"
! grep -q "passed the barrier" "$work/out" || fail "a rank that exited let the other through a barrier"
fails rates 8 "rank 1 has learning rates that sum to 2, but rank 0"
fails steps 8 "do all ranks take as many steps?"
finish
