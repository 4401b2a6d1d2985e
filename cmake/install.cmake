# install.cmake — headers, library, program and its manual; find_package(Tally) and pkg-config.

include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/Tally)
set(pkgconfig_dir ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

install(DIRECTORY include/tally TYPE INCLUDE)
install(FILES LICENSE TYPE DOC)
install(TARGETS tally EXPORT TallyTargets)
# The loader looks for libtally.so in its cache: programs that are linked with it start at once.
if(BUILD_SHARED_LIBS)
  install(CODE [[
    if("$ENV{DESTDIR}" STREQUAL "" AND CMAKE_INSTALL_PREFIX MATCHES "^/usr(/local)?$")
      execute_process(COMMAND ldconfig RESULT_VARIABLE ignored ERROR_QUIET)
    endif()]])
endif()
install(EXPORT TallyTargets NAMESPACE Tally:: DESTINATION ${package_dir})

# A shared library has its own needs linked in; who links a static one links them too.
set(TALLY_IS_STATIC OFF)
if(NOT BUILD_SHARED_LIBS)
  set(TALLY_IS_STATIC ON)
endif()
string(REPLACE ";" " " TALLY_MODULES "${modules}")
configure_package_config_file(cmake/TallyConfig.cmake.in TallyConfig.cmake
  INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(TallyConfigVersion.cmake
  COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_BINARY_DIR}/TallyConfig.cmake
  ${PROJECT_BINARY_DIR}/TallyConfigVersion.cmake DESTINATION ${package_dir})

# The prefix is told relative to tally.pc, so that `cmake --install --prefix` may set it.
file(RELATIVE_PATH TALLY_PREFIX /${pkgconfig_dir} /)
if(TALLY_IS_STATIC)
  set(TALLY_REQUIRES "${TALLY_MODULES}")
  string(REPLACE ";" " " TALLY_LIBS "${MPI_C_LIBRARIES} -ldl -lm -pthread -lc")
  if(NOT built_onednn STREQUAL none) # it has no pkg-config file
    string(PREPEND TALLY_LIBS "${ONEDNN_LIBRARY} ")
  endif()
endif()
if(TALLY_DOUBLE)
  set(TALLY_CFLAGS -DTALLY_DOUBLE)
endif()
configure_file(cmake/tally.pc.in tally.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/tally.pc DESTINATION ${pkgconfig_dir})

install(TARGETS tally_cli)
install(PROGRAMS ${installed_scripts} DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
install(DIRECTORY launch/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/tally USE_SOURCE_PERMISSIONS)

# For the package python3-tally alone: where else Python looks is up to pip.
install(DIRECTORY src/python/tally DESTINATION lib/python3/dist-packages COMPONENT python
  EXCLUDE_FROM_ALL PATTERN __pycache__ EXCLUDE PATTERN .mypy_cache EXCLUDE)

# All that `cmake --install` copies, and no test: what launch/quickstart builds.
add_custom_target(tally_product DEPENDS tally tally_cli)

# Man pages and completion: the program tells them itself.
if(NOT CMAKE_CROSSCOMPILING AND NOT TALLY_SANITIZE AND NOT TALLY_COVERAGE)
  set(manual ${PROJECT_BINARY_DIR}/manual)
  add_custom_command(OUTPUT ${manual}/tally
    COMMAND cmake/man-pages $<TARGET_FILE:tally_cli> ${manual}/man1
    COMMAND cmake/completion $<TARGET_FILE:tally_cli> > ${manual}/tally
    DEPENDS tally_cli cmake/man-pages cmake/completion cmake/completion.bash
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} COMMENT "Writing man pages and completion" VERBATIM)
  add_custom_target(tally_manual ALL DEPENDS ${manual}/tally)
  add_dependencies(tally_product tally_manual)
  install(DIRECTORY ${manual}/man1 DESTINATION ${CMAKE_INSTALL_MANDIR})
  install(FILES ${manual}/tally DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
endif()
