#!/usr/bin/env bash
# The manual's plug-ins, as they are printed.  Without LIBRARY, TALLY is that of a wheel.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/interop/python-lib.sh
. "$(dirname "$0")/python-lib.sh"
unset MPIEXEC
PATH=$(dirname "$TALLY"):$PATH
if [[ -n ${LIBRARY:-} ]]; then
    use_pytorch_2
    export TALLY_PYTHON=$python
    flags="'-I$root/include' '$LIBRARY' '-Wl,-rpath,${LIBRARY%/*}'"
else
    flags=$(tally-config --cflags --plugin-libs)
fi
cd "$work" || exit 1

python_block() { awk -v n="$2" '/^```/ { inside = $0 == "```python" && ++seen == n; next } inside' "$1"; }

page=$root/docs/plugins.md
python_block "$page" 1 >int4.py
python_block "$page" 2 >quorum.py
awk '/^```/ { fenced = !fenced } !fenced && /^    / && $1 != "cc"' "$page" | sed 's/--html/--json &/' >commands
timeout 600 bash -eu commands >out 2>err || fail "the tutorial: $(<err)"
python3 - <<'END' || fail "the tutorial's result: $(<out)"
import json
result, page = json.loads(open("out").readline()), open("int4.html").read()
rows = {row["strategy"]: row for row in result["rows"]}
assert 1.6 * result["weights"] / 2 > rows["int4"]["bytes_sent"] > rows["vote"]["bytes_sent"] > rows["topk"]["bytes_sent"]
for row in rows.values():
    last = result["curves"][row["strategy"]][-1]
    assert row["target_s"] > 0 and last["accuracy"] >= result["target"] and row["strategy"] in page
    assert abs(last["bytes"] / last["step"] / row["bytes_sent"] - 1) < 0.05
assert "Accuracy against bytes sent" in page and "Accuracy against time" in page
END
grep -A8 '"flags"' ideas/quorum/hosts-7/seed-2/manifest.json | grep -q '"strategy": "vote"' || fail "quorum is no voting rule"
cp quorum.py original.py
echo "# edited" >>quorum.py
again=$(sed -n '/--output ideas/{x;G;s/\\\n//p};h' commands)
expect 8 "another version of quorum.py; remove ideas/quorum" bash -c "$again"
mv original.py quorum.py
tally export runs/int4 -o int4.onnx || fail "export"

learns() {
    tally train --data digits --model mlp:hidden=16 --epochs 10 --threads 1 --ranks 4 --quiet --json "$@" >out
    within 0.2 "$(field test_accuracy <out)" 1 || fail "$*: accuracy $(field test_accuracy <out)"
}

learns --strategy vote --exchange.form sharded
cp out vote
learns --strategy vote --plugin quorum.py --aggregate quorum:margin=0
[[ $(field final_weights_xxh3 <out) == "$(field final_weights_xxh3 <vote)" ]] || fail "no margin is not the vote"
learns --strategy vote --plugin quorum.py --aggregate quorum:margin=0.5
[[ $(field final_weights_xxh3 <out) != "$(field final_weights_xxh3 <vote)" ]] || fail "the quorum has no effect"
[[ $(field bytes_sent_per_rank_per_step <out) == "$(field bytes_sent_per_rank_per_step <vote)" ]] || fail "the quorum's bytes"

cp out quorum
xargs "${CC:-cc}" -shared -fPIC "$root/docs/example/quorum.c" -o quorum.so <<<"$flags" || fail "cannot compile quorum.c"
learns --strategy vote --plugin quorum.so --aggregate quorum:margin=0.5
[[ $(field final_weights_xxh3 <out) == "$(field final_weights_xxh3 <quorum)" ]] || fail "the quorum in C differs"

cp "$root/docs/example/shortest.py" .
learns --plugin shortest.py --aggregate shortest:keep=3 --attack nan:ranks=1

# compile NAME EDIT: NAME.so from the example, after an edit by sed.
compile() {
    sed "$2" "$root/docs/example/plugin.c" >"$1.c"
    xargs "${CC:-cc}" -shared -fPIC "$1.c" -o "$1.so" <<<"$flags" || fail "cannot compile $1.c"
}

compile plugin ""
learns --plugin plugin.so --compression truncate --plugin shortest.py --aggregate shortest
compile clash 's/"truncate"/"topk"/'
expect 2 "clash.so: compressor topk is already there" tally train --plugin clash.so
compile idle 's/constructor/unused/'
expect 2 "idle.so: it adds nothing" tally train --plugin idle.so
compile short 's/size = bound.*/size = 1;/'
expect 8 "encode wrote 1 bytes" tally train --plugin short.so --compression truncate --data digits --ranks 2
compile empty 's/size = bound.*/size = 0;/; s/biased/variable/'
expect 8 "at least one byte" tally train --plugin empty.so --compression truncate --data digits --ranks 2
finish
