#!/usr/bin/env bash
# --strategy async searches among servers, keeps given values, resumes with its choice and survives a worker.
. "$(dirname "$0")/../lib.sh"

job=(--data digits --model mlp:hidden=64 --threads 1 --strategy async --trainer.flops 2e8)
slow=(--comm "sim:ranks=4,beta=8e-7")
many=(--comm "sim:ranks=12,beta=8e-8")
holds() { python3 -c 'import json, sys; sys.exit(not eval(sys.argv[1], json.load(sys.stdin)))' "$1" <"$work/json" || fail "$1"; }
train() { "$TALLY" train --json "$@" >"$work/json" 2>"$work/said" || fail "$*: $(cat "$work/said")"; }
seconds() { python3 -c 'import json, sys; print(json.load(sys.stdin)["seconds"])' <"$work/json"; }
choice() { "$TALLY" train "${job[@]}" --dry-run "$@" 2>&1 | tee "$work/dry" | sed -n 's/^--strategy async chose: //p'; }

# ---- a slow link ----

train "${job[@]}" --comm sim:ranks=1 --epochs 1
alone="$(seconds) / 1437" # for one sample
train "${job[@]}" "${slow[@]}" --epochs 24
holds "seconds < $alone * samples / 2.8"
train "${job[@]}" "${slow[@]}" --output "$work/run"
holds "seconds < $alone * samples / 2.7"
holds 'max(w["share"] for w in workers) < 0.35 and test_accuracy > 0.9 and 0.7 < auto["expected_seconds"] / seconds < 1.3'
read -ra flags < <(sed -n 's/^--strategy async chose: //p' "$work/said")
[[ ${flags[*]} == *local_sgd*--compression* && ${flags[*]} == "$(choice "${slow[@]}")" ]] || fail "chose ${flags[*]}"
[ "$(grep -cE '[0-9] s\b' "$work/dry")" = 1 ] || fail "not one estimate of the time: $(cat "$work/dry")"
options=$(field consistency <"$work/json")$(field codec <"$work/json")$(field rate <"$work/json")
keeps_options() {
    train "$@"
    [ "$(field consistency <"$work/json")$(field codec <"$work/json")$(field rate <"$work/json")" = "$options" ] || fail "$*"
}

# The printed flags, a run file and a resume have the same options on another link.
keeps_options "${job[@]}" "${flags[@]}" --comm sim:ranks=4
"$TALLY" train "${job[@]}" "${slow[@]}" --dry-run --quiet >"$work/run.json"
keeps_options "$work/run.json" --comm sim:ranks=4
keeps_options "${job[@]}" --resume "$work/run" --comm sim:ranks=4 --epochs 14
keeps_options --resume "$work/run" --comm sim:ranks=2 --batch-size 16 --epochs 15
holds 'samples == 1437'

# A run file from one host leaves the choice to the job.
for ranks in self sim:ranks=2,node=2; do
    "$TALLY" train "${job[@]}" --comm $ranks --dry-run --quiet >"$work/run.ini" || fail "a dry run on $ranks"
    keeps_options "$work/run.ini" "${slow[@]}"
done
sed -i '/^trainer =/s/flops=[^,]*/flops=1234/' "$work/run.ini"
"$TALLY" train "$work/run.ini" --dry-run --quiet >"$work/dry"
grep -q "^trainer = .*flops=1234" "$work/dry" || fail "an edited key is ignored: $(grep ^trainer "$work/dry")"

# ---- given values ----

for kept in "--comm.beta 0" "--recipe fixed" "--consistency ssp" "--trainer.record $work/order"; do
    read -ra words <<<"$kept"
    [ -z "$(choice "${slow[@]}" "${words[@]}")" ] || fail "a choice with $kept"
done
omits() {
    local chosen
    chosen=$(choice "${slow[@]}" "${@:2}")
    [[ -n $chosen && $chosen != *$1* ]] || fail "${*:2}: $chosen"
}
omits compression --compression fp32
omits local_sgd --consistency lookahead
omits local_sgd --shards labels:k=4
omits local_sgd --trainer.in_flight 2
[ "$(choice "${slow[@]}" --exchange.algorithm auto)" = "${flags[*]}" ] || fail "a restated default changes the choice"
omits servers "${many[@]}" --trainer.servers 1
omits servers "${many[@]}" --optimizer muon
dense=(--consistency lookahead --compression fp32)
large=(--comm "sim:ranks=8,beta=1e-8" --model.hidden 1400 --trainer.flops 5e8 "${dense[@]}")
[[ $(choice "${large[@]}") == *"servers all"* ]] || fail "not all ranks serve: $(grep because "$work/dry")"
[[ $(OMPI_MCA_orte_enable_recovery=1 choice "${large[@]}") == *"servers "[2-4]* ]] ||
    fail "no dedicated servers under --survive: $(grep because "$work/dry")"
train "${job[@]}" "${many[@]}" "${dense[@]}" --steps 40
holds 'len(workers) < 12 and len(workers) * int(options["batch"]) * int(options["accumulate"]) >= 12 * 8 and steps == 40'

