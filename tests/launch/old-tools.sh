#!/usr/bin/env bash
# old-tools.sh SOURCE — with too old a compiler or CMake, launch/test says what it needs, and launch/quickstart turns to
# conda-forge.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
source=${1:?needs the source folder}

cd "$work" && mkdir launch bin && cp "$source"/launch/{setup,test,quickstart} launch || exit 1
printf '#!/bin/sh\necho "the environment" >&2\nexit 9\n' | install /dev/stdin launch/environment
printf '#!/bin/sh\necho "install ok installed"\n' | install /dev/stdin bin/dpkg-query
ln -s /bin/false bin/apt-get
PATH=$work/bin:$PATH
unset TALLY_TEST_DATA

# tools GCC CLANG CMAKE: those versions; Clang 0 is none.
tools() {
    export CC="cc -U__GNUC__ -D__GNUC__=$1 -U__clang_major__ -D__clang_major__=$2"
    printf '#!/bin/sh\necho "cmake version %s"\n' "$3" | install /dev/stdin bin/cmake
}

for versions in "15 0 4.4.0" "4 21 4.4.0" "16 0 4.3.9" "16 0 3.25.1"; do
    # shellcheck disable=SC2086
    tools $versions
    expect 1 "needs GCC 16 or Clang 22, and CMake 4.4" launch/test
    expect 9 "the environment" launch/quickstart
done
for versions in "16 0 4.4.0" "4 22 4.10.1" "17 0 5.0.0"; do
    # shellcheck disable=SC2086
    tools $versions
    launch/setup || fail "the versions $versions are refused"
done
finish
