#!/usr/bin/env bash
# --strategy auto on simulated links: what it chooses, that its flags give the same bits, and that a run keeps them.
. "$(dirname "$0")/../lib.sh"

what="--data digits --model mlp:hidden=64 --optimizer adam --lr 0.004 --batch-size 16 --steps 120 --threads 1"
what+=" --trainer.flops 2e8 --accumulate 1" # so that fewer hosts cannot take the same samples
fast="--comm sim:ranks=3,alpha=5e-6,beta=8e-10"
slow="--comm sim:ranks=3,alpha=0.02,beta=8e-6"

# run NAME OPTIONS: its result is in $work/NAME.json, what it says in $work/NAME.err.
run() {
    local name=$1
    shift
    "$TALLY" train "$@" --json >"$work/$name.json" 2>"$work/$name.err" || fail "$*: $(<"$work/$name.err")"
}

hash_of() { field final_model_xxh3 <"$work/$1.json"; }

flags_of() { sed -n 's/^--strategy auto chose: //p' "$work/$1.err"; }

# chooses PATTERN OPTIONS: the flags match, and give the same model in place of --strategy auto.
chooses() {
    local pattern=$1
    shift
    run auto "$@" --strategy auto
    [[ $(flags_of auto) =~ $pattern ]] || fail "$*: expected $pattern: $(<"$work/auto.err")"
    grep -q "^because " "$work/auto.err" || fail "$*: no reason"
    ! grep -q "try --strategy auto" "$work/auto.err" || fail "$*: it suggests itself"
    # shellcheck disable=SC2046
    run flags "$@" $(flags_of auto)
    [ "$(hash_of auto)" = "$(hash_of flags)" ] || fail "$*: $(flags_of auto) gives another model"
}

exact='^--strategy allreduce$'

# ---- the choice ----

chooses "$exact" $what $fast
chooses "$exact" $what
chooses "$exact" $what --ranks 3
chooses 'streaming' $what --comm sim:ranks=3,alpha=0.005,beta=8e-10
chooses 'sparseloco' $what $slow
python3 - "$work/auto.json" <<'PYTHON' || fail "on a slow link: $(<"$work/auto.json")"
import json, sys
result = json.load(open(sys.argv[1]))
assert result["options"]["rule"].startswith("adam:") and result["options"]["rate"] == "0.004"
assert "sparseloco" in result["auto"]["flags"] and "1 Mbit/s and 20 ms" in result["auto"]["reason"]
assert result["test_accuracy"] > 0.8
PYTHON
chosen=$(flags_of auto) seconds=$(nested seconds <"$work/auto.json") whole=$(hash_of auto)

# What has state or defaults of its own that a trial step could change.
printf '%s\n' 'dense out=16' batch_norm relu dropout dense >"$work/layers.txt"
chooses 'sparseloco' --data digits --model "file:path=$work/layers.txt" --validate 0.2 --augment mixup --steps 60 --accumulate 1 \
    --threads 1 $slow
awk 'BEGIN { print "x,y,kind"; for (i = 0; i < 400; i++) print i % 17 "," i % 5 "," (i % 17 > 8 ? "a" : "b") }' \
    >"$work/table.csv"
chooses 'sparseloco' --data "$work/table.csv" --label kind --steps 120 --accumulate 1 --optimizer adamw --threads 1 $slow

# Only what suits the other options.
chooses 'powersgd|bf16|qsgd' $what $slow --steps 20 --batch-schedule cosine
chooses 'powersgd|bf16|qsgd' $what $slow --steps 20 --shards dirichlet
chooses 'vote' $what --comm sim:ranks=3,beta=8e-6 --steps 20 --shards dirichlet --optimizer signum
chooses 'sparseloco|streaming' $what --pipeline 2 --comm sim:ranks=4,alpha=0.02,beta=8e-6 --steps 60
chooses "$exact" $what --pipeline 2 --comm sim:ranks=2,alpha=0.02,beta=8e-6 --steps 4
for option in --zero "--compression topk" "--aggregate median" "--exchange allreduce" "--mix gossip"; do
    expect 0 "nothing to choose with ${option% *}$" "$TALLY" train $what $slow --steps 4 --strategy auto $option --json
    run flags $what $slow --steps 4 $option
    [ "$(field final_model_xxh3 <"$work/out")" = "$(hash_of flags)" ] || fail "--strategy auto changes $option"
done

# ---- unequal hosts ----

chooses '^--strategy allreduce --balance true$' $what $fast,speeds=1x1x4
chooses 'sparseloco.* --balance true$' $what $slow,speeds=1x1x4 --trainer.flops 2e7
for option in --balance "--balance false" "--batch-shares 1x1x4"; do
    chooses "$exact" $what $fast,speeds=1x1x4 $option
