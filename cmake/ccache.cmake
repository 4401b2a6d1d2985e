# ccache.cmake — with TALLY_CCACHE, builds share the objects that are the same in them: after the preset
# release, nompi and mpich compile only the files that depend on MPI.  Presets that share none turn it off.

option(TALLY_CCACHE "compile through ccache, where it is installed" OFF)
if(NOT TALLY_CCACHE OR CMAKE_C_COMPILER_LAUNCHER)
  return()
endif()
find_program(CCACHE ccache)
mark_as_advanced(CCACHE)
if(CCACHE)
  set(sloppiness locale)
  if(precompile)
    # An older ccache hashes the precompiled header again for each file, which costs what that header saves.
    execute_process(COMMAND ${CCACHE} --version OUTPUT_VARIABLE ccache_version)
    string(REGEX MATCH "[0-9.]+" ccache_version "${ccache_version}")
    if(ccache_version VERSION_LESS 4.8 OR NOT CMAKE_C_COMPILER_ID STREQUAL GNU)
      return()
    endif()
    string(APPEND sloppiness ,pch_defines,time_macros)
  endif()
  # Neither the build folder nor the locale is part of the key; depend mode saves a preprocessor run on a miss.
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
    CCACHE_SLOPPINESS=${sloppiness} CCACHE_DEPEND=1 ${CCACHE})
endif()
