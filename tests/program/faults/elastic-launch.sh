#!/usr/bin/env bash
# tally launch --elastic on one host: what is restarted and what is not, its bounds, and the variables of torchrun.
. "$(dirname "$0")/../lib.sh"

[ -n "$MPIEXEC" ] || skip "there is no mpirun"
unset MPIEXEC OPENBLAS_NUM_THREADS
cd "$work" || exit 1
elastic=(timeout -k 5 200 "$TALLY" launch --elastic --host-timeout 20)
tiny=(--data digits --model mlp:hidden=8 --batch-size 8 --schedule constant --quiet --json)

# ---- what is refused ----

expect 2 "needs --output" "${elastic[@]}" train "${tiny[@]}"
expect 2 "did you mean --epochs" "${elastic[@]}" train --epochz 3 --output a
expect 2 "remove --comm" "${elastic[@]}" train --comm mpi --output a
expect 2 "min-hosts 0: expected" "${elastic[@]}" --min-hosts 0 true
expect 2 "min-hosts needs --elastic" "$TALLY" launch --min-hosts 2 true
expect 2 "fewer than --min-hosts 2" "${elastic[@]}" --min-hosts 2 true
expect 3 "missing" "${elastic[@]}" --hostfile missing true
printf 'localhost\n-oProxyCommand=x\n' >bad
expect 4 "bad:2: expected NAME" "${elastic[@]}" --hostfile bad true
expect 3 "none of the hosts has its manifest" "${elastic[@]}" train --resume nowhere

# No host is contacted for options that conflict, and the message has only flags that were typed.
printf '#!/bin/sh\n: >contacted\nexit 255\n' >shell
chmod +x shell
remote=(--remote-shell "$work/shell" --host "127.0.0.2,127.0.0.3" train --data digits --output a)
expect 2 "shards local cannot be used with --elastic: no other host" "${elastic[@]}" "${remote[@]}" --shards local
expect 2 "reproducible does not cover --balance" "${elastic[@]}" "${remote[@]}" --balance --reproducible
for flag in --elastic --sync; do
    expect 2 "^tally launch: --balance.* cannot be used with --aggregate" "$TALLY" launch $flag "${remote[@]}" --balance --aggregate median
done
"$TALLY" train "${tiny[@]}" --steps 1 --aggregate median --output robust >/dev/null
for flag in --elastic --sync; do
    expect 2 "^tally launch: --balance.* cannot be used with --aggregate" "$TALLY" launch $flag --remote-shell "$work/shell" \
        --host localhost,127.0.0.2 train --resume robust --balance
done
[ ! -e contacted ] || fail "a host was contacted before a refusal"

# ---- real ranks: a run with virtual ones gets --balance, and then more ranks than a step has samples ----

expect 0 "with 1 ranks" "${elastic[@]}" -n 1 train --data digits --model softmax --batch-size 2 --steps 2 --output grown
expect 0 "uses 2 of 3 ranks" "${elastic[@]}" --host localhost:3 train --resume grown --balance --steps 4
grep -q "not bit-identical" grown/elastic.json || fail "no note on the bits"

# A learning rate for stale gradients follows the workers.
stale=(train "${tiny[@]}" --trainer server:computes=false --consistency ssp --steps 2 --output stale)
rate=$("${elastic[@]}" --host localhost:2 "${stale[@]}" | nested options rate)
later=$("${elastic[@]}" --host localhost:3 train --resume stale --steps 4 --quiet --json | nested options rate)
awk "BEGIN { exit !($later > 0.45 * $rate && $later < 0.55 * $rate) }" || fail "two workers have the rate $later, and one $rate"

# ---- a failure that would repeat ----

expect 7 "code 7; that would repeat" "${elastic[@]}" -n 2 train "${tiny[@]}" --lr 1e30 --output diverged
expect 9 "already holds the run of another command" "${elastic[@]}" -n 2 train "${tiny[@]}" --output diverged

# ---- a job goes back once, however often it is started ----

"${elastic[@]}" -n 1 train "${tiny[@]}" --steps 4 --checkpoint-every 2 --output back >out 2>err || fail "$(<err)"
for output in back fork; do
    for step in 2 6; do
        expect 0 "ranks from step $step" "${elastic[@]}" -n 1 train --resume back/checkpoints/step-000000000002 --steps 6 \
            --output $output
    done
done
[ -d back/abandoned-1/checkpoints/step-000000000004 ] || fail "the later checkpoint is not set aside"

# ---- the same command continues a run of another version, which had other defaults ----

earlier=(-n 1 train "${tiny[@]}" --steps 2 --output upgraded)
"${elastic[@]}" "${earlier[@]}" >out 2>err || fail "$(<err)"
sed -i '/"version"/d; s/"seed": "1"/"seed": "7"/' upgraded/elastic.json
expect 9 "run of another command" "${elastic[@]}" "${earlier[@]}" --seed 7
"${elastic[@]}" "${earlier[@]}" >out 2>err || fail "after an upgrade: $(<err)"
grep -q "launch 2 runs .* from step 2" upgraded/elastic.json || fail "the run has not continued: $(<err)"

