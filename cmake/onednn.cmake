# onednn.cmake — oneDNN, which multiplies the matrices of layers where it is the faster:
# found, or done without.  Debian: libdnnl-dev.  TALLY_ONEDNN=AUTO, ON or OFF.

set(TALLY_ONEDNN AUTO CACHE STRING "AUTO, ON or OFF")
set(built_onednn none)
if(TALLY_ONEDNN STREQUAL OFF OR TALLY_DOUBLE) # it multiplies floats
  return()
endif()

find_path(ONEDNN_INCLUDE oneapi/dnnl/dnnl.h)
find_library(ONEDNN_LIBRARY dnnl)
mark_as_advanced(ONEDNN_INCLUDE ONEDNN_LIBRARY)
set(version "")
if(ONEDNN_INCLUDE AND ONEDNN_LIBRARY)
  foreach(part MAJOR MINOR PATCH)
    file(STRINGS ${ONEDNN_INCLUDE}/oneapi/dnnl/dnnl_version.h line REGEX "define DNNL_VERSION_${part} +([0-9]+)")
    list(APPEND version ${CMAKE_MATCH_1})
  endforeach()
  string(REPLACE ";" "." version "${version}")
  # Tally can limit only OpenMP's threads; with others each of its threads would use all cores.
  file(STRINGS ${ONEDNN_INCLUDE}/oneapi/dnnl/dnnl_config.h line REGEX "^#define DNNL_CPU_RUNTIME +DNNL_RUNTIME_(.*)")
  set(runtime "${CMAKE_MATCH_1}")
endif()

if(version MATCHES "^[23]\\." AND NOT runtime MATCHES "^(OMP|SEQ)")
  set(problem "oneDNN ${version} uses the CPU runtime ${runtime}, but Tally needs OMP or SEQ")
  if(TALLY_ONEDNN STREQUAL ON)
    message(FATAL_ERROR "TALLY_ONEDNN=ON but ${problem}")
  endif()
  message(STATUS "${problem}: building without it")
elseif(version MATCHES "^[23]\\.")
  set(built_onednn ${version})
  list(APPEND needs ${ONEDNN_LIBRARY})
elseif(TALLY_ONEDNN STREQUAL ON)
  message(FATAL_ERROR "TALLY_ONEDNN=ON but no oneDNN 2 or 3 was found (\"${version}\"): "
    "install libdnnl-dev")
endif()
