#!/usr/bin/env bash
# Which flags of a resumed run override its stored options.
. "$(dirname "$0")/../lib.sh"

cd "$work" || exit 1
export TALLY_CACHE=$work/cache
awk 'BEGIN { srand(1); for (n = 0; n < 2500; n++) { i = 1 + int(700 * rand()); print i % 2, i ":1", 800 + int(700 * rand()) ":1" } }' >rows.svm
train() { "$TALLY" train --threads 1 --quiet --json "$@" >out 2>err || fail "$*: $(<err)"; }
begin() { rm -rf run && train "$@" --output run && nested options <out >first; }
# shellcheck disable=SC2053 # the value is a pattern
has() { [[ $(nested options "$1" <out) == $2 ]] || fail "$3: --$1 is $(nested options "$1" <out), expected $2"; }

# As release 0.7 stored a run.  A manifest of format 1 needs no checksum.
forget_flags() {
    python3 - <<'PYTHON'
import json, pathlib
path = pathlib.Path("run/manifest.json")
manifest = json.loads(path.read_text())
del manifest["flags"], manifest["manifest"]
path.write_text(json.dumps({**manifest, "format": "tally run 1"}))
PYTHON
}

# ---- the first command, with --resume in place of --output ----

digits="--data digits --model mlp:hidden=8 --steps 6"
for flags in "--data rows.svm --model mlp:hidden=8 --steps 6" "--data rows.svm --model softmax --steps 6" \
    "$digits --comm sim:ranks=3 --strategy async --consistency local_sgd:every=2,form=predicted" \
    "$digits --comm sim:ranks=3 --trainer server --shards sizes" \
    "$digits --comm sim:ranks=2 --strategy allreduce --mix outer:every=2" \
    "$digits --comm sim:ranks=2 --pipeline 2 --batch-size 32 --precision auto --validate auto" \
    "$digits --comm sim:ranks=3 --global-batch-size 100 --strategy sparseloco --mix.every 2"; do
    read -ra words <<<"$flags"
    begin "${words[@]}"
    train "${words[@]}" --resume run
    nested options <out | cmp -s - first || fail "repeated, $flags has $(nested options <out) for $(<first)"
    [[ $flags != *--pipeline* && $flags != *--global* ]] || continue
    forget_flags
    train "${words[@]}" --resume run
    # The migration of that format adds the encoding.
    nested options <out | sed s/,encoding=undeclared// | cmp -s - first ||
        fail "without stored flags, $flags has $(nested options <out) for $(<first)"
done

# ---- a changed flag ----

begin --data digits --model mlp:hidden=8 --steps 2 --comm sim:ranks=2 --strategy diloco
forget_flags
train --resume run --steps 4 --comm sim:ranks=2 --strategy allreduce
has mix none "another strategy without stored flags"

begin --data digits --model mlp:hidden=8 --steps 2 --comm sim:ranks=2 --strategy vote
train --resume run --steps 4 --comm sim:ranks=2 --strategy auto --compression topk
has exchange 'gather*' "a compressor with --strategy auto"

begin --data rows.svm --model mlp:hidden=8,dropout=0.1 --steps 2 --lr 0.004
train --resume run --steps 4 --model mlp:hidden=8
has model '*sparse=true*' "a derived key"
has model '*dropout=0,*' "a key that is no longer given"
train --resume run --steps 6 --lr 0.001
train --resume run --steps 8
has rate 0.001 "an override"
train --resume run --steps 10 --lr 0.004
has rate 0.004 "the first command's value after an override"

begin --data digits --model mlp:hidden=8 --steps 2 --comm sim:ranks=2 --optimizer adamw:beta2=0.9,nu=0.6 --weight-decay 0.3 --compression topk:k=0.3
train --resume run --steps 4 --comm sim:ranks=2 --optimizer adamw:beta1=0.8 --compression topk
has rule '*beta1=0.8,beta2=0.9,*decay=0.3*nu=0.6*' "hyperparameters that are not given again"
has codec 'topk:k=0.3*' "a hyperparameter that is not given again"

# ---- a job script is repeated after a change by hand ----

script=(--data digits --model mlp:hidden=8 --lr 0.1 --steps 2 --comm sim:ranks=2)
begin "${script[@]}"
train --resume run --strategy vote --steps 4 --comm sim:ranks=2
nested options <out >changed
train --resume run --comm sim:ranks=2
train "${script[@]}" --auto-resume run
nested options <out | cmp -s - changed || fail "the script has changed $(<changed) to $(nested options <out)"
grep -q "has seen this command before" err || fail "the script's flags are dropped silently"
train "${script[@]}" --resume run --output fork
has rate 0.1 "the script's flags for a new folder"
expect 0 "this resume changes --lr from .* to 0.0005$" "$TALLY" train --resume run --lr 0.0005 --steps 6 --comm sim:ranks=2
train --resume run --lr 0.002 --steps 8 --comm sim:ranks=2
train --resume run/checkpoints/step-*6 --lr 0.001 --comm sim:ranks=2
train --resume run --lr 0.002 --steps 8 --comm sim:ranks=2
has rate 0.001 "a command from after the checkpoint to which the run went back"
train --resume run/checkpoints/step-*6 --lr 0.002 --steps 8 --comm sim:ranks=2
has rate 0.002 "earlier flags with a checkpoint"

