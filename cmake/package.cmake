# package.cmake — `cpack` in the build folder: a tar.gz to unpack anywhere and, on Debian, a .deb.

set(CPACK_GENERATOR TGZ)
find_program(DPKG_SHLIBDEPS dpkg-shlibdeps)
mark_as_advanced(DPKG_SHLIBDEPS)
if(DPKG_SHLIBDEPS)
  list(APPEND CPACK_GENERATOR DEB)
endif()
set(CPACK_PACKAGE_NAME tally)
set(CPACK_PACKAGE_FILE_NAME tally-${PROJECT_VERSION}-${CMAKE_SYSTEM_NAME}-${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_PACKAGE_CONTACT "The maintainers of Tally")
set(CPACK_RESOURCE_FILE_LICENSE ${PROJECT_SOURCE_DIR}/LICENSE)
set(CPACK_STRIP_FILES ON)

# Libraries are found by dpkg-shlibdeps; these are programs that Tally calls.
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION science)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "python3, python3-jinja2, python3-yaml")
if(built_mpi MATCHES "Open MPI")
  string(PREPEND CPACK_DEBIAN_PACKAGE_DEPENDS "openmpi-bin, ")
elseif(built_mpi MATCHES "MPICH")
  string(PREPEND CPACK_DEBIAN_PACKAGE_DEPENDS "mpich, ")
endif()
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "procps")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "npm, iproute2")

# tally_*.deb, and python3-tally_*.deb, which calls its library.
set(CPACK_COMPONENTS_ALL Unspecified python)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_UNSPECIFIED_PACKAGE_NAME tally)
set(CPACK_DEBIAN_PYTHON_PACKAGE_NAME python3-tally)
set(CPACK_DEBIAN_PYTHON_PACKAGE_SECTION python)
set(CPACK_DEBIAN_PYTHON_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_PYTHON_PACKAGE_SHLIBDEPS OFF)
set(CPACK_DEBIAN_PYTHON_PACKAGE_DEPENDS
  "python3 (>= 3.11), python3-numpy, tally (>= ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})")
set(CPACK_DEBIAN_PYTHON_PACKAGE_RECOMMENDS "python3-mpi4py")
set(CPACK_COMPONENT_PYTHON_DESCRIPTION "Tally's exchanges in programs in Python, and for PyTorch")

set(CMAKE_SKIP_PACKAGE_ALL_DEPENDENCY ON) # the target package wants no tests built
include(CPack)
