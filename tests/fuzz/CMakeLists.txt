# Fuzz targets of the readers: clang's libFuzzer over memory, with the sanitizers of the
# preset.  ctest runs each for three seconds; by hand: fuzz_idx CORPUS tests/fuzz/seeds/idx

if(NOT CMAKE_C_COMPILER_ID STREQUAL Clang)
  message(FATAL_ERROR "TALLY_FUZZ needs clang: cmake --preset clang")
endif()

# The readers themselves must be instrumented, or the fuzzer is blind.  The rest is not: the same build
# runs all tests under the sanitizers.  The coverage is that of -fsanitize=fuzzer-no-link, a flag with
# which Clang refuses the precompiled header.
set(readers ${sources} ${unoptimized_sources})
list(FILTER readers INCLUDE REGEX "^src/(base|parallel/codec|data|model|run)/")
list(FILTER readers EXCLUDE REGEX "^src/model/(layer|loss|precision)/")
list(TRANSFORM readers PREPEND ${PROJECT_SOURCE_DIR}/)
set_property(SOURCE ${readers} TARGET_DIRECTORY tally_objects APPEND PROPERTY COMPILE_OPTIONS
  -fsanitize-coverage=inline-8bit-counters,indirect-calls,trace-cmp,pc-table,stack-depth)

# tally_fuzz(idx idx.c [SEEDS dir]): the program fuzz_idx, seeds from seeds/idx or dir.
function(tally_fuzz name source)
  cmake_parse_arguments(fuzz "" "SEEDS" "" ${ARGN})
  if(NOT fuzz_SEEDS)
    set(fuzz_SEEDS ${CMAKE_CURRENT_SOURCE_DIR}/seeds/${name})
  endif()
  set(corpus ${CMAKE_CURRENT_BINARY_DIR}/corpus/${name})
  file(MAKE_DIRECTORY ${corpus})
  add_executable(fuzz_${name} ${source})
  tally_warnings(fuzz_${name})
  target_compile_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  target_include_directories(fuzz_${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}
    ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(fuzz_${name} PRIVATE tally_static ${needs})
  # After a crash libFuzzer would exit with 77, which means skipped.
  tally_check(fuzz_${name} STEP fuzz TIER ci NEEDS fuzz_${name} SLOTS 2
    COMMAND fuzz_${name} -max_total_time=3 -max_len=4096 -rss_limit_mb=1024 -verbosity=0 -error_exitcode=1
      -print_final_stats=1 -artifact_prefix=${CMAKE_CURRENT_BINARY_DIR}/${name}- ${corpus} ${fuzz_SEEDS})
endfunction()

tally_fuzz(idx idx.c)
tally_fuzz(gzip gzip.c SEEDS ${PROJECT_SOURCE_DIR}/src/data/image/embedded)
tally_fuzz(file_type file_type.c)
tally_fuzz(safetensors safetensors.c)
tally_fuzz(peft peft.c)
tally_fuzz(foreign foreign.c)
tally_fuzz(config config.c)
tally_fuzz(libsvm libsvm.c)
tally_fuzz(csv csv.c)
tally_fuzz(lines lines.c)
tally_fuzz(npz npz.c)
tally_fuzz(matrix matrix.c)
tally_fuzz(graph graph.c)
tally_fuzz(text text.c)
tally_fuzz(tokenizer tokenizer.c)
tally_fuzz(jsonl jsonl.c)
tally_fuzz(codec codec.c)
