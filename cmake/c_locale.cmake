# c_locale.cmake — c_locale_flags, with which the linker sends Tally's calls to the wrappers in src/base/locale/c_locale.c.
# That file does not link without them.

set(wrappers src/base/locale/c_locale.c)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${wrappers})
file(STRINGS ${wrappers} c_locale_flags REGEX "^WRAP")
list(TRANSFORM c_locale_flags REPLACE "^WRAP[A-Z_]*\\(([a-z0-9_]+),.*" "--wrap=\\1")
list(JOIN c_locale_flags , c_locale_link_option)
string(PREPEND c_locale_link_option LINKER:)
set_property(SOURCE ${wrappers} PROPERTY COMPILE_OPTIONS -fno-lto) # which would discard the wrappers as unused