# The search ends if no layout fits in memory, even with more servers than workers.
timeout 60 "$TALLY" train "${job[@]}" --model.hidden 4000000x4000000 --trainer.servers 4 --comm sim:ranks=6 \
    --dry-run >/dev/null 2>"$work/said"
[ $? = 5 ] || fail "a model that is too large: $(cat "$work/said")"

# ---- idle hosts ----

table=(--data "synthetic:features=22,classes=5,train=3750" --model mlp:hidden=128x128 --epochs 10 --threads 1
    --precision float)
train "${table[@]}" --strategy async --hosts 4
holds 'ranks == 2'
grep -q "stay idle.* --ranks 4 uses all" "$work/said" || fail "no flag for all hosts: $(cat "$work/said")"
train "${table[@]}" --strategy async --hosts 4 --ranks 4
holds 'ranks == hosts == len(workers) == 4'
train "${table[@]}" --strategy async --hosts 4 --ranks 4 --trainer.servers 2
holds 'ranks == hosts == 4 and len(workers) == 2'
"$TALLY" bench train "${table[@]}" --hosts 4 --compare async --rounds 1 | grep -q "parameter server on 1 of 4 workers" ||
    fail "bench train has idle hosts"

# A fault keeps its rank in the run, and no more hosts than that takes.
train "${table[@]}" --strategy async --trainer.servers 1 --comm sim:ranks=4,seed=7,fault=kill@100,fault_rank=3
holds 'ranks == 4 and lost_workers == 1'
grep -q "^simulated delays: seed=7 .* one message in 8" "$work/said" || fail "unannounced delays: $(cat "$work/said")"
train "${table[@]}" --strategy async --comm sim:ranks=4,fault=kill@1000000,fault_rank=1 --quiet
holds 'ranks == 2'
grep -q "^tally: warning: fault=kill@1000000 did not occur" "$work/said" || fail "an ignored fault: $(cat "$work/said")"

# ---- a length that validation chooses ----

for search in "async --trainer server" \
    "auto --trainer.flops 5e7 --comm.beta 1e-6 --model.hidden 64 "{,--schedule=cosine,--schedule.restart=30}; do
    read -ra words <<<"$search"
    "$TALLY" train --data digits --model mlp:sparse=true --comm sim:ranks=4 --strategy "${words[@]}" --dry-run >"$work/dry" 2>&1
    grep -q '^schedule = .*cycle=' "$work/dry" || fail "$search trains up to the limit: $(grep chose "$work/dry")"
done
expect 0 "auto chose: .*--steps" "$TALLY" train --data digits --model.hidden 64 --schedule cosine:restart=2 \
    --comm sim:ranks=4 --strategy auto --trainer.flops 5e7 --comm.beta 1e-6 --dry-run

# ---- more hosts ----

fastest=1e9
for hosts in 4 8 9 16; do
    train "${job[@]}" --comm "sim:ranks=$hosts,beta=8e-7"
    holds "seconds < 1.25 * $fastest and 1 / 1.5 < forecast['expected_seconds'] / seconds < 1.5"
    fastest=$(python3 -c "print(min($fastest, $(seconds)))")
done

# The servers keep their share of fewer ranks.
train "${job[@]}" "${many[@]}" "${dense[@]}" --trainer.flops 5e7 --output "$work/dedicated"
holds '"--trainer.servers" in auto["flags"] and len(workers) < ranks'
epochs=10
for hosts in 6 2 1; do
    train --resume "$work/dedicated" --comm sim:ranks=$hosts --epochs $((++epochs))
    holds "ranks == $hosts and test_accuracy > 0.85"
done

# ---- step times that vary on all hosts ----

jitter=(--data digits --model mlp:hidden=32 --threads 1 --trainer.flops 3e6 --batch-size 8 --epochs 3 --comm sim:ranks=8
    --attack "straggler:ranks=all,factor=5,chance=0.1")
train "${jitter[@]}"
synchronous=$(seconds)
for strategy in async auto; do
    train "${jitter[@]}" --strategy $strategy
    holds "1.5 * seconds < $synchronous"
done

# ---- a killed worker, beside dedicated servers and an idle rank ----

if [[ -n $MPIEXEC ]] && ${MPIEXEC%% *} --version 2>&1 | grep -qE "Open MPI|OpenRTE"; then
    train "${job[@]}" --comm sim:ranks=16,beta=8e-8,site=8,beta_site=1e-4 "${dense[@]}" --trainer.flops 1e8 \
        --output "$work/real"
    holds 'ranks == 8 and auto["idle_ranks"] == 8 and len(workers) < 7'
    mark
    # shellcheck disable=SC2086
    timeout -k 5 100 $MPIEXEC --enable-recovery -n 9 "$TALLY" train --resume "$work/real" --epochs 14 \
        --trainer.nap 0.05 --stall-timeout 2 --json >"$work/json" 2>"$work/err" &
    await grep -q "^epoch" "$work/err"
    kill -9 "$(rank_process 7)"
    wait $!
    holds 'ranks == 8 and lost_workers == 1 and samples == 4 * 1437 and test_accuracy > 0.85'
fi
finish
