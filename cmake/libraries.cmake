# libraries.cmake — finds the libraries that Tally needs, and names all that are missing.
# Sets `modules`, their pkg-config names, and `needs`, what the library links.  oneDNN and MPI are found apart.

# Each is PKG-CONFIG-MODULE:DEBIAN-PACKAGE.  launch/packaging/backend.py reads them too.
set(libraries openblas:libopenblas-dev hwloc:libhwloc-dev sleef:libsleef-dev jansson:libjansson-dev
  libxxhash:libxxhash-dev zlib:zlib1g-dev libsodium:libsodium-dev libzip:libzip-dev libarchive:libarchive-dev
  icu-uc:libicu-dev icu-i18n:libicu-dev oniguruma:libonig-dev)
set(codecs libpng:libpng-dev libjpeg:libjpeg62-turbo-dev libtiff-4>=4.5:libtiff-dev libwebpdemux:libwebp-dev
  libwebp:libwebp-dev)

set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON) # who links a static Tally::tally links them too
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
list(TRANSFORM libraries REPLACE ":.*" "" OUTPUT_VARIABLE modules)
list(TRANSFORM codecs REPLACE ":.*" "" OUTPUT_VARIABLE codec_modules)
pkg_check_modules(TALLY_NEEDS IMPORTED_TARGET GLOBAL ${modules})
pkg_check_modules(TALLY_CODECS ${codec_modules})

if(NOT TALLY_NEEDS_FOUND OR NOT TALLY_CODECS_FOUND)
  set(missing "")
  foreach(library ${libraries} ${codecs})
    string(REGEX MATCH "(.*):(.*)" library ${library})
    set(module ${CMAKE_MATCH_1})
    set(package ${CMAKE_MATCH_2})
    pkg_check_modules(TALLY_ONE QUIET ${module})
    if(NOT TALLY_ONE_FOUND)
      string(APPEND missing "  ${module} (Debian: ${package})\n")
    endif()
  endforeach()
  message(FATAL_ERROR "Tally needs these libraries, which pkg-config did not find:\n${missing}"
    "Install them, or add their prefixes to CMAKE_PREFIX_PATH. "
    "Without root, launch/quickstart builds with the libraries of conda-forge.")
endif()

# libc precedes Oniguruma, whose Debian build exports an incompatible regcomp.
# OpenBLAS comes next: the dynamic linker looks up 14,000 of its symbols at each start, in the order of this list.
list(GET TALLY_NEEDS_LINK_LIBRARIES 0 openblas)
set(needs Threads::Threads c ${openblas} PkgConfig::TALLY_NEEDS ${CMAKE_DL_LIBS} m ${TALLY_CODECS_LINK_LIBRARIES})
list(TRANSFORM codec_modules REPLACE ">.*" "")
list(APPEND modules ${codec_modules})

# Headers that few files include.
list(TRANSFORM TALLY_CODECS_INCLUDE_DIRS PREPEND -isystem OUTPUT_VARIABLE includes)
foreach(format png jpeg tiff webp)
  set_property(SOURCE src/data/image/decode/${format}.c PROPERTY COMPILE_OPTIONS ${includes})
endforeach()
pkg_check_modules(TALLY_LAPACKE QUIET lapacke) # only for lapack.h, which is otherwise part of OpenBLAS
list(TRANSFORM TALLY_LAPACKE_INCLUDE_DIRS PREPEND -isystem OUTPUT_VARIABLE includes)
set_property(SOURCE src/kernels/linalg/symmetric.c PROPERTY COMPILE_OPTIONS ${includes})