# ---- the script stages its inputs in a new folder each time ----

stage() {
    rm -rf scratch-* && mkdir "scratch-$1" && cp rows.svm "scratch-$1" && cp rows.svm "scratch-$1/test.svm"
    cp -r "$golden/lm/gpt2" "scratch-$1/model"
    seq 3000 >"scratch-$1/text.txt"
}
for inputs in "--data @/rows.svm --test-data @/test.svm --model softmax" "--data libsvm:train=@/rows.svm --model softmax" \
    "--data @/text.txt --model @/model --batch-size 2"; do
    stage 1
    read -ra words <<<"${inputs//@/scratch-1}"
    begin "${words[@]}" --lr 0.001 --steps 2
    train --resume run --lr 0.002 --steps 3
    for folder in 2 3 1; do
        stage $folder
        read -ra words <<<"${inputs//@/scratch-$folder}"
        train "${words[@]}" --lr 0.001 --steps 2 --auto-resume run
        has rate 0.002 "$inputs in folder $folder"
        has data "*scratch-$folder/*" "$inputs in folder $folder"
        ! grep -E 'reset|this resume changes' err || fail "$inputs in folder $folder"
        train "${words[@]}" --resume run --lr 0.002 --steps $((folder == 1 ? 6 : folder + 2))
    done
done

# ---- fewer steps than the run has taken ----

for method in "--strategy allreduce" "--strategy async" "--trainer server:servers=2" "--trainer server --consistency bsp" \
    "--trainer server:servers=all" "--trainer hogwild" "--strategy pdadmm" "--trainer layerwise"; do
    read -ra words <<<"$method"
    begin --data digits --model mlp:hidden=8x8 "${words[@]}" --steps 6 --comm sim:ranks=3,node=3
    weights=$(field final_weights_xxh3 <out)
    train --resume run --steps 3 --comm sim:ranks=3,node=3
    [[ $(nested steps <out) == 6 && $(field final_weights_xxh3 <out) == "$weights" ]] || fail "$method with fewer steps: $(<out)"
done

# ---- a repeated flag beside a changed one that would hide its stored value ----

begin --data digits --model mlp:hidden=8 --epochs 1 --steps 2
train --resume run --epochs 2 --steps 2
has steps 2 "repeated --steps"
begin --data digits --model mlp --model.hidden 8 --steps 2
train --resume run --model mlp:dropout=0.1 --model.hidden 8 --steps 4
has model 'mlp:hidden=8,*dropout=0.1*' "a repeated key"

# ---- a repeated flag takes effect once the flag that overrode it is gone ----

words=(--data digits --model mlp:hidden=8 --epochs 1 --batch-size 32)
begin "${words[@]}" --steps 2 --model.dropout 0.3
train "${words[@]}" --steps 2 --model.dropout 0.3 --resume run
[[ $(nested steps <out) == 2 ]] || fail "the repeated trial ends at step $(nested steps <out)"
train "${words[@]}" --resume run
[[ $(nested steps <out) == 45 ]] || fail "--epochs after a trial with --steps ends at step $(nested steps <out)"
has model '*dropout=0' "a key that is no longer given"
begin --data digits --model mlp --model.hidden 8 --model.dropout 0.3 --steps 2
train --resume run --model mlp --steps 4
has model 'mlp:hidden=8,*dropout=0' "a key that defines the weights"
begin --data digits --model mlp:hidden=8 --global-batch-size 32 --batch-size 8 --steps 2
train --resume run --global-batch-size 32 --steps 4
has batch 8 "the micro-batches of a repeated global batch size"

# ---- a flag that cannot take effect is refused ----

refused() { expect 8 "$1" "$TALLY" train --resume run --threads 1 --quiet "${@:2}"; }
begin --data digits --model mlp:hidden=8 --steps 2 --batch-size 16
refused "global batch size" --batch-size 16 --accumulate 2
mv run base
mkdir -p old/parts/{train,test}
for name in train/0 train/1 test/0; do
    awk -v name=$name 'BEGIN { print "a,b,y"; for (i = 0; i < 60; i++) print i % 7 + i / 100 "," length(name) * i % 5 "," i % 7 + i % 2 }' \
        >old/parts/$name.csv
