#!/usr/bin/env bash
# The four strategies in `tally bench predict` and `tally bench exchange`, and the flags that describe a network.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/tools/bench-lib.sh
. "$(dirname "$0")/bench-lib.sh"

core=(--matmul 100 --memory 10)
job=(--parameters 10k --batch-size 8 --compute 0.02 --bare --threads 1)

# ---- the table ----
# An all-reduce sends 2 (n - 1) / n of the gradient from each host, however many ranks it has.
holds "list(named) == ['allreduce', 'vote', 'async', 'pdadmm'] and near(r['parameters'], 7e9) and
    near(rows[0]['payload_per_host'], 1.5 * 7e9 * 4) + near(rows[0]['payload_per_host'], 1.5 * 7e9 * 8)" \
    predict --parameters 7B --hosts 4 --ranks-per-host 2 --link 10gbit,25us --compute 1 --bare "${core[@]}"
"$TALLY" bench predict "${job[@]}" "${core[@]}" --hosts 2..4 --net 10gbit,25us --html "$work/page.html" >"$work/out" || fail "predict"
[[ $(grep -cE '^ +[24]  [a-z]' "$work/out") == 8 && $(wc -L <"$work/out") -le 100 ]] || fail "$(<"$work/out")"
grep -q "2-bit boundaries, 4 layer groups" "$work/out" || fail "no layer groups: $(<"$work/out")"
grep -q "links: 10 Gbit/s" "$work/page.html" || fail "the page lacks the assumptions"
grep -q "pdadmm: from .* at 4\." "$work/page.html" || fail "the page has no plot"

grep -qE "^hosts .* efficiency +idle" "$work/out" || fail "the header has changed: $(<"$work/out")"

# ---- every speedup is over one host with backpropagation, and the last sentence names the best ----
tail -n 1 "$work/out" | grep -qE '^Fastest is [a-z]+: speedup [0-9.]+ on 4 hosts, if --compute is 20 ms' ||
    fail "no conclusion: $(<"$work/out")"
shared=(predict "${job[@]}" "${core[@]}" --hosts "1,4" --ranks-per-host 2 --link "10gbit,25us")
holds "rows[0]['speedup'] == 1 and all(near(x['speedup'] * x['step_ms'], x['hosts'] * rows[0]['step_ms'])
    for x in rows if x['strategy'] in ('allreduce', 'vote')) and r['notes'][-1] == r['conclusion']" "${shared[@]}"
holds "{'layerwise', 'dladmm'} < {x['exchange'] for x in rows} and all(near(x['speedup'] * y['samples_per_s'], x['samples_per_s'])
    for x in rows if x['batch'] for y in rows if (y['ranks'], y['exchange']) == (2, 'allreduce')) and 'on 4 hosts' in r['notes'][-1]" "${shared[@]}" --all
holds "all(x['speedup'] is None for x in rows) and 'conclusion' not in r and 'empty for ADMM' in r['notes'][-1]" "${shared[@]}" --strategy pdadmm
holds "'no gain' in r['conclusion'] and '--link' in r['conclusion']" \
    predict "${job[@]}" "${core[@]}" --hosts 2 --link 1mbit,1s --strategy allreduce

# ---- a purchase: several links, TCP's cost and a run file ----
python3 - "$TALLY" "$work" <<'PYTHON' || fail "a purchase"
import csv, json, pathlib, re, subprocess, sys

def tally(words):
    return subprocess.check_output([sys.argv[1], *words.split()], text=True, cwd=sys.argv[2])

def rows(flags):
    return json.loads(tally(f"bench predict {flags} --json"))["rows"]

LARGE = "--parameters 100M --threads 32"
LINKS = ["10gbit,25us", "25gbit,25us", "25gbit,2us"]
ALL_LINKS = " ".join(f"--link {link}" for link in LINKS)

# The last line names the highest speedup, even if that is one host's, and ADMM has none.
for flags in "--hosts 8 --link 10gbit,25us", "--hosts 1,2 --link 1mbit,1s", f"--hosts 4,8 {ALL_LINKS}":
    for table in "", "--all":
        said = json.loads(tally(f"bench predict {LARGE} {flags} {table} --json"))
        named = [(row.get("strategy") or row["exchange"], row) for row in said["rows"]]
        assert all((row["speedup"] is None) == (name in ("pdadmm", "dladmm", "mdlam", "altmin")) for name, row in named), named
        name, best = max(named, key=lambda pair: pair[1]["speedup"] or 0)
        assert re.match(f"Fastest is {name}: .* on {best['ranks']} .*{best.get('link', '')}", said["notes"][-1]), said
        assert not table or all("1000 steps" in note for note in said["notes"] if "auto would" in note and "1mbit" not in flags), said
    lines = tally(f"bench predict {LARGE} {flags}").splitlines()
    assert len([line for line in lines if line and not line.startswith((" ", "hosts"))]) <= 6, lines

