# One Criterion program per folder: tests/<folder>/*.c mirrors src/<folder>.  How a test is declared,
# and what IN means: support/testing.cmake.

include(support/testing.cmake)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)

add_library(test_support STATIC support/golden.c support/arrays.c
  support/memory_source.c support/network.c support/slope.c support/errand.c support/reference.c support/system.c
  run/example.c)
tally_test_options(test_support)
target_include_directories(test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(test_support PUBLIC
  TEST_SHARED="${PROJECT_SOURCE_DIR}/../shared")
target_link_libraries(test_support PUBLIC tally_static PkgConfig::CRITERION
  PkgConfig::JANSSON m)
add_library(test_hooks OBJECT support/nothing.c)
tally_test_options(test_hooks)
target_link_libraries(test_hooks PRIVATE PkgConfig::CRITERION)

# ---- base and num ----
tally_test(base base/printable.c base/memory.c base/status.c base/option.c base/text.c base/layout.c base/family.c)
tally_test(num num/isa.c num/random.c num/bits.c num/team.c num/gemm.c num/bf16.c num/topology.c num/quota.c
  num/sliding.c num/conv.c num/direct.c num/decay.c num/symmetric.c num/linear.c IN double)

# ---- data ----
tally_test(data data/source.c data/sampler.c data/file.c data/idx_parse.c data/images.c
  data/embedded.c data/digits.c data/mnist1k.c data/synthetic.c data/idx.c data/decimal.c
  data/labels.c data/libsvm.c data/csv.c data/conformance.c data/scratch.c
  data/archive.c data/npy.c data/npz.c data/matrix.c data/graph.c
  data/text.c data/tokens.c data/common.c data/augment/conformance.c IN double)
target_link_libraries(test_data PRIVATE PkgConfig::TALLY_NEEDS)
if(TALLY_png_FOUND AND TALLY_jpeg_FOUND)
  tally_test(pictures data/pictures.c data/picture/picture.c data/picture/cifar.c data/painter.c data/scratch.c IN double)
  target_link_libraries(test_pictures PRIVATE PkgConfig::TALLY_NEEDS
    ${TALLY_png_LINK_LIBRARIES} ${TALLY_jpeg_LINK_LIBRARIES})
endif()
tally_check(data_sums FOLDER data COMMAND sha256sum --check --quiet --strict SHA256SUMS
  PROPERTIES WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}/src/data/embedded)
tally_check(get_data COMMAND ${tests_dir}/data/get-data.sh ${PROJECT_SOURCE_DIR}/launch/get-data)

# ---- graph ----
tally_test(graph graph/numbers.c graph/derive.c graph/plan.c graph/trial.c graph/golden.c graph/op/conformance.c
  graph/op/mask.c graph/op/attend.c IN double)

# ---- model ----
tally_test(model model/scaling.c model/model.c model/objective.c model/net.c model/hessian.c model/mlp.c model/gamlp.c model/conformance.c
  model/lines.c model/pictures.c model/transformer.c model/reader.c model/samples.c
  model/layer/golden.c model/layer/conformance.c model/layer/layer.c model/layer/shares.c model/layer/lone.c model/layer/init.c
  model/layer/dense.c model/layer/relu.c model/layer/leaky_relu.c model/layer/tanh.c
  model/layer/sigmoid.c model/layer/gelu.c model/layer/silu.c model/layer/softplus.c
  model/layer/dropout.c model/layer/stochastic_depth.c model/layer/weight_norm.c
  model/layer/batch_renorm.c
  model/loss/conformance.c model/loss/loss.c model/loss/cross_entropy.c
  model/loss/squared.c IN double)

# ---- precision ----
tally_test(precision precision/conformance.c precision/numbers.c precision/lns.c precision/own.c IN double)

# ---- penalty, rule, schedule, clip, prox ----
tally_test(penalty penalty/penalty.c penalty/conformance.c IN double)
tally_test(prox prox/conformance.c prox/golden.c prox/own.c IN double)
tally_test(estimator estimator/conformance.c estimator/finite_sum.c estimator/slopes.c
  estimator/activity.c estimator/local.c estimator/own.c IN double)
tally_test(rule rule/rule.c rule/decay.c rule/signum.c rule/onebit_adam.c rule/golden.c
  rule/conformance.c rule/rmsprop.c rule/one_weight.c rule/amsgrad.c rule/bounds.c
  rule/rprop.c rule/int_madam.c rule/moments.c rule/proportion.c rule/lion.c rule/asked.c
  rule/quasi_newton.c rule/wolfe.c rule/third_order.c rule/muon.c IN double)
