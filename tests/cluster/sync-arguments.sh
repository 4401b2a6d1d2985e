#!/usr/bin/env bash
# What the arguments of a program make tally launch --sync copy, and when it refuses.  No host is contacted.
. "$(dirname "$0")/../program/lib.sh"
command -v git >/dev/null || skip "needs git"
export HOME=$work/home XDG_CONFIG_HOME='' XDG_CACHE_HOME='' GIT_CONFIG_NOSYSTEM=1
unset PYTHONPATH MPIEXEC
launch=("$TALLY" launch -n 1 --sync-list)

enter() { mkdir -p "$HOME/$1" && cd "$HOME/$1" || exit 1; }
create() { for file; do mkdir -p "$(dirname "$file")" && echo "$file" >"$file"; done; }

# copies FILES ARGUMENTS...: these files are copied, besides those of $project.
copies() {
    local found expected
    "${launch[@]}" "${@:2}" >"$work/out" 2>"$work/err" || fail "${*:2}: $(<"$work/err")"
    found=$(sed "s|.* $PWD/||" "$work/out" | grep -v '^ ' | sort | xargs)
    expected=$(xargs -n 1 <<<"$project $1" | sort | xargs)
    [[ $found == "$expected" ]] || fail "${*:2} copies '$found', not '$expected'"
}

# refuses PATTERN ARGUMENTS...
refuses() {
    ! "${launch[@]}" "${@:2}" >"$work/out" 2>"$work/err" || fail "${*:2} is not refused"
    grep -qE -- "$1" "$work/err" || fail "${*:2} does not say '$1': $(<"$work/err")"
}

script=(python3 train.py)
for kind in plain git; do
    enter $kind
    create train.py conf/{a.yaml,own.local} data/{download.sh,.env,a.csv,raw/deep/b.csv} weights/{w.bin,.index,hf_token.txt} \
        scratch/{try.py,notes} wandb/run/log wiki/page test/page debug
    ln -s scratch/notes link
    printf '%s\n' '*.local' '*.csv' {weights,scratch,wandb,wiki,test}/ debug .gitignore >.gitignore
    [[ $kind == plain ]] || git init -q
    project="conf/a.yaml data/download.sh link train.py"
    data="data/a.csv data/raw/deep/b.csv"

    # A named folder arrives whole, without credentials.  A script's folder is not named.
    copies "$data scratch/try.py weights/.index weights/w.bin" python3 scratch/try.py --data data --model=weights
    for argument in data "trainSet.root=data" "./wiki/../data/" 'data/**/*.csv' 'data/{a.csv,raw}' 'data/a.csv,data/raw' 'data/*'; do
        copies "$data" "${script[@]}" "$argument"
    done
    for argument in "--data=~/$kind/data" '{"wiki": "data/a.csv", "test": "data/raw"}' "files=['data/a.csv', 'data/raw']"; do
        copies "$data" "${script[@]}" "$argument"
    done
    copies "wiki/page test/page" "${script[@]}" --inputs wiki test

    # Or the launch is refused, until the user decides.
    refuses 'a part of .*/conf, .*/conf/own.local is ignored' "${script[@]}" --config conf
    copies conf/own.local --sync-include conf "${script[@]}" --config conf
    copies "" --sync-exclude '*.local' "${script[@]}" --config conf
    refuses 'is ignored by git' "${script[@]}" --data .
    copies "" "${script[@]}" --output .
    copies "" doctor --output .

    # A word is no path.
    copies "" "${script[@]}" --report_to tensorboard wandb --split=test logger=wandb --mode debug --exclude '*.csv'
    copies "" "${script[@]}" --config.report_to=wandb --output_reporter wandb model.report_to=wandb --parallelism data
    refuses 'cannot tell' "${script[@]}" --config.source=wiki
    copies "" python3 -u -m conf
    copies wandb/run/log "${script[@]}" --log-dir wandb
    for word in wiki debug; do
        refuses "cannot tell whether an argument means .*/$word," "${script[@]}" --foo $word
        copies "" --sync-exclude $word "${script[@]}" --foo $word
    done
    copies wiki/page "${script[@]}" --foo wiki/
done

project=
copies "" true --report_to conf
create vote
copies "" train --data digits --strategy vote
create texts/{a,token}.txt
for command in "true texts/" "true texts/*.txt" "train --data texts"; do
    read -ra words <<<"$command"
    refuses 'texts/token.txt' "${words[@]}"
done
copies "texts/a.txt texts/token.txt" --sync-include texts/token.txt true texts/
mkfifo wiki/pipe
refuses 'wiki/pipe cannot be read' true wiki/
ln -s "$HOME" test/home
refuses 'home folder through the link' true test/

# A checkpoint is never copied in part, and a named one brings its run.
enter runs
create train.py
cp -r "$golden/../compat/5/runs/async" run
git init -q
project="train.py $(find run -type f)"
echo '*.safetensors' >.git/info/exclude
copies "" "${script[@]}"
echo run >.git/info/exclude
for named in run run/checkpoints/step-0000000000{60,20}; do copies "" "${script[@]}" --foo "$named"; done

# Only git knows all its rules.
enter failing/inner
create train.py
git init -q ..
git init -q
GIT_TEST_ASSUME_DIFFERENT_OWNER=1 refuses 'needs git .*(dubious ownership|unsafe repository)' "${script[@]}"
mkdir "$work/bin"
ln -s /bin/true "$work/bin/python3"
launch=(env "PATH=$work/bin" "${launch[@]}")
refuses 'needs git .*git: .*not found' "${script[@]}"
launch=("${launch[@]:2}")
mkdir -p .git/info
rm -f .git/info/exclude
ln -s exclude .git/info/exclude
refuses 'needs git .*unable to access' "${script[@]}"
rm .git/info/exclude
echo damaged >.git/index
refuses 'needs git .*index' "${script[@]}"
rm .git/{index,HEAD}
refuses 'needs git .*not a git repository' "${script[@]}"

# Neither a wrapper of mpirun nor a remote shell gets credentials, whatever they are asked.
install /dev/stdin "$work/bin/recorder" <<END
#!/bin/sh
echo "\$ORDINARY \$HF_TOKEN" >>"$work/seen"
[ "\$1" != --version ] || echo "mpirun (Open MPI) 4.1.4"
END
export ORDINARY=ordinary HF_TOKEN=made-up MPIEXEC=$work/bin/recorder
"$TALLY" launch -n 1 true 2>"$work/err"
"$TALLY" launch --host 127.0.0.2 --remote-shell "$MPIEXEC" --sync-cache list >"$work/out" 2>"$work/err"
[[ $(grep -c ordinary "$work/seen") -ge 4 ]] || fail "not all were started: $(<"$work/err")"
! grep made-up "$work/seen" || fail "a credential was passed on"
finish
