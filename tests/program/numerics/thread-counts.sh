#!/usr/bin/env bash
# Compression, the vote, clipping, the server and pdADMM give the same weights on 1 and 3 threads.
# The sizes are odd, and large enough for their loops to be divided.  The matrix multiplications stay below 2^20 terms
# and so on one thread, because the bits of a BLAS library depend on how they are divided.
. "$(dirname "$0")/../lib.sh"

# check OPTIONS...
check() {
    local threads hashes=()

    for threads in 1 3; do
        hashes+=("$("$TALLY" train --precision float --comm sim:ranks=3 --validate 0 --steps 4 --threads "$threads" "$@" \
            --quiet --json 2>"$work/err" | field final_weights_xxh3)")
    done
    [[ -n ${hashes[0]} && ${hashes[0]} == "${hashes[1]}" ]] || fail "$*: ${hashes[*]} $(<"$work/err")"
}

mlp=(--data "synthetic:features=403,classes=10,train=64,test=4" --model mlp:hidden=301x333 --batch-size 2 --bucket 512)
check "${mlp[@]}" --compression bf16 --optimizer adamw --clip norm:max=0.1
check "${mlp[@]}" --compression qsgd:levels=127,norm=inf --exchange gather:back=coded --clip value:max=0.001
check "${mlp[@]}" --compression sign --exchange gather:back=coded,warmup=1
check "${mlp[@]}" --compression two_mean --exchange gather:form=all,memory=dgc
check "${mlp[@]}" --compression topk --exchange gather:back=coded
check "${mlp[@]}" --strategy vote
check "${mlp[@]}" --strategy vote --exchange vote:form=hier,weights=2x1x3,zero=skip --clip norm:scope=local
# Threads shorten a simulated update, so a server that also computes would get another order of arrival.
for consistency in lookahead:pushes=2 local_sgd:every=1; do
    check "${mlp[@]}" --trainer server:computes=false --consistency "$consistency"
done
for consistency in easgd:every=1 eamsgd:every=2 downpour bsp buffered; do
    check "${mlp[@]}" --trainer server --consistency "$consistency"
done
check "${mlp[@]}" --trainer server:compensate=adaptive --consistency async --compression topk
for quantize in none change pq; do
    check --data synthetic:features=20,classes=10,train=2301,test=4 --model mlp:hidden=21x21 --strategy pdadmm \
        --trainer.quantize "$quantize"
done
finish
