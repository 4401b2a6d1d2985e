# Plain programs, built when asked for: cmake --build --preset bench --target bench_server

add_executable(bench_server EXCLUDE_FROM_ALL server.c)
tally_warnings(bench_server)
target_link_libraries(bench_server PRIVATE tally_static m)

add_executable(bench_diagnosis EXCLUDE_FROM_ALL diagnosis.c)
tally_warnings(bench_diagnosis)
target_link_libraries(bench_diagnosis PRIVATE tally_static m)

add_executable(bench_probes EXCLUDE_FROM_ALL probes.c)
tally_warnings(bench_probes)
target_link_libraries(bench_probes PRIVATE tally_static m)
