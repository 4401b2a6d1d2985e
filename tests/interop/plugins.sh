#!/usr/bin/env bash
# Python plug-ins: they match the built-in components that they restate, and mistakes in them end with a clear error.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
use_pytorch_2
export TALLY_PYTHON=$python
cd "$work" || exit 1
cp "$root/tests/parallel/plugin/restated.py" .
job=(--data digits --model mlp:hidden=16 --steps 12 --lr 0.02 --schedule constant --warmup 0 --threads 1)

# result COMMAND...: the hash of its weights, and its bytes.
result() {
    "$@" --quiet --json >json 2>err || cat err >&2
    echo "$(field final_weights_xxh3 <json) $(field bytes_sent_per_rank_per_step <json)"
}

train() { "$TALLY" train "${job[@]}" --comm sim:ranks=5 "$@"; }
train_on_mpi() { ranks 2 train "${job[@]}" "$@"; }
equal() { [[ $2 == [0-9a-f]* && $2 == "$3" ]] || fail "$1: $2, expected $3"; }

# restates COMMAND...: it has the same result without the prefix my_.
restates() { equal "$*" "$(result "$@" --plugin restated.py)" "$(result "${@//my_/}")"; }

restates train --compression my_topk:k=0.1 --exchange.back full
restates train --compression my_topk:k=0.1
restates train --compression my_topk:k=0.005 --comm sim:ranks=12,node=2
restates train_on_mpi --compression my_topk --bucket 1
restates train --compression my_topk --compression.k 0.2 --exchange gather:back=coded
restates train --compression my_topk --strategy async
restates train --compression my_topk --strategy diloco --exchange gather --mix.every 3
restates train --compression my_topk:k=0.1 --aggregate median --attack bit_flip:ranks=1
restates train --aggregate my_median --optimizer adamw --attack sign_flip:ranks=1
equal "variable sizes" "$(result train --compression my_threshold --plugin=restated.py)" \
    "$(result train --compression threshold:threshold=0.0625,most=1)"
equal "whole rows" "$(result train --aggregate my_krum --optimizer adamw --attack alie:ranks=1 --bucket 1 --plugin restated.py)" \
    "$(result train --aggregate krum:f=1 --optimizer adamw --attack alie:ranks=1 --exchange gather:form=all)"

# The derived recipe is the built-in's too.
derived() { "$TALLY" train --data digits --model mlp:hidden=32 --epochs 3 --threads 1 --hosts 7 "$@"; }
restates derived --compression my_topk
restates derived --compression my_sign

# The sign of the sum is the majority.
for words in "--hosts 4" "--hosts 3 --exchange.zero skip --exchange.tie zero --exchange.form all" \
    "--hosts 4 --ranks-per-host 2 --exchange.form server" "--hosts 3 --ranks-per-host 3 --exchange.form sharded"; do
    # shellcheck disable=SC2086
    equal "the vote with $words" "$(result derived $words --strategy vote --aggregate my_sum --plugin restated.py)" \
        "$(result derived $words --strategy vote)"
done
equal "the vote on MPI" "$(result train_on_mpi --strategy vote --aggregate my_median --plugin restated.py --bucket 1)" \
    "$(result train_on_mpi --strategy vote --exchange.form sharded --bucket 1)"
expect 2 "needs a coordinatewise rule" train --strategy vote --aggregate my_krum --plugin restated.py
expect 2 "needs each ballot" train --exchange vote:form=hier --aggregate median
expect 2 "needs form=all" train --aggregate my_krum --exchange gather:form=sharded --plugin restated.py

# ---- the other commands ----

own=(--plugin restated.py --compression my_topk)
"$TALLY" info compressor --plugin restated.py | grep -q "my_topk *The largest values" || fail "info"
exchange() { "$TALLY" bench exchange --comm sim:ranks=3 --exchange gather --sizes 16KiB --repeats 1 --csv "$@" | sed s/my_//; }
[[ $(exchange "${own[@]}") == "$(exchange --compression topk | tee out)" && -s out ]] || fail "bench exchange"
"$TALLY" bench exchange --plugin restated.py --comm sim:ranks=2 --sizes 16KiB --repeats 1 >out
grep -q "gather.*my_topk" out || fail "bench exchange has no row for a plugin: $(<out)"
"$TALLY" bench train "${job[@]}" --plugin restated.py --comm sim:ranks=3 --rounds 1 --csv \
    --compare my_topk:k=0.01,allreduce:exchange=gather,compression=topk:k=0.01 >out
# A time is a difference of readings of the simulated clock, so 0 may have a rounding error.
[[ $(grep topk out | sed -E 's/.*k=0.01"*,//; s/[0-9.]+e-1[5-9]/0/g' | uniq -c) == *" 2 "* ]] || fail "bench train: $(<out)"
"$TALLY" tune "${job[@]}" "${own[@]}" --comm sim:ranks=2 --together 2 --vary compression.k=0.01..0.5 --trials 2 \
    --output search --quiet | grep -q "train --plugin restated.py .*--compression.k" || fail "tune"
expect 2 "started with --plugin restated.py" "$TALLY" tune --resume search

# ---- a stored run loads no code ----

echo 'open("loaded", "w").close()' >>restated.py
train "${own[@]}" --aggregate my_median --steps 6 --output run --quiet && rm loaded || fail "no run"
expect 2 "started with --plugin restated.py" "$TALLY" train --resume run
echo "plugin = restated.py" >run.ini
expect 2 "only --plugin on the command line" "$TALLY" train run.ini
for command in "eval run --threads 1" "export run -o model.onnx" "export run -o model.safetensors" \
    "export model.safetensors -o again.onnx" "report run"; do
    # shellcheck disable=SC2086
    "$TALLY" $command >out 2>&1 || fail "$command: $(<out)"
done
[[ ! -e loaded ]] || fail "the plug-in was loaded without --plugin"
equal resume "$(result "$TALLY" train --resume run --plugin restated.py --steps 12 --comm sim:ranks=5)" \
    "$(result train "${own[@]}" --aggregate my_median)"
echo >>restated.py
expect 0 "restated.py has changed" "$TALLY" train --resume run --plugin restated.py --steps 13

# ---- variations of one compressor ----

# vary LINE...: own.py sends floats, but for these lines of its class.
vary() {
    {
        printf '%s\n' "import os, time, numpy as np" "class Own:"
        printf '    %s\n' "def size(self, n): return 4 * n" "def encode(self, values): return values" \
            "def decode(self, message, n): return np.frombuffer(message, np.float32)" "$@"
        echo 'compressors = {"own": Own}'
    } >own.py
}
own=(--plugin own.py --compression own)

# refused CODE MESSAGE LINE...
refused() {
    vary "${@:3}"
    expect "$1" "^tally: .*$2" train "${own[@]}"
}

refused 2 "SyntaxError.*line 6" "def ("
refused 2 "No module named 'absent'; TALLY_PYTHON" "import absent"
refused 2 "has no method decode" "del decode"
refused 2 "needs either size" "del size"
refused 2 "bits of Own needs a default" "def __init__(self, bits): pass"
refused 2 "aggregate median is already there" "global aggregates; from restated import Median" "aggregates = {'median': Median}"
refused 8 "decode must take self, message, n" "def decode(self, message, n, rng): pass"
refused 8 "expected a positive int" "def size(self, n): return n / 2"
refused 8 "must not decrease" "def size(self, n): return 100000 - n"
refused 8 "encode returned list" "def encode(self, values): return [1]"
refused 8 "encode returned 1 bytes, but size" "def encode(self, values): return b'1'"
refused 8 "decode returned NoneType" "def decode(self, message, n): pass"
refused 8 "decode returned float64 of shape (1,)" "def decode(self, message, n): return np.ones(1)"
refused 8 "EOFError" "def encode(self, values): input()"
refused 8 "ended with signal 9" "def encode(self, values): os.kill(os.getpid(), 9)"
expect 3 "plug-in absent.py: No such file" train --plugin absent.py
expect 3 "cannot be loaded as a shared library" train --plugin run.ini
expect 2 "--plugin needs a value" train --plugin --quiet
touch empty.py
expect 2 "it adds nothing" train --plugin empty.py

# A robust rule drops corrupt messages, and bench leaves out refused strategies.  Neither hides an exception.
vary "def decode(self, message, n): 1 / 0"
expect 8 'own.py", line 6, in decode' train "${own[@]}" --aggregate median
expect 8 "^ZeroDivisionError" "$TALLY" bench train "${job[@]}" --plugin own.py --comm sim:ranks=2 \
    --compare vote,own

vary "def __init__(self, a=1, b=0.5, c=True, d='x'): assert (a, b, c, d) == (2, 0.5, False, 'y'); print('noise')" \
    "del size" "def max_size(self, n): return 1" "def encode(self, values): return b''" \
    "def decode(self, message, n): return np.zeros(n + len(message))"
train "${own[@]}" --compression own:a=2,c=false,d=y --json 2>err | nested bytes_sent_per_rank_per_step >out
[[ $(<out) == 4.0 ]] && grep -q noise err || fail "options, print() and empty messages: $(<err)"

# Each rank, step and seed has other draws, and threads draw what processes do.
vary "def encode(self, values, rng, shared_rng):" \
    "    with open('draws', 'a') as file: print(rng.random(), np.random.rand(), shared_rng.random(), file=file)" \
    "    return values" "summable = True"
equal "random draws" "$(result train_on_mpi "${own[@]}")" "$(result train "${own[@]}" --comm sim:ranks=2)"
train "${own[@]}" --comm sim:ranks=2 --seed 2 --quiet
equal "distinct draws" "$(for i in 1 2 3; do cut -d ' ' -f $i draws | sort -u | wc -l; done | xargs)" "48 48 24"

vary "def encode(self, values):" "    end = time.process_time() + 0.02" "    while time.process_time() < end: pass" "    return values"
seconds=$(train "${own[@]}" --comm sim:ranks=2,clock=cpu --steps 3 --quiet --json | nested seconds)
awk "BEGIN { exit !($seconds >= 0.06) }" || fail "the simulator has charged only $seconds s"

# Ctrl-C reaches both processes.
vary "def encode(self, values, step):" "    if step == 3 and not os.path.exists('sent'):" \
    "        os.mkdir('sent'), os.kill(os.getppid(), 2), os.kill(os.getpid(), 2)" "    return values"
expect 75 "^tally: .*stopped" train "${own[@]}" --output stopped
equal "resume after Ctrl-C" "$(result "$TALLY" train --resume stopped --plugin own.py --comm sim:ranks=5)" "$(result train "${own[@]}")"

vary "def encode(self, values): open('pid', 'w').write(str(os.getpid())), os.kill(os.getppid(), 9), time.sleep(1000)"
train "${own[@]}" 2>err
has_ended() { [[ -s pid ]] && ! grep -qs . "/proc/$(<pid)/cmdline"; }
await has_ended

if [[ -n $MPIEXEC ]]; then
    rank="os.getenv('OMPI_COMM_WORLD_RANK', os.getenv('PMI_RANK'))"
    vary "def encode(self, values, step): assert step < 3 or $rank == '0', 'only here'; return values"
    expect 8 "^tally: rank 1: .*AssertionError: only here" train_on_mpi "${own[@]}"
    vary "if $rank == '1': import restated"
    expect 8 "rank 1 has different plug-ins" train_on_mpi "${own[@]}"
fi
finish