# Each link has the rows of its own command.
for table in "", "--all":
    job = f"{LARGE} --hosts 8 --compute 1 {table}"
    assert rows(f"{job} {ALL_LINKS}") == [{**row, "link": link} for link in LINKS for row in rows(f"{job} --link {link}")]
    assert list(dict.fromkeys(row["link"] for row in csv.DictReader(tally(f"bench predict {job} {ALL_LINKS} --csv").splitlines()))) == LINKS

# The last column of the CSV is the speedup.
for flags in "--link 10gbit,25us", ALL_LINKS:
    job = f"{LARGE} --hosts 8 --compute 1 {flags}"
    head, *cells = csv.reader(tally(f"bench predict {job} --csv").splitlines())
    assert head[10:] == ["flags", *["link"] * (flags == ALL_LINKS), "speedup"] and len(cells) == len(rows(job)), head
    for line, row in zip(cells, rows(job)):
        assert abs(float(line[-1]) / row["speedup"] - 1) < 1e-3 if row["speedup"] else line[-1] == "", (line, row)

# A long backward pass hides all but TCP's time at both ends.
for flags in "--comm.tcp_byte 1e-9", "--comm sim:tcp_byte=1e-9", "--net sim:tcp_byte=1e-9", "--net sim:tcp_byte=5e-9 --comm.tcp_byte 1e-9":
    row, = rows(f"{LARGE} --hosts 8 --compute 10 --strategy allreduce --link 25gbit,25us {flags}")
    assert abs(1e6 * row["exchange_ms"] / row["payload_per_host"] - 2) < 0.1, (flags, row)

# A simulation and its dry run charge the same cost.
JOB = "--data digits --model mlp:hidden=256 --batch-size 8 --steps 20 --strategy allreduce --threads 1"
flags = f"{JOB} --hosts 2 --link 25gbit,25us"
usual, step, per_message = (rows(f"{flags} {cost}")[0]["step_ms"] for cost in ("", "--comm.tcp_byte 2e-8", "--comm.tcp_message 1e-3"))
assert min(step, per_message) > 3 * usual, (usual, step, per_message)
train = f"train {flags} --comm.tcp_byte 2e-8"
said = subprocess.run([sys.argv[1], *train.split(), "--dry-run"], text=True, capture_output=True, check=True).stderr
for seconds in json.loads(tally(f"{train} --quiet --json"))["seconds"], float(re.search(r"expected time: (\S+) s", said)[1]):
    assert abs(20e-3 * step / seconds - 1) < 0.25, (step, seconds)

# A strategy that needs more epochs has the speedup of its whole run, as in a dry run.
flags = "--data digits --hosts 16 --link 1gbit,50us"
for row in rows(flags)[:3]:
    said = subprocess.run([sys.argv[1], "train", *flags.split(), "--strategy", row["strategy"], "--dry-run"], text=True, capture_output=True).stderr
    assert abs(row["speedup"] / float(re.search(r"\(speedup (\S+)\)", said)[1]) - 1) < 0.15, (row, said)

# A run file is predicted as its options are, and nothing is written.
folder = pathlib.Path(sys.argv[2])
(folder / "job.ini").write_text(tally(f"train {JOB} --output unwritten --checkpoint-every 5 --log-every 2 --hosts 2 --dry-run"))
assert rows(f"job.ini --hosts 4 {ALL_LINKS}") == rows(f"{JOB} --hosts 4 {ALL_LINKS}") and not (folder / "unwritten").exists()
PYTHON
echo "exchange = vote" >"$work/exchange.ini"
expect 2 "exchange.ini:1 selects an exchange" "$TALLY" bench predict "$work/exchange.ini" --link 1gbit,50us
expect 2 "take one --link" "$TALLY" bench predict --failures 10 --link 1gbit,50us --link 10gbit,25us

# ---- GPUs ----
python3 - "$TALLY" <<'PYTHON' || fail "the costs of a GPU"
import json, subprocess, sys

