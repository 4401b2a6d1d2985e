# image_codecs.cmake — finds libpng and libjpeg-turbo, which decode files for the data source `images`.
# Both are optional.  Debian: libpng-dev and libjpeg62-turbo-dev.

set(unused_decoders)
foreach(format png jpeg)
  pkg_check_modules(TALLY_${format} QUIET lib${format})
  if(TALLY_${format}_FOUND)
    list(APPEND modules lib${format}) # for programs that link libtally statically
    list(APPEND needs ${TALLY_${format}_LINK_LIBRARIES})
    list(APPEND unused_decoders src/data/image/decode/no_${format}.c)
    set_source_files_properties(src/data/image/decode/${format}.c PROPERTIES
      INCLUDE_DIRECTORIES "${TALLY_${format}_INCLUDE_DIRS}")
  else()
    message(STATUS "Cannot decode ${format} files: lib${format} was not found")
    list(APPEND unused_decoders src/data/image/decode/${format}.c)
  endif()
endforeach()
