cmake_minimum_required(VERSION 3.25)
# A project that contains this one decides such things itself.  Asserts stay on in what people
# run; the bench preset alone turns them off.
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  set(CMAKE_C_FLAGS_RELEASE "-O3 -g" CACHE STRING "")
  option(BUILD_SHARED_LIBS "libtally is a shared library" ON)
endif()
file(STRINGS include/tally/tally.h version REGEX "define TALLY_VERSION")
string(REGEX REPLACE ".*\"(.*)\".*" "\\1" version "${version}")
project(Tally VERSION ${version} LANGUAGES C
  DESCRIPTION "Distributed training over MPI")

if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()

set(TALLY_MPI AUTO CACHE STRING "AUTO, ON or OFF")
option(TALLY_DOUBLE "tally_real is double" OFF)
option(TALLY_TESTS "build the tests" ON)
option(TALLY_FUZZ "build the fuzz targets (clang)" OFF)
option(TALLY_WERROR "warnings are errors" OFF)
option(TALLY_COVERAGE "measure coverage" OFF)
set(TALLY_SANITIZE "" CACHE STRING "sanitizers, such as address;undefined")
set(CMAKE_EXPORT_COMPILE_COMMANDS ON) # tests/style/check-lint reads them

include(GNUInstallDirs)
include(cmake/ccache.cmake)
include(cmake/family.cmake)
include(cmake/warnings.cmake)

set(modules openblas lapacke hwloc sleef jansson libxxhash inih zlib libdeflate
  libzip icu-uc libsodium)
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON) # who links a static Tally::tally links them too
find_package(PkgConfig REQUIRED)
pkg_check_modules(TALLY_NEEDS REQUIRED IMPORTED_TARGET GLOBAL ${modules})
find_package(Threads REQUIRED)
set(needs PkgConfig::TALLY_NEEDS Threads::Threads ${CMAKE_DL_LIBS} m)
if(NOT TALLY_MPI STREQUAL OFF)
  set(MPI_DETERMINE_LIBRARY_VERSION ON)
  find_package(MPI COMPONENTS C)
  if(TALLY_MPI STREQUAL ON AND NOT MPI_C_FOUND)
    message(FATAL_ERROR "TALLY_MPI=ON but no MPI was found: install libopenmpi-dev")
  endif()
endif()
include(cmake/onednn.cmake)
include(cmake/pictures.cmake)

# ---- the library ----

