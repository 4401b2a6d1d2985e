# A sanitized library asks for a sanitized program: nothing anyone installs.
if(TALLY_SANITIZE OR TALLY_COVERAGE)
  return()
endif()

set(here ${CMAKE_CURRENT_SOURCE_DIR})
tally_check(install COMMAND ${here}/check-install ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}
  NEEDS tally_product ENVIRONMENT CC=${CMAKE_C_COMPILER} ${program_environment})
if(BUILD_SHARED_LIBS)
  tally_check(install_symbols COMMAND ${here}/check-symbols $<TARGET_FILE:tally> NEEDS tally)
endif()
if(BUILD_SHARED_LIBS AND NOT TALLY_DOUBLE)
  tally_check(install_abi COMMAND ${here}/check-abi $<TARGET_FILE:tally> NEEDS tally)
endif()
tally_check(install_product COMMAND ${here}/check-product ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}
  NEEDS tally_product)
tally_check(install_part COMMAND ${here}/check-part ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR}
  NEEDS tally ENVIRONMENT CC=${CMAKE_C_COMPILER} SECONDS 30)
tally_check(install_compat NEEDS tally_product SECONDS 70 COMMAND ${here}/check-compat ${PROJECT_BINARY_DIR}
  ENVIRONMENT CC=${CMAKE_C_COMPILER} ${program_environment})

# The step `wheel` compiles Tally several times, so it runs only when it is named.
set(wheels ${PROJECT_BINARY_DIR}/dist/${PROJECT_VERSION})
tally_check(wheel_build COMMAND ${PROJECT_SOURCE_DIR}/launch/wheel ${wheels} FOLDER wheel
  PROPERTIES FIXTURES_SETUP wheel)
tally_check(wheel_install COMMAND ${here}/check-wheel ${wheels} PROPERTIES FIXTURES_REQUIRED wheel)
tally_check(wheel_debian COMMAND ${here}/check-wheel-root ${wheels} PROPERTIES FIXTURES_REQUIRED wheel)
tally_check(wheel_from_source COMMAND ${here}/check-from-source PROPERTIES FIXTURES_REQUIRED wheel)
set_tests_properties(wheel_build wheel_install wheel_debian wheel_from_source
  PROPERTIES LABELS wheel TIMEOUT 2400 RUN_SERIAL ON ENVIRONMENT_MODIFICATION TALLY_TEST_QUICK_PYTHON=set:0)
