#!/usr/bin/env bash
# --sync, --elastic and --balance with auto, the vote and async (or STRATEGIES), on a table with embeddings.  Of hosts
# with the speeds 1, 1, 2 and 4, that of rank 0 is lost, and two with the speeds 2 and 4 join.
. "$(dirname "$0")/sync-lib.sh"
[[ -n $MPIEXEC ]] || skip "needs MPI"
create_desk
install -sD "$TALLY" $home/venv/bin/tally
python3 - <<'PYTHON'
import random
random.seed(1)
user, item = ([random.gauss(0, 1) for _ in range(600)] for _ in range(2))
for name, rows in ("table", 400000), ("test", 10000):
    with open(f"{name}.csv", "w") as file:
        file.write("user,item,price,bought\n")
        for _ in range(rows):
            u, i, price = random.randrange(600), random.randrange(600), random.gauss(0, 1)
            file.write(f"u{u},i{i},{price:.3f},{'yes' if user[u] + item[i] > random.gauss(price / 2, 0.5) else 'no'}\n")
PYTHON
chown -R 4001 $home

declare -A speed=([a]=1 [b]=1 [c]=2 [d]=4 [e]=2 [f]=4)
number+=([d]=5 [e]=6 [f]=7)
slices=()
for host in d e f; do echo "10.78.0.${number[$host]} $host" >>/etc/hosts; done
for host in a b c d e f; do
    create_host $host
    slices+=("${keeper[$host]}:${speed[$host]}")
done
python3 "$source/tests/cluster/time_slices.py" "${slices[@]}" &
disown

# Even on a fast CPU, a worker's batch must outlast the longest time slice.
training=(train --data table.csv --data.test test.csv --label bought --model mlp:hidden=16x384x384 --threads 1
    --global-batch-size 4096 --epochs 3 --validate 0 --json)
alice tally "${training[@]}" --quiet >"$work/alone" || fail "one host"

list() { printf '%s slots=1\n' "$@" >$home/listed.new && mv $home/listed.new $home/listed; }
has_said() { grep -q -- "$1" "$work/err"; }
has_saved() { in_job b "project/$1/checkpoints/step-000000000020" >/dev/null; }

for strategy in ${STRATEGIES:-auto vote async}; do
    ip link set port-a up
    list a b c d
    alice tally launch --sync --elastic --hostfile $home/listed --host-timeout 10 --mca mpi_yield_when_idle 1 \
        "${training[@]}" --strategy "$strategy" --balance --checkpoint-every 10 --keep 100 --output "$strategy" \
        >"$work/out" 2>"$work/err" &
    job=$!
    await has_saved "$strategy" || finish
    ip link set port-a down
    await has_said "runs on 3 hosts with 3 ranks from step [1-9]" || finish
    list b c d e f
    wait $job || { fail "$strategy: $(tail -n 20 "$work/err")" && finish; }
    said 1 "launch 1 runs on 4 hosts with 4 ranks"
    said 1 "runs on 5 hosts with 5 ranks from step [1-9]"
    said 1 "its ranks change with them"
    python3 - "$strategy" "$work" <<'PYTHON' || fail "$strategy: $(<"$work/err")"
import json, sys
strategy, work = sys.argv[1:]
result, alone = (json.load(open(f"{work}/{name}")) for name in ("out", "alone"))
last = {line["name"]: line["value"] for line in map(json.loads, open(f"{strategy}/metrics.jsonl"))}
name = "server/pushes" if "server/pushes/0" in last else "balance/samples"
counts, speeds = [last[f"{name}/{rank}"] for rank in range(5)], [1, 2, 4, 2, 4]
print(f"{strategy}: accuracy {result['test_accuracy']:.4f}, on one host {alone['test_accuracy']:.4f}; {name} {counts}")
assert "sparse=true" in result["options"]["model"], result["options"]["model"]
assert result["steps"] == alone["steps"]
assert result["test_accuracy"] >= alone["test_accuracy"] - 0.01
assert name == "server/pushes" or sum(counts) == 4096
# The optimizer and the messages take equal CPU time on all hosts, which leaves less to the slow ones.
for new in 3, 4:
    assert 0.7 < counts[new] / sum(counts) / (speeds[new] / sum(speeds)) < 1.3
PYTHON
done
finish
