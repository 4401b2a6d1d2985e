# switch.cmake — tally-switch, which delays and drops the frames of `tally cluster` on a kernel without netem.

tally_sources(switch_sources tools/switch)
add_executable(tally_switch ${switch_sources})
tally_warnings(tally_switch)
target_include_directories(tally_switch PRIVATE src)
set_target_properties(tally_switch PROPERTIES OUTPUT_NAME tally-switch)
add_dependencies(tally_cli tally_switch)

# Where launch/cluster-links.sh looks for it, and the files that launch/cluster sources.
set(cluster_parts launch/cluster-hosts.sh launch/cluster-links.sh launch/cluster-paths.sh launch/cluster-switches.sh)
if(SKBUILD)
  install(TARGETS tally_switch DESTINATION tally/native)
  install(FILES ${cluster_parts} DESTINATION tally/native/launch)
else()
  install(TARGETS tally_switch DESTINATION libexec/tally)
  install(FILES ${cluster_parts} DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
endif()