done
begin --data old/parts --target y --model mlp:hidden=8 --steps 2
refused "cannot change --data.ignore from" --data.ignore b
refused "cannot change --data.scale from" --data.scale none
refused "cannot change --data.target from" --target a
refused "did not start from base" --init-from base
refused "cannot change --model.init from" --model.init he
train --resume run --target 3 --data.scale auto

# ---- the data or the run has moved ----

cp old/parts/train/0.csv old/nodes.csv
cp old/parts/train/1.csv old/train.csv
cp old/parts/test/0.csv old/test.csv
awk 'BEGIN { for (i = 0; i < 60; i++) print i "," (i + 7) % 60 }' >old/edges.csv
mkdir old/sparse && head -n 200 rows.svm >old/sparse/0.txt && cp old/sparse/0.txt old/corpus.dat
loss() { "$TALLY" eval "$@" --threads 1 --json 2>err | field loss; }

# moves PATH SPLIT FLAGS...: the run is trained on old/PATH, which FLAGS name.
moves() {
    local path=new/$1 split=$2 expected score
    shift 2
    begin "$@" --steps 2
    rm -rf twin && cp -r run twin
    score=$(loss run --split "$split")
    train --resume twin --steps 4
    expected=$(nested final_weights_xxh3 <out)
    mv old new
    within 1e-6 "$(loss run --split "$split" --data "$path")" "$score" || fail "eval on $path: $(<err)"
    train --init-from run --data "$path" --steps 1
    train --resume run --data "$path" --steps 4
    [[ $(nested final_weights_xxh3 <out) == "$expected" ]] || fail "the run on $path does not continue as itself"
    mv new old
}
mlp=(--model mlp:hidden=8)
moves parts test --data old/parts --target y "${mlp[@]}"
moves train.csv test --data old/train.csv --test-data old/test.csv --label y --data.ignore b "${mlp[@]}"
moves nodes.csv test --data old/nodes.csv --edges old/edges.csv --label y --data.hops 1 "${mlp[@]}"
moves sparse validate --data libsvm:train=old/sparse --validate 20 "${mlp[@]}"
moves corpus.dat test --data text:file=old/corpus.dat,tokens=bytes --model transformer:layers=1,heads=1,width=8,block=8

unreadable=(env LD_PRELOAD="$FILE_FAULTS" FAULT_DIR="$(pwd -P)" FAULT=eio@1+)
for folder in run "$work/run"; do
    rm -rf run moved && mkdir run && cp -r old/parts run/data
    train --data "$folder/data" --label y "${mlp[@]}" --steps 2 --output run
    score=$(loss run)
    mv run moved
    within 1e-6 "$(loss moved/checkpoints/step-*2)" "$score" || fail "eval of a moved run: $(<err)"
    expect 3 "moved/data: Input/output error" "${unreadable[@]}" FAULT_MATCH='stat */moved/data' \
        "$TALLY" train --resume moved
    train --resume moved --steps 4
done

# Data that cannot be examined has not moved.
train --data old/train.csv --label y "${mlp[@]}" --steps 2 --output stays
expect 3 "train.csv: Input/output error" "${unreadable[@]}" FAULT_MATCH='stat */old/train.csv' \
    "$TALLY" eval stays --data old/test.csv

# ---- other data does not get the options of the run's data ----

python3 - <<'PYTHON'
import json, pathlib, random, struct, zlib

def write(name, data):
    pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
    pathlib.Path(name).write_bytes(data)

def chunk(data):
    return struct.pack(">I", len(data) - 4) + data + struct.pack(">I", zlib.crc32(data))

def array(name, shape, data):
    header = f"{{'descr': '|u1', 'fortran_order': False, 'shape': {shape}}}".ljust(117) + "\n"
    write(name, b"\x93NUMPY\1\0v\0" + header.encode() + data)

r = random.Random(1)
for i in range(40):
    write(f"{('photos', 'holdout')[i // 20]}/{'ab'[i % 2]}/{i}.png",
          b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR" + struct.pack(">II5B", 4, 4, 8, 0, 0, 0, 0)) +
          chunk(b"IDAT" + zlib.compress(b"".join(b"\0" + r.randbytes(4) for _ in range(4)))) + chunk(b"IEND"))
for name in "trained", "other":
    array(f"{name}/x.npy", (20, 4, 4), r.randbytes(320))
array("trained/labels.npy", (20,), bytes([0, 1] * 10))
for name, keys in ("trained", ("q", "a")), ("other", ("prompt", "completion")):
    write(f"{name}/train.jsonl", "".join(json.dumps(dict.fromkeys(keys, str(i))) + "\n" for i in range(30)).encode())
PYTHON
samples() { "$TALLY" eval run "$@" --threads 1 --json 2>err | field samples; }

