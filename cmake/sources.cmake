# sources.cmake — the folders of src are the source lists: a new file needs no entry here.

# Sets `out` to the C files in and below these folders of src.
function(tally_sources out)
  list(TRANSFORM ARGN REPLACE "(.+)" "${PROJECT_SOURCE_DIR}/src/\\1/*.c" OUTPUT_VARIABLE patterns)
  file(GLOB_RECURSE found CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR} ${patterns})
  set(${out} ${found} PARENT_SCOPE)
endfunction()

# Appends to `out` one source per line of DIR/list.def: RULE(sgd) is DIR/sgd.c.  A third argument names another list.
function(tally_family out dir)
  list(APPEND ARGN list.def)
  list(GET ARGN 0 file)
  cmake_path(SET list NORMALIZE ${CMAKE_CURRENT_SOURCE_DIR}/${dir}/${file})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list})
  file(STRINGS ${list} lines REGEX "^[A-Z]+\\([a-z0-9_]+\\)")
  foreach(line ${lines})
    string(REGEX REPLACE "^[A-Z]+\\(([a-z0-9_]+)\\).*" "\\1" name "${line}")
    list(APPEND ${out} ${dir}/${name}.c)
  endforeach()
  set(${out} ${${out}} PARENT_SCOPE)
endfunction()
