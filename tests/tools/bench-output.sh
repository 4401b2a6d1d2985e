#!/usr/bin/env bash
# `tally bench train --output` keeps the runs of `tally train`, repeats none that has finished, and mixes no jobs.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
# shellcheck source=tests/tools/bench-lib.sh
. "$(dirname "$0")/bench-lib.sh"
cd "$work" || exit 1

for i in {1..60}; do echo "$((i % 7)),$((i % 5)),c$((i % 7 > 3))"; done | sed '1i a,b,y' >rows.csv
printf 'data = csv:train=rows.csv,label=y\nmodel = mlp:hidden=4\nsteps = 6\nthreads = 1\n' >job.ini
methods=vote,topk:k=0.5,name=half
paper=(train job.ini --compare "$methods" --hosts "2,3" --link "1gbit,50us" --rounds 2 --output paper)
# The identifiers in the manifests are random, so they show which runs were trained again.
identifiers() { grep -r --include=manifest.json --exclude-dir=checkpoints '^  "run"' "$1" | sort; }

# ---- the runs are those of train ----
holds "[(x['strategy'], x['hosts'], x['seeds']) for x in rows] == [(m, n, [1, 2]) for m in ('vote', 'half') for n in (2, 3)]" "${paper[@]}"
cp out first.json
grep -q "run 10 of 10" err || fail "no progress: $(<err)"
grep -q "optimizer: vote_adamw in vote; adamw in half$" err || fail "no warning of the recipes: $(<err)"
[[ -s paper/report.html && -s paper/plots/final-loss-hosts.svg ]] || fail "no report: $(ls paper paper/plots)"
"$TALLY" report paper --format markdown >again.md && grep -q "^| half | 3 | 2 |" again.md || fail "a later report lacks the name"
"$TALLY" train job.ini --compression topk --compression.k 0.5 --hosts 2 --link 1gbit,50us --seed 2 --quiet --output alone || fail train
own=paper/half/hosts-2/seed-2
diff <(grep -Ev '"(out|run|job|manifest)"' alone/manifest.json) <(grep -Ev '"(out|run|job|manifest)"' $own/manifest.json) ||
    fail "another manifest than that of train"
cmp {alone,$own}/checkpoints/step-*6/weights.safetensors || fail "other weights than those of train"

# ---- continuing ----
identifiers paper >before
python3 -c "
import json
record = json.load(open('$own/bench.json'))
del record['result']
json.dump(record, open('$own/bench.json', 'w'))"
holds "[x['loss_by_seed'] for x in rows] == [x['loss_by_seed'] for x in json.load(open('$work/first.json'))['rows']]" "${paper[@]}"
[[ $(identifiers paper | comm -13 before - | cut -d: -f1) == "$own/manifest.json" ]] || fail "other runs were repeated"
identifiers paper >before
holds "len(rows) == 6 and [x['hosts'] for x in r['failed']] == [2, 4]" "${paper[@]}" --hosts 2,4 --rounds 3 \
    --compare "$methods,bf16,vote:compression=topk"