begin --data photos --data.size 4 "${mlp[@]}" --steps 1
rm -r photos
[[ $(samples --data holdout) == 20 ]] || fail "without the training images, eval does not score a whole folder: $(<err)"

begin --data trained/x.npy --data.labels trained/labels.npy "${mlp[@]}" --steps 1
expect 2 "has no labels" "$TALLY" eval run --data other/x.npy --split train
cp trained/x.npy copy.npy
[[ $(samples --data copy.npy --split train) == 20 ]] || fail "eval on a copy of the arrays: $(<err)"

language_model=(--model "transformer:layers=1,heads=1,width=8,block=8")
begin --data trained/train.jsonl --data.columns prompt=q+completion=a "${language_model[@]}" --steps 1
mv trained renamed
train --init-from run --data other/train.jsonl --steps 1
train --init-from run --data renamed/train.jsonl --steps 1

seq 1000 | tr 0-9 a-j >corpus.txt
begin --data corpus.txt --data.stride 2 --data.validate 0.3 "${language_model[@]}" --steps 1
[[ $(samples --data corpus.txt --split train) == "$(samples --data text:file=corpus.txt --split train)" ]] ||
    fail "eval of a given text takes the stride or the validation set of training"

begin --data rows.svm "${mlp[@]}" --steps 1
expect 4 "not trained on a table with columns" "$TALLY" eval run --data old/train.csv

# ---- a run that has stopped early stays finished ----

for strategy in allreduce async; do
    words=(--data digits --model mlp:hidden=32 --epochs 200 --lr 0.01 --early-stop 1 --comm sim:ranks=3 --strategy "$strategy")
    begin "${words[@]}"
    steps=$(nested steps <out)
    train "${words[@]}" --resume run
    [[ $(nested steps <out) == "$steps" ]] || fail "$strategy stops at step $steps, and resumes until $(nested steps <out)"
    train "${words[@]}" --resume run --early-stop 3
    (($(nested steps <out) > steps)) || fail "$strategy ignores a higher --early-stop"
done

# ---- the ranks agree on the order, although only one of them has a low limit ----

if [[ -n $MPIEXEC ]]; then
    words=(train --data rows.svm --steps 2 --threads 1 --quiet --json)
    $MPIEXEC -n 1 "$TALLY" "${words[@]}" : -n 1 env TALLY_LARGE_DATA_BYTES=1 "$TALLY" "${words[@]}" >out 2>err ||
        fail "unequal limits: $(<err)"
    has shards 'blocks*' "unequal limits"
fi

TALLY_LARGE_DATA_BYTES=1 begin --data rows.svm --steps 2 --validate 100
expect 8 "trained on; resume with --shards blocks" "$TALLY" train --resume run --steps 4 --shards iid
begin --data rows.svm --steps 2 --validate 100
expect 8 "would validate on samples that it has trained on" "$TALLY" train --resume run --steps 4 --shards blocks

# ---- without flags, a run that validation has ended among its cycles stays ended ----

begin --data rows.svm --model softmax --validate 500 --schedule cosine:restart=5 --steps 2000
ended=$(nested steps <out)/$(field final_model_xxh3 <out)
((${ended%/*} < 2000)) || fail "the cycles did not end the run: $ended"
train --resume run
[[ $(nested steps <out)/$(field final_model_xxh3 <out) == "$ended" ]] || fail "it went on after $ended: $(<out)"

# ---- a simulation continues, and the seconds of two clocks are not added ----

is_timed() { "$TALLY" report run --format markdown | grep -Eq "\| $1 \| [0-9]"; }
small=(--data digits --model softmax --steps 2)
begin "${small[@]}" --hosts 3 --ranks-per-host 2 --link 1mbit,50us
comm=$(nested options comm <out)
train --resume run --steps 4
has comm "$comm" "a resumed simulation"
train --resume run --steps 6 --hosts 2
has comm 'sim:ranks=4,*node=2,*beta=8e-06,*' "other hosts"
train --resume run --steps 8 --ranks-per-host 1 --link 1gbit,50us
has comm 'sim:ranks=2,*node=1,*beta=8e-09,*' "another link"
is_timed simulated || fail "a resumed simulation has no time"
train --resume run --steps 10 --comm auto
! is_timed measured || fail "simulated seconds count as measured"
begin "${small[@]}" --ranks 4 --link 1mbit,50us
train --resume run --steps 4 --hosts 2
has comm 'sim:ranks=2,*beta=8e-06,*' "--hosts after --ranks"
for clock in "--comm auto" "--hosts 2 --comm.clock cpu"; do
    # shellcheck disable=SC2086
    begin "${small[@]}" $clock
    train --resume run --steps 4 --comm sim:ranks=2
    ! is_timed simulated || fail "the seconds of $clock count as those of the model"
done
finish