def predict(flags):
    words = f"bench predict --parameters 100M --hosts 2 --compute 1e-6 --memory 10 --gpu-memory 1000 --json {flags}".split()
    said = json.loads(subprocess.check_output([sys.argv[1], *words]))
    return said, {row.get("strategy") or row["exchange"]: row for row in said["rows"]}

def expect(ms, seconds):
    assert abs(ms / 1e3 / seconds - 1) < 0.02, (ms, seconds)

said, rows = predict("--pcie 5 --link 400gbit,1us")
assert list(rows) == ["nccl", "allreduce", "vote", "powersgd", "diloco", "sparseloco", "async"], rows
assert "predicted" in rows["nccl"]["method"] and said["gpu"] == {"pcie_gb_per_s": 5, "memory_gb_per_s": 1000}, said
real = round(rows["nccl"]["payload_per_host"] / 100e6)
vector = 100e6 * real
copy, on_host, on_gpu = vector / 5e9, 2 * vector / 10e9, 2 * vector / 1000e9
# PCIe is slower than this link.  A round of DiLoCo also takes four passes on the GPU.
expect(rows["nccl"]["step_ms"], copy)
expect(rows["allreduce"]["step_ms"], copy)
expect(rows["diloco"]["step_ms"], (copy + 4 * on_gpu) / 30)
assert "sharded" in rows["async"]["method"] and "local" not in rows["async"]["method"], rows["async"]

said, rows = predict("--pcie 5 --link 1gbit,1us --all")
assert "pdadmm" not in rows and not said["plans"] and said["gpu"]["pcie_gb_per_s"] == 5, said
expect(rows["nccl"]["step_ms"], 8 * vector / 1e9)
# The host copies what it receives.  P has 4 values for each row and the biases, and Q 4 for each column.
expect(rows["vote"]["work_ms"], 0.7 * on_gpu + on_host / (8 * real))
factors = rows["powersgd"]["bytes_per_step"]
expect(rows["powersgd"]["work_ms"], 2.5 * on_gpu + 7e-9 * 5 / 9 * factors / real + on_host * factors / vector)
PYTHON
gpus=("$TALLY" bench predict --parameters 1M --hosts 2 --link "1gbit,50us")
expect 2 "pcie needs --compute" "${gpus[@]}" --pcie 25
expect 2 "gpu-memory needs --pcie" "${gpus[@]}" --gpu-memory 900
expect 2 "pcie=0 is not in" "${gpus[@]}" --compute 1 --pcie 0
expect 2 "bare is predicted only for CPUs" "${gpus[@]}" --compute 1 --pcie 25 --bare

# ---- predicted against simulated, with a slow host and with shared links ----
for net in sim:ranks=4,beta=4e-7,slow_node=2,slow_factor=5 sim:ranks=4,node=2,beta=8e-7; do
    "$TALLY" bench exchange "${job[@]}" --comm $net --repeats 24 --quiet --json >"$work/seen" || fail "exchange on $net"
    holds "len(rows) == 4 and ('slow link' in str(r['assumptions'])) == ('slow' in '$net') and
        all(x['method'] == y['method'] and abs(x['bytes_per_host'] / y['bytes_per_host'] - 1) < 0.05 and
            abs(x['step_ms'] / y['step_ms'] - 1) < 0.25 for x, y in zip(rows, json.load(open('$work/seen'))['rows']))" \
        predict "${job[@]}" "${core[@]}" --comm $net
done
# The table of all methods has the same row async.
holds "[abs(x['step_ms'] / json.load(open('$work/seen'))['rows'][2]['step_ms'] - 1) < 0.25 for x in rows if x['exchange'] == 'async'] == [True]" \
    predict "${job[@]}" "${core[@]}" --net "$net" --hosts 2 --all

# --compute means the same in both: with overlap, for a shared batch, and for pdADMM's FLOPs.
for flags in "--batch-size 1" "--batch-size 1 --accumulate 2" "--global-batch-size 64"; do
    read -ra slow <<<"--parameters 100k $flags --bucket 32 --hosts 2 --link 100mbit,25us --compute 0.06 --threads 1 --precision float --bare"
    "$TALLY" bench exchange "${slow[@]}" --repeats 20 --quiet --json >"$work/seen" || fail "exchange with $flags"
    holds "len(rows) == 4 and all(abs(x['step_ms'] / y['step_ms'] - 1) < 0.15
        for x, y in zip(rows, json.load(open('$work/seen'))['rows']) if x['strategy'] != 'async')" predict "${slow[@]}"
