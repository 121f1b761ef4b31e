# Finds the libraries of a Linux system.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(CRYPTO REQUIRED IMPORTED_TARGET libcrypto)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
if(RAP_OS STREQUAL "linux")
  pkg_check_modules(P11_KIT p11-kit-1) # optional, for keys in a PKCS#11 token
  pkg_check_modules(MHD REQUIRED IMPORTED_TARGET libmicrohttpd)
  pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
  pkg_check_modules(PQ REQUIRED IMPORTED_TARGET libpq)
  pkg_check_modules(SSL REQUIRED IMPORTED_TARGET libssl) # libpq's, asked for what it holds back
endif()

# ngtcp2 and libraft come from pinned sources. Their targets are named like those of the other libraries.
execute_process(COMMAND ${CMAKE_SOURCE_DIR}/packaging/libraries/build ${RAP_SYSROOT}
                OUTPUT_VARIABLE folder OUTPUT_STRIP_TRAILING_WHITESPACE RESULT_VARIABLE failed)
if(failed)
  message(FATAL_ERROR "Cannot build ngtcp2 and libraft. The cause is above.")
endif()
set(RAP_LIBRARIES ${folder} CACHE INTERNAL "The result of packaging/libraries/build")
file(GLOB recipe packaging/libraries/*)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${folder}/sources.txt packaging/cross/sources.txt ${recipe})
foreach(name NGTCP2 RAFT)
  add_library(PkgConfig::${name} INTERFACE IMPORTED)
  target_include_directories(PkgConfig::${name} INTERFACE ${folder}/include)
endforeach()
target_link_libraries(PkgConfig::NGTCP2 INTERFACE ${folder}/lib/libngtcp2_crypto_gnutls.a ${folder}/lib/libngtcp2.a PkgConfig::GNUTLS)
target_link_libraries(PkgConfig::RAFT INTERFACE ${folder}/lib/libraft.a)

# Only msgpack-c's inline packer is used. Not by pkg-config: the package has two names (Debian 12,
# Debian 13), and the second one's file names an include directory that is not there.
find_path(MSGPACK_INCLUDE_DIR msgpack/pack.h REQUIRED)
add_library(rap_msgpack INTERFACE)
target_include_directories(rap_msgpack SYSTEM INTERFACE ${MSGPACK_INCLUDE_DIR})
