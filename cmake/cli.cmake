# cli.cmake — the program `tally`.  Its objects, but main, are linked by their tests too.

# What `tally doctor` looks at: one file a line of src/cli/doctor/list.def.
set(doctor)
tally_family(doctor src/cli/doctor)

add_library(tally_cli_objects OBJECT ${doctor}
  src/cli/arguments.c src/cli/bench.c src/cli/bench/exchange.c src/cli/bench/contender.c
  src/cli/bench/values.c src/cli/bench/shared.c src/cli/bench/talk.c src/cli/bench/entries.c
  src/cli/bench/machine.c src/cli/bench/kernel.c src/cli/bench/products.c src/cli/bench/rules.c
  src/cli/bench/bits.c src/cli/bench/activations.c src/cli/bench/codecs.c
  src/cli/bench/net.c src/cli/bench/links.c src/cli/bench/train.c src/cli/bench/compare.c
  src/cli/bench/target.c src/cli/bench/account.c src/cli/bench/ranking.c src/cli/bench/cost.c
  src/cli/bench/predict.c src/cli/bench/goodput.c src/cli/bench/forecast.c src/cli/bench/wish.c src/cli/bench/plan.c src/cli/bench/step.c src/cli/bench/meet.c
  src/cli/report.c src/cli/report/text.c src/cli/report/sheet.c src/cli/report/style.c
  src/cli/report/folder.c src/cli/report/metrics.c src/cli/report/plot.c src/cli/report/lines.c
  src/cli/report/bars.c src/cli/report/page.c src/cli/report/rows.c src/cli/report/summary.c
  src/cli/report/events.c src/cli/report/ranks.c src/cli/report/tensors.c src/cli/report/runs.c
  src/cli/report/classes.c src/cli/report/colours.c src/cli/report/differences.c src/cli/report/options.c
  src/cli/report/parts.c src/cli/report/scaling.c src/cli/report/staleness.c src/cli/report/adaptation.c
  src/cli/report/time.c src/cli/report/probes.c src/cli/report/samples.c src/cli/report/terrain.c
  src/cli/eval.c src/cli/probe.c src/cli/weights.c src/cli/predict.c src/cli/predict/writer.c src/cli/predict/rows.c
  src/cli/predict/table.c src/cli/predict/samples.c src/cli/predict/single.c src/cli/predict/pictures.c
  src/cli/export.c src/cli/export/saved.c src/cli/export/weights.c src/cli/export/wire.c src/cli/export/onnx.c
  src/cli/export/layers.c src/cli/export/norms.c src/cli/export/texts.c src/cli/export/model.c
  src/cli/generate.c src/cli/play.c src/cli/verdict.c src/cli/facts.c
  src/cli/layers.c src/cli/tune.c src/cli/tune/settings.c src/cli/tune/trial.c src/cli/tune/desk.c
  src/cli/tune/record.c src/cli/tune/page.c
  src/cli/failure.c src/cli/help.c src/cli/info.c src/cli/json.c src/cli/markdown.c
  src/cli/places.c src/cli/doctor.c
  src/cli/progress.c src/cli/script.c src/cli/sizes.c src/cli/table.c src/cli/train.c src/cli/words.c)
add_executable(tally_cli src/cli/main.c)
if(TARGET MPI::MPI_C)
  # "Open MPI v4.1.4, package: ..." or "MPICH Version:      4.0.2 ..."
  string(REGEX MATCH "(Open MPI|MPICH)[^0-9]*([0-9][0-9.]*)" made "${MPI_C_LIBRARY_VERSION_STRING}")
  set(built_mpi "${CMAKE_MATCH_1} ${CMAKE_MATCH_2}, MPI ${MPI_C_VERSION}")
  if(NOT made)
    set(built_mpi "MPI ${MPI_C_VERSION}")
  endif()
else()
  set(built_mpi "none: self and sim alone")
endif()
set_source_files_properties(src/cli/info.c PROPERTIES
  COMPILE_DEFINITIONS "TALLY_BUILT_MPI=\"${built_mpi}\"")

# `tally launch` and others are scripts: src/cli/script.c.
file(RELATIVE_PATH scripts ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_DATADIR}/tally)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/launch ${PROJECT_BINARY_DIR}/launch SYMBOLIC)
set(launcher "")
if(MPI_C_FOUND AND MPIEXEC_EXECUTABLE MATCHES "([^/]+\\.[^/]+)$") # mpiexec.mpich
  set(launcher ${CMAKE_MATCH_1})
endif()
set_source_files_properties(src/cli/script.c PROPERTIES
  COMPILE_DEFINITIONS "TALLY_SCRIPTS=\"${scripts}\";TALLY_LAUNCHER=\"${launcher}\"")
set_target_properties(tally_cli_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
foreach(target tally_cli_objects tally_cli)
  tally_warnings(${target})
  target_link_libraries(${target} PRIVATE tally_static ${needs})
endforeach()
target_link_libraries(tally_cli PRIVATE tally_cli_objects)
target_link_options(tally_cli PRIVATE LINKER:--build-id=sha1) # src/base/build.c reads it
set_target_properties(tally_cli PROPERTIES OUTPUT_NAME tally)
