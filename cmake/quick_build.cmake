# quick_build.cmake — with TALLY_QUICK_BUILD, code in which tests spend little time is not optimized.  Under sanitizers
# that halves its compile time.  Such a build is for tests, on the machine that made it.

option(TALLY_QUICK_BUILD "leave the tools, and kernels of other processors, unoptimized" OFF)
if(NOT TALLY_QUICK_BUILD)
  return()
endif()

tally_sources(unoptimized cli run tools)
list(FILTER unoptimized EXCLUDE REGEX "^src/run/(config|checkpoint)/") # fuzzed
set_property(SOURCE ${unoptimized} APPEND PROPERTY COMPILE_OPTIONS -O0)

# Kernels that this processor cannot run need only compile.
if(NOT host_has_avx512)
  foreach(target ${isa_targets})
    if(target MATCHES avx512)
      target_compile_options(${target} PRIVATE -O0 -g0 -fno-sanitize=all)
    endif()
  endforeach()
endif()
