#!/usr/bin/env bash
# dry-run.sh — a dry run refuses what the real run refuses, with the same code and message.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../lib.sh"
cd "$work" || exit 1

train() { "$TALLY" train --comm sim:ranks=3 --steps 2 --batch-size 2 --threads 1 --quiet "$@"; }

refused_alike() {
    train "$@" >/dev/null 2>real
    local real=$?
    train "$@" --dry-run >printed 2>dry
    local dry=$?
    [ "$real" -ne 0 ] || fail "the run was accepted: $*"
    [ "$dry" -eq "$real" ] || fail "exit $dry in the dry run and $real in the run: $*"
    [ "$(tail -n 1 dry)" = "$(tail -n 1 real)" ] || fail "$*: $(cat dry real)"
    [ ! -s printed ] || fail "the dry run printed options that it refuses: $*"
}

warns_alike() {
    train --steps 40 "$@" 2>&1 >/dev/null | grep warning: | grep -v "has learned" >real
    train --steps 40 "$@" --dry-run 2>&1 >/dev/null | grep warning: >dry
    [ -s real ] || fail "no warning: $*"
    diff real dry || fail "other warnings in a dry run: $*"
}

warns_alike --trainer admm --sampling uniform
warns_alike --rate-reference 8 --validate-every 5
warns_alike --mix federated:pull=0.5
warns_alike --strategy auto --exchange vote
expect 0 "lr-reference has no effect" "$TALLY" train --model mlp:hidden=20000x20000 --rate-reference 8 --dry-run

# These depend on the options and the number of ranks alone.
seq 40 | awk 'BEGIN { print "x,label" } { print $1 "," $1 % 2 }' >table.csv
while read -ra options; do
    refused_alike --data csv:train=table.csv,label=label "${options[@]}"
done <<'END'
--compression topk --exchange vote
--exchange vote:weights=1x2
--trainer server --optimizer lbfgs --prox soft --mix gossip
--trainer server --optimizer onebit_adam
--trainer server:servers=3
--trainer server:servers=2 --optimizer lamb
--mix gossip --exchange vote
--mix gossip:method=diffusion
--mix outer --outer lbfgs
--mix outer --groups 2
--estimator saga --precision fp16
--exchange gather --aggregate krum:f=1
--exchange gather:form=sum --compression sign
--exchange gather --compression fp16:scale=3
--attack sign_flip:ranks=3
--optimizer momentum:form=ema,damp=0.5
--trainer game --game gan --optimizer adam
--warmup 3
--ranks 2
END

# These depend on the model or the data.
refused_alike --trainer admm --model mlp:activation=tanh
refused_alike --estimator saga --model resnet:depth=8
refused_alike --validate 5000
yes 'the sea and the sky' | head -n 100 >text.txt
text=(--data text.txt --model "transformer:layers=1,heads=1,width=8,block=4")
for options in "--adversary fgsm" "--class-weights balanced" "--augment flip" "--mix federated:clients=5" "--freeze nothing"; do
    read -ra words <<<"$options"
    refused_alike "${text[@]}" "${words[@]}"
done
refused_alike --probe noise:rows=8

# These depend on the run folder, which stays as it is.
train "${text[@]}" --output stored || fail "no run to resume"
refused_alike --resume stored --steps 4 --batch-size 3
refused_alike --resume stored --steps 4 --model.hidden 7
refused_alike "${text[@]}" --output stored
rm stored/lock
find stored -printf '%p %s %T@\n' >before
train --resume stored --steps 4 --dry-run >printed || fail "a dry run refuses a valid resume"
find stored -printf '%p %s %T@\n' | cmp -s - before || fail "a dry run changed the run folder"
expect 3 "text.txt/run" train --output text.txt/run --dry-run

# A job that is checked without its launcher has an unknown number of ranks.
expect 0 "warning: this run cannot start on 1 rank" "$TALLY" train --strategy async --trainer.servers 2 --dry-run
expect 2 "servers=some" "$TALLY" train --trainer server:servers=some --dry-run
expect 2 "class label" "$TALLY" train "${text[@]}" --pipeline 2 --class-weights balanced --dry-run
expect 2 "cannot be used with" "$TALLY" train --strategy async --mix gossip --dry-run
expect 10 "layer tanh1" "$TALLY" train --trainer admm --model mlp:activation=tanh --dry-run

# The data may exist only where the job runs.  Nothing is written.
train --data csv:train=missing.csv --dry-run >printed || fail "a dry run needs its data"
train --output run --trace trace.json --dry-run >printed || fail "a dry run failed"
grep -q '^output = run$' printed || fail "a dry run left out --output"
if [ -e run ] || [ -e trace.json ]; then fail "a dry run wrote files"; fi

# Images are decoded in memory, not into the cache.
mkdir -p photos/a photos/b
for i in 1 2 3 4 5 6; do
    for class in a b; do
        printf 'BM\x3a\0\0\0\0\0\0\0\x36\0\0\0\x28\0\0\0\1\0\0\0\1\0\0\0\1\0\x18\0' >"photos/$class/$i.bmp"
        { head -c 24 /dev/zero; printf '%s\0' "$class$i$i"; } >>"photos/$class/$i.bmp"
    done
done
expect 2 "3 numbers for 2 classes" train --data photos --data.cache cache --model softmax --class-weights 1,2,3 --dry-run
[ ! -e cache ] || fail "a dry run wrote the image cache"

# A run file trains as its command does, also where the plan follows the hosts.
hash_of() { "$TALLY" train "$@" --quiet --json 2>err | grep -o '"final_model_xxh3":"[0-9a-f]*"'; }
hosts=(--comm "sim:ranks=6,node=2")
for method in "--mix gossip" "--mix gossip --groups 6" "--mix outer" --strategy={allreduce,vote,powersgd,diloco,pdadmm}; do
    read -ra job <<<"--model mlp:hidden=8x8 --steps 4 --threads 1 $method"
    expected=$(hash_of "${job[@]}" "${hosts[@]}") || fail "$method: $(<err)"
    "$TALLY" train "${job[@]}" "${hosts[@]}" --dry-run --quiet >run.ini
    [[ $(hash_of run.ini) == "$expected" ]] || fail "the run file of $method trains another model"
done
job=(--model softmax --steps 4 --threads 1 --mix gossip)
"$TALLY" train "${job[@]}" --hosts 2 --dry-run --quiet >run.ini
[[ $(hash_of run.ini "${hosts[@]}") == "$(hash_of "${job[@]}" "${hosts[@]}")" ]] || fail "a run file keeps the groups of other hosts"

# A terminal gets a summary under the standard names, with the defaults that the table decides.
python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$TALLY" train --data table.csv --label label --rule.beta2 0.9 \
    --dry-run --quiet </dev/null | tr -d '\r' >summary
grep -q -- '--optimizer  *adamw:.*beta2=0.9' summary || fail "no optimizer: $(cat summary)"
grep -q -- '--epochs  *100 .*for about 3000 steps' summary || fail "not the table's epochs: $(cat summary)"
if grep -qE 'rule|census|nap' summary || [ "$(wc -l <summary)" -gt 15 ]; then fail "no summary: $(cat summary)"; fi

"$TALLY" train --help-all >help
grep -q -- '--data.KEY' help || fail "the help lacks --data.KEY"
grep -qE '^  text +transformer +adamw +\* +cosine ' help || fail "the help lacks the defaults for text"
finish