done
single="$what $fast,speeds=8x1x1 --batch-size 1 --trainer.flops 2e7" # a batch that cannot be divided
chooses "$exact" $single --trainer lockstep
chooses '^--trainer server' $single
derived="--data digits --model mlp:hidden=64 --threads 1 --trainer.flops 2e7 --steps 120 --accumulate 1"
chooses '^--trainer server' $derived $fast,speeds=8x1x1 --batch-size 1
chooses '^--strategy allreduce --balance true$' $derived $fast,speeds=1x1x4
chooses 'sparseloco' $derived $slow --lr 0.015
for job in "$single" "$what $fast,speeds=1x1x4"; do
    rm -rf "$work/unequal"
    run first $job --strategy auto --output "$work/unequal"
    "$TALLY" train $job --strategy auto --dry-run >"$work/run.ini" 2>"$work/err"
    run file "$work/run.ini"
    [ "$(hash_of file)" = "$(hash_of first)" ] || fail "the run file for $(flags_of first) gives another model"
    run again $job --strategy auto --steps 130 --resume "$work/unequal"
    for key in trainer balance; do
        [ "$(field $key <"$work/again.json")" = "$(field $key <"$work/first.json")" ] || fail "resumed with another $key"
    done
done

# ---- resuming, on a link where it would choose otherwise ----

run first $what $slow --strategy auto --checkpoint-every 50 --keep 9 --output "$work/run"
for again in "" "$what --strategy auto"; do
    rm -r "$work"/run/checkpoints/step-*1?0 "$work/run/metrics.jsonl"
    run again $again $fast --resume "$work/run"
    grep -q "resumed from step 50" "$work/again.err" || fail "not resumed: $(<"$work/again.err")"
    [ "$(hash_of again)" = "$whole" ] || fail "resumed with '$again': another model"
    grep -qF -- "\"flags\": \"$chosen\"" "$work/run/manifest.json" || fail "the manifest has lost the choice"
done
grep -qF -- "keeps its choice: $chosen" "$work/again.err" || fail "it does not say so: $(<"$work/again.err")"

job="--data digits --model mlp:hidden=64 --threads 1 --trainer.flops 2e7 --strategy auto --batch-size 8"
run first $job --comm sim:ranks=4,alpha=0.05,beta=8e-6 --steps 100 --output "$work/accumulated"
run again $job --comm sim:ranks=2 --accumulate 2 --steps 110 --resume "$work/accumulated"
grep -qF -- "--accumulate 4 (on these ranks: --batch-size 8 --accumulate 2)" "$work/again.err" ||
    fail "it does not name the present accumulation: $(<"$work/again.err")"

# ---- a dry run ----

expect 0 "auto chose: $chosen$" "$TALLY" train $what $slow --strategy auto --dry-run --output "$work/dry"
[ ! -e "$work/dry" ] || fail "a dry run has written"
cp "$work/out" "$work/run.ini"
run file "$work/run.ini" $fast
[ "$(hash_of file)" = "$whole" ] || fail "the run file of a dry run gives another model"
"$TALLY" train $what --strategy auto --dry-run >"$work/run.ini" 2>"$work/err"
run file "$work/run.ini" $slow
[ "$(flags_of file)" = "$chosen" ] || fail "a dry run on one rank has fixed the strategy: $(<"$work/file.err")"

# ---- other commands ----

"$TALLY" bench train $what $slow --rounds 1 --compare allreduce,auto --json >"$work/out" || fail "bench train"
[ "$(grep -o '"strategy":"[a-z]*"' "$work/out" | head -n 1)" = '"strategy":"auto"' ] || fail "bench: $(<"$work/out")"

# ---- the suggestion ----

# suggests WORDS OPTIONS: the last line; no WORDS: there is none.
suggests() {
    local words=$1
    shift
    run plain $what --steps 60 "$@"
    if [ -n "$words" ]; then
        tail -n 1 "$work/plain.err" | grep -q -- "waiting for the network; try $words$" || fail "$*: $(<"$work/plain.err")"
    else
        ! grep -q -- "--strategy auto" "$work/plain.err" || fail "$*: $(<"$work/plain.err")"
    fi
}
suggests "--strategy auto" $slow --steps 120
awk "BEGIN { exit !($(field seconds <"$work/plain.json") > 10 * $seconds) }" || fail "auto takes $seconds s"
suggests "--strategy auto without --trainer" $slow --strategy async
suggests "--strategy auto without --compression" $slow --compression bf16
suggests "" $fast
suggests "" $slow --steps 10
run plain $what --steps 60 $slow --quiet
! grep -q "waiting for the network" "$work/plain.err" || fail "--quiet: $(<"$work/plain.err")"
suggests "" $fast --attack straggler:ranks=1,seconds=1
finish
