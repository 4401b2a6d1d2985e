# quick_build.cmake — TALLY_QUICK_BUILD shortens a build that is for tests, on the machine that made it.  Code in which
# tests spend little time is not optimized, which halves its compile time under sanitizers, and the headers of the C
# library are precompiled.  Only the other builds can therefore find a missing #include.

option(TALLY_QUICK_BUILD "optimize only the code in which tests spend time, and precompile headers" OFF)
if(TALLY_QUICK_BUILD AND TALLY_SANITIZE MATCHES address) # relocating the sanitizers' data slows each start
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
endif()
if(TALLY_QUICK_BUILD) # so do unused libraries, which Clang keeps by default
  add_link_options(LINKER:--as-needed)
endif()

# Moves the files that need no optimization from `sources` to `unoptimized_sources`.
function(tally_split_unoptimized)
  tally_sources(files tools api run plan comm/monitor comm/process_group data/augment data/image/decode
    data/labeled model/arch model/pretrained model/stage model/tuning optim/estimator optim/prox optim/search
    parallel/attack parallel/partition train/other/local train/other/pipeline train/research/probe train/server train/research/task)
  list(FILTER files EXCLUDE REGEX "^src/(plan/(request|method|store)|run/(config|checkpoint))/") # fuzzed
  if(TALLY_SANITIZE MATCHES thread) # its tests spend their time in communication and kernels
    set(files ${sources})
    list(FILTER files EXCLUDE REGEX "^src/(kernels|graph/op|model/layer|optim/optimizer|parallel/codec|comm/collective)/")
  elseif(host_has_avx2) # the portable copies then run only in the tests of the kernels and the compressors
    list(APPEND files ${isa_sources})
    list(FILTER files EXCLUDE REGEX "^src/(kernels|parallel/codec)/")
  endif()
  set(unoptimized_sources ${sources})
  list(REMOVE_ITEM sources ${files})
  list(REMOVE_ITEM unoptimized_sources ${sources})
  return(PROPAGATE sources unoptimized_sources)
endfunction()

# tally_quick_options(TARGET...), after their other options.
function(tally_quick_options)
  foreach(target ${ARGN})
    if(target MATCHES "^tally_(unoptimized|cli_objects)$")
      target_compile_options(${target} PRIVATE -O0)
    elseif(target MATCHES avx512 AND NOT host_has_avx512) # kernels that this processor cannot run need only compile
      target_compile_options(${target} PRIVATE -O0 -g0 -fno-sanitize=all)
    elseif(target STREQUAL tally_avx2 AND host_has_avx512) # like the portable copies, these run only in short tests
      set(files ${isa_sources})
      list(FILTER files EXCLUDE REGEX "^src/(kernels|parallel/codec)/")
      # Clang would refuse the precompiled header, since that is optimized.
      foreach(option -O0 $<$<C_COMPILER_ID:Clang>:-Wp$<COMMA>-fno-validate-pch>)
        set_property(SOURCE ${files} APPEND PROPERTY COMPILE_OPTIONS
          $<$<STREQUAL:$<TARGET_PROPERTY:NAME>,${target}>:${option}>)
      endforeach()
    endif()
    tally_precompile_libc(${target})
  endforeach()
endfunction()

# A precompiled header has the predefined macros of its own instruction set, so a file with another one cannot use it.
# GCC also refuses it after an -include.
function(tally_precompile_libc target)
  set(conflict "[:;]-m")
  if(CMAKE_C_COMPILER_ID STREQUAL GNU)
    string(APPEND conflict "|-include")
  endif()
  get_target_property(files ${target} SOURCES)
  foreach(file ${files})
    get_source_file_property(options ${file} COMPILE_OPTIONS)
    if(";${options}" MATCHES "${conflict}")
      set_property(SOURCE ${file} PROPERTY SKIP_PRECOMPILE_HEADERS ON)
    endif()
  endforeach()
  if(NOT (CMAKE_C_COMPILER_ID STREQUAL GNU AND target IN_LIST isa_targets))
    target_precompile_headers(${target} PRIVATE ${libc_headers})
  endif()
endfunction()
