#!/usr/bin/env bash
# docs/example/classifier.c: with strategy async it ends within 2 points of all-reduce.
# It links LIBRARY, or without that uses the tally-config beside TALLY, as a wheel installs it.
. "$(dirname "$0")/../program/lib.sh"

unset MPIEXEC # of the tests, with flags; tally launch takes only a program
root=$(cd "$(dirname "$0")/../.." && pwd)
if [[ -n ${LIBRARY:-} ]]; then
    flags=("-I$root/include" "$LIBRARY" "-Wl,-rpath,$(dirname "$LIBRARY")")
else
    mapfile -t flags < <("$(dirname "$TALLY")/tally-config" --cflags --libs | xargs printf '%s\n')
fi

# accuracy PROGRAM RANKS STRATEGY
accuracy() {
    timeout -k 5 300 "$TALLY" launch -n "$2" "$work/$1" "$3" >"$work/out" &&
        sed -n 's/^accuracy \(.*\)%$/\1/p' "$work/out"
}

# compare PROGRAM RANKS...
compare() {
    local n synchronous asynchronous
    "${CC:-cc}" -std=c11 -O2 -Wall -Wextra -Werror "$work/$1.c" "${flags[@]}" -o "$work/$1" || exit 1
    for n in "${@:2}"; do
        synchronous=$(accuracy "$1" "$n" allreduce)
        asynchronous=$(accuracy "$1" "$n" async)
        echo "$1 on $n ranks: all-reduce $synchronous %, async $asynchronous %"
        awk -v s="$synchronous" -v a="$asynchronous" 'BEGIN { exit !(s + 0 > 90 && a + 0 >= s - 2) }' ||
            fail "$1 on $n ranks"
    done
}

cp "$root/docs/example/classifier.c" "$work/products.c" || exit 1
compare products 1 2 3 8
sed 's/int label = .* ? /int label = x[1] * x[1] + x[2] * x[2] + x[3] * x[3] < 1 ? /' "$work/products.c" >"$work/sphere.c"
cmp -s "$work/products.c" "$work/sphere.c" && fail "the second data set is the first"
compare sphere 8
finish
