#!/usr/bin/env bash
# The rows of `bench train` and `bench scaling` show their recipes, and can share one or be tuned alike.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/tools/bench-lib.sh
. "$(dirname "$0")/bench-lib.sh"

data=(--data digits --model mlp:hidden=8 --threads 1 --precision float)
sim=("${data[@]}" --comm sim:ranks=4)
every="rows + [r['one_host']]"
recipe="str([x['global_batch'], x['planned_steps']] + [x['options'][k] for k in ('rule', 'rate', 'schedule', 'warmup')])"

# ---- a rate changes only the rate ----
for entry in allreduce:seed=1 topk:k=0.1 allreduce:optimizer=adamw bf16:trainer=server,recipe=manual; do
    holds "len({x['lr'] for x in rows}) == 3 and len({str({**x['options'], 'rate': 0, 'recipe': 0}) for x in rows}) == 1" \
        train "${sim[@]}" --rounds 1 --baseline none --compare $entry,$entry,lr=1e-5,$entry,lr=0.3
done

# ---- recipes ----
holds "{k: (x['optimizer'], x['replies'], x['final_loss']) for k, x in named.items()} == {'allreduce': ('adamw', 'full', None),
    'fp16': ('adamw', 'compressed', None), 'sign': ('adamw', 'compressed', None), 'vote': ('vote_adamw', 'compressed', None)}" \
    train "${sim[@]}" --rounds 1 --compare allreduce,fp16,sign,vote
expect 0 "differ in their optimizer" "$TALLY" bench train "${sim[@]}" --rounds 1 --target 0.2 --compare allreduce,vote
"$TALLY" bench train "${sim[@]}" --rounds 1 --steps 2 --batch-size 8 --finish --compare allreduce,fp16,vote:batch=16,pdadmm \
    >"$work/out" 2>"$work/err"
for part in "optimizer:.* vote_adamw in vote" "global batch:.* 32 in (allreduce, fp16|fp16, allreduce)" \
    "global batch:.* 64 in vote" "global batch:.* the whole training set in pdadmm"; do
    grep -qE "$part" "$work/err" || fail "the warning lacks $part: $(<"$work/err")"
done
holds "len(rows) == 5 and len({$recipe for x in $every}) == 1" \
    train "${sim[@]}" --rounds 1 --epochs 1 --same-recipe --compare allreduce,topk,sign,diloco,async
holds "named['vote']['optimizer'] == 'vote_adamw' and named['topk']['lr'] == 0.5 and {x['global_batch'] for x in $every} == {64}" \
    train "${sim[@]}" --rounds 1 --epochs 1 --batch-size 16 --same-recipe --compare vote,topk:lr=0.5
holds "{k for k, x in named.items() if 'signs=true' in x['options']['rule']} == {'vote'} and named['allreduce']['lr'] == r['one_host']['lr'] and abs(named['vote']['lr'] / r['one_host']['lr'] - 1.5) < 0.05" \
    train "${sim[@]}" --rounds 1 --epochs 1 --optimizer muon --same-recipe --compare allreduce,vote
holds "len({$recipe for x in rows}) == 1 and abs(rows[1]['loss'] - rows[0]['loss']) < 1e-3" \
    scaling "${data[@]}" --epochs 2 --hosts 4 --same-recipe

# ---- the final quality is that of tally train, and the time to the target stays ----
loss() { "$TALLY" train "${sim[@]}" --epochs 1 --quiet --json "$@" | field test_loss; }
a=$(loss --seed 7) b=$(loss --seed 8)
race=(train "${sim[@]}" --epochs 1 --seed 7 --rounds 2 --target 0.5 --compare allreduce)
steps=$("$TALLY" bench "${race[@]}" --baseline none --json | field target_steps)
holds "all(x['seeds'] == [7, 8] and x['loss_by_seed'] == [$a, $b] and near(x['final_loss_std'], abs($a - $b) / 2 ** 0.5) and
    x['target_steps'] == $steps < x['planned_steps'] for x in rows)" "${race[@]}" --finish

# ---- a page has the tables of the terminal ----
for topic in "train --compare vote,allreduce:lr=1e300 --target 0.1 --finish" "scaling --strategy vote"; do
    read -ra words <<<"$topic"
    "$TALLY" bench "${words[@]}" "${data[@]}" --hosts 2 --steps 4 --rounds 1 --html "$work/${words[0]}.html" \
        >"$work/out" 2>"$work/err" || fail "$topic: $(<"$work/err")"
    for part in "final test accuracy" "global batch" busiest vote_adamw; do
        [ "$(grep -l "$part" "$work/out" "$work/${words[0]}.html" | wc -l)" -eq 2 ] || fail "$topic lacks $part"
    done
done
grep -q diverged "$work/train.html" || fail "the page lacks the failed row"

# ---- tuning ----
short=(--steps 20 --rounds 1)
holds "all(x['trials'] == 4 and x['lr'] > 1e-4 and x['tuned'] == 'lr=%g' % x['lr'] for x in $every)" \
    train "${sim[@]}" "${short[@]}" --lr 1e-4 --trials 4 --compare allreduce,vote
holds "all(x['lr'] == 0.01 and x['at_edge'] for x in rows)" scaling "${data[@]}" "${short[@]}" --hosts 2 --trials 2 --vary 'lr=1e-6|0.01'
grep -q "1 host, 0.01, is at the edge" "$work/err" || fail "no warning of the edge: $(<"$work/err")"
expect 2 "needs --trials" "$TALLY" bench train --vary lr=0.1..1
expect 2 "trials=0 is not" "$TALLY" bench scaling --trials 0
launch=(ranks 2)
holds "len(rows) == 2 and all(x['lr'] == 0.03 and x['reached'] and not x['at_edge'] for x in $every)" \
    train "${data[@]}" "${short[@]}" --target 0.3 --same-recipe --trials 3 --vary 'lr=1e-6|0.03|1e300' --compare allreduce,async
finish
