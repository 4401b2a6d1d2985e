# intrinsics.cmake — <immintrin.h> defines the functions of every x86 extension, which takes half a second in each file
# of vector code.  A header that is included first defines the include guards of the extensions that Tally does not use.
# Only for the compilers that CI builds with, since the headers of others differ.  If an intrinsic is reported as
# undeclared, add the name of its header to one of the two patterns.

if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64
    OR NOT "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}" MATCHES "^(GNU 16|Clang 22)\\.")
  return()
endif()

set(used "^([eipstx]?mm|x86|popcnt|avx|avx2|avxvnni|fma|f16c)intrin$")
set(used_with_avx512 "^avx512(f|vl|(vl)?(bw|dq|vnni|bf16)(vl)?)intrin$")

list(TRANSFORM CMAKE_C_IMPLICIT_INCLUDE_DIRECTORIES APPEND /*intrin.h OUTPUT_VARIABLE patterns)
file(GLOB headers ${patterns})
set(lines)
foreach(header ${headers})
  get_filename_component(name ${header} NAME_WE)
  file(STRINGS ${header} guard REGEX "^#define _[A-Z0-9_]*_H(_INCLUDED)?$" LIMIT_COUNT 1)
  if(name MATCHES "${used_with_avx512}")
    string(APPEND lines "#ifndef __AVX512F__\n${guard}\n#endif\n")
  elseif(NOT name MATCHES "${used}")
    string(APPEND lines "${guard}\n")
  endif()
endforeach()
set(unused_intrinsics unused_intrinsics.h)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/${unused_intrinsics} CONTENT "${lines}")
if(NOT precompile)
  set_property(SOURCE ${isa_sources} APPEND PROPERTY COMPILE_OPTIONS -include${PROJECT_BINARY_DIR}/${unused_intrinsics})
endif()
