# One Criterion program per folder: tests/<folder>/*.c mirrors src/<folder>.

pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)

# Criterion's own macros convert and cast; everything else stays on.
function(tally_test_warnings target)
  tally_warnings(${target})
  target_compile_options(${target} PRIVATE -Wno-conversion -Wno-sign-conversion
    -Wno-cast-qual -Wno-double-promotion -Wno-missing-prototypes
    -Wno-write-strings $<$<C_COMPILER_ID:GNU>:-Wno-discarded-qualifiers>
    $<$<C_COMPILER_ID:Clang>:-Wno-incompatible-pointer-types-discards-qualifiers>
    $<$<C_COMPILER_ID:Clang>:-Wno-missing-variable-declarations>
    $<$<C_COMPILER_ID:Clang>:-Wno-gnu-zero-variadic-macro-arguments>)
endfunction()

add_library(test_support STATIC support/golden.c support/arrays.c
  support/memory_source.c support/network.c support/slope.c support/errand.c support/reference.c support/system.c)
tally_test_warnings(test_support)
target_include_directories(test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(test_support PUBLIC
  TEST_SHARED="${PROJECT_SOURCE_DIR}/../shared")
target_link_libraries(test_support PUBLIC tally_static PkgConfig::CRITERION
  PkgConfig::JANSSON m)

# What sanitizers need to know of Criterion, and of MPI.
set(sanitizers TSAN_OPTIONS=ignore_noninstrumented_modules=1 LSAN_OPTIONS=print_suppressions=0)
set(suppressions :suppressions=${CMAKE_CURRENT_SOURCE_DIR}/support)
set(test_environment OPENBLAS_NUM_THREADS=1 ${sanitizers}${suppressions}/lsan.supp)

# tally_test(rule rule/sgd.c ...): the program test_rule, run by ctest as `rule`.
function(tally_test name)
  add_executable(test_${name} support/nothing.c ${ARGN})
  tally_test_warnings(test_${name})
  target_link_libraries(test_${name} PRIVATE test_support)
  # Criterion's arena wants addresses that ThreadSanitizer keeps (Criterion issue 274).
  if(TALLY_SANITIZE MATCHES thread)
    set_target_properties(test_${name} PROPERTIES EXCLUDE_FROM_ALL ON)
    return()
  endif()
  add_test(NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/tests/support/criterion.sh
    $<TARGET_FILE:test_${name}> --verbose=0 -j2)
  set_tests_properties(${name} PROPERTIES LABELS unit TIMEOUT 300
    ENVIRONMENT "${test_environment}")
endfunction()

# tally_mpi_test(name RANKS 1 2 4 COMMAND target arguments...): the program under mpirun,
# once for each number of ranks, run by ctest as name_1, name_2, ...  Nothing without MPI.
# The flags are Open MPI's; the preset mpich has others, and fewer ranks, since those of MPICH
# spin.  SLOW: only by ctest -C slow.
set(TALLY_MPIEXEC_FLAGS --oversubscribe --bind-to none --timeout 60 CACHE STRING
  "flags of mpiexec in tests")
set(TALLY_MPI_RANKS_MOST 8 CACHE STRING "tests of more ranks are left out")
set(mpi_environment OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
  OMPI_MCA_mpi_yield_when_idle=1 OPENBLAS_NUM_THREADS=1
  ${sanitizers}${suppressions}/lsan-mpi.supp)

# Under sanitizers the plugins of MPI must stay mapped: see support/stay.c.
function(tally_mpi_program target)
  add_dependencies(mpi_programs ${target})
  get_target_property(stays ${target} TALLY_STAYS)
  if(TALLY_SANITIZE AND NOT stays)
    target_sources(${target} PRIVATE ${PROJECT_SOURCE_DIR}/tests/support/stay.c)
    set_target_properties(${target} PROPERTIES TALLY_STAYS ON)
  endif()
endfunction()

function(tally_mpi_test name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "SLOW" "" "RANKS;COMMAND")
  if(NOT MPI_C_FOUND)
    return()
  endif()
  list(POP_FRONT arg_COMMAND target)
  set(labels mpi)
  set(configurations)
  if(arg_SLOW)
    list(APPEND labels slow)
    set(configurations CONFIGURATIONS slow)
  endif()
  tally_mpi_program(${target})
  foreach(ranks ${arg_RANKS})
    if(ranks GREATER TALLY_MPI_RANKS_MOST)
      continue()
    endif()
    add_test(NAME ${name}_${ranks}
      COMMAND ${MPIEXEC_EXECUTABLE} ${TALLY_MPIEXEC_FLAGS} ${MPIEXEC_NUMPROC_FLAG} ${ranks}
        $<TARGET_FILE:${target}> ${arg_COMMAND} ${configurations})
    set_tests_properties(${name}_${ranks} PROPERTIES PROCESSORS 2 TIMEOUT 300
      LABELS "${labels}" ENVIRONMENT "${mpi_environment}")
  endforeach()
endfunction()

# ---- base and num ----
tally_test(base base/printable.c base/memory.c base/status.c base/option.c base/text.c base/layout.c base/family.c)
tally_test(num num/isa.c num/random.c num/bits.c num/team.c num/gemm.c num/bf16.c num/topology.c num/quota.c
  num/sliding.c num/conv.c num/direct.c num/decay.c num/symmetric.c num/linear.c)

# ---- data ----
tally_test(data data/source.c data/sampler.c data/file.c data/idx_parse.c data/images.c
  data/embedded.c data/digits.c data/mnist1k.c data/synthetic.c data/idx.c data/decimal.c
  data/labels.c data/libsvm.c data/csv.c data/conformance.c data/scratch.c
  data/archive.c data/npy.c data/npz.c data/matrix.c data/graph.c
  data/text.c data/tokens.c data/common.c data/augment/conformance.c)
target_link_libraries(test_data PRIVATE PkgConfig::TALLY_NEEDS)
if(TALLY_png_FOUND AND TALLY_jpeg_FOUND)
  tally_test(pictures data/pictures.c data/picture/picture.c data/picture/cifar.c data/painter.c data/scratch.c)
  target_link_libraries(test_pictures PRIVATE PkgConfig::TALLY_NEEDS
    ${TALLY_png_LINK_LIBRARIES} ${TALLY_jpeg_LINK_LIBRARIES})
endif()
add_test(NAME data_sums COMMAND sha256sum --check --quiet --strict SHA256SUMS
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/src/data/embedded)
add_test(NAME get_data COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/data/get-data.sh
  ${PROJECT_SOURCE_DIR}/launch/get-data)
set_tests_properties(data_sums get_data PROPERTIES LABELS slow TIMEOUT 60)

# ---- graph ----
tally_test(graph graph/numbers.c graph/derive.c graph/plan.c graph/trial.c graph/golden.c graph/op/conformance.c
  graph/op/mask.c graph/op/attend.c)

# ---- model ----
tally_test(model model/scaling.c model/model.c model/objective.c model/net.c model/hessian.c model/mlp.c model/gamlp.c model/conformance.c
  model/lines.c model/pictures.c model/transformer.c model/reader.c model/samples.c
  model/layer/golden.c model/layer/conformance.c model/layer/layer.c model/layer/shares.c model/layer/lone.c model/layer/init.c
  model/layer/dense.c model/layer/relu.c model/layer/leaky_relu.c model/layer/tanh.c
  model/layer/sigmoid.c model/layer/gelu.c model/layer/silu.c model/layer/softplus.c
  model/layer/dropout.c model/layer/stochastic_depth.c model/layer/weight_norm.c
  model/layer/batch_renorm.c
  model/loss/conformance.c model/loss/loss.c model/loss/cross_entropy.c
  model/loss/squared.c)

# ---- precision ----
tally_test(precision precision/conformance.c precision/numbers.c precision/lns.c precision/own.c)

# ---- penalty, rule, schedule, clip, prox ----
tally_test(penalty penalty/penalty.c penalty/conformance.c)
tally_test(prox prox/conformance.c prox/golden.c prox/own.c)
tally_test(estimator estimator/conformance.c estimator/finite_sum.c estimator/slopes.c
  estimator/activity.c estimator/local.c estimator/own.c)
tally_test(rule rule/rule.c rule/decay.c rule/signum.c rule/onebit_adam.c rule/golden.c
  rule/conformance.c rule/rmsprop.c rule/one_weight.c rule/amsgrad.c rule/bounds.c
  rule/rprop.c rule/int_madam.c rule/moments.c rule/proportion.c rule/lion.c rule/asked.c
  rule/quasi_newton.c rule/wolfe.c rule/third_order.c rule/muon.c)
tally_test(schedule schedule/schedule.c schedule/conformance.c)
tally_test(clip clip/clip.c clip/conformance.c)

# The same on less than the best instruction set, goldens and naive references included.
if(NOT TALLY_SANITIZE MATCHES thread)
  foreach(name num model rule)
    foreach(isa portable avx2)
      add_test(NAME ${name}_${isa}
        COMMAND ${PROJECT_SOURCE_DIR}/tests/support/criterion.sh $<TARGET_FILE:test_${name}>
          --verbose=0 -j2)
      set_tests_properties(${name}_${isa} PROPERTIES LABELS unit TIMEOUT 300
        ENVIRONMENT "${test_environment};TALLY_ISA=${isa}")
    endforeach()
  endforeach()
endif()

# And with the OpenBLAS that takes its threads from OpenMP, where Debian has it installed.
file(GLOB openblas_openmp /usr/lib/*/openblas-openmp)
if(openblas_openmp)
  add_test(NAME num_openmp COMMAND $<TARGET_FILE:test_num> --filter "gemm/*" --verbose=0 -j2)
  set_tests_properties(num_openmp PROPERTIES LABELS unit TIMEOUT 300
    ENVIRONMENT "${test_environment};LD_LIBRARY_PATH=${openblas_openmp}")
endif()

# ---- comm ----
tally_test(comm comm/comm.c comm/launcher.c comm/settings.c comm/self.c comm/sim.c comm/sum.c
  comm/choice.c comm/sharded.c comm/alltoall.c comm/task.c comm/nodes.c
  comm/slice.c comm/vault.c comm/trail.c comm/trace.c comm/survey.c comm/datagram.c
  comm/lifeline.c)
tally_test(comm_conformance comm/conformance.c comm/cases.c)
add_executable(mpi_cases mpi/main.c comm/cases.c)
tally_test_warnings(mpi_cases)
target_link_libraries(mpi_cases PRIVATE test_support)

# Criterion does not run under ThreadSanitizer; this does.
add_test(NAME sim_threads COMMAND mpi_cases all sim:ranks=13)
add_test(NAME hosted_cases COMMAND mpi_cases all hosted:ranks=5)
set_tests_properties(sim_threads hosted_cases PROPERTIES LABELS unit TIMEOUT 300)

if(MPI_C_FOUND)
  add_executable(mpi_host mpi/host.c)
  tally_test_warnings(mpi_host)
  target_link_libraries(mpi_host PRIVATE test_support MPI::MPI_C)
  add_executable(mpi_own mpi/own.c)
  tally_test_warnings(mpi_own)
  target_link_libraries(mpi_own PRIVATE test_support MPI::MPI_C)
  tally_mpi_test(mpi_own RANKS 1 2 3 COMMAND mpi_own job)
  tally_mpi_test(mpi_own_mpi RANKS 2 3 COMMAND mpi_own mpi)
  tally_mpi_test(mpi_own_leaves RANKS 3 COMMAND mpi_own leaves)
  set_tests_properties(mpi_own_leaves_3 PROPERTIES WILL_FAIL ON)
  tally_mpi_test(mpi_cases RANKS 1 2 3 4 8 COMMAND mpi_cases all)
  tally_mpi_test(mpi_nonblocking RANKS 3 COMMAND mpi_cases all mpi:native=nonblocking)
  tally_mpi_test(mpi_cases_thread RANKS 2 3 COMMAND mpi_cases all
    mpi:progress=thread,nap=0)
  tally_mpi_test(mpi_cases_moves_alone RANKS 2 4 COMMAND mpi_cases moves_alone
    mpi:progress=thread)
  tally_mpi_test(mpi_cases_hosted RANKS 2 3 COMMAND mpi_cases all hosted:ranks=5)
  tally_mpi_test(mpi_cases_guarded RANKS 2 COMMAND mpi_cases all hosted:ranks=5,guard=true)
  tally_mpi_test(mpi_host RANKS 2 COMMAND mpi_host)
  tally_mpi_test(mpi_host_single RANKS 2 COMMAND mpi_host single)
  tally_mpi_test(mpi_host_away RANKS 2 COMMAND mpi_host away)
  set_tests_properties(mpi_host_away_2 PROPERTIES PASS_REGULAR_EXPRESSION
    "rank 0 on .*: MPI_Comm_dup has not come back for 1 s")
  tally_mpi_test(mpi_stalls RANKS 2 COMMAND mpi_cases stalls)
  tally_mpi_test(mpi_stalls_shared RANKS 2 COMMAND mpi_cases stalls_shared)
  tally_mpi_test(mpi_stuck RANKS 3 COMMAND mpi_cases stuck)
  tally_mpi_test(mpi_limit RANKS 2 COMMAND mpi_cases limit)
  set_tests_properties(mpi_limit_2 PROPERTIES PASS_REGULAR_EXPRESSION
    "heard nothing from rank 1 for 0.3 s")
  tally_mpi_test(mpi_unequal RANKS 3 COMMAND mpi_cases unequal)
  set_tests_properties(mpi_stuck_3 PROPERTIES PASS_REGULAR_EXPRESSION
    "rank 2 has not come to collective 2, \"barrier of 0 bytes.* and computes")
  set_tests_properties(mpi_unequal_3 PROPERTIES PASS_REGULAR_EXPRESSION
    "collective 2 is not the same on all ranks: rank 1 has \"barrier of 0 bytes")
  tally_mpi_test(mpi_no_room RANKS 2 COMMAND mpi_cases no_room)
  tally_mpi_test(mpi_fails_alone RANKS 3 COMMAND mpi_cases fails_alone)
  tally_mpi_test(mpi_fails_agreed RANKS 3 COMMAND mpi_cases fails_agreed)
  tally_mpi_test(mpi_self RANKS 2 COMMAND mpi_cases all self)
  tally_mpi_test(mpi_large SLOW RANKS 2 COMMAND mpi_cases large)
  tally_mpi_test(mpi_last_words RANKS 3 COMMAND mpi_cases last_words)
  set_tests_properties(mpi_last_words_3 PROPERTIES PASS_REGULAR_EXPRESSION
    "rank 2 ends the run; what each rank did.* 1 .*waits .*barrier of 0 bytes")
  set_tests_properties(mpi_fails_alone_3 PROPERTIES
    PASS_REGULAR_EXPRESSION "FAIL FILE: rank 2 fails alone")
  set_tests_properties(mpi_fails_agreed_3 PROPERTIES
    PASS_REGULAR_EXPRESSION "FAIL FILE: rank 2: no such file")
  set_tests_properties(mpi_self_2 PROPERTIES
    PASS_REGULAR_EXPRESSION "FAIL MISMATCH: the launcher started 2 processes")

  # Without mpirun, but with the signs of another MPI's: a singleton that must not train.
  add_test(NAME mpi_singleton COMMAND mpi_cases all mpi)
  set_tests_properties(mpi_singleton PROPERTIES LABELS mpi
    ENVIRONMENT "${mpi_environment};PMI_SIZE=4"
    PASS_REGULAR_EXPRESSION "the launcher started 4 processes, but MPI sees 1 rank")
endif()

# ---- codec ----
tally_test(codec codec/conformance.c codec/specs.c codec/codec.c codec/reference.c codec/pack.c
  codec/fp32.c codec/bf16.c
  codec/grid.c codec/sign.c codec/pass.c codec/fp16.c codec/two_mean.c codec/two_bit.c codec/ternary.c
  codec/qsgd.c codec/natural.c codec/topk.c codec/threshold.c codec/randk.c)

# ---- aggregate ----
tally_test(aggregate aggregate/conformance.c aggregate/aggregate.c)

# ---- attack ----
tally_test(attack attack/attack.c attack/conformance.c)

# ---- exchange ----
tally_test(exchange exchange/conformance.c exchange/exchange.c exchange/vote.c
  exchange/gather.c exchange/powersgd.c exchange/ledger.c exchange/cases.c)
if(MPI_C_FOUND)
  add_executable(mpi_exchange mpi/exchange.c exchange/cases.c)
  tally_test_warnings(mpi_exchange)
  target_link_libraries(mpi_exchange PRIVATE tally_static m)
  target_include_directories(mpi_exchange PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  tally_mpi_test(exchange RANKS 1 2 3 4 8 COMMAND mpi_exchange)
endif()

# ---- shards, mix and learner ----
tally_test(shards shards/conformance.c)
tally_test(mix mix/mix.c mix/conformance.c mix/outer.c mix/gossip.c
  mix/bowls.c mix/federated.c run/example.c)
tally_test(learner learner/learner.c learner/household.c learner/oracle.c)

# ---- trainer ----
tally_test(meta trainer/meta.c trainer/meta/golden.c trainer/meta/tasks.c trainer/meta/trial.c
  trainer/multitask.c trainer/bilevel.c run/example.c)
tally_test(trainer trainer/batch.c trainer/plan.c trainer/report.c trainer/census.c trainer/straggler.c trainer/lockstep.c trainer/trainer.c
  run/example.c)
tally_test(game trainer/game.c adversary/conformance.c game/conformance.c game/gan.c run/example.c)
tally_test(admm trainer/admm.c trainer/admm/golden.c trainer/admm/blocks.c
  trainer/admm/loops.c trainer/admm/small.c run/example.c)
tally_test(policy environment/conformance.c trainer/policy.c trainer/policy/trial.c trainer/policy/action.c
  trainer/policy/games.c trainer/policy/mixed.c trainer/policy/quadrature.c)
tally_test(server trainer/server.c trainer/nap.c trainer/server/conformance.c trainer/server/async.c
  trainer/server/ssp.c trainer/server/bsp.c trainer/server/backup.c
  trainer/server/tickets.c trainer/server/slices.c trainer/server/arrivals.c trainer/server/lost.c
  trainer/server/coding.c trainer/server/easgd.c trainer/hogwild.c trainer/server/hostile.c
  run/example.c)

# Calls from objects of the program and libtally.a go to the functions that count them.
add_executable(allocations trainer/allocations.c)
tally_warnings(allocations)
target_link_libraries(allocations PRIVATE tally_static)
target_link_options(allocations PRIVATE LINKER:--wrap=malloc,--wrap=calloc
  LINKER:--wrap=realloc,--wrap=posix_memalign,--wrap=aligned_alloc,--wrap=strdup)

# The arguments: COMM FROM OPTION=VALUE...
function(tally_allocations_test name)
  add_test(NAME allocations_${name} COMMAND allocations ${ARGN})
  set_tests_properties(allocations_${name} PROPERTIES LABELS unit TIMEOUT 60
    ENVIRONMENT "OPENBLAS_NUM_THREADS=1")
endfunction()

foreach(exchange allreduce ordered vote gather)
  set(rule sgd)
  if(exchange STREQUAL vote)
    set(rule signum)
  endif()
  set(options 20 exchange=${exchange} rule=${rule})
  tally_allocations_test(${exchange}_self self ${options})
  tally_allocations_test(${exchange}_sim sim ${options})
  tally_mpi_test(allocations_${exchange}_mpi RANKS 3 COMMAND allocations mpi ${options})
endforeach()

tally_mpi_test(allocations_thread RANKS 3 COMMAND allocations mpi:progress=thread
  20 exchange=allreduce:algorithm=ring rule=sgd)

# After the first iteration: blocks of layers and codes on three ranks, and a sequential
# method's samples.
set(layers model=mlp:hidden=12x12x12)
set(options 1 ${layers} trainer=admm:grow=none,quantize=pq)
tally_allocations_test(pdadmm_self self ${options})
tally_allocations_test(pdadmm_sim sim:ranks=3 ${options})
tally_mpi_test(allocations_pdadmm_mpi RANKS 3 COMMAND allocations mpi ${options})
tally_allocations_test(dladmm_sim sim:ranks=3 1 ${layers} trainer=admm:method=dladmm)
tally_allocations_test(mdlam_sim sim:ranks=3 1 ${layers} trainer=admm:method=mdlam)

# ---- tune ----
tally_test(tune tune/range.c tune/conformance.c)

# ---- run ----
tally_test(run run/example.c base/file.c run/safetensors.c run/description.c run/checkpoint.c run/folder.c
  run/save.c run/load.c run/kill.c run/apart.c run/metrics.c run/run.c run/build.c
  run/accumulate.c run/signals.c run/binding.c run/keep.c run/sync.c run/foreign.c)
tally_test(run_config run/config.c run/strategy.c)
tally_test(families run/families.c)

# ---- probe ----
tally_test(probe probe/golden.c probe/bowls.c probe/samples.c probe/regret.c probe/conformance.c run/example.c)

# ---- cli ----
tally_test(cli cli/arguments.c cli/help.c cli/json.c cli/progress.c cli/sizes.c cli/table.c
  cli/bench/machine.c cli/bench/values.c cli/bench/exchange.c cli/bench/links.c cli/bench/cost.c cli/bench/step.c cli/bench/goodput.c cli/bench/ranking.c cli/report/text.c
  cli/doctor/conformance.c cli/report/metrics.c cli/report/options.c cli/report/sheet.c)
target_link_libraries(test_cli PRIVATE tally_cli_objects)
add_test(NAME cli_program COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/cli/program
  $<TARGET_FILE:tally_cli>)
set_tests_properties(cli_program PROPERTIES LABELS unit
  ENVIRONMENT "OPENBLAS_NUM_THREADS=1")
if(MPI_C_FOUND) # the pages describe every member, mpi among them
  add_test(NAME docs_reference COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/renew-reference
    --check $<TARGET_FILE:tally_cli>)
  set_tests_properties(docs_reference PROPERTIES LABELS unit)
endif()

# ---- the whole program, as a user runs it ----
if(MPI_C_FOUND)
  tally_mpi_program(tally_cli)
endif()
set(program_environment ${mpi_environment} TALLY=$<TARGET_FILE:tally_cli>
  TALLY_HAS_SIMGRID=$<TARGET_EXISTS:tally_simgrid>)
if(MPI_C_FOUND)
  list(JOIN TALLY_MPIEXEC_FLAGS " " flags)
  list(APPEND program_environment "MPIEXEC=${MPIEXEC_EXECUTABLE} ${flags}")
else()
  list(APPEND program_environment "MPIEXEC=")
endif()
set(kills 10)
if(TALLY_SANITIZE)
  set(kills 5) # four times as slow, and the moments are the same
endif()
set(photos)
if(TARGET test_pictures)
  set(photos photos)
endif()
foreach(name same-bits hosted lost resume kept model-file metrics trace report bad-input kill server hosts ledger nodes slurm
    growth tune bench binding doctor ssh faults graph admm players policy tasks simgrid tables text transformer pictures moving
    ${photos})
  set(arguments $<$<STREQUAL:${name},kill>:${kills}>)
  add_test(NAME program_${name}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/program/${name}.sh ${arguments})
  set_tests_properties(program_${name} PROPERTIES LABELS program TIMEOUT 600 PROCESSORS 2
    ENVIRONMENT "${program_environment}" SKIP_RETURN_CODE 77)
endforeach()

# What a browser makes of a page does not depend on how Tally is built.
add_test(NAME program_report-page COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/program/report-page.sh)
set_tests_properties(program_report-page PROPERTIES LABELS slow TIMEOUT 600 PROCESSORS 2
  ENVIRONMENT "${program_environment}" SKIP_RETURN_CODE 77)

# Nor does what is learnt depend on it.
add_test(NAME program_learns COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/program/learns.sh)
set_tests_properties(program_learns PROPERTIES LABELS slow TIMEOUT 600 PROCESSORS 2
  ENVIRONMENT "${program_environment}")

# Python loads the shared library, which a sanitizer would want to be first.
if(MPI_C_FOUND AND BUILD_SHARED_LIBS AND NOT TALLY_SANITIZE AND NOT TALLY_COVERAGE)
  add_test(NAME program_python COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/program/python.sh)
  set_tests_properties(program_python PROPERTIES LABELS slow TIMEOUT 600 PROCESSORS 2
    ENVIRONMENT "${program_environment};LIBRARY=$<TARGET_FILE:tally>" SKIP_RETURN_CODE 77)
endif()

# ---- launch ----
add_test(NAME launch_run COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/launch/run.sh
  ${PROJECT_SOURCE_DIR}/launch/run)
set_tests_properties(launch_run PROPERTIES LABELS slow TIMEOUT 60)
if(MPI_C_FOUND AND NOT TALLY_SANITIZE) # the program as the Containerfile builds it
  add_test(NAME launch_examples COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/launch/examples
    $<TARGET_FILE:tally_cli>)
  set_tests_properties(launch_examples PROPERTIES LABELS unit TIMEOUT 60 SKIP_RETURN_CODE 77)
endif()

# ---- bench ----
add_test(NAME bench_against_peers COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bench/against-peers.sh
  ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
set_tests_properties(bench_against_peers PROPERTIES LABELS slow TIMEOUT 600)
add_test(NAME bench_hosts_table COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bench/hosts-table.sh
  ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
set_tests_properties(bench_hosts_table PROPERTIES LABELS slow TIMEOUT 600 PROCESSORS 2
  ENVIRONMENT "${program_environment}" SKIP_RETURN_CODE 77)
add_test(NAME bench_studies COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bench/studies.sh
  ${PROJECT_SOURCE_DIR})
set_tests_properties(bench_studies PROPERTIES LABELS slow TIMEOUT 600)

# ---- docs ----
add_test(NAME docs_adding COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/adding
  ${PROJECT_SOURCE_DIR} ${CMAKE_C_COMPILER})
set_tests_properties(docs_adding PROPERTIES LABELS slow TIMEOUT 600)

add_test(NAME docs_pages COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/pages
  ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
set_tests_properties(docs_pages PROPERTIES LABELS slow TIMEOUT 600)

if(MPI_C_FOUND AND NOT TALLY_SANITIZE)
  add_test(NAME docs_readme COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/docs/readme
    ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
  set_tests_properties(docs_readme PROPERTIES LABELS slow TIMEOUT 600 PROCESSORS 2)
endif()

# ---- style and installation ----
add_subdirectory(style)
add_subdirectory(install)
