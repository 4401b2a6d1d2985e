#!/usr/bin/env bash
# A strategy's name means one method, which training, benchmarks and reports state.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

job=(--data digits --model.hidden 32 --threads 1)
on() { "$TALLY" train "${job[@]}" --comm "sim:ranks=$1" "${@:2}" --json >result.json 2>log || fail "$*: $(cat log)"; }
has() { grep -q -- "$2" "$1" || fail "$1 lacks \"$2\": $(head -n 40 "$1")"; }
lacks() { ! grep -- "$2" "$1" || fail "$1 has \"$2\""; }
holds() { python3 -c "import json; r = json.load(open('result.json')); assert $1, r" || fail "not true: $1"; }

# ---- pdADMM divides the layers on any number of ranks, and quantizes between hosts ----

on 4 --strategy pdadmm --output runs/pdadmm
has log "^method: layer-parallel ADMM, 2 layers on 2 groups of 2 ranks, quantized to 2-bit changes"
has log "^--trainer.groups 1 divides only the samples"
holds "r['test_accuracy'] > 0.87"
on 3 --strategy pdadmm
has log "2 groups of 1 or 2 ranks, quantized"
holds "r['test_accuracy'] > 0.87"
on 4 --strategy pdadmm --steps 1 --trainer.groups 1
has log "4 ranks divide only the samples, not quantized"
on 3 --strategy pdadmm --steps 1 --recipe fixed
has log "2 groups of 1 or 2 ranks"
on 2,node=0 --strategy pdadmm --steps 1
has log "2 layers on 2 ranks, not quantized"
has log "add --trainer.quantize change --trainer.bits 2"

# Unequal groups change only the order of sums, also after a resume on other ranks.
exact=(--strategy pdadmm --model.hidden 16x16 --trainer.quantize none)
on 1 "${exact[@]}" --steps 6
same_loss="abs(r['test_loss'] - $(field test_loss <result.json)) < 1e-3"
on 7,node=0 "${exact[@]}" --steps 6
holds "$same_loss"
on 5 "${exact[@]}" --steps 3 --output moved
on 11,node=3 "${exact[@]}" --resume moved --steps 6
has log "3 layers on 3 groups of 3 or 4 ranks"
holds "$same_loss"
if [[ -n $MPIEXEC ]]; then
    ranks 3 train "${job[@]}" "${exact[@]}" --trainer.groups 2 --steps 6 --json >result.json 2>log
    has log "2 groups of 1 or 2 ranks"
    holds "$same_loss"
fi

for mistake in --quantize=4 --bits=4 --strategy=pdadmm:bits=4; do
    expect 2 "trainer.bits 4" "$TALLY" train --data digits --strategy pdadmm $mistake
done

# ---- the server's host takes at most twice the share of another, unless it is faster ----

server=(--trainer server --consistency lookahead --epochs 4)
on 4 "${server[@]}" --output runs/server
has log "^method: parameter server on 1 of 4 workers, consistency lookahead, uncompressed"
holds "r['workers'][0]['share'] < 0.45"
total=$(python3 -c "import json; r = json.load(open('result.json')); print(4 * r['steps'] * r['bytes_sent_per_rank_per_step'])")
expect 2 "limits a single server" "$TALLY" train --comm sim:ranks=4 --trainer server:servers=2,max_lead=3
on 4 "${server[@]}" --trainer.max_lead 0
holds "r['workers'][0]['share'] > 0.6"
lacks log "warning.*max_lead"
on 4 "${server[@]}" --trainer.max_lead 1
holds "r['workers'][0]['share'] < 0.3"
on 4,node=2,tcp=0 "${server[@]}"
holds "r['workers'][0]['share'] + r['workers'][1]['share'] < 0.72"
on 2,speeds=1x0.1 "${server[@]}" --trainer.nap 0.01
holds "r['workers'][0]['share'] > 0.8"
lacks log "warning.*max_lead"

# The limit is named once where it slows a run, also a long one, and not where computation takes the time.
for link in 1gbit,500us 1gbit,500ms; do
    expect 0 "warning: --trainer.max_lead 2 " "$TALLY" train "${job[@]}" --trainer server --steps 120 --hosts 4 --link $link
done
on 4 "${server[@]}" --trainer.nap 0.01
lacks log "warning.*max_lead"

# Rank 0 continues while its only peer stalls or is dead.  Alone it needs 7.2 simulated seconds.
paced=(--trainer server --batch-size 16 --epochs 8 --trainer.nap 0.01)
on 2,fault=freeze@60,fault_rank=1,fault_seconds=3 "${paced[@]}"
holds "r['seconds'] < 5.5"
on 2,fault=kill@60,fault_rank=1 "${paced[@]}"
holds "r['seconds'] < 7.5"

# ---- one host takes no local steps, however slow a rank or its messages are ----

on 4,node=0,alpha_node=1e-2,speeds=0.01x1x1x1 --strategy async --trainer.flops 1e9 --epochs 4
has log "^method: .*consistency lookahead"

# Nor do several hosts with a fast link, where local steps would relieve a slow server.
"$TALLY" train --data digits --threads 1 --strategy async --dry-run \
    --comm sim:clock=cpu,ranks=4,alpha=1e-7,beta=1e-12,speeds=0.3x1x1x1 >plan 2>log
has plan "^consistency = lookahead"

# ---- benchmarks and reports ----

"$TALLY" bench train "${job[@]}" --comm sim:ranks=2,node=0 --compare pdadmm,pdadmm:trainer.quantize=none \
    --rounds 1 --steps 2 --baseline none >bench.txt
has bench.txt "2 layers on 2 ranks, quantized to 2-bit changes"
has bench.txt "2 layers on 2 ranks, not quantized"

"$TALLY" report runs -o both.md
has both.md "^| pdadmm | layer-parallel ADMM, 2 layers on 2 groups of 2 ranks, quantized"
has both.md "^| optimizer | *| adamw"
lacks both.md "--exchange\|they are estimated"
"$TALLY" report runs/pdadmm -o pdadmm.md
has pdadmm.md "test/epoch.*accuracy"
lacks pdadmm.md "--optimizer\|--lr\|--batch-size\|--consistency\|levels="
PATH=/nowhere "$TALLY" report runs/server -o server.html 2>log
has server.html "<data value=\"$(printf %.0f "$total")\">"
finish