[[ -z $(identifiers paper | comm -23 before -) ]] || fail "more methods, hosts and seeds have repeated a run"
[[ $(echo paper/*/) == "paper/allreduce/ paper/bf16/ paper/half/ paper/plots/ paper/vote/" ]] || fail "$(ls paper)"

long=(bench train job.ini --compare "vote,allreduce:steps=1000000000,name=endless" --hosts 2 --rounds 1 --output killed)
for attempt in 1 2; do
    rm -f killed/endless/hosts-2/seed-1/manifest.json
    "$TALLY" "${long[@]}" 2>err &
    await test -e killed/endless/hosts-2/seed-1/manifest.json || fail "attempt $attempt: $(<err)"
    kill -KILL $!
    wait $! 2>/dev/null
done
grep -q "vote on 2 hosts, round 1, already finished" err || fail "after a kill: $(<err)"

tuned=(train job.ini --compare vote --hosts 2 --baseline none --trials 2 --output tuned --html tuned/page.html)
holds "rows[0]['tuned']" "${tuned[@]}" --rounds 1
holds "rows[0]['tuned'] == 'lr=%g' % float(json.load(open('tuned/vote/hosts-2/seed-2/manifest.json'))['options']['rate'])" \
    "${tuned[@]}" --rounds 2
[[ -s tuned/page.html ]] || fail "no page in a new folder"
! grep -q tuning err || fail "the search was repeated"

# ---- refusals ----
identifiers paper >before
expect 8 "--steps was 6, and is now 7" "$TALLY" bench "${paper[@]}" --steps 7 --compare sign
expect 8 "--same-recipe was not given" "$TALLY" bench "${paper[@]}" --same-recipe
expect 8 "with the method topk:k=0.5,name=half" "$TALLY" bench "${paper[@]}" --compare topk:k=0.25,name=half
expect 2 "would share the folder" "$TALLY" bench "${paper[@]}" --compare vote,sign:name=vote
expect 2 "the name plots is reserved" "$TALLY" bench "${paper[@]}" --compare vote:name=plots
expect 2 "a report takes at most" "$TALLY" bench "${paper[@]}" --rounds 100
mkdir -p mine/vote/hosts-2
cp -r alone mine/vote/hosts-2/seed-1
expect 9 "was not written by tally bench train" "$TALLY" bench "${paper[@]}" --output mine
diff -r alone mine/vote/hosts-2/seed-1 || fail "a user's run was changed"
expect 9 "already holds a run" "$TALLY" bench "${paper[@]}" --output alone
expect 2 "does not use the output" "$TALLY" bench train <(cat job.ini; echo "output = one")
cp rows.csv kept.csv
sed -i '2s/^1/2/' rows.csv
expect 8 "trained on other data" "$TALLY" bench "${paper[@]}" --compare sign
identifiers paper | cmp - before || fail "a refused command has trained"
mv kept.csv rows.csv

# ---- other inputs ----
# refuses_after CHANGE FLAGS...: the benchmark keeps its run until that command has changed an input.
refuses_after() {
    local again=("$TALLY" bench train --threads 1 --steps 2 --hosts 3 --rounds 1 --baseline none --compare allreduce
        --output inputs "${@:2}")

    rm -rf inputs
    "${again[@]}" >out 2>err || fail "${*:2}: $(<err)"
    expect 0 "already finished" "${again[@]}"
    eval "$1" || fail "$1"
    expect 8 "changed; choose another --output" "${again[@]}"
}
layers() { printf 'dense out=%d\nrelu\ndense\n' "$2" >"$1"; }
base() { "$TALLY" train --threads 1 --quiet "$@" >/dev/null; }
layers net.txt 2
layers other.txt 3
refuses_after "layers net.txt 4" --model file:path=net.txt
refuses_after "layers net.txt 5" --compare allreduce:model.path=net.txt --model file:path=other.txt
refuses_after "layers net.txt 6" --model file:path=other.txt --trials 2 --vary "model.path=other.txt|net.txt"
base --model mlp:hidden=4 --steps 2 --output base && "$TALLY" export base -o base.safetensors 2>err || fail "$(<err)"
refuses_after "base --resume base --steps 4" --init-from base
refuses_after "'$TALLY' export base -o base.safetensors 2>err" --init-from base.safetensors
printf '0 1\n1 2\n' >edges.txt
refuses_after "echo 2 0 >>edges.txt" --compare allreduce:mix=gossip,mix.graph=file,mix.file=edges.txt --model softmax
cp rows.csv kept.csv
refuses_after "sed -i '2s/^1/2/' rows.csv" --data kept.csv --label y --test-data rows.csv

# Only the contents count, and a record of Tally 2.0 has no hashes of files.
old=(bench train --model file:path=net.txt --threads 1 --steps 2 --hosts 2 --rounds 1 --compare vote --output old)
"$TALLY" "${old[@]}" >out 2>err || fail "$(<err)"
cp net.txt copy.txt && mv copy.txt net.txt
expect 0 "vote on 2 hosts, round 1, already finished" "$TALLY" "${old[@]}"
python3 -c "
import glob, json
for path in glob.glob('old/*/*/*/bench.json'):
    record = json.load(open(path))
    del record['files']
    json.dump(record, open(path, 'w'))"
expect 0 "vote on 2 hosts, round 1, already finished" "$TALLY" "${old[@]}"
layers net.txt 7
expect 8 "net.txt has changed" "$TALLY" "${old[@]}" --compare sign --baseline none

# ---- a name is text in CSV ----
"$TALLY" bench train job.ini --hosts 2 --rounds 1 --baseline none --csv --compare 'vote:name==1+1,bf16:name=@a"b' >out 2>err
grep -q "^'=1+1," out && grep -q "^\"'@a\"\"b\"," out || fail "a name is a formula: $(cat out err)"

# ---- real ranks ----
if [ -n "$MPIEXEC" ]; then
    launch=(ranks 3)
    for attempt in 1 2; do
        holds "[(x['strategy'], x['hosts']) for x in rows] == [('vote', 2), ('vote', 3), ('async', 2), ('async', 3)]" \
            train job.ini --compare vote,async --hosts 2,3 --rounds 1 --output real
    done
    [ "$(grep -c "already finished" err)" -eq 5 ] || fail "real ranks have repeated runs: $(<err)"
    expect 8 "other options" "$TALLY" bench train job.ini --compare vote --hosts 2 --output real
fi
finish