done
holds "rows[0]['exchange_ms'] < 0.3 * 8e3 * rows[0]['bytes_per_host'] / 100e6" exchange "${slow[@]}" --compute 0.2 --strategy allreduce --quiet
# ADMM's own time is part of the given one, and it tells when that is too short.
admm=(--parameters 10k --global-batch-size 64 --hosts 2 --link "100mbit,25us" --threads 1 --strategy pdadmm --quiet)
"$TALLY" bench exchange "${admm[@]}" --bare --trainer.flops 1e8 --json >"$work/seen" || fail "exchange at a given speed"
holds "abs(rows[0]['step_ms'] / json.load(open('$work/seen'))['rows'][0]['step_ms'] - 1) < 0.01" \
    exchange "${admm[@]}" --bare --trainer.flops 2e8 --trainer.nap_flops 1e8
holds "'a step takes longer here' in str(r['assumptions'])" exchange "${admm[@]}" --compute 1e-7
holds "'warning' not in str(r['assumptions'])" exchange "${admm[@]}" --compute 10

# ---- the transport, and rows that compare ----
python3 - "$TALLY" <<'PYTHON' || fail "the assumptions of the rows"
import json, os, subprocess, sys

def predict(flags, link="25gbit,25us", compute=2, **environment):
    words = f"bench predict --parameters 25M --hosts 8 --link {link} --compute {compute} --precision float --json {flags}".split()
    said = json.loads(subprocess.check_output([sys.argv[1], *words], env={**os.environ, **environment}))
    return said, {row.get("strategy") or row["exchange"]: row for row in said["rows"]}

# A long backward pass hides all but the CPU time of TCP, which is 0.6 ns per byte.
for link, transport, ns in ("25gbit,25us", "tcp", 0.6), ("25gbit,2us,tcp", "tcp", 0.6), ("25gbit,2us", "rdma", 0), ("25gbit,25us,rdma", "rdma", 0):
    said, rows = predict("--strategy allreduce --threads 64", link)
    assert said["transport"] == transport and transport.upper() in str(said["assumptions"]) and said["threads"] == 64, said
    assert abs(1e6 * rows["allreduce"]["exchange_ms"] / rows["allreduce"]["payload_per_host"] - ns) < 0.1, said

# Where TCP is slower than the link, the output has the bandwidth that the all-reduce reaches.
for link, ranks, limit in ("10gbit,25us", 1, ""), ("25gbit,25us", 1, 13.3), ("25gbit,25us", 2, ""), ("400gbit,25us", 2, 26.7):
    said, rows = predict(f"--strategy allreduce --ranks-per-host {ranks}", link, 1e-3)
    assert (f"limits a host to {limit}" in str(said["assumptions"])) == bool(limit), said
    assert not limit or 0.85 < 8e-6 * rows["allreduce"]["payload_per_host"] / rows["allreduce"]["exchange_ms"] / limit < 1.01, said
for flags, link in ("--bare", "25gbit,25us"), ("--threads 1", "25gbit,25us,rdma"), ("--memory 10", "25gbit,2us"):
    assert "limits" not in str(predict(f"--strategy vote {flags}", link)[0]), flags

for flags in "", "--compression bf16 --ranks-per-host 2", "--strategy pdadmm":
    (said, rows), (_, more) = predict(flags), predict(f"{flags} --all")
    assert said == predict(flags, OMP_NUM_THREADS="1")[0], flags
    for name, row in rows.items():
        assert all(more[name][key] == row[key] for key in ("step_ms", "exchange_ms", "efficiency", "bytes_per_host", "idle_hosts")), (row, more[name])

# pdADMM computes at the speed of the other rows.
def computing(flags, compute):
    row = predict(f"--strategy pdadmm {flags}", compute=compute)[1]["pdadmm"]
    return row["step_ms"] - row["exchange_ms"]

assert computing("", 2) > 1000 and abs(computing("--matmul 5000", 4) / computing("", 2) - 2) < 1e-6
PYTHON
"$TALLY" bench predict --parameters 100k --hosts 8 --link 1mbit,20ms --compute 1e-4 --strategy async >"$work/out"
[[ $(awk '$2 == "async" { print $8 }' "$work/out") == 6 ]] || fail "no idle hosts: $(<"$work/out")"
for table in "" --all; do
    "$TALLY" bench predict --parameters 100k --hosts 2 --link 25gbit,25us --compute 0.1 $table >"$work/out"
    [[ $(tr '\n' ' ' <"$work/out") == *"1 thread (see --threads)"*--comm.tcp_byte*"13.3 Gbit/s"* ]] || fail "no limits: $(<"$work/out")"
