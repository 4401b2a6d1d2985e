# optional_libraries.cmake — the libraries that only some data formats need.  Without one, each of its sources NAME.c
# is replaced by no_NAME.c, which refuses those formats.  All other files are compiled as in a full build.

set(TALLY_OPTIONAL_LIBRARIES AUTO CACHE STRING
  "AUTO: those that are found; ON: ICU, Oniguruma, libzip and libarchive are required; OFF: none, and no image codecs")
set(unused_sources)
set(missing_libraries)

# tally_optional_library(NAME DEBIAN-PACKAGE MODULES pkg-config-modules... SOURCES files of src/data...)
function(tally_optional_library name package)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "MODULES;SOURCES")
  set(found OFF)
  if(NOT TALLY_OPTIONAL_LIBRARIES STREQUAL OFF)
    pkg_check_modules(TALLY_${name} QUIET ${arg_MODULES})
    set(found ${TALLY_${name}_FOUND})
  endif()
  if(found)
    list(APPEND modules ${arg_MODULES})
    list(TRANSFORM arg_SOURCES REPLACE "[^/]+$" "no_\\0")
  elseif(TALLY_OPTIONAL_LIBRARIES STREQUAL ON)
    message(SEND_ERROR "TALLY_OPTIONAL_LIBRARIES=ON but ${name} was not found: install ${package}, or set it to AUTO")
  else()
    message(STATUS "Building without ${name} (Debian: ${package})")
    string(STRIP "${missing_libraries} ${name}" missing_libraries)
  endif()
  list(TRANSFORM arg_SOURCES PREPEND src/data/)
  list(APPEND unused_sources ${arg_SOURCES})
  return(PROPAGATE missing_libraries modules unused_sources)
endfunction()

tally_optional_library(libzip libzip-dev MODULES libzip SOURCES io/npz.c)
tally_optional_library(libarchive libarchive-dev MODULES libarchive SOURCES io/unpack.c image/shards/tar.c)
tally_optional_library(ICU libicu-dev MODULES icu-uc icu-i18n SOURCES unicode/icu.c tabular/features/time_zone.c)
tally_optional_library(Oniguruma libonig-dev MODULES oniguruma SOURCES text/tokenizer/pattern.c)
