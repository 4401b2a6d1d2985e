#!/usr/bin/env bash
# The parameter server as a whole program: the same bits where they are promised, a worker
# killed, a worker stopped and woken, the server killed.
. "$(dirname "$0")/lib.sh"

hash() { field final_weights_xxh3; }

small="$small --epochs 1"
patient="--stall-timeout 600" # a busy machine loses no worker
lockstep=$("$TALLY" train $small --exchange ordered --comm sim:ranks=2 | hash)

# Shared memory inside a node changes how values travel: not which, nor how many bytes are counted.
for roles in 1:3 2:4 all:2; do
    servers=${roles%:*} n=${roles#*:}
    for near in shared messages; do
        ranks "$n" train $small $patient --trainer "server:servers=$servers,near=$near" --consistency bsp >"$work/$near"
        got=$(hash <"$work/$near")
        [ -n "$got" ] && [ "$got" = "$lockstep" ] || fail "bsp with servers=$servers, $near: $got, lockstep $lockstep"
    done
    shared=$(field bytes_sent_per_rank_per_step <"$work/shared")
    messages=$(field bytes_sent_per_rank_per_step <"$work/messages")
    awk -v a="$shared" -v b="$messages" 'BEGIN { exit !(a > 3000 && (a / b - 1) ^ 2 < 1e-18) }' ||
        fail "bytes with servers=$servers: $shared and $messages"
done

if is_full; then
    for roles in 1:4 2:5 all:3; do
        for consistency in async ssp:bound=1 backup; do
            ranks "${roles#*:}" train $small $patient --epochs 3 --trainer "server:servers=${roles%:*}" --consistency "$consistency" \
                >"$work/out" && [ "$(field lost_workers <"$work/out")" = 0 ] || fail "$consistency, $roles: $(cat "$work/out")"
        done
    done
fi

# The other consistency models on several servers; on one they are replayed below.
for how in "4 2,in_flight=2 ssp --comm mpi:progress=thread" "4 2 backup" "2 all async"; do
    read -r n servers consistency more <<<"$how"
    [ -n "$MPIEXEC" ] || more=
    ranks "$n" train $small $patient --trainer "server:servers=$servers" --consistency "$consistency" $more >"$work/out" || fail "$how"
    [ "$(field lost_workers <"$work/out")" = 0 ] || fail "$how: $(cat "$work/out")"
done

# Simulated ranks share no memory.
if [ -n "$MPIEXEC" ]; then
    ranks 2 train $small $patient --trainer server --consistency hogwild >"$work/out" || fail "hogwild"
    [ "$(field samples <"$work/out")" = 1437 ] || fail "hogwild: $(cat "$work/out")"
fi

# Half of it, then the rest, ends with the weights of the whole.
"$TALLY" train $small --trainer server --consistency bsp --steps 11 --out "$work/run" --comm sim:ranks=3 >/dev/null ||
    fail "first half"
got=$(ranks 3 train --resume "$work/run" --steps 0 $patient ${MPIEXEC:+--comm mpi} --quiet --json | hash)
[ "$got" = "$lockstep" ] || fail "resumed with bsp: $got, whole $lockstep"

# What arrived under mpirun in some order is gone through again on simulated ranks.
for how in async "async --codec sign --trainer.in_flight 3" "easgd:every=3" "downpour:push=2,pull=4" "ssp:bound=1 --codec qsgd" backup \
    "lookahead --optimizer adamw --lr 0.003" "local_sgd:every=3 --codec qsgd:norm=inf"; do
    ranks 3 train $small $patient --strategy async --consistency $how --trainer.record "$work/order" >"$work/out"
    real=$(hash <"$work/out")
    simulated=$("$TALLY" train $small --strategy async --consistency $how --comm sim:ranks=3 \
        --trainer.replay "$work/order" | hash)
    [ -n "$real" ] && [ "$real" = "$simulated" ] || fail "$how: $real, replayed $simulated"
    [ "$(field lost_workers <"$work/out")" = 0 ] || fail "$how: $(cat "$work/out")"
done

expect 2 "leaves no workers" "$TALLY" train $small --comm self --strategy async --trainer.servers 2

# goes_on: the newest checkpoint is good for 20 steps more.
goes_on() {
    local newest
    newest=$(ls -d "$work"/run/checkpoints/step-???????????? | tail -n 1 | sed 's/.*step-0*//')
    "$TALLY" train --resume "$work/run" --comm sim:ranks=3 --steps $((newest + 20)) --quiet --json >"$work/out" ||
        fail "resume from $newest"
    [ "$(field steps <"$work/out")" = $((newest + 20)) ] || fail "resumed from $newest: $(cat "$work/out")"
}

job="--strategy async --data digits --model mlp:hidden=24 --trainer.nap 0.02 --threads 1 --patience 1 --json"
tuned="--rate 0.02 --batch 32"

# loses_worker EPOCHS ARGUMENTS...: the others train on the rows of a simulated worker that is killed.
loses_worker() {
    expect 0 "worker rank 2 has been silent" \
        "$TALLY" train $job --comm sim:ranks=3,seed=1,fault=kill@100,fault_rank=2 --epochs "$@"
    [ "$(field lost_workers <"$work/out")" = 1 ] || fail "not one worker lost: $(cat "$work/out" "$work/err")"
    [ "$(field samples <"$work/out")" = $(($1 * 1437)) ] || fail "not every row $1 times: $(cat "$work/out")"
}
loses_worker 10 $tuned --trainer.in_flight 2

# The same at the derived defaults, where rank 0 computes too.
loses_worker 4
[[ $(field consistency <"$work/out") == lookahead* ]] || fail "not the derived defaults: $(cat "$work/out" "$work/err")"
within 0.2 "$(field test_accuracy <"$work/out")" 0.9 || fail "a poor model: $(cat "$work/out")"

# The manual's example survives its fault.
read -ra example < <(sed -n 's/^    tally \(train .*fault=kill.*\)/\1/p' "$golden/../../docs/communication-cost.md")
expect 0 "worker rank 3 has been silent" "$TALLY" "${example[@]}" --threads 1 --precision float
grep -q "mean step" "$work/err" && ! grep -qE "waiting for the network|waited for the server" "$work/err" ||
    fail "after a lost worker: $(tail -n 3 "$work/err")"

# Only Open MPI lets a job outlive a rank.  As mpiexec, version 4 calls itself OpenRTE.
if [[ -z $MPIEXEC ]] || ! ${MPIEXEC%% *} --version 2>&1 | grep -qE "Open MPI|OpenRTE"; then
    finish
    exit 0
fi

# start ARGUMENTS...: an endless run on 3 processes that goes on without some; returns once it trains.
# mpirun --enable-recovery returns 0 whatever happens, so codes say nothing from here on.
start() {
    rm -rf "$work/run"
    mark
    timeout -k 5 200 $MPIEXEC --enable-recovery -n 3 "$TALLY" train $job $tuned --epochs 100000 --checkpoint-every 10 \
        --out "$work/run" "$@" >"$work/out" 2>"$work/err" &
    pid=$!
    await compgen -G "$work/run/checkpoints/step-????????????" >/dev/null
}

# said WORDS: waits until the run has said them.
said() { await grep -q "$1" "$work/err"; }

# A worker is stopped and woken.  Then a signal ends the run, and no worker has forgotten what its pushes left out.
start --codec sign
victim=$(rank_process 2)
kill -STOP "$victim"
said "worker rank 2 has been silent"
kill -CONT "$victim"
said "rank 2 has responded again"
kill -USR1 "$(rank_process 0)"
wait $pid
said "stopped by a signal"
newest=$(ls -d "$work"/run/checkpoints/step-???????????? | tail -n 1)
python3 - "$newest/rank-00000.safetensors" <<'END' || fail "a memory is empty: $newest"
import json, struct, sys
with open(sys.argv[1], "rb") as f:
    head = json.loads(f.read(struct.unpack("<Q", f.read(8))[0]))
    start = f.tell()
    first, end = head["trainer.memory"]["data_offsets"]
    each = (end - first) // 2
    for m in range(2):
        f.seek(start + first + m * each)
        if not any(f.read(each)):
            sys.exit(1)
END
goes_on

# Rank 2 stops or dies while it reads its data: the others end, too.  It has a long file of its own, or it would
# get the table from rank 0.
rm -rf "$work/run" "$work/err"
printf 'a,b,y\n1,2,0\n2,1,1\n3,2,0\n4,4,1\n' >"$work/0.csv"
{ echo a,b,y && yes 1,2,0 | head -n 10000000; } >"$work/1.csv"
is_reading() { reader=${reader:-$(rank_process 2)} && readlink /proc/"$reader"/fd/* | grep -q '/1.csv$'; }
start_reading() {
    reader=
    mark
    timeout -k 5 200 $MPIEXEC --enable-recovery -n 3 \
        bash -c 'exec "$@" --data "csv:train=$0/$((OMPI_COMM_WORLD_RANK == 2)).csv,label=y"' "$work" \
        "$TALLY" train "$@" --model mlp:hidden=4 --threads 1 --out "$work/run" >"$work/out" 2>"$work/err" &
    pid=$!
    await is_reading
}
start_reading --strategy async --patience 0.2
kill -STOP "$reader"
said "a rank has failed or is unreachable, and the run ends"
kill -9 "$reader" 2>/dev/null
wait $pid
start_reading --strategy vote
kill -9 "$reader"
wait $pid
said "rank 2 does not respond (dead).*the run needs all its ranks, and ends"

# A run that needs rank 0 ends long before its timeout, and the launcher names the remedies.
for strategy in vote async; do
    mark
    rm "$work/err"
    MPIEXEC=${MPIEXEC%% *} timeout -k 5 100 "$TALLY" launch -n 3 --survive train --data digits --strategy $strategy \
        --epochs 100000 --threads 1 --patience 1 >"$work/out" 2>"$work/err" &
    pid=$!
    await grep -qs "training loss" "$work/err"
    kill -9 "$(rank_process 0)"
    wait $pid
    code=$?
    [ $code = 6 ] && grep -q -- "--resume.*--elastic.*--snapshot-every.*async" "$work/err" ||
        fail "$strategy under --survive: exit $code: $(tail "$work/err")"
    ! rank_process 1 && ! rank_process 2 || fail "$strategy: a rank outlives the launch"
done

# The exit of an idle rank is not the result of the run.
"$TALLY" train --data digits --model mlp:hidden=8 --threads 1 --comm sim:ranks=2,alpha=1 --strategy auto --epochs 1 \
    --output "$work/idle" --quiet
resume_with_idle_rank() {
    MPIEXEC=${MPIEXEC%% *} timeout -k 5 100 "$TALLY" launch -n 2 --survive train --resume "$work/idle" "$@"
}
expect 0 "uses 1 of 2 ranks" resume_with_idle_rank --epochs 2
mark
rm "$work/err"
resume_with_idle_rank --epochs 100000 --trainer.nap 0.01 >"$work/out" 2>"$work/err" &
pid=$!
await grep -qs "training loss" "$work/err"
kill -9 "$(rank_process 0)"
! wait $pid || fail "a killed run with an idle rank has the exit code 0"

start
kill -9 "$(rank_process 0)"
wait $pid
said "rank 0 does not respond (dead).*the run ends"
goes_on
finish
