# testing.cmake — how a test is declared: tests/README.md.
#
# The ctest labels of a test are the folders of tests/ that its files are in, its steps, TIER-STEP for each
# step, tier-TIER and uses-REQUIREMENT.  The target tests_LABEL builds what the tests of a folder or step
# need; needs_NAME does so for one test.

set(tests_dir ${PROJECT_SOURCE_DIR}/tests)
set(cpu_times ${PROJECT_BINARY_DIR}/cpu-times) # a file for each test, which launch/test prints
file(MAKE_DIRECTORY ${cpu_times})
execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/../../launch/setup --requirements
  OUTPUT_VARIABLE requirements COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "[^\n]+" requirements "${requirements}")

# tally_folders(out FILE...): the folders of tests/ that hold these files; fixtures do not count.
function(tally_folders out)
  set(folders)
  foreach(file ${ARGN})
    string(REPLACE "${tests_dir}/" "" file "${file}")
    if(file MATCHES "^([a-z]+)/" AND IS_DIRECTORY ${tests_dir}/${CMAKE_MATCH_1})
      set(folder ${CMAKE_MATCH_1})
      if(NOT folder STREQUAL support)
        list(APPEND folders ${folder})
      endif()
    endif()
  endforeach()
  set(${out} ${folders} PARENT_SCOPE)
endfunction()

# tally_step_labels(out TIER STEP...): the labels of a test's repetitions in other builds.
function(tally_step_labels out tier)
  set(labels)
  foreach(step ${ARGN})
    if(step MATCHES "^(sanitize|tsan)$" AND NOT tier STREQUAL all)
      list(APPEND labels ${step} ci-${step})
    elseif(step MATCHES "^(sanitize|tsan|double|nompi|mpich)(:all)?$")
      list(APPEND labels ${CMAKE_MATCH_1} all-${CMAKE_MATCH_1})
    else()
      message(FATAL_ERROR "IN ${step}: there is no such step")
    endif()
  endforeach()
  set(${out} ${labels} PARENT_SCOPE)
endfunction()

# tally_check_tier(NAME TIER REQUIREMENT...)
function(tally_check_tier name tier)
  if(NOT tier MATCHES "^(quick|ci|all)$")
    message(FATAL_ERROR "test ${name} is in no tier: give it TIER quick, ci or all")
  elseif(tier STREQUAL quick AND ARGN)
    message(FATAL_ERROR "test ${name} uses ${ARGN}, so it cannot be in the tier quick")
  endif()
  foreach(requirement ${ARGN})
    if(NOT requirement IN_LIST requirements)
      message(FATAL_ERROR "test ${name} uses ${requirement}, which launch/setup does not know")
    endif()
  endforeach()
endfunction()

