# ngtcp2 and libraft as static libraries. packaging/libraries/build unpacks their sources into SOURCES.
# As in Debian's packages, ngtcp2 has its assertions and libraft does not: a faulty authority could trigger those of libraft.
cmake_minimum_required(VERSION 4.4)
project(rap_libraries LANGUAGES C)

include(../../cmake/harden.cmake)
include(../../cmake/zero_init.cmake)
add_compile_options(-g1 -pipe -w -ffile-prefix-map=${SOURCES}/=)

set(CMAKE_INSTALL_LIBDIR lib)
set(ENABLE_LIB_ONLY ON)
set(ENABLE_GNUTLS ON)
set(ENABLE_OPENSSL OFF)
set(ENABLE_SHARED_LIB OFF)
set(BUILD_TESTING OFF CACHE BOOL "")
add_subdirectory(${SOURCES}/ngtcp2 ngtcp2)

# libraft's own build needs Autotools. RAP supplies storage and transport, and the rest of the library needs no configuration.
file(GLOB raft_sources ${SOURCES}/raft/src/*.c)
list(FILTER raft_sources EXCLUDE REGEX "/(uv[a-z_]*|compress|syscall|fixture)\\.c$")
add_library(raft STATIC ${raft_sources})
target_compile_definitions(raft PRIVATE _GNU_SOURCE NDEBUG V0_ENABLED)
set(enable_v0 yes)
configure_file(${SOURCES}/raft/include/raft.h.in ${SOURCES}/raft/include/raft.h @ONLY)

# The builds of earlier releases find the library with pkg-config.
file(STRINGS ${SOURCES}/raft/debian/changelog title LIMIT_COUNT 1)
string(REGEX MATCH "[0-9.]+" version "${title}")
file(WRITE ${CMAKE_BINARY_DIR}/raft.pc "Name: raft\nDescription: Raft consensus\nVersion: ${version}\n"
     "Libs: \"-L${CMAKE_INSTALL_PREFIX}/lib\" -lraft\nCflags: \"-I${CMAKE_INSTALL_PREFIX}/include\"\n")

install(TARGETS raft DESTINATION lib)
install(FILES ${SOURCES}/raft/include/raft.h DESTINATION include)
install(FILES ${CMAKE_BINARY_DIR}/raft.pc DESTINATION lib/pkgconfig)
foreach(name ngtcp2 raft)
  install(FILES ${SOURCES}/${name}/debian/copyright DESTINATION copyright RENAME ${name})
endforeach()
