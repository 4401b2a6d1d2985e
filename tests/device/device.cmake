# device.cmake — the tests of GPUs that need none.  `launch/test device` runs them.

# ---- the stand-in driver: see stand_in/stand_in.h ----

set(stand_in ${CMAKE_CURRENT_BINARY_DIR}/stand-in)
tally_sources(kernel_sources kernels/device/kernel)
list(TRANSFORM kernel_sources PREPEND ${PROJECT_SOURCE_DIR}/)
add_library(stand_in_cuda SHARED device/stand_in/driver.c device/stand_in/memory.c device/stand_in/work.c
  ${kernel_sources})
add_library(stand_in_nvrtc SHARED device/stand_in/nvrtc.c)
target_link_libraries(stand_in_cuda PRIVATE Threads::Threads m)
target_link_libraries(stand_in_nvrtc PRIVATE stand_in_cuda)
set_target_properties(stand_in_cuda PROPERTIES OUTPUT_NAME cuda SUFFIX .so.1)
set_target_properties(stand_in_nvrtc PROPERTIES OUTPUT_NAME nvrtc SUFFIX .so.13)
set_target_properties(stand_in_cuda stand_in_nvrtc PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${stand_in})
add_custom_target(stand_in_driver)
add_dependencies(stand_in_driver stand_in_cuda stand_in_nvrtc)

# The loader stops at an empty file, so these libraries are missing whatever is installed.
file(MAKE_DIRECTORY ${stand_in}/no-driver)
file(TOUCH ${stand_in}/libnvrtc.so.12 ${stand_in}/libnvrtc.so.14 ${stand_in}/no-driver/libcuda.so.1)

# ---- the warp emulator: see emulator.h ----

add_library(device_emulator STATIC device/emulator.c device/warp_threads.c)
target_link_libraries(device_emulator PRIVATE tally_static m)

# It has AddressSanitizer in every build in which that runs.
if(NOT TALLY_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  include(CheckSourceRuns)
  block()
    set(CMAKE_REQUIRED_FLAGS -fsanitize=address)
    set(CMAKE_REQUIRED_QUIET ON)
    check_source_runs(C "#include <sanitizer/common_interface_defs.h>\nint main(void) { return 0; }" TALLY_RUNS_ASAN)
  endblock()
  if(TALLY_RUNS_ASAN)
    target_compile_options(device_emulator PRIVATE -fsanitize=address)
    target_link_options(device_emulator INTERFACE -fsanitize=address)
  endif()
endif()

foreach(target stand_in_cuda stand_in_nvrtc device_emulator)
  tally_test_options(${target})
  target_compile_options(${target} PRIVATE -O1 -ffp-contract=off)
  target_compile_definitions(${target} PRIVATE $<$<BOOL:${TALLY_DOUBLE}>:TALLY_DOUBLE>)
  target_include_directories(${target} PRIVATE ${tests_dir} ${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include)
endforeach()

tally_test(device_warps device/warps.c IN double)
target_link_libraries(test_device_warps PRIVATE device_emulator)

# ---- the mock: see mock.h ----

tally_test(device_kernels device/kernels.c device/mock.c IN double)
target_link_libraries(test_device_kernels PRIVATE device_emulator)
tally_test(device_sync device/sync.c device/loop.c device/mock.c TIER ci IN sanitize:all double SECONDS 40)
tally_test(device_weights device/weights.c device/mock.c TIER ci IN sanitize:all double SECONDS 15)

# ---- the CUDA device ----

tally_test(device_cuda device/cuda.c device/cuda_sync.c IN double)
target_link_libraries(test_device_cuda PRIVATE stand_in_cuda)
add_dependencies(test_device_cuda stand_in_driver)
tally_test(device_no_driver device/no_driver.c)
if(NOT TALLY_SANITIZE MATCHES thread) # which runs no Criterion program
  set_property(TEST device_cuda APPEND PROPERTY ENVIRONMENT_MODIFICATION LD_LIBRARY_PATH=path_list_prepend:${stand_in})
  set_property(TEST device_no_driver APPEND PROPERTY ENVIRONMENT_MODIFICATION
    LD_LIBRARY_PATH=path_list_prepend:${stand_in}/no-driver)
endif()

tally_check(device_doctor TIER quick COMMAND ${tests_dir}/device/doctor-gpu.sh NEEDS tally_cli stand_in_driver IN nompi
  ENVIRONMENT ${program_environment} STAND_IN=${stand_in})

# ---- with NVIDIA's compilers and headers ----

set(with_nvidia ${tests_dir}/device/with-nvidia.sh)
add_executable(test_device_nvrtc device/nvrtc.c)
tally_test_options(test_device_nvrtc)
target_link_libraries(test_device_nvrtc PRIVATE test_support)
tally_check(device_nvrtc TIER ci USES torch PINNED NEEDS test_device_nvrtc IN double SECONDS 40
  COMMAND ${with_nvidia} $<TARGET_FILE:test_device_nvrtc> --verbose=0 -j1 ENVIRONMENT ${unit_environment})
tally_check(device_cuda_headers TIER ci USES torch PINNED
  COMMAND ${with_nvidia} ${CMAKE_C_COMPILER} -std=c23 -fsyntax-only -I${PROJECT_SOURCE_DIR}/include
    -I${PROJECT_SOURCE_DIR}/src -I${tests_dir} -x c ${tests_dir}/device/declarations.c.in)

# No requirement installs nvcc, so this test exists only where there is one.
find_program(TALLY_NVCC nvcc)
if(TALLY_NVCC AND BUILD_SHARED_LIBS AND NOT TALLY_SANITIZE AND NOT TALLY_COVERAGE AND NOT CMAKE_CROSSCOMPILING)
  tally_check(device_example TIER ci FOLDER device NEEDS tally
    COMMAND ${tests_dir}/device/example.sh ${TALLY_NVCC} $<TARGET_FILE_DIR:tally>)
endif()