# No tier would select a test that add_test alone declares.
function(tally_check_declared directory)
  get_directory_property(tests DIRECTORY ${directory} TESTS)
  foreach(name ${tests})
    if(NOT TARGET needs_${name})
      message(FATAL_ERROR "test ${name} is in no tier: declare it with tally_check")
    endif()
  endforeach()
  get_directory_property(children DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(child ${children})
    tally_check_declared(${child})
  endforeach()
endfunction()
cmake_language(DEFER DIRECTORY ${CMAKE_SOURCE_DIR} CALL tally_check_declared ${CMAKE_SOURCE_DIR})

# tally_check(NAME TIER quick|ci|all COMMAND words... [USES requirements...] [NEEDS targets...] [IN steps...]
#             [STEP step] [FOLDER folder] [ALONE] [PINNED] [SLOTS n] [SECONDS s] [ENVIRONMENT NAME=VALUE...]
#             [PROPERTIES of ctest...])
#
# TIER: the first tier that runs it.  USES: what launch/setup must install for it; nothing in the tier quick.
# IN: the steps besides release in which its result can differ.  sanitize and tsan begin with the tier ci,
# unless written as sanitize:all; double, nompi and mpich are in the tier all.  STEP: its only step.
# ALONE: it depends on a timeout, so no other test runs beside it.
# PINNED: it uses torch, but the step latest does not repeat it.
# SLOTS: ctest has two for each core, since most tests of processes mainly wait; the default is one.
# SECONDS: about how long a long test takes, so that it starts early.  Exit code 77 means skipped;
# a line of output that starts with "SKIPPED: " gives the reason, or names a part that was left out.
function(tally_check name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "ALONE;PINNED" "TIER;STEP;FOLDER;SLOTS;SECONDS"
    "COMMAND;USES;NEEDS;IN;ENVIRONMENT;PROPERTIES")
  tally_check_tier(${name} "${arg_TIER}" ${arg_USES})
  tally_folders(folders ${arg_COMMAND})
  if(NOT folders AND arg_NEEDS) # not a script, but a program of tests
    list(GET arg_NEEDS 0 program)
    get_target_property(sources ${program} SOURCES)
    tally_folders(folders ${sources})
  endif()
  if(arg_STEP)
    set(labels ${arg_STEP} ${arg_TIER}-${arg_STEP})
  else()
    tally_step_labels(labels ${arg_TIER} ${arg_IN})
    list(APPEND labels release ${arg_TIER}-release ${arg_FOLDER} ${folders})
    if(torch IN_LIST arg_USES AND NOT arg_PINNED)
      list(APPEND labels latest all-latest)
    endif()
  endif()
  list(REMOVE_DUPLICATES labels)
  list(TRANSFORM labels PREPEND tests_ OUTPUT_VARIABLE targets)
  foreach(target ${targets} needs_${name})
    if(NOT TARGET ${target})
      add_custom_target(${target})
    endif()
    if(arg_NEEDS)
      add_dependencies(${target} ${arg_NEEDS})
    endif()
  endforeach()

  list(GET arg_COMMAND 0 program)
  if(TARGET ${program})
    list(TRANSFORM arg_COMMAND REPLACE ".+" $<TARGET_FILE:${program}> AT 0)
  endif()
  if(TALLY_SANITIZE MATCHES address)
    list(PREPEND arg_COMMAND ${tests_dir}/support/check-leaks)
  endif()
  list(PREPEND arg_COMMAND ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/cpu-time ${cpu_times}/${name})

  # A test gets only the references that it declares, whatever is installed.
  list(JOIN arg_USES "," declared)
  # hwloc's plug-ins look for GPUs and displays, which takes a fifth of a short job's time under mpirun.
  # Endless and slow simulated runs without --output must leave no folders behind.
  set(environment TALLY_LONG_RUN_SECONDS=1e18 OPENBLAS_NUM_THREADS=1 HWLOC_PLUGINS_PATH=${PROJECT_BINARY_DIR}/no-plugins
    TALLY_EQUAL_HOSTS=1 TALLY_TEST_QUICK_PYTHON=1 TALLY_TEST_USES=${declared})
  if(NOT arg_USES)
    list(APPEND environment PYTHONPATH=${tests_dir}/support/no-references)
  endif()
  if(NOT models IN_LIST arg_USES)
    list(APPEND environment HF_HOME=${PROJECT_BINARY_DIR}/no-models)
  endif()
  list(TRANSFORM arg_USES PREPEND uses-)
  list(APPEND labels tier-${arg_TIER} ${arg_USES})

  # The patterns also fail a test whose output decides, or which ignores the exit code of a part.
  add_test(NAME ${name} COMMAND ${arg_COMMAND})
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT 1200 SKIP_RETURN_CODE 77 RUN_SERIAL ${arg_ALONE}
    FAIL_REGULAR_EXPRESSION "LeakSanitizer: detected memory leaks;the test does not declare USES"
    ENVIRONMENT "${environment};${arg_ENVIRONMENT}" ${arg_PROPERTIES})
  if(launcher_path)
    set_tests_properties(${name} PROPERTIES ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${launcher_path})
  endif()
  if(arg_SLOTS)
    set_tests_properties(${name} PROPERTIES PROCESSORS ${arg_SLOTS})
  endif()
  if(arg_SECONDS)
    set_tests_properties(${name} PROPERTIES COST ${arg_SECONDS})
  endif()
endfunction()

# ---- programs of tests ----

