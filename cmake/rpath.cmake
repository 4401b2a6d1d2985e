# rpath.cmake — the program and the library keep the paths to a site's MPI and other libraries, so that they load the
# same ones without the site's modules.  A build against the distribution's libraries gets no such path.
#
# INSTALL_RPATH_USE_LINK_PATH would omit the folders that a module has put in LIBRARY_PATH, and would keep those of
# Debian's alternatives.

if(CMAKE_CROSSCOMPILING)
  return()
endif()

set(folders ${MPI_C_LIBRARIES} ${TALLY_NEEDS_LINK_LIBRARIES} ${needs})
list(FILTER folders INCLUDE REGEX "^/.*\\.so[.0-9]*$")
list(TRANSFORM folders REPLACE "/+[^/]+$" "")
list(FILTER folders EXCLUDE REGEX "^(/usr)?/lib(64|/${CMAKE_LIBRARY_ARCHITECTURE}(/.*)?)?$")
list(REMOVE_DUPLICATES folders)
foreach(property BUILD_RPATH INSTALL_RPATH)
  set_property(TARGET tally tally_cli APPEND PROPERTY ${property} ${folders})
endforeach()
