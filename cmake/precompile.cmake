# precompile.cmake — a user's release build precompiles the system headers, which leaves the machine code as it is.
# A build with TALLY_WERROR does not, and so finds a missing #include.
#
# GCC refuses a precompiled header after an -include, so the headers of isa.cmake and intrinsics.cmake become part of it.

if(PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE STREQUAL Release AND NOT TALLY_WERROR AND NOT TALLY_QUICK_BUILD
    AND NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
  set(precompile ON)
else()
  set(precompile OFF)
endif()
set(libc_headers <math.h> <stdint.h> <stdio.h> <stdlib.h> <string.h>)

# Generated headers are named without their folder, so that ccache can share the result between builds.
function(tally_precompile_library)
  set(names $<TARGET_PROPERTY:TALLY_NAMES_HEADER>)
  set(includes $<$<BOOL:${names}>:-include${PROJECT_BINARY_DIR}/${names}>)
  set(headers ${libc_headers})
  if(unused_intrinsics)
    list(APPEND includes -include${PROJECT_BINARY_DIR}/${unused_intrinsics})
    list(APPEND headers <${unused_intrinsics}>)
  endif()
  # The header has the predefined macros of its target's instruction set, so a file with another one cannot use it.
  foreach(file ${isa_sources})
    get_source_file_property(options ${file} COMPILE_OPTIONS)
    if(";${options}" MATCHES "[:;]-m")
      set_property(SOURCE ${file} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
      set_property(SOURCE ${file} APPEND PROPERTY COMPILE_OPTIONS ${includes})
    endif()
  endforeach()
  target_precompile_headers(tally_objects PRIVATE ${headers})
  foreach(target tally_objects ${isa_targets})
    target_include_directories(${target} PRIVATE ${PROJECT_BINARY_DIR})
    get_target_property(header ${target} TALLY_NAMES_HEADER)
    if(header)
      target_precompile_headers(${target} PRIVATE ${headers} <immintrin.h> <sleef.h> <${header}>)
    endif()
  endforeach()
endfunction()
