#!/usr/bin/env bash
# A C program trains and resumes to the same weights in any locale.  Turkish has a decimal comma and another lowercase
# of I, and the decimal point of Pashto has two bytes.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

# train NAME OPTIONS...: on threads of the library.
train() {
    "$C_PROGRAM" run sim:ranks=3,alpha=0.0001 block 0 --threads 1 --steps 4 --output "$1" "${@:2}" &&
        "$C_PROGRAM" run sim:ranks=3,alpha=0.0001 block 0 --threads 1 --steps 6 --output "$1" "${@:2}" \
            --resume "$1" &&
        "$C_PROGRAM" dist_optimizer self block 8 --optimizer adam:beta2=0.95 &&
        cksum <"$1/checkpoints/step-000000000006/weights.safetensors"
}

if (($# > 0)); then
    cd "$work" || exit 1
    export TALLY_CACHE=$work/cache
    awk 'BEGIN { print "x,z,y"; for (i = 0; i < 90; i++) print i % 7 ".25," (i % 9 ? i % 5 ".5" : "NIL") "," i % 2 }' >TABLE.CSV
    train vote --strategy vote --model mlp:hidden=8 &&
        train topk --data TABLE.CSV --label y --compression topk:k=0.25 --lr 0.125 --schedule cosine
    exit
fi

"$0" child >"$work/expected" || fail "in the C locale"
for name in de_DE tr_TR ps_AF; do
    "$golden/../support/in-locale" $name "$0" child >"$work/out" || fail "in $name"
    diff "$work/expected" "$work/out" || fail "other weights in $name"
done
finish
