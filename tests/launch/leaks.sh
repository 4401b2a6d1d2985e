#!/usr/bin/env bash
# leaks.sh SOURCE — as the sanitize step declares its tests, a leak in a Criterion test or in one MPI rank fails the
# test, whatever becomes of the exit code; and Criterion's skips are printed for launch/test.
# shellcheck source=tests/program/lib.sh
. "$(dirname "$0")/../program/lib.sh"
source=${1:?needs the source folder}
command -v clang-22 >/dev/null || skip "needs clang-22: launch/setup --test"

cd "$work" || exit 1
cat >rank.c <<'END'
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
void *volatile block;
int main(int argc, char **argv)
{
    int rank;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    for (int i = 0; i < 3 && rank == 1 && argc > 1; i++) block = malloc(123);
    if (argc > 2) ((volatile char *)(block = malloc(1)))[1] = 0;
    fputs("done\n", stderr);
    return MPI_Finalize();
}
END
cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(Planted C)
enable_testing()
find_package(MPI REQUIRED)
set(TALLY_SANITIZE address)
set(PROJECT_SOURCE_DIR $source)
add_compile_options(-fsanitize=address -fno-omit-frame-pointer)
add_link_options(-fsanitize=address)
add_executable(tally_cli rank.c)
target_link_libraries(tally_cli MPI::MPI_C)
add_executable(planted $source/tests/launch/planted.c $source/tests/support/hooks.c)
target_link_libraries(planted criterion)
include($source/tests/support/testing.cmake)
tally_unit_run(unit_clean planted TIER quick FILTER planted/clean)
tally_unit_run(unit_leaks planted TIER quick)
tally_mpi_test(rank_clean RANKS 2 COMMAND tally_cli)
tally_mpi_test(rank_leaks RANKS 2 COMMAND tally_cli leak SAYS done)
tally_check(script_leaks TIER quick COMMAND sh -c "\$<TARGET_FILE:planted> 2>/dev/null || true" ENVIRONMENT \${unit_environment})
tally_check(script_overflows TIER quick COMMAND sh -c "\$<TARGET_FILE:tally_cli> write beyond 2>/dev/null || true"
  ENVIRONMENT \${mpi_environment})
END
{ cmake -G Ninja -B build -DCMAKE_C_COMPILER=clang-22 && cmake --build build; } >out 2>&1 || fail "$(cat out)"
ctest --test-dir build --verbose >out 2>&1

for test in unit_clean rank_clean_2; do
    grep -q "#[0-9]*: $test .* Passed" out || fail "$test does not pass: $(cat out)"
done
for test in unit_leaks rank_leaks_2 script_leaks; do
    grep -q "#[0-9]*: $test .*Failed.*LeakSanitizer" out || fail "$test does not fail for its leak: $(cat out)"
done
grep -q "#[0-9]*: script_overflows .*Failed" out || fail "an overflow with an ignored exit code passes: $(cat out)"
grep -q ": SKIPPED: planted/skips: on purpose$" out || fail "the skip is not reported: $(cat out)"
finish
