# Plain programs, built when asked for: cmake --build --preset bench --target bench_collectives

add_executable(bench_gemm_table EXCLUDE_FROM_ALL gemm_table.c)
tally_warnings(bench_gemm_table)
target_link_libraries(bench_gemm_table PRIVATE tally_static m)

if(TARGET MPI::MPI_C)
  add_executable(bench_tcp EXCLUDE_FROM_ALL tcp.c)
  tally_warnings(bench_tcp)
  target_link_libraries(bench_tcp PRIVATE MPI::MPI_C)

  # bench/switches compiles this itself; the target gives clang-tidy its flags.
  add_library(bench_idle MODULE EXCLUDE_FROM_ALL peers/idle.c)
  tally_warnings(bench_idle)
  target_link_libraries(bench_idle PRIVATE MPI::MPI_C)
endif()

add_executable(bench_collectives EXCLUDE_FROM_ALL collectives.c)
add_executable(bench_host_work EXCLUDE_FROM_ALL host_work.c)
foreach(target bench_collectives bench_host_work)
  tally_warnings(${target})
  target_link_libraries(${target} PRIVATE tally_static m)
endforeach()

# `tally` with the functions that these files wrap.
add_executable(bench_critical_path EXCLUDE_FROM_ALL critical_path.c ../src/cli/main.c)
add_executable(bench_paced_steps EXCLUDE_FROM_ALL paced_steps.c ../src/cli/main.c)
foreach(name critical_path paced_steps)
  tally_warnings(bench_${name})
  target_link_libraries(bench_${name} PRIVATE tally_cli_objects tally_static ${needs})
  file(STRINGS ${name}.c wrapped REGEX "^WRAPS")
  list(TRANSFORM wrapped REPLACE "^WRAPS\\(([a-z_]+)\\).*" "LINKER:--wrap=\\1")
  target_link_options(bench_${name} PRIVATE ${wrapped})
endforeach()
