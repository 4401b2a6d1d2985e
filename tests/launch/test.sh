#!/usr/bin/env bash
# test.sh SOURCE — launch/test, on a small project: what it selects, installs, counts, shows and returns.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
source=${1:?say where the source is}

mkdir -p "$work/launch" "$work/tests/"{good,bad,absent,python,skips}
cp "$source/launch/test" "$work/launch"
printf '#!/bin/sh\necho "setup $*"\n' >"$work/launch/setup"
chmod +x "$work/launch/setup"
cp "$work/launch/setup" "$work/tests/python/environment"
cd "$work" || exit 1
cat >CMakePresets.json <<'END'
{"version": 6, "configurePresets": [{"name": "release", "generator": "Ninja", "binaryDir": "build/release"},
                                    {"name": "double", "generator": "Ninja", "binaryDir": "build/double"}]}
END
cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(Small NONE)
enable_testing()
include($source/tests/support/testing.cmake)
add_custom_target(broken COMMAND sh -c "echo a compiler error; false" VERBATIM)
tally_check(first TIER quick FOLDER good COMMAND true)
tally_check(second TIER ci USES browser FOLDER good COMMAND true)
tally_check(flaky TIER all FOLDER bad COMMAND sh -c "echo the reason && ! mkdir $work/tried")
tally_check(torch TIER all USES torch FOLDER python COMMAND $source/tests/python/environment python)
tally_check(undeclared TIER all COMMAND sh -c "$source/tests/python/environment python || true")
tally_check(busy TIER all COMMAND sh -c "(ulimit -t 2 && exec md5sum /dev/zero) || true")
tally_check(idle TIER all COMMAND sleep 1)
tally_check(full TIER all COMMAND printenv TALLY_TEST_FULL)
tally_check(format STEP style TIER quick COMMAND true)
include(extra.cmake OPTIONAL)
tally_check(unbuilt TIER all FOLDER absent NEEDS broken COMMAND true)
tally_check(parts TIER all FOLDER skips COMMAND printf "SKIPPED: one\nSKIPPED: two\n")
tally_check(no_data TIER all FOLDER skips COMMAND sh -c "echo SKIPPED: needs TALLY_TEST_DATA && exit 77")
tally_check(silent TIER all FOLDER skips COMMAND sh -c "exit 77")
add_custom_target(slow COMMAND sh $work/slow-once)
tally_check(later TIER all FOLDER later IN double NEEDS slow COMMAND true)
tally_check(earlier TIER all FOLDER earlier COMMAND timeout 100 sh $work/await-build)
END
echo "test -s $work/pid || { echo \$\$ >$work/pid && exec sleep 1000; }" >slow-once
echo "until test -s $work/pid; do sleep 0.1; done" >await-build
unset CI TALLY_TEST_FULL TALLY_PYTHON TALLY_TEST_DATA
export XDG_CACHE_HOME=$work/cache

# prints CODE NAMES PATTERN...: launch/test NAMES exits with CODE, and a line matches each pattern.
prints() {
    local code=$1 names=$2 got pattern
    shift 2
    # shellcheck disable=SC2086
    bash launch/test $names >out 2>&1
    got=$?
    [ "$got" -eq "$code" ] || fail "$names: exit $got, expected $code: $(cat out)"
    for pattern; do grep -q -- "$pattern" out || fail "$names: no \"$pattern\" in: $(cat out)"; done
}