done
for clock in "" --bare; do
    holds "r['transport'] == 'rdma'" exchange --parameters 10k --hosts 2 --link 25gbit,25us,rdma --strategy allreduce --quiet $clock
done
step_over() { "$TALLY" train --data digits --steps 2 --hosts 2 --link "25gbit,2us,$1" --json 2>/dev/null | field seconds; }
python3 -c "assert $(step_over tcp) > $(step_over rdma)" || fail "the modeled clock ignores tcp"
# Nine layers fill five hosts of two ranks.
for bench in predict exchange; do
    holds "rows[0]['idle_hosts'] == 1 and 'one batch' in rows[0]['method']" \
        $bench --parameters 10k --hosts 6 --ranks-per-host 2 --link 1gbit,25us --compute 0.01 --strategy layerwise --bare
done

# ---- a host's bytes are those that leave it, and each message has a header ----
layout=(--data digits --model mlp:hidden=512 --batch-size 8 --threads 1 --hosts 2 --ranks-per-host 4 --link "1gbit,25us")
for method in exchange.algorithm={hier,halving,tree,ring} mix=gossip:graph=ring; do
    flags=("--${method%%=*}" "${method#*=}")
    sent=$("$TALLY" train "${layout[@]}" "${flags[@]}" --steps 4 --quiet --json 2>/dev/null | field bytes_away_per_rank_per_step)
    row=allreduce:algorithm=${method#*=}
    if [[ $method == mix* ]]; then row=custom; else flags=(); fi
    holds "abs(next(x for x in rows if x['exchange'] == '$row')['bytes_per_host'] / (4 * $sent) - 1) < 0.02" \
        predict --all --bare --compute 0.01 "${layout[@]}" "${flags[@]}"
done
# The interfaces of 64 emulated hosts count 20,050 bytes for this vote, of which 16,600 are payload.
holds "abs(rows[0]['bytes_per_host'] / 20050 - 1) < 0.05" predict --data digits --model mlp:hidden=256x128 --batch-size 4 \
    --threads 1 --hosts 64 --link 1gbit,50us --compute 0.001 --strategy vote

# ---- one spelling ----
seconds() { "$TALLY" train --data digits --model mlp:hidden=8 --steps 3 --quiet --json "$@" | field seconds; }
short=$(seconds --hosts 3 --ranks-per-host 2 --link "100 Mbit/s,20ms,tcp")
[[ -n $short && $short == "$(seconds --comm sim:ranks=6,node=2,alpha=20e-3,beta=8e-8)" ]] || fail "train --link differs from --comm"
holds "[(x['ranks'], x['bytes']) for x in rows] == [(2, 8000), (4, 8000)] and rows[0]['median_us'] > 2e4" \
    exchange --hosts 2..4 --link 1gbit,20ms --sizes 8kB --exchange allreduce
tiny=(train --data digits --model mlp:hidden=8 --steps 1 --threads 1 --link "1gbit,1ms")
expect 0 "8 ranks on 4 hosts" "$TALLY" "${tiny[@]}" --ranks-per-host 2
expect 0 "3 ranks on 3 hosts" "$TALLY" "${tiny[@]}" --ranks 3
expect 0 "tcp_headers has no effect" "$TALLY" bench predict --parameters 1k --compute 1 --hosts 2 --net sim:tcp_headers=0
expect 0 "link has no effect" "$TALLY" "${tiny[@]}" --comm self
expect 2 "such as 100mbit,20ms" "$TALLY" bench net --link 10
for command in train "launch -n 2" "bench "{predict,exchange,train,scaling,net,collective}; do
    read -ra words <<<"$command --link 25gbit"
    [[ $command != launch* ]] || words+=(true)
    expect 2 "25gbit,2us for RDMA.* below 10us also selects RDMA" "$TALLY" "${words[@]}"
done
expect 2 "takes one count" "$TALLY" bench train --hosts 2..8
expect 2 "these ranks are real" "$TALLY" train --comm self --hosts 2
expect 2 "either --parameters" "$TALLY" bench exchange --parameters 1M --model mlp
expect 2 "either --hosts or --ranks" "$TALLY" bench predict --hosts 2 --ranks 2
expect 2 "did you mean --parameters" "$TALLY" bench predict --weights 25M
finish