# ---- a killed process, under a wrapper; the discovery script lists the host only later ----

printf '#!/bin/sh\ncat listed\n' >discover
chmod +x discover
: >listed
printf 'seed = 2\nsteps = 60\n' >run.ini
training=(train run.ini "${tiny[@]}" --strategy vote)
hash=$("$TALLY" "${training[@]}" --ranks 2 --reproducible | field final_weights_xxh3)
training+=(--checkpoint-every 10)
mark
hold_rank 1 30 0.002
timeout -k 5 200 "$TALLY" launch --elastic --host-timeout 10 --host-discovery-script discover env "$TALLY" "${training[@]}" \
    --trainer.nap 0.002 --output run >out 2>err &
job=$!
unset LD_PRELOAD
await grep -q "0 hosts are available, and --min-hosts is 1: waiting" err
echo localhost:2 >listed
await test -e held
await grep -qs '"saved": [1-9]' run/elastic.json
printf 'seed = 3\nsteps = 60\n' >run.ini
kill -KILL "$(rank_process 1)"
wait $job || fail "after a killed process: $(cat err)"
[ "$(field final_weights_xxh3 <out)" = "$hash" ] || fail "other weights after a killed process"
grep -q "launch 2 runs on 1 host with 2 ranks from step [1-9]" run/elastic.json || fail "no resume: $(cat err)"
grep -q "was killed by signal 9" err || fail "--quiet hides the change: $(cat err)"

# Without --elastic the job ends, and the launcher names the remedies once.
mark
timeout -k 5 100 "$TALLY" launch -n 2 train --data digits --model softmax --steps 100000000 --threads 1 >out 2>err &
job=$!
await grep -q "^epoch" err
kill -KILL "$(rank_process 1)"
wait $job && fail "a killed rank goes unnoticed"
[ "$(grep -c "after the loss of a rank.*--resume.*--elastic" err)" = 1 ] || fail "no remedy: $(tail err)"

# ---- a run is known by its resolved options ----

expect 9 "seed is 2 there and 3 here" "${elastic[@]}" "${training[@]}" --trainer.nap 0.002 --output run
"${elastic[@]}" -n auto "${training[@]}" --output run --trainer.nap=0.002 --seed 2 >out
[ "$(field final_weights_xxh3 <out)" = "$hash" ] || fail "the same options in other words"

# ---- a rank of an older launch cannot write ----

before=$(cat run/metrics.jsonl)
printf '\1\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0' >run/lock
expect 9 "a later launch has taken over" env TALLY_SUPERVISION="-1 6 0 0 0" "$TALLY" train --resume run --steps 70
[ "$(cat run/metrics.jsonl)" = "$before" ] || fail "an older launch has written"
# A later one does not wait for the lock of a lost host.
flock run/lock env TALLY_SUPERVISION="-1 8 0 0 0" "$TALLY" train --resume run --steps 70 --quiet ||
    fail "a later launch has not taken the lock over"

# ---- --reproducible ----

expect 0 "warning: .*does not cover --precision bf16" "${elastic[@]}" -n 1 train "${tiny[@]}" --steps 2 --precision bf16 \
    --output uncovered
# The command of a run without it does not turn it on.
"$TALLY" train "${tiny[@]}" --steps 2 --output earlier >out
TALLY_SUPERVISION="-1 1 0 0 0" "$TALLY" train "${tiny[@]}" --steps 4 --output earlier >out
[ "$(field reproducible <out)" = false ] || fail "a stored run has become reproducible: $(<out)"

# ---- other programs ----

cat >program <<'END'
#!/bin/sh
echo "$TORCHELASTIC_RESTART_COUNT/$TORCHELASTIC_MAX_RESTARTS $RANK/$WORLD_SIZE $LOCAL_RANK/$LOCAL_WORLD_SIZE" \
    "$GROUP_RANK $MASTER_ADDR:${MASTER_PORT:+port}" >>"seen.$RANK"
[ "$TORCHELASTIC_RESTART_COUNT$RANK" != 01 ]
END
chmod +x program
expect 0 "has failed with code 1$" "${elastic[@]}" -n 2 --max-restarts 3 ./program
[ "$(cat seen.1)" = "0/3 1/2 1/2 0 127.0.0.1:port
1/3 1/2 1/2 0 127.0.0.1:port" ] || fail "torchrun's variables: $(cat seen.1)"
expect 1 "ends after 0 restarts" "${elastic[@]}" -n 2 --max-restarts 0 ./program
expect 0 "does not see tally train" "${elastic[@]}" -n 1 sh -c "$TALLY train ${tiny[*]} --steps 1"
: >empty
expect 6 "after 0.1 s (--host-wait)" "${elastic[@]}" --hostfile empty --host-wait 0.1 true
finish
