# static.cmake — libtally.a holds one object, in which every name without Tally's prefix is local, so that it cannot
# collide with a name of the program.  Hidden visibility does that for a shared library only.

# tally_hide_names(STATIC-LIBRARY OBJECT-LIBRARY...)
function(tally_hide_names library)
  if(NOT CMAKE_OBJCOPY)
    message(FATAL_ERROR "A static libtally needs objcopy: install binutils, or set BUILD_SHARED_LIBS=ON")
  endif()
  foreach(target ${ARGN}) # objcopy cannot change the intermediate code of link-time optimization
    set_target_properties(${target} PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF)
    target_compile_options(${target} PRIVATE -fno-lto)
  endforeach()
  set(archive $<TARGET_FILE:${library}>)
  set(merged ${archive}.o)
  string(REPLACE --wrap --undefined wrapped "${c_locale_flags}") # LLD skips a function that nothing calls
  # Names that begin with __ or DW.ref. are the compiler's, and the linker merges them with the program's.
  add_custom_command(TARGET ${library} POST_BUILD
    COMMAND ${CMAKE_LINKER} -r ${c_locale_flags} ${wrapped} -o ${merged} --whole-archive ${archive}
    COMMAND ${CMAKE_COMMAND} -E rm ${archive}
    COMMAND ${CMAKE_OBJCOPY} --wildcard -G tally_* -G __* -G DW.ref.* -L __wrap_* ${merged}
    COMMAND ${CMAKE_AR} rcs ${archive} ${merged}
    COMMAND ${CMAKE_COMMAND} -E rm ${merged} VERBATIM)
endfunction()