tally_test(schedule schedule/schedule.c schedule/conformance.c IN double)
tally_test(clip clip/clip.c clip/conformance.c IN double)

# The same on less than the best instruction set, goldens and naive references included.
foreach(name num model rule)
  tally_unit_run(${name}_portable test_${name} ENVIRONMENT TALLY_ISA=portable IN double sanitize)
  if(host_has_avx512)
    tally_unit_run(${name}_avx2 test_${name} ENVIRONMENT TALLY_ISA=avx2 IN double sanitize)
  endif()
endforeach()

# And with the OpenBLAS that takes its threads from OpenMP, where Debian has it installed.
file(GLOB openblas_openmp /usr/lib/*/openblas-openmp)
if(openblas_openmp)
  tally_unit_run(num_openmp test_num FILTER "gemm/*" ENVIRONMENT LD_LIBRARY_PATH=${openblas_openmp})
endif()

# ---- comm ----
tally_test(comm comm/comm.c comm/launcher.c comm/settings.c comm/self.c comm/sim.c comm/sum.c
  comm/choice.c comm/sharded.c comm/alltoall.c comm/task.c comm/nodes.c
  comm/slice.c comm/vault.c comm/trail.c comm/trace.c comm/survey.c comm/datagram.c
  comm/lifeline.c comm/membership.c IN double nompi)
tally_test(comm_conformance comm/conformance.c comm/cases.c IN double)
add_executable(mpi_cases mpi/main.c comm/cases.c)
tally_test_options(mpi_cases)
target_link_libraries(mpi_cases PRIVATE test_support)

# Criterion does not run under ThreadSanitizer; this does.
tally_check(sim_threads COMMAND mpi_cases all sim:ranks=13 NEEDS mpi_cases IN tsan)
tally_check(hosted_cases COMMAND mpi_cases all hosted:ranks=5 NEEDS mpi_cases IN double sanitize tsan nompi
  ENVIRONMENT ${mpi_environment})

if(MPI_C_FOUND)
  add_executable(mpi_host mpi/host.c)
  tally_test_options(mpi_host)
  target_link_libraries(mpi_host PRIVATE test_support MPI::MPI_C)
  add_executable(mpi_own mpi/own.c)
  tally_test_options(mpi_own)
  target_link_libraries(mpi_own PRIVATE test_support MPI::MPI_C)
  tally_mpi_test(mpi_own RANKS 1 2 3 COMMAND mpi_own job IN double sanitize)
  tally_mpi_test(mpi_own_mpi RANKS 2 3 COMMAND mpi_own mpi IN double sanitize)
  tally_mpi_test(mpi_own_leaves RANKS 3 COMMAND mpi_own leaves FAILS)
  tally_mpi_test(mpi_cases RANKS 1 2 3 4 8 COMMAND mpi_cases all IN double sanitize tsan)
  tally_mpi_test(mpi_nonblocking RANKS 3 COMMAND mpi_cases all mpi:native=nonblocking IN double sanitize)
  tally_mpi_test(mpi_cases_thread RANKS 2 3 COMMAND mpi_cases all mpi:progress=thread,nap=0
    IN sanitize tsan)
  tally_mpi_test(mpi_cases_moves_alone RANKS 2 4 COMMAND mpi_cases moves_alone mpi:progress=thread
    IN sanitize tsan)
  tally_mpi_test(mpi_cases_hosted RANKS 2 3 COMMAND mpi_cases all hosted:ranks=5 IN double sanitize tsan)
  tally_mpi_test(mpi_cases_guarded RANKS 2 COMMAND mpi_cases all hosted:ranks=5,guard=true
    IN double sanitize tsan)
  tally_mpi_test(mpi_host RANKS 2 COMMAND mpi_host IN sanitize)
  tally_mpi_test(mpi_host_single RANKS 2 COMMAND mpi_host single IN sanitize)
  tally_mpi_test(mpi_host_away RANKS 2 COMMAND mpi_host away IN sanitize
    SAYS "rank 0 on .*: MPI_Comm_dup has not come back for 1 s")
  tally_mpi_test(mpi_stalls RANKS 2 COMMAND mpi_cases stalls IN sanitize)
  tally_mpi_test(mpi_stalls_shared RANKS 2 COMMAND mpi_cases stalls_shared IN sanitize)
  tally_mpi_test(mpi_stuck RANKS 3 COMMAND mpi_cases stuck IN sanitize
    SAYS "rank 2 has not come to collective 2, \"barrier of 0 bytes.* and computes")
  tally_mpi_test(mpi_limit RANKS 2 COMMAND mpi_cases limit IN sanitize
    SAYS "heard nothing from rank 1 for 0.3 s")
  tally_mpi_test(mpi_unequal RANKS 3 COMMAND mpi_cases unequal IN sanitize
    SAYS "collective 2 is not the same on all ranks: rank 1 has \"barrier of 0 bytes")
  tally_mpi_test(mpi_no_room RANKS 2 COMMAND mpi_cases no_room IN sanitize)
  tally_mpi_test(mpi_fails_alone RANKS 3 COMMAND mpi_cases fails_alone IN sanitize
    SAYS "FAIL FILE: rank 2 fails alone")
  tally_mpi_test(mpi_fails_agreed RANKS 3 COMMAND mpi_cases fails_agreed IN sanitize
    SAYS "FAIL FILE: rank 2: no such file")
  tally_mpi_test(mpi_self RANKS 2 COMMAND mpi_cases all self IN sanitize
    SAYS "FAIL MISMATCH: the launcher started 2 processes")
  tally_mpi_test(mpi_last_words RANKS 3 COMMAND mpi_cases last_words IN sanitize
    SAYS "rank 2 ends the run; what each rank did.* 1 .*waits .*barrier of 0 bytes")

  # Without mpirun, but with the signs of another MPI's: a singleton that must not train.
  tally_check(mpi_singleton COMMAND mpi_cases all mpi NEEDS mpi_cases IN sanitize mpich
    ENVIRONMENT ${mpi_environment} PMI_SIZE=4
    PROPERTIES PASS_REGULAR_EXPRESSION "the launcher started 4 processes, but MPI sees 1 rank")

  # A message of more than 2 GiB, only on request: ctest -C slow -R mpi_large
  add_test(NAME mpi_large CONFIGURATIONS slow COMMAND ${MPIEXEC_EXECUTABLE} ${TALLY_MPIEXEC_FLAGS}
    ${MPIEXEC_NUMPROC_FLAG} 2 $<TARGET_FILE:mpi_cases> large)
  set_tests_properties(mpi_large PROPERTIES TIMEOUT 300 ENVIRONMENT "${mpi_environment}")
endif()

# ---- codec ----
tally_test(codec codec/conformance.c codec/specs.c codec/codec.c codec/reference.c codec/pack.c
  codec/fp32.c codec/bf16.c
  codec/grid.c codec/sign.c codec/pass.c codec/fp16.c codec/two_mean.c codec/two_bit.c codec/ternary.c
  codec/qsgd.c codec/natural.c codec/topk.c codec/threshold.c codec/randk.c IN double)

# ---- aggregate ----
tally_test(aggregate aggregate/conformance.c aggregate/aggregate.c IN double)

# ---- attack ----
tally_test(attack attack/attack.c attack/conformance.c IN double)

# ---- exchange ----
tally_test(exchange exchange/conformance.c exchange/exchange.c exchange/vote.c
  exchange/gather.c exchange/powersgd.c exchange/ledger.c exchange/cases.c IN double)
if(MPI_C_FOUND)
  add_executable(mpi_exchange mpi/exchange.c exchange/cases.c)
  tally_test_options(mpi_exchange)
  target_link_libraries(mpi_exchange PRIVATE tally_static m)
  target_include_directories(mpi_exchange PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  tally_mpi_test(exchange RANKS 1 2 3 4 8 COMMAND mpi_exchange IN double sanitize tsan)
endif()

# ---- shards, mix and learner ----
tally_test(shards shards/conformance.c)
tally_test(mix mix/mix.c mix/conformance.c mix/outer.c mix/gossip.c
  mix/bowls.c mix/federated.c IN double)
tally_test(learner learner/learner.c learner/household.c learner/oracle.c IN double)

# ---- trainer ----
tally_test(meta trainer/meta.c trainer/meta/golden.c trainer/meta/tasks.c trainer/meta/trial.c
  trainer/multitask.c trainer/bilevel.c IN double)
tally_test(trainer trainer/batch.c trainer/plan.c trainer/report.c trainer/census.c trainer/straggler.c trainer/lockstep.c trainer/trainer.c IN double)
tally_test(game trainer/game.c adversary/conformance.c game/conformance.c game/gan.c IN double)
tally_test(admm trainer/admm.c trainer/admm/golden.c trainer/admm/blocks.c
  trainer/admm/loops.c trainer/admm/small.c IN double)
tally_test(policy environment/conformance.c trainer/policy.c trainer/policy/trial.c trainer/policy/action.c
  trainer/policy/games.c trainer/policy/mixed.c trainer/policy/quadrature.c IN double)
tally_test(server trainer/server.c trainer/nap.c trainer/server/conformance.c trainer/server/async.c
  trainer/server/ssp.c trainer/server/bsp.c trainer/server/backup.c
  trainer/server/tickets.c trainer/server/slices.c trainer/server/arrivals.c trainer/server/lost.c
  trainer/server/coding.c trainer/server/easgd.c trainer/hogwild.c trainer/server/hostile.c
  trainer/models.c trainer/buffers.c trainer/endings.c trainer/session.c data/archive.c data/scratch.c
  IN double SECONDS 30)
target_link_libraries(test_server PRIVATE PkgConfig::TALLY_NEEDS)

# Calls from objects of the program and libtally.a go to the functions that count them.
add_executable(allocations trainer/allocations.c)
tally_warnings(allocations)
target_link_libraries(allocations PRIVATE tally_static)
target_link_options(allocations PRIVATE LINKER:--wrap=malloc,--wrap=calloc
  LINKER:--wrap=realloc,--wrap=posix_memalign,--wrap=aligned_alloc,--wrap=strdup)

# The arguments: COMM FROM OPTION=VALUE... [IN steps...]
function(tally_allocations_test name)
  tally_check(allocations_${name} NEEDS allocations COMMAND allocations ${ARGN})
endfunction()

foreach(exchange allreduce ordered vote gather)
  set(rule sgd)
  if(exchange STREQUAL vote)
    set(rule signum)
  endif()
  set(options 20 exchange=${exchange} rule=${rule})
  tally_allocations_test(${exchange}_self self ${options})
  tally_allocations_test(${exchange}_sim sim ${options} IN tsan)
  tally_mpi_test(allocations_${exchange}_mpi RANKS 3 COMMAND allocations mpi ${options})
endforeach()

tally_mpi_test(allocations_thread RANKS 3 COMMAND allocations mpi:progress=thread
  20 exchange=allreduce:algorithm=ring rule=sgd IN tsan)

# After the first iteration: blocks of layers and codes on three ranks, and a sequential
# method's samples.
set(layers model=mlp:hidden=12x12x12)
set(options 1 ${layers} trainer=admm:grow=none,quantize=pq)
tally_allocations_test(pdadmm_self self ${options})
tally_allocations_test(pdadmm_sim sim:ranks=3 ${options} IN tsan)
tally_mpi_test(allocations_pdadmm_mpi RANKS 3 COMMAND allocations mpi ${options})
tally_allocations_test(dladmm_sim sim:ranks=3 1 ${layers} trainer=admm:method=dladmm IN tsan)
tally_allocations_test(mdlam_sim sim:ranks=3 1 ${layers} trainer=admm:method=mdlam IN tsan)

# ---- tune ----
tally_test(tune tune/range.c tune/conformance.c)

# ---- run ----
tally_test(run base/file.c run/safetensors.c run/description.c run/checkpoint.c run/folder.c
  run/save.c run/load.c run/kill.c run/apart.c run/metrics.c run/run.c run/build.c
  run/accumulate.c run/signals.c run/binding.c run/keep.c run/sync.c run/foreign.c run/pairing.c IN double)
tally_test(run_config run/config.c run/strategy.c IN nompi)
tally_test(families run/families.c IN nompi)

# ---- probe ----
tally_test(probe probe/golden.c probe/bowls.c probe/samples.c probe/regret.c probe/conformance.c IN double)

# ---- cli ----
tally_test(cli cli/arguments.c cli/help.c cli/json.c cli/progress.c cli/sizes.c cli/table.c
  cli/bench/machine.c cli/bench/values.c cli/bench/exchange.c cli/bench/links.c cli/bench/cost.c cli/bench/step.c cli/bench/goodput.c cli/bench/ranking.c cli/report/text.c
  cli/doctor/conformance.c cli/report/metrics.c cli/report/options.c cli/report/sheet.c IN double)
target_link_libraries(test_cli PRIVATE tally_cli_objects)
tally_check(cli_program COMMAND ${tests_dir}/cli/program $<TARGET_FILE:tally_cli> NEEDS tally_cli
  IN double sanitize nompi)

# ---- the whole program, as a user runs it ----
foreach(name lost model-file metrics trace report graph players policy tasks tables text)
  tally_program_test(${name} IN sanitize)
endforeach()
tally_program_test(transformer)
tally_program_test(pictures)
tally_program_test(kept IN sanitize nompi)
tally_program_test(hosted IN nompi SECONDS 30)
tally_program_test(bad-input IN sanitize nompi SECONDS 60)
tally_program_test(server IN sanitize nompi SECONDS 60)
tally_program_test(kill IN sanitize SECONDS 30)
tally_program_test(readers IN sanitize)
tally_program_test(options IN sanitize)
tally_program_test(combinations IN sanitize SECONDS 50)
tally_program_test(resume IN nompi SECONDS 60)
tally_program_test(same-bits IN mpich SECONDS 40)
tally_program_test(binding IN mpich)
tally_program_test(doctor IN nompi)
foreach(name bench report-page learns admm tune growth)
  tally_program_test(${name} SECONDS 50)
endforeach()
foreach(name hosts partition ledger nodes slurm ssh faults)
  tally_program_test(${name} SECONDS 40 NEEDS mpi_cases)
endforeach()
# Its jobs missed their time limit beside other tests.
set_tests_properties(program_slurm PROPERTIES RUN_SERIAL ON)
if(TARGET test_pictures)
  tally_program_test(photos IN sanitize)
endif()
if(TARGET tally_simgrid)
  set(simgrid tally_simgrid)
  add_custom_target(test_simgrid ALL DEPENDS tally_simgrid)
endif()
tally_program_test(simgrid NEEDS ${simgrid} ENVIRONMENT TALLY_HAS_SIMGRID=$<TARGET_EXISTS:tally_simgrid>)

# ---- Python, with PyTorch 2 and ONNX Runtime as references ----
tally_program_test(moving FOLDER python IN sanitize SECONDS 50)
tally_program_test(interchange FOLDER python SECONDS 50)

# Python loads the shared library, which a sanitizer would want to be first.
if(MPI_C_FOUND AND BUILD_SHARED_LIBS AND NOT TALLY_SANITIZE AND NOT TALLY_COVERAGE)
  foreach(name python python-debian)
    tally_program_test(${name} FOLDER python NEEDS tally ENVIRONMENT LIBRARY=$<TARGET_FILE:tally> SECONDS 50)
  endforeach()
endif()

# ---- launch ----
tally_check(launch_run COMMAND ${tests_dir}/launch/run.sh ${PROJECT_SOURCE_DIR}/launch/run)
tally_check(launch_test COMMAND ${tests_dir}/launch/test.sh ${PROJECT_SOURCE_DIR})
if(MPI_C_FOUND AND NOT TALLY_SANITIZE) # the program as the Containerfile builds it
  tally_check(launch_examples COMMAND ${tests_dir}/launch/examples $<TARGET_FILE:tally_cli> NEEDS tally_cli)
endif()

# ---- bench ----
tally_check(bench_against_peers NEEDS tally_cli
  COMMAND ${tests_dir}/bench/against-peers.sh ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
tally_check(bench_hosts_table NEEDS tally_cli ENVIRONMENT ${program_environment} SECONDS 40
  COMMAND ${tests_dir}/bench/hosts-table.sh ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
tally_check(bench_studies COMMAND ${tests_dir}/bench/studies.sh ${PROJECT_SOURCE_DIR})

# ---- docs ----
# For `cmake -C` in tests that build a copy of the sources: it takes most objects from this build.
file(CONFIGURE OUTPUT same-build.cmake CONTENT [[
set(CMAKE_C_COMPILER_LAUNCHER "${tests_dir}/support/reuse-object;${PROJECT_BINARY_DIR}" CACHE STRING "")
set(TALLY_DOUBLE ${TALLY_DOUBLE} CACHE BOOL "")
set(TALLY_MPI ${TALLY_MPI} CACHE STRING "")
set(TALLY_ONEDNN ${TALLY_ONEDNN} CACHE STRING "")
]])
if(NOT TALLY_SANITIZE AND NOT TALLY_COVERAGE)
  tally_check(docs_adding NEEDS tally_product SECONDS 30
    COMMAND ${tests_dir}/docs/adding ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR} ${CMAKE_C_COMPILER})
endif()
tally_check(docs_pages NEEDS tally_cli
  COMMAND ${tests_dir}/docs/pages ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
if(MPI_C_FOUND) # the pages describe every member, mpi among them
  tally_check(docs_reference NEEDS tally_cli
    COMMAND ${tests_dir}/docs/renew-reference --check $<TARGET_FILE:tally_cli>)
  tally_check(docs_readme NEEDS tally_cli SECONDS 30
    COMMAND ${tests_dir}/docs/readme ${PROJECT_SOURCE_DIR} $<TARGET_FILE:tally_cli>)
endif()

# The installed parts must build in these configurations too.
foreach(step double nompi sanitize)
  add_dependencies(tests_${step} tally_product)
endforeach()

# ---- fuzzers, style and installation ----
if(TALLY_FUZZ)
  add_subdirectory(fuzz)
endif()
add_subdirectory(style)
add_subdirectory(install)
