#!/usr/bin/env bash
# The time and the bytes of tally bench predict against simulated runs, and the options that it refuses.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"

python3 - "$TALLY" <<'PYTHON' || fail "the cost model differs from the simulator"
import json, subprocess, sys

NET = "alpha=10e-3,beta=8e-7"
MLP = "--data digits --model mlp:hidden=64x64 --threads 1"
RESNET = "--data digits --model resnet --threads 1 --batch-size 4"
wrong = []

def tally(words):
    done = subprocess.run([sys.argv[1], *words.split(), "--json"], capture_output=True, text=True)
    assert done.returncode == 0, (words, done.stderr)
    return json.loads(done.stdout)

def table(options, ranks, compute):
    return tally(f"bench predict {options} --ranks {ranks} --net sim:{NET} --compute {compute} --matmul 100 --memory 10 --bare")

def predict(options, ranks=4, compute=0.02):
    return {row["exchange"]: row for row in table(options, ranks, compute)["rows"]}

def predict_admm(options, ranks=4):
    """At the simulator's 100 GFLOP/s."""
    return predict(options, ranks, table(options, ranks, 1)["compute_gflop"] / 100)

def compare(row, options, bytes_error=0.05):
    run = tally(f"train {options} --comm sim:ranks={row['ranks']:.0f},{NET} --quiet")
    sent = sum(run["traffic"]["between_hosts"][purpose] for purpose in ("gradients", "statistics", "control"))
    time = row["overlapped_ms"] * run["steps"] / (1e3 * run["seconds"])
    size = row["bytes_per_step"] * run["steps"] * run["ranks"] / sent
    print(f"predicted / simulated: time {time:.2f}, bytes {size:.2f}: {options}")
    if abs(time - 1) > 0.2 or abs(size - 1) > bytes_error:
        wrong.append(options)

# One epoch, so that no evaluation interrupts the rounds.
RUN = f"{MLP} --recipe manual --precision float --batch-size 1 --lr 1e-4 --steps 240 --trainer.nap 0.02"
rows = predict(f"{MLP} --recipe manual --precision float --compression topk")
for name in ("allreduce", "vote", "powersgd", "diloco"):
    compare(rows[name], f"{RUN} --strategy {name}")
compare(rows["sparseloco"], f"{RUN} --strategy sparseloco --mix.last outer", 0.15)  # its messages vary in length; no final flush
compare(rows["gather"], f"{RUN} --compression topk")
DERIVED = f"{MLP} --batch-size 1 --steps 240"
compare(predict(f"{DERIVED} --trainer server")["server, asynchronous"], f"{DERIVED} --trainer server --trainer.nap 0.02")
compare(rows["async"], f"{RUN} --strategy async")
compare(rows["server, asynchronous"], f"{RUN} --strategy async")
compare(rows["server:servers=all"], f"{RUN} --trainer server:servers=all")
rows = predict_admm(MLP)
compare(rows["pdadmm"], f"{MLP} --strategy pdadmm")
for name in ("dladmm", "mdlam", "altmin"):
    compare(rows[name], f"{MLP} --strategy {name} --steps 10")
for keys in ("delay=0", "delay=1", "delay=4,bits=32"):
    options = f"{MLP} --batch-size 4 --trainer layerwise:{keys}"
    compare(predict(options, 3)["custom"], f"{options} --steps 340 --trainer.flops 8.96e6")  # 179,200 FLOPs in 0.02 s

for options in ("--mix outer:state=average", "--mix outer:delay=1", "--mix outer --groups 2", "--mix streaming:every=6",
                "--mix gossip", "--mix gossip --groups 2",
                "--mix gossip:method=choco,graph=ring --compression topk", "--mix federated:method=scaffold",
                "--zero", "--aggregate geometric_median"):
    compare(predict(f"{MLP} --recipe manual --precision float {options}")["custom"], f"{RUN} {options}")
for options in ("--trainer server:servers=2", "--trainer server:servers=all --compression topk:k=0.1"):
    compare(predict(f"{MLP} --recipe manual --precision float {options}")["server, asynchronous"], f"{RUN} {options}")
for options in ("--trainer server --consistency bsp", "--trainer server --consistency downpour:pull=10"):
    compare(predict(f"{MLP} {options}")["server, custom"], f"{RUN} {options}")
for options in ("--trainer server --consistency lookahead --optimizer adamw", "--trainer server --consistency local_sgd"):
    compare(predict(f"{MLP} {options}")["server, asynchronous" if "lookahead" in options else "server, custom"], f"{RUN} {options}", 0.15)
for ranks, keys in ((4, ""), (3, ",quantize=pq"), (3, ",quantize=change,bits=4"), (4, ",nu=0.01")):
    options = f"{MLP} --strategy pdadmm --trainer admm:iterations=40{keys}"
    compare(predict_admm(options, ranks)["custom"], options, 0.1)  # a new stage sends its first values

for options in ("", "--batch-norm sync"):
    rows = predict(f"{RESNET} {options}")
    for name in ("allreduce", "vote"):
        compare(rows[name], f"{RESNET} {options} --strategy {name} --steps 4 --trainer.nap 0.02")
auto = tally(f"train {RESNET} --comm sim:alpha=10e-3,beta=1e-9 --trainer.nap 0.05 --steps 10 --strategy auto --quiet")
assert auto["step_ms_median"] < 100, auto["auto"]
sys.exit("\n".join(wrong) or None)
PYTHON

refuses() {
    expect 2 "$1" "$TALLY" bench predict --data digits --model mlp:hidden=8 --ranks 4 --net sim --compute 1 --bare \
        --matmul 100 --memory 10 "${@:2}"
}
refuses "attack has no cost model" --attack straggler
refuses "lbfgs has no cost model" --optimizer lbfgs
refuses "hogwild has no cost model" --trainer hogwild
refuses "mix.growth has no cost model" --mix outer:growth=1
refuses "longer than a round" --mix streaming:every=2,overlap=3
refuses "servers=4 is neither" --trainer server:servers=4
refuses "only with --failures" --checkpoint-every 5
refuses "no unequal speeds" --net sim:speeds=1x1x2x4
refuses "auto is not predicted with" --strategy auto --failures 100
refuses "trainer admm" --strategy pdadmm --model resnet
finish
