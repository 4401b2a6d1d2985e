#!/usr/bin/env bash
# `tally bench train` compares the strategies as `tally train` would run them, and outlives those that fail.
. "$(dirname "$0")/../program/lib.sh"
. "$(dirname "$0")/bench-lib.sh"

job=(--data digits --model mlp:hidden=16 --threads 1)
sim=("${job[@]}" --comm sim:ranks=3)

# ---- the recipe, and the seeds of the rounds ----
for strategy in vote sparseloco; do
    losses=$(for seed in 7 8; do
        "$TALLY" train "${sim[@]}" --epochs 1 --strategy $strategy --seed $seed --quiet --json | field test_loss
    done | paste -sd +)
    holds "abs(rows[0]['loss'] - ($losses) / 2) < 1e-9" \
        train "${sim[@]}" --epochs 1 --compare $strategy --seed 7 --rounds 2 --target-loss 9 --look-every 1000
done

# ---- whole rounds ----
ring=exchange.algorithm=ring
for steps in 4 14 20; do
    holds "abs(named['allreduce']['bytes_sent'] / named['diloco']['bytes_sent'] - 7) < 1e-9" \
        train "${sim[@]}" --rounds 1 --steps $steps --compare allreduce:$ring,diloco:$ring,mix.every=7
done
holds "rows[0]['target_steps'] == 7" train "${sim[@]}" --rounds 1 --compare diloco:mix.every=7 --target-loss 9 --look-every 2
straggler=(train "${sim[@]}" --rounds 1 --trainer.nap 0.01 --attack "straggler:ranks=2,factor=10" --compare "sparseloco,diloco")
holds "all(near(x['step_ms'], 100) and near(x['samples_per_s'], 30 * r['batch']) for x in rows)" "${straggler[@]}"
holds "all(near(x['target_s'], 0.1 * x['target_steps']) for x in rows)" "${straggler[@]}" --target 0.5
# Evaluation does not take away the overlap that hides this latency.  The whole run also has a last round.
far=("${job[@]}" --comm "sim:ranks=3,alpha=0.015" --trainer.nap 0.01 --steps 200)
seconds=$("$TALLY" train "${far[@]}" --strategy sparseloco --quiet --json | field seconds)
holds "0.95 < rows[0]['target_s'] / rows[0]['target_steps'] / ($seconds / 200) < 1.03" \
    train "${far[@]}" --rounds 1 --compare sparseloco --target 0.85

# ---- pdADMM's step is that of all layers ----
holds "rows[0]['bytes_sent'] == rows[1]['bytes_sent']" \
    train "${sim[@]}" --model.hidden 8x8 --rounds 1 --steps 2 --compare pdadmm,pdadmm:trainer.grow=none

# ---- bytes by purpose ----
holds "all(near(x['bytes_gradients'] + x['bytes_statistics'], x['bytes_sent']) and x['bytes_statistics'] > 0 and
    x['bytes_control'] > 0 for x in rows)" train --data digits --comm sim:ranks=2 --threads 1 --model resnet:depth=8 \
    --batch-size 2 --rounds 1 --steps 2 --compare allreduce

# ---- failures ----
holds "set(named) == {'allreduce', 'vote', 'powersgd', 'sparseloco', 'async'} and
    [(x['strategy'], x['outcome']) for x in r['failed']] == [('pdadmm', 'refused')]" \
    train "${sim[@]}" --model cnn:channels=2,hidden=4 --rounds 1 --steps 2
holds "list(named) == ['diloco'] and r['ranks'] == 3" train "${sim[@]}" --rounds 1 --mix.every 3 --compare vote,diloco
expect 2 "vote:compression=topk: --compression topk cannot" "$TALLY" bench train --compare vote:compression=topk
expect 3 "is not a folder" "$TALLY" bench train --data "idx:dir=$work/nowhere"
expect 3 "cannot write the page" "$TALLY" bench train --html "$work/nowhere/page.html"
for variant in trainer.servers={1,2,all} consistency={bsp,ssp,easgd}; do
    holds "list(named) == ['async'] and r['failed'][0]['outcome'] == 'diverged'" \
        train "${sim[@]}" --rounds 1 --compare "async:lr=1e300,$variant,async:$variant"
done
launch=(ranks 3)
holds "list(named) == ['vote'] and rows[0]['reached'] == 1 and [x['outcome'] for x in r['failed']] == ['diverged'] * 4" \
    train "${job[@]}" --rounds 1 --target 0.7 --stall-timeout 600 \
    --compare allreduce:lr=1e300,async:lr=1e300,sparseloco:lr=1e300,diloco:lr=1e300,vote
# A server rejects many pushes during a long evaluation.
launch=("$TALLY")
holds "list(named) == ['vote'] and r['failed'][0]['outcome'] == 'diverged'" \
    train --data synthetic:test=5000 --model mlp:hidden=16 --threads 1 --rounds 1 --steps 200 --target-loss 99 \
    --comm sim:ranks=3,eval_seconds=1e-3 --look-every 1 --compare async:lr=1e300,vote
finish
