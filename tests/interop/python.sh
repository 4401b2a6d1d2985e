#!/usr/bin/env bash
# Programs in Python with PyTorch: what several ranks do with arrays and models, and what becomes of
# them when one fails.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
use_package

for n in 1 2 3; do
    with_full_exit program "$n" arrays || fail "arrays on $n ranks: $(tail -n 20 "$work/out")"
    program "$n" models || fail "models on $n ranks: $(tail -n 20 "$work/out")"
done
for n in 2 3; do
    with_full_exit program "$n" wrappers || fail "wrappers on $n ranks: $(tail -n 20 "$work/out")"
done
program 2 cases_device && grep -q "staged passed" "$work/out" || fail "staging: $(tail -n 20 "$work/out")"

# A program for DistributedDataParallel moves by two lines besides its heading, and learns as much.
example=$root/docs/example
changed=$(diff <(tail -n +4 "$example/ddp.py") <(tail -n +4 "$example/train.py") | grep -c '^>')
[ "$changed" -le 4 ] || fail "ddp.py and train.py differ in $changed lines"
port=$("$python" -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
for name in ddp train; do
    timeout 300 $MPIEXEC -n 2 bash -c 'RANK=${OMPI_COMM_WORLD_RANK:-$PMI_RANK} exec "$@"' - \
        env WORLD_SIZE=2 MASTER_ADDR=127.0.0.1 MASTER_PORT="$port" "$python" "$example/$name.py" >"$work/out" 2>&1 ||
        fail "$name.py: $(tail -n 5 "$work/out")"
    grep -o '2 ranks: .*' "$work/out" >"$work/$name" || fail "$name.py prints no result: $(tail -n 5 "$work/out")"
done
cmp -s "$work/ddp" "$work/train" || fail "DDP and Tally differ: $(cat "$work/ddp" "$work/train")"

# The README's program learns: an untrained model has a loss of 1.6.
awk '/^```/ { inside = $0 == "```python"; next } inside' "$root/README.md" >"$work/readme.py"
timeout 300 $MPIEXEC -n 2 "$python" "$work/readme.py" >"$work/out" 2>&1 || fail "README: $(tail -n 5 "$work/out")"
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
