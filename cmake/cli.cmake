# cli.cmake — the program `tally`.  Its objects, but main, are linked by their tests too.

tally_sources(program_sources tools/console tools/bench tools/doctor tools/predict
  tools/reference tools/report tools/tune cli)
list(REMOVE_ITEM program_sources src/cli/main.c src/cli/preinit.c)
list(FILTER program_sources EXCLUDE REGEX ^src/cli/wheel/)
add_library(tally_cli_objects OBJECT ${program_sources})
add_executable(tally_cli src/cli/main.c src/cli/preinit.c)
if(TARGET MPI::MPI_C)
  # "Open MPI v4.1.4, package: ..." or "MPICH Version:      4.0.2 ..."
  string(REGEX MATCH "(Open MPI|MPICH)[^0-9]*([0-9][0-9.]*)" made "${MPI_C_LIBRARY_VERSION_STRING}")
  set(built_mpi "${CMAKE_MATCH_1} ${CMAKE_MATCH_2}, MPI ${MPI_C_VERSION}")
  if(NOT made)
    set(built_mpi "MPI ${MPI_C_VERSION}")
  endif()
elseif(SKBUILD)
  set(built_mpi "chosen at run time: see tally doctor")
else()
  set(built_mpi "none: self and sim alone")
endif()
set_source_files_properties(src/cli/info.c PROPERTIES
  COMPILE_DEFINITIONS "TALLY_BUILT_MPI=\"${built_mpi}\"")

# `tally cluster` and others are scripts: src/cli/script.c.
set(installed_scripts launch/run launch/cluster launch/get-data)
file(RELATIVE_PATH scripts ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_DATADIR}/tally)
file(CREATE_LINK ${PROJECT_SOURCE_DIR}/launch ${PROJECT_BINARY_DIR}/launch SYMBOLIC)
set(launcher "${TALLY_LAUNCHER}") # a toolchain file may name one that is not on PATH
if(NOT launcher AND MPI_C_FOUND AND MPIEXEC_EXECUTABLE MATCHES "([^/]+\\.[^/]+)$") # mpiexec.mpich
  set(launcher ${CMAKE_MATCH_1})
endif()
set_source_files_properties(src/cli/script.c src/cli/launch/command.c PROPERTIES
  COMPILE_DEFINITIONS "TALLY_SCRIPTS=\"${scripts}\";TALLY_LAUNCHER=\"${launcher}\"")
set_target_properties(tally_cli_objects PROPERTIES POSITION_INDEPENDENT_CODE ON)
foreach(target tally_cli_objects tally_cli)
  tally_warnings(${target})
  target_link_libraries(${target} PRIVATE tally_static ${needs})
endforeach()
if(TALLY_QUICK_BUILD)
  tally_quick_options(tally_cli_objects)
elseif(precompile)
  target_precompile_headers(tally_cli_objects PRIVATE ${libc_headers})
endif()
target_link_libraries(tally_cli PRIVATE tally_cli_objects)
target_link_options(tally_cli PRIVATE LINKER:--build-id=sha1) # src/base/system/build.c reads it
set_target_properties(tally_cli PROPERTIES OUTPUT_NAME tally)
target_link_options(tally_cli PRIVATE LINKER:--export-dynamic) # a plug-in calls the public functions
