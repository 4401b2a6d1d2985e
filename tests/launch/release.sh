#!/usr/bin/env bash
# release.sh SOURCE — what launch/release refuses and what it leaves, in a small repository with a mock launch/test.
. "$(dirname "$0")/../program/lib.sh"

source=$(realpath "$1")
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@localhost
mkdir "$work/clone" && cd "$work/clone" || exit 1

# The real files are copied, so this test also fails if their versions differ.
(cd "$source" && cp --parents .gitignore CITATION.cff include/tally/tally.{h,F90} launch/release \
    src/python/tally/_version.py "$work/clone")
version=$(sed -n 's/^version: //p' CITATION.cff)
mkdir -p docs tests/install tests/compat/1/runs/a "tests/release/${version%.*}"
echo "{}" >"tests/release/${version%.*}/outputs.json"
echo "## From 0.0 to ${version%.*}" >docs/upgrading.md
echo "soname: libtally.so.${version%%.*}" >tests/install/abi.txt
echo "{\"version\": \"$version\"}" >tests/compat/1/runs/a/manifest.json
export BUILT=build/release/dist/$version
cat >launch/test <<'END'
#!/usr/bin/env bash
mkdir -p "$BUILT" && echo wheel >"$BUILT/a.whl"
git ls-files | grep -vx "${OMITTED:-}" | tar -czf "$BUILT/a.tar.gz" --transform 's,^,a/,' -T -
[[ -z ${EDITED:-} ]] || echo >>"$EDITED"
[[ -n $CI && " $* " != *" ${FAILING:-} "* ]]
END
chmod +x launch/test

expect 1 "not a git checkout" launch/release
git init -q && git add . && git commit -qm first
good=$(git rev-parse HEAD)

# refuses WORDS COMMAND...: and leaves no release.  Restores the good commit.
refuses() {
    expect 1 "$@"
    [[ ! -e dist/$version ]] || fail "there is a release although: $1"
    git reset -q --hard "$good" && git clean -qfd
}

# refuses_commit WORDS: with the working tree's changes committed.
refuses_commit() {
    git commit -qam change --allow-empty
    refuses "$1" launch/release
}

expect 2 "unexpected argument '--publish'" launch/release --publish
expect 2 "unexpected argument 'v2'" launch/release v1 v2
refuses "is v$version, not v99.0.0" launch/release v99.0.0
for file in CITATION.cff untracked; do
    echo >>$file
    refuses "not clean" launch/release --check
done
for file in CITATION.cff src/python/tally/_version.py; do
    sed -i "s/$version/${version}1/" $file
    refuses_commit "$file does not have the version"
done
for part in MAJOR MINOR PATCH; do
    sed -i "/define TALLY_VERSION_$part /s/\$/1/" include/tally/tally.h
    refuses_commit "expected the line: #define TALLY_VERSION_$part"
done
sed -i 's/tally_version_minor = /&1/' include/tally/tally.F90
refuses_commit "tally.F90 does not have the version"
sed -i "s/$version/$version-dev/" include/tally/tally.h
refuses_commit "is not MAJOR.MINOR.PATCH"
for entry in "## From 0.0 to ${version%.*}1" "## From ${version%.*} to 0.0" "From 0.0 to ${version%.*}"; do
    echo "$entry" >docs/upgrading.md
    refuses_commit "has no section"
done
echo "soname: libtally.so.0" >tests/install/abi.txt
refuses_commit "check-abi --renew"
sed -i "s/$version/0.0.0/" tests/compat/1/runs/a/manifest.json
refuses_commit "has no run"
rm tests/release/*/outputs.json
refuses_commit "are not recorded"
launch/release --check "v$version" >"$work/out" || fail "--check refuses a good commit"
[[ ! -e build ]] || fail "tests have run after a refusal, or with --check"

for test in install_abi install_compat program_plan-table program_earlier-releases wheel_install wheel_from_archive; do
    refuses "a test has failed" env FAILING=$test launch/release
done
refuses "has changed during the tests" env EDITED=CITATION.cff launch/release
refuses "other files than the commit" env OMITTED=CITATION.cff launch/release

launch/release >"$work/out" || fail "a good commit is refused"
[[ $(cd "dist/$version" && sha256sum --check SHA256SUMS | grep -c OK) == 2 ]] || fail "the checksums"
[[ -z $(git tag) ]] || fail "it has made a tag"
eval "$(tail -n 1 "$work/out")"
[[ $(git describe) == "v$version" ]] || fail "the printed command does not make the tag"
launch/release "v$version" >"$work/out" && grep -q "already names this commit" "$work/out" || fail "on the tag"
refuses "a test has failed" env FAILING=install_abi launch/release # the earlier files are removed
refuses_commit "already names the commit ${good::12}"
finish