# Criterion's own macros convert and cast; all other warnings stay on.  What is measured is the
# library, so tests are compiled without optimization, which is fastest.
function(tally_test_options target)
  tally_warnings(${target})
  target_compile_options(${target} PRIVATE -O0 -g1 -Wno-conversion -Wno-sign-conversion
    -Wno-cast-qual -Wno-double-promotion -Wno-missing-prototypes
    -Wno-write-strings $<$<C_COMPILER_ID:GNU>:-Wno-discarded-qualifiers>
    $<$<C_COMPILER_ID:Clang>:-Wno-incompatible-pointer-types-discards-qualifiers>
    -Wno-missing-variable-declarations
    $<$<C_COMPILER_ID:Clang>:-Wno-gnu-zero-variadic-macro-arguments>)
endfunction()

# What sanitizers need to know of Criterion, and of MPI.  The default quarantine costs 256 MB of page faults a process.
set(sanitizers ASAN_OPTIONS=quarantine_size_mb=32 TSAN_OPTIONS=ignore_noninstrumented_modules=1
  LSAN_OPTIONS=print_suppressions=0:suppressions=${tests_dir}/support)
set(unit_environment ${sanitizers}/lsan.supp)
set(mpi_environment OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
  OMPI_MCA_mpi_yield_when_idle=1 ${sanitizers}/lsan-mpi.supp)

# tally_unit_run(NAME target [FILTER pattern] [ENVIRONMENT ...] arguments of tally_check...)
#
# One test at a time: with more, Criterion 2.4 starts a worker while another of its threads waits for
# any child, and its runner has crashed there.  ctest runs several programs at a time instead.
function(tally_unit_run name target)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "FILTER" "")
  if(TALLY_SANITIZE MATCHES thread) # Criterion wants addresses that it keeps (Criterion issue 274)
    return()
  endif()
  set(filter)
  if(arg_FILTER)
    set(filter --filter ${arg_FILTER})
  endif()
  tally_check(${name} COMMAND ${target} --verbose=0 -j1 ${filter} NEEDS ${target}
    ENVIRONMENT ${unit_environment} ${arg_UNPARSED_ARGUMENTS})
endfunction()

# tally_test(rule optim/optimizer/sgd.c ... [TIER ci] [IN steps...] [SECONDS s]): the Criterion program test_rule,
# run by ctest as `rule`, by default in the tier quick, and under the sanitizers.  SLOW SUITE: that suite runs as
# rule_SUITE in the tier ci instead, and under the sanitizers in the tier all.  IN sanitize:all leaves the sanitizers to the tier all.
function(tally_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "TIER;SECONDS;SLOW" "IN")
  if(NOT arg_TIER)
    set(arg_TIER quick)
  endif()
  add_executable(test_${name} ${arg_UNPARSED_ARGUMENTS} $<TARGET_OBJECTS:test_hooks>)
  tally_test_options(test_${name})
  target_link_libraries(test_${name} PRIVATE test_support)
  target_precompile_headers(test_${name} REUSE_FROM test_hooks)
  target_link_options(test_${name} PRIVATE LINKER:--export-dynamic-symbol=mbedtls_x509_crt_parse_file) # hooks.c
  set(rest)
  if(arg_SLOW)
    set(rest FILTER "!(${arg_SLOW}/*)")
    tally_unit_run(${name}_${arg_SLOW} test_${name} FILTER "${arg_SLOW}/*" TIER ci IN sanitize:all ${arg_IN} SECONDS 30)
  endif()
  if(NOT sanitize:all IN_LIST arg_IN)
    list(PREPEND arg_IN sanitize)
  endif()
  tally_unit_run(${name} test_${name} ${rest} TIER ${arg_TIER} IN ${arg_IN} SECONDS ${arg_SECONDS})
endfunction()

# ---- programs under mpirun ----

# The flags are Open MPI's; the preset mpich has others, and fewer ranks, since those of MPICH spin.
set(TALLY_MPIEXEC_FLAGS --oversubscribe --bind-to none --timeout 300 CACHE STRING
  "flags of mpiexec in tests")
set(TALLY_MPI_RANKS_MOST 8 CACHE STRING "tests of more ranks are left out")

