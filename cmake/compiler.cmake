# compiler.cmake — refuses a compiler that is too old, and turns fast math off.

set(oldest_GNU 16)
set(oldest_Clang 22)
set(oldest ${oldest_${CMAKE_C_COMPILER_ID}})
if(oldest AND CMAKE_C_COMPILER_VERSION VERSION_LESS oldest)
  message(FATAL_ERROR "Tally needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, or a later version, but "
    "${CMAKE_C_COMPILER} is ${CMAKE_C_COMPILER_VERSION}: load a newer one, and configure with CC=COMPILER cmake --fresh")
endif()

# Tally depends on NaN, infinities and the order of sums.  Linking with fast math also adds start-up code that flushes
# subnormal numbers to zero.  The flags that undo it are added only where they are needed, so that ordinary builds share
# their objects in ccache.
function(tally_disable_fast_math)
  set(given ${CMAKE_C_COMPILER_ARG1})
  foreach(config "" ${CMAKE_BUILD_TYPE} ${CMAKE_CONFIGURATION_TYPES})
    string(TOUPPER "_${config}" suffix)
    string(REGEX REPLACE "^_$" "" suffix ${suffix})
    foreach(kind C EXE_LINKER SHARED_LINKER MODULE_LINKER)
      list(APPEND given ${CMAKE_${kind}_FLAGS${suffix}})
    endforeach()
  endforeach()
  foreach(property COMPILE_OPTIONS LINK_OPTIONS) # of a project that contains this one
    get_directory_property(options ${property})
    list(APPEND given ${options})
  endforeach()
  # A compiler wrapper may add flags of its own.
  execute_process(COMMAND ${CMAKE_C_COMPILER} -dM -E -x c /dev/null OUTPUT_VARIABLE macros ERROR_QUIET)

  set(flags)
  if(given MATCHES "-Ofast") # only another level keeps its start-up code out
    list(APPEND flags -O3)
  endif()
  if(CMAKE_C_COMPILER_ID STREQUAL IntelLLVM) # fast math is its default
    list(APPEND flags -fp-model=precise -no-ftz)
  elseif(flags OR macros MATCHES "__(FAST_MATH|FINITE_MATH_ONLY|ASSOCIATIVE_MATH)__ 1" OR given MATCHES
      "-f(fast-math|(unsafe|finite|associative|reciprocal)-math|no-signed-zeros|no-honor-|approx-func|fp-model=)")
    list(APPEND flags -fno-fast-math -fno-unsafe-math-optimizations)
  endif()
  if(flags)
    list(JOIN flags " " words)
    message(STATUS "Turning fast math off with ${words}")
    add_compile_options(${flags})
    add_link_options(${flags})
  endif()
endfunction()
tally_disable_fast_math()
