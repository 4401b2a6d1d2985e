# Scripts that read the source: run by hand, or as `launch/test style`.
foreach(check format layers circles headers names members capabilities exported tags releases torch-internals)
  tally_check(style_${check} STEP style TIER quick COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-${check}
    ENVIRONMENT CC=${CMAKE_C_COMPILER})
endforeach()
tally_check(style_workflows STEP style TIER ci USES actionlint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-workflows)

# Looks at what is new with other programs' eyes; at first that takes a second a file.
tally_check(style_lint STEP style TIER ci USES lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check-lint ${PROJECT_BINARY_DIR}
  SECONDS 200 PROPERTIES TIMEOUT 3600)