set(sources
  src/base/status.c src/base/printable.c src/base/memory.c src/base/cgroup.c src/base/text.c src/base/option.c src/base/family.c src/base/layout.c
  src/base/stop.c src/base/build.c src/base/thread.c src/base/clock.c src/base/file.c
  src/num/isa.c src/num/random.c src/num/gamma.c src/num/bits.c src/num/team.c src/num/openmp.c src/num/gemm.c src/num/bf16.c
  src/num/topology.c src/num/quota.c src/num/sliding.c src/num/conv.c
  src/num/conv_view.c src/num/symmetric.c src/probe/probe.c src/probe/surface.c
  src/probe/lanczos.c src/probe/parts.c
  src/num/linear.c src/num/cg.c src/num/gmres.c
  src/data/source.c src/data/sampler.c src/shards/shards.c src/data/common.c src/data/file.c src/data/idx_parse.c
  src/data/images.c src/data/picture_schema.c src/data/embedded.c
  src/data/decimal.c src/data/labels.c src/data/table.c src/data/libsvm_parse.c
  src/data/stream.c src/data/records.c src/data/words.c src/data/form.c src/data/schema.c
  src/data/frame.c src/data/pages.c src/data/matrix.c src/data/csv_columns.c src/data/csv_note.c src/data/names.c src/data/alike.c
  src/data/sparse_schema.c src/data/characters.c src/data/alphabet.c src/data/map.c src/data/heap.c
  src/data/bpe.c src/data/bpe_learn.c src/data/tokens.c src/data/encode.c src/data/gpt2.c src/data/corpus.c
  src/data/picture/resample.c src/data/picture/exif.c src/data/picture/picture.c
  src/data/picture/list.c src/data/picture/place.c src/data/picture/cache.c
  src/data/picture/sets.c src/data/picture/note.c src/data/picture/cifar.c ${picture_sources}
  src/data/progress.c
  src/data/augment/augment.c src/data/augment/luck.c
  src/data/csv_parse.c
  src/data/npy.c src/data/npz.c src/data/csr.c src/data/graph_parse.c
  src/data/graph_split.c src/data/propagate.c src/data/graph_cache.c
  src/graph/graph.c src/graph/leaf.c src/graph/shape.c src/graph/notation.c
  src/graph/derive.c src/graph/plan.c src/graph/run.c
  src/model/objective.c src/model/buffers.c src/model/net.c src/model/samples.c src/model/scaling.c src/model/layers.c src/model/kernel.c src/model/model.c src/model/layer/layer.c
  src/model/layer/init.c src/model/layer/norm.c src/model/loss/loss.c
  src/model/lines.c src/model/branch.c src/model/layer/sliding.c src/learner/peers.c
  src/model/reader.c
  src/precision/precision.c src/penalty/penalty.c src/penalty/penalise.c src/prox/prox.c
  src/estimator/estimator.c src/estimator/passes.c
  src/estimator/table.c src/estimator/directions.c src/estimator/blocks.c
  src/model/activity.c src/model/detour.c
  src/rule/rule.c src/rule/decay.c
  src/schedule/schedule.c src/clip/clip.c
  src/comm/comm.c src/comm/launch.c src/comm/launcher.c src/comm/settings.c src/comm/mailbox.c src/comm/baton.c src/comm/group.c
  src/comm/house.c src/comm/house_ring.c src/comm/pool.c src/comm/hosting.c src/comm/wire.c src/comm/vault.c src/comm/lifeline.c src/comm/survivors.c src/comm/guarded.c
  src/comm/task.c src/comm/move.c src/comm/ring.c src/comm/halving.c src/comm/tree.c src/comm/shm.c src/comm/in_place.c
  src/comm/choice.c src/comm/sum.c src/comm/gather.c src/comm/sharded.c src/comm/in_order.c
  src/comm/alltoall.c src/comm/blocking.c src/comm/clock.c src/comm/progress.c src/comm/nodes.c
  src/comm/hier.c src/comm/slice.c src/comm/trail.c src/comm/trace.c src/comm/mismatch.c src/comm/survey.c
  src/comm/watch.c src/comm/datagram.c src/comm/alarm.c
  src/comm/udp.c src/comm/reachability.c src/comm/process.c src/comm/membership.c
  src/codec/codec.c src/codec/sparse.c src/codec/chosen.c src/codec/memory.c
  src/aggregate/aggregate.c src/aggregate/rows.c
  src/exchange/exchange.c src/exchange/ledger.c src/exchange/vote_terms.c src/attack/attack.c
  src/mix/mix.c src/mix/clients.c src/mix/fresh.c src/mix/rounds.c src/trainer/together.c src/mix/gossip/graph.c src/mix/gossip/post.c
  src/mix/gossip/dpsgd.c src/mix/gossip/push_sum.c src/mix/gossip/tracking.c
  src/mix/gossip/diffusion.c src/mix/gossip/choco.c
  src/learner/learner.c src/learner/household.c src/learner/oracle.c src/learner/rank_buffers.c src/rule/wolfe.c
  src/trainer/trainer.c src/trainer/plan.c src/trainer/report.c src/trainer/census.c
  src/trainer/agreement.c src/trainer/batch.c src/trainer/timing.c src/trainer/pace.c src/trainer/straggler.c src/trainer/nap.c
  src/trainer/admm/blocks.c src/trainer/admm/check.c
  src/trainer/admm/cost.c src/trainer/admm/dladmm.c
  src/trainer/admm/evaluate.c src/trainer/admm/growth.c
  src/trainer/admm/mdlam.c src/trainer/admm/net.c src/trainer/admm/output.c
  src/trainer/admm/pdadmm.c src/trainer/admm/pipeline.c src/trainer/admm/problem.c
  src/trainer/admm/samples.c src/trainer/admm/stage.c src/trainer/admm/team.c
  src/trainer/admm/verdict.c
  src/environment/environment.c
  src/trainer/policy/words.c src/trainer/policy/numbers.c src/trainer/policy/net.c src/trainer/policy/episodes.c
  src/trainer/policy/advantage.c src/trainer/policy/products.c src/trainer/policy/mixed.c src/trainer/policy/trust.c
  src/trainer/policy/monte_carlo.c src/trainer/policy/quadrature.c src/trainer/policy/uncertain.c
  src/trainer/policy/pg.c src/trainer/policy/npg.c src/trainer/policy/trpo.c src/trainer/policy/gtrpo.c
  src/trainer/policy/copg.c src/trainer/policy/trcopo.c
  src/trainer/meta/adapt.c src/trainer/meta/maml.c src/trainer/meta/reptile.c src/trainer/meta/tasks.c
  src/trainer/multitask/weighted.c src/trainer/multitask/uncertainty.c src/trainer/multitask/pcgrad.c
  src/trainer/multitask/mgda.c src/trainer/multitask/answers.c src/model/custom.c
  src/trainer/bilevel/problem.c src/trainer/bilevel/cg.c src/trainer/bilevel/neumann.c src/trainer/bilevel/unroll.c
  src/trainer/server/consistency.c src/trainer/server/tickets.c
  src/trainer/server/slices.c src/trainer/server/store.c src/trainer/server/serve.c
  src/trainer/server/replies.c src/trainer/server/pushes.c src/trainer/server/wire.c
  src/trainer/server/steps.c src/trainer/server/faults.c src/trainer/server/silence.c src/trainer/server/replay.c
  src/trainer/server/snapshot.c
  src/trainer/server/worker.c src/trainer/server/gradient.c src/trainer/server/workroom.c
  src/trainer/server/near.c src/trainer/server/coding.c
  src/trainer/server/buffers.c src/trainer/server/local.c src/trainer/server/recall.c src/trainer/server/tale.c
  src/trainer/server/arrivals.c src/trainer/server/staleness.c src/trainer/server/compensate.c
  src/adversary/adversary.c src/model/oppose.c
  src/game/game.c src/game/play.c src/trainer/game/competitive.c src/trainer/game/samples.c
  src/trainer/game/gda.c src/trainer/game/extragradient.c src/trainer/game/optimistic.c
  src/trainer/game/cgd.c src/trainer/game/acgd.c src/trainer/game/pcgd.c
  src/tune/search.c src/tune/range.c src/tune/process.c src/tune/effects.c
  src/run/options.c src/run/config.c src/run/precedence.c src/run/players.c src/run/heads.c src/run/elsewhere.c src/run/config_json.c src/run/strategy.c
  src/run/families.c src/run/run.c src/run/minimise.c src/run/footprint.c src/run/identity.c src/run/binding.c src/run/observe.c src/run/replicas.c
  src/run/timeline.c src/run/chrome.c src/run/manifest.c src/run/meaning.c src/run/remarks.c src/run/rows.c src/run/answers.c src/run/author.c src/run/best.c src/run/verdict.c src/run/signals.c
  src/run/metrics.c src/run/safetensors.c src/run/safetensors_write.c
  src/run/torch.c src/run/torch_order.c src/run/tensor_names.c src/run/weight_files.c src/run/state_dict.c
  src/run/gpt2_weights.c src/run/pairing.c src/run/pairing_order.c src/run/pairing_report.c src/run/foreign.c
  src/run/arrays.c src/run/sealed.c src/run/keep.c src/run/guard.c src/run/rescue.c src/run/description.c src/run/checkpoint.c src/run/lock.c src/run/folder.c src/run/save.c src/run/load.c
  src/run/sync.c src/run/sync_state.c src/run/version.c src/run/stall.c src/run/choices.c src/run/unused.c src/run/probes.c src/run/findings.c src/comm/reduce.c)