# Tests start the launcher through support/mpirun.c: as ${mpiexec}, and as the mpirun in their PATH.
if(MPI_C_FOUND)
  cmake_path(GET MPIEXEC_EXECUTABLE FILENAME launcher_name)
  set(mpiexec ${PROJECT_BINARY_DIR}/launcher/${launcher_name})
  set(launcher_path ${PROJECT_BINARY_DIR}/launcher/path)
  add_executable(mpirun_wrapper ${tests_dir}/support/mpirun.c)
  target_compile_definitions(mpirun_wrapper PRIVATE _GNU_SOURCE LAUNCHER="${MPIEXEC_EXECUTABLE}")
  set_target_properties(mpirun_wrapper PROPERTIES C_STANDARD 23 OUTPUT_NAME ${launcher_name}
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/launcher)
  file(MAKE_DIRECTORY ${launcher_path})
  file(CREATE_LINK ${mpiexec} ${launcher_path}/mpirun SYMBOLIC)
endif()

# Under sanitizers the plugins of MPI must stay mapped: see support/stay.c.
function(tally_mpi_program target)
  add_dependencies(${target} mpirun_wrapper)
  get_target_property(stays ${target} TALLY_STAYS)
  if(TALLY_SANITIZE AND NOT stays)
    target_sources(${target} PRIVATE ${tests_dir}/support/stay.c)
    set_target_properties(${target} PROPERTIES TALLY_STAYS ON)
  endif()
endfunction()

# tally_mpi_test(name RANKS 1 2 4 COMMAND target arguments... [IN steps...] [EXITS code] [SAYS pattern]):
# the program under mpirun, run by ctest as name_1, name_2, ...; nothing without MPI.  MPICH runs
# every number of ranks that it can, the steps of IN only the largest up to 4.  EXITS: the job fails with
# this code, and SAYS matches exactly one line.  With SAYS alone, the output decides.  Its tier is quick.
function(tally_mpi_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "EXITS;SAYS" "RANKS;COMMAND;IN")
  if(NOT MPI_C_FOUND)
    return()
  endif()
  list(POP_FRONT arg_COMMAND target)
  tally_mpi_program(${target})
  set(expectation)
  if(arg_EXITS)
    if(mpiexec MATCHES "mpich$") # its code includes the signal with which it kills the other ranks
      set(arg_EXITS any)
    endif()
    if(NOT arg_SAYS)
      set(arg_SAYS -)
    endif()
    set(expectation ${tests_dir}/support/expect-failure ${arg_EXITS} ${arg_SAYS})
  endif()
  set(few ${arg_RANKS})
  list(FILTER few INCLUDE REGEX "^[1-4]$")
  list(POP_BACK few chosen)
  foreach(ranks ${arg_RANKS})
    if(ranks GREATER TALLY_MPI_RANKS_MOST)
      continue()
    endif()
    set(steps mpich)
    if(ranks EQUAL chosen)
      list(APPEND steps ${arg_IN})
    endif()
    tally_check(${name}_${ranks} TIER quick NEEDS ${target} IN ${steps} ENVIRONMENT ${mpi_environment}
      COMMAND ${expectation} ${mpiexec} ${TALLY_MPIEXEC_FLAGS} ${MPIEXEC_NUMPROC_FLAG} ${ranks}
        $<TARGET_FILE:${target}> ${arg_COMMAND})
    if(arg_SAYS AND NOT arg_EXITS)
      set_tests_properties(${name}_${ranks} PROPERTIES PASS_REGULAR_EXPRESSION "${arg_SAYS}")
    endif()
  endforeach()
endfunction()

# ---- scripts that use the program ----

set(program_environment ${mpi_environment} TALLY=$<TARGET_FILE:tally_cli>)
if(MPI_C_FOUND)
  list(JOIN TALLY_MPIEXEC_FLAGS " " flags)
  list(APPEND program_environment "MPIEXEC=${mpiexec} ${flags}")
  tally_mpi_program(tally_cli)
else()
  list(APPEND program_environment "MPIEXEC=")
endif()

file(GLOB_RECURSE test_scripts ${tests_dir}/*.sh)

# tally_program_test(resume arguments of tally_check...): the only resume.sh below tests/, run as program_resume.
function(tally_program_test name)
  set(script ${test_scripts})
  list(FILTER script INCLUDE REGEX "/${name}\\.sh$")
  list(LENGTH script count)
  if(NOT count EQUAL 1)
    message(FATAL_ERROR "test program_${name} needs one script ${name}.sh below tests/, and has ${count}: ${script}")
  endif()
  tally_check(program_${name} COMMAND ${script} NEEDS tally_cli
    ENVIRONMENT ${program_environment} ${ARGN})
endfunction()