prints 0 tests/good/ "^== good: building" "^good: 1/2 .* passed" "^good: 2/2 .* passed" "^2 passed, 0 failed, 0 skipped$"
prints 0 busy "busy passed (.* s, [1-9][0-9]*\.[0-9] s of CPU)$"
prints 0 idle "idle passed (.* s, 0\.[0-4] s of CPU)$"
grep -qx "0.. idle idle" build/logs/cpu-times || fail "the CPU times are $(cat build/logs/cpu-times)"
prints 0 second "^1 passed, 0 failed, 0 skipped$"
prints 1 "bad good" "^the reason$" "^2 passed, 1 failed, 0 skipped$" # it would pass a second time
prints 1 "absent good" "^a compiler error$" "^2 passed, 1 failed, 0 skipped$"
prints 0 python "^skipped in python: torch: needs .*launch/setup --test.*TALLY_PYTHON" "^0 passed, 0 failed, 1 skipped$"
CI=true prints 1 python "^FAILED.* torch: needs" "^0 passed, 1 failed, 0 skipped$"
TALLY_PYTHON=/bin/true prints 0 python "^1 passed, 0 failed, 0 skipped$"
TALLY_PYTHON=$work/none prints 1 python "TALLY_PYTHON=.* is not an executable"
prints 0 skips "parts: one$" "parts: two$" "no_data: needs" "silent: it gives no reason$" "^1 passed, 0 failed, 4 skipped$"
CI=true prints 1 skips "^FAILED.* silent" "^1 passed, 1 failed, 3 skipped$"

# The second step's build starts during the tests of the first, and is stopped when its own turn comes.
prints 0 "earlier double" "^2 passed, 0 failed, 0 skipped$"
# At the lowest priority, a process may wait for a core long after its signal.
background_build_ended() { ! pgrep --pidfile pid --runstates S,R,D >/dev/null; }
await background_build_ended

# Open MPI's session directory outlasts a job, and is removed after the last test.
if [[ $(mpirun --version 2>&1) == *"(Open MPI) 4."* ]]; then
    mkdir tmp
    cat >session <<'END'
used=$(mpirun --allow-run-as-root -n 1 printenv OMPI_MCA_orte_top_session_dir) && test -d "$used"
END
    echo "tally_check(session TIER all COMMAND sh $work/session)" >extra.cmake
    TMPDIR=$work/tmp prints 0 session "^1 passed, 0 failed, 0 skipped$"
    rmdir tmp || fail "left in TMPDIR: $(find tmp)"
    rm extra.cmake
fi

# ---- tiers ----

for tier in "" --quick; do
    prints 0 "$tier" "^quick/release: 1/1 first passed" "^2 passed, 0 failed, 0 skipped$"
    [[ $(grep -m 1 '^==' out) == *style* ]] || fail "style is not first: $(cat out)"
    [[ $(grep ^setup out) == "$(printf 'setup --test-packages %s\n' criterion tools)" ]] ||
        fail "quick installs more: $(cat out)"
done
prints 0 --ci "^setup --test-packages browser$" "^ci/release: 1/1 second passed" "^3 passed, 0 failed, 0 skipped$"
prints 0 "--quick good" "^1 passed, 0 failed, 0 skipped$"
prints 0 "--all full good double" "^4 passed, 0 failed, 0 skipped$"
prints 1 full "^0 passed, 1 failed"
prints 2 "--quick second" "no step, folder or test second in the tier quick"
TALLY_PYTHON=/bin/true prints 1 undeclared "USES torch"
mkdir -p cache/tally/venv-latest && touch cache/tally/venv-latest/complete
prints 0 "latest python" "^latest: 1/1 torch passed" "^1 passed, 0 failed, 1 skipped$"

# refused DECLARATION PATTERN
refused() {
    echo "$1" >extra.cmake
    prints 1 "" "$2" "^0 passed, 1 failed, 0 skipped$"
    rm extra.cmake
}
refused "tally_check(new COMMAND true)" "new is in no tier"
refused "add_test(NAME new COMMAND true)" "new is in no tier"
refused "tally_check(new TIER quick USES torch COMMAND true)" "cannot be in the tier quick"
refused "tally_check(new TIER ci USES troch COMMAND true)" "launch/setup does not know"
refused "tally_check(new TIER ci IN sanitise COMMAND true)" "no such step"

prints 2 nonesuch "there is no step, folder or test nonesuch"
prints 2 --quikc "is not an option"
finish