foreach(family game adversary data shards data/augment graph/op precision model penalty estimator prox schedule probe clip comm aggregate exchange mix attack
    trainer environment trainer/server tune)
  tally_family(sources src/${family})
endforeach()
include(cmake/isa.cmake)
list(APPEND sources ${isa_sources})
if(MPI_C_FOUND)
  set(mpi_sources src/comm/launch.c src/comm/library.c src/comm/mpi.c
    src/comm/job.c)
  list(REMOVE_ITEM sources ${mpi_sources})
else()
  list(REMOVE_ITEM sources src/comm/mpi.c)
  list(APPEND sources src/comm/no_library.c src/comm/no_job.c)
endif()
if(built_onednn STREQUAL none)
  list(APPEND sources src/num/no_onednn.c)
else()
  set(onednn_sources src/num/onednn.c src/num/onednn_2.c src/num/onednn_3.c)
  list(APPEND sources ${onednn_sources})
  set_source_files_properties(${onednn_sources} PROPERTIES
    INCLUDE_DIRECTORIES ${ONEDNN_INCLUDE})
endif()

# Compiled once.  The public library may be shared, and hides what has no TALLY_API; the
# program and the tests link a static twin, in which they see the rest.
add_library(tally_objects OBJECT ${sources})
set(object_targets tally_objects ${isa_targets})
# What knows of MPI apart: the rest is the same with any MPI, and without.
if(MPI_C_FOUND)
  add_library(tally_mpi OBJECT ${mpi_sources})
  list(APPEND object_targets tally_mpi)
