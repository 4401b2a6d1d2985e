# emulated.cmake — the unit tests of vectorized code at the vector widths that this CPU would not choose.
#
# The AVX-512 copies of cmake/isa.cmake are compiled once more, for AVX2: see avx512.h.  These objects and cpu.c precede
# the static library on the linker's command line, so they replace its members of the same names.

if(NOT host_has_avx2 OR TALLY_DOUBLE OR TALLY_SANITIZE)
  return()
endif()

function(tally_emulated_objects target)
  list(TRANSFORM ARGN PREPEND ${PROJECT_SOURCE_DIR}/)
  add_library(${target} OBJECT ${ARGN})
  target_link_libraries(${target} PRIVATE tally_static PkgConfig::TALLY_NEEDS)
  target_compile_definitions(${target} PRIVATE _GNU_SOURCE)
  target_compile_options(${target} PRIVATE -O1 -g0 -mavx2 -mfma -mf16c -mpopcnt -ffp-contract=off -Wno-psabi
    -Werror=implicit-function-declaration -include${PROJECT_BINARY_DIR}/names_avx512.h
    -include${CMAKE_CURRENT_FUNCTION_LIST_DIR}/avx512.h)
endfunction()

set(kernels ${isa_sources})
set(others ${isa_sources})
list(FILTER kernels INCLUDE REGEX "^src/kernels/")
list(FILTER others EXCLUDE REGEX "^src/kernels/")
tally_emulated_objects(emulated_kernels ${kernels})
tally_emulated_objects(emulated_others ${others})
add_library(emulated_cpu OBJECT ${CMAKE_CURRENT_LIST_DIR}/cpu.c)
tally_test_options(emulated_cpu)
target_link_libraries(emulated_cpu PRIVATE tally_static)
target_compile_definitions(emulated_cpu PRIVATE TALLY_X86)

# tally_emulated_program(NAME objects...): test_NAME, linked again as test_NAME_emulated.
function(tally_emulated_program name)
  add_executable(test_${name}_emulated $<TARGET_OBJECTS:test_${name}> $<TARGET_OBJECTS:test_hooks>)
  target_link_libraries(test_${name}_emulated PRIVATE emulated_cpu ${ARGN} test_support)
  target_link_options(test_${name}_emulated PRIVATE $<TARGET_PROPERTY:test_${name},LINK_OPTIONS>)
endfunction()

# tally_emulated_run(NAME CPU TIER).  oneDNN asks the CPU itself, so it is limited to what every host here has.
function(tally_emulated_run name cpu tier)
  tally_unit_run(${name}_cpu_${cpu} test_${name}_emulated TIER ${tier} FOLDER kernels
    ENVIRONMENT TEST_CPU=${cpu} DNNL_MAX_CPU_ISA=AVX2 PROPERTIES TIMEOUT 300)
endfunction()

tally_emulated_program(num emulated_kernels)
tally_emulated_run(num portable ci)
tally_emulated_run(num avx512 ci)
if(host_has_avx512) # else the test num has this width
  tally_emulated_run(num avx2 ci)
endif()
foreach(name graph model tuning precision rule codec admm)
  tally_emulated_program(${name} emulated_kernels emulated_others)
  tally_emulated_run(${name} avx512 all)
endforeach()