endif()
list(TRANSFORM object_targets REPLACE "(.+)" "$<TARGET_OBJECTS:\\1>" OUTPUT_VARIABLE objects)
add_library(tally ${objects})
add_library(tally_static STATIC EXCLUDE_FROM_ALL ${objects})
add_library(Tally::tally ALIAS tally)
target_link_options(tally PRIVATE LINKER:--build-id=sha1) # src/base/build.c reads it
foreach(target ${object_targets} tally tally_static)
  tally_warnings(${target})
  target_link_libraries(${target} PRIVATE ${needs})
  target_include_directories(${target} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
  if(TALLY_DOUBLE)
    target_compile_definitions(${target} PUBLIC TALLY_DOUBLE)
  endif()
endforeach()
foreach(target ${object_targets})
  target_include_directories(${target} PRIVATE src)
  target_compile_options(${target} PRIVATE -fno-math-errno -ffp-contract=off
    -fno-semantic-interposition)
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
endforeach()
foreach(target ${unused_isa_targets})
  target_compile_options(${target} PRIVATE -O0 -g0 -fno-sanitize=all)
endforeach()
target_include_directories(tally_static INTERFACE src)
if(isa_targets)
  target_compile_definitions(tally_objects PRIVATE TALLY_X86)
endif()
if(MPI_C_FOUND)
  target_compile_definitions(tally_mpi PRIVATE TALLY_HAS_MPI)
  foreach(target tally_mpi tally tally_static)
    target_link_libraries(${target} PRIVATE MPI::MPI_C)
  endforeach()
endif()
set_target_properties(tally PROPERTIES VERSION ${PROJECT_VERSION}
  SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})

# The files that .incbin reads: a changed one is assembled anew.
file(GLOB embedded CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/data/embedded/*.gz)
set_source_files_properties(src/data/embedded.c PROPERTIES OBJECT_DEPENDS "${embedded}"
  COMPILE_DEFINITIONS TALLY_EMBEDDED="${CMAKE_CURRENT_SOURCE_DIR}/src/data/embedded")

if(NOT PROJECT_IS_TOP_LEVEL) # part of another project: the library alone
  return()
endif()

# ---- the program ----

include(cmake/cli.cmake)
include(cmake/simgrid.cmake)
include(cmake/install.cmake)
include(cmake/package.cmake)

# ---- tests ----

if(TALLY_TESTS)
  pkg_check_modules(CRITERION IMPORTED_TARGET criterion)
  if(CRITERION_FOUND)
    enable_testing()
    add_subdirectory(tests)
  else()
    message(STATUS "No tests: Criterion was not found; install libcriterion-dev")
  endif()
endif()
if(TALLY_FUZZ AND NOT TARGET tests_fuzz)
  message(FATAL_ERROR "TALLY_FUZZ needs TALLY_TESTS and Criterion: install libcriterion-dev")
endif()
add_subdirectory(bench)

message(STATUS "Tally ${PROJECT_VERSION}: ${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}, "
  "MPI ${MPI_C_VERSION}, OpenBLAS ${TALLY_NEEDS_openblas_VERSION}, "
  "oneDNN ${built_onednn}, hwloc ${TALLY_NEEDS_hwloc_VERSION}")
