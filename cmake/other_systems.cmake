# The client for a system other than Linux, which is the only program of such a build. packaging/cross/build configures it.
add_executable(rap ${client_sources} ${CMAKE_BINARY_DIR}/unicode_tables.c ${CMAKE_BINARY_DIR}/migrations_node.c)
add_dependencies(rap build_stamp)
target_include_directories(rap PRIVATE src ${CMAKE_BINARY_DIR})
target_compile_options(rap PRIVATE -ffile-prefix-map=${CMAKE_SOURCE_DIR}/= -ffile-prefix-map=../=)

if(RAP_OS STREQUAL "posix")
  target_compile_definitions(rap PRIVATE RAP_OS_POSIX)
  include(cmake/macos_model.cmake)
  target_link_libraries(rap PRIVATE macos_model)
  target_link_libraries(rap PRIVATE rap_msgpack PkgConfig::CURL PkgConfig::NGTCP2 PkgConfig::CRYPTO PkgConfig::UV
                        PkgConfig::SQLITE PkgConfig::JANSSON PkgConfig::YAML PkgConfig::ZLIB Threads::Threads m)
  return()
endif()

if(NOT RAP_LIBRARIES)
  message(FATAL_ERROR "Build the client for ${RAP_OS} with packaging/cross/build")
endif()
target_include_directories(rap SYSTEM PRIVATE ${RAP_LIBRARIES}/include)
foreach(name curl ngtcp2_crypto_gnutls ngtcp2 gnutls hogweed nettle crypto uv sqlite3 jansson yaml z)
  target_link_libraries(rap PRIVATE ${RAP_LIBRARIES}/lib/lib${name}.a)
endforeach()
# A subset of harden.cmake, without its bounds checks and the options that depend on ELF.
target_compile_options(rap PRIVATE -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong -ftrivial-auto-var-init=zero
                       -fno-delete-null-pointer-checks -Werror=format-security)
# The linker strips the program. A later `strip` would invalidate the ad-hoc signature that macOS requires on arm64.
target_link_options(rap PRIVATE $<$<CONFIG:Release>:-s>)

if(RAP_OS STREQUAL "darwin")
  target_compile_definitions(rap PRIVATE _DARWIN_C_SOURCE)
  target_compile_options(rap PRIVATE $<$<CONFIG:Release>:-g0> -fno-sanitize=undefined) # zig enables both by default
  target_compile_options(rap PRIVATE -include base/os/os.h) # It must precede the system's headers, to hide their UUID functions.
  target_link_options(rap PRIVATE -Wl,-dead_strip)
  return()
endif()

enable_language(RC)
configure_file(packaging/cross/rap.rc.in rap.rc @ONLY)
set_source_files_properties(${CMAKE_BINARY_DIR}/rap.rc PROPERTIES OBJECT_DEPENDS ${CMAKE_SOURCE_DIR}/src/base/os/windows/rap.manifest)
target_sources(rap PRIVATE ${CMAKE_BINARY_DIR}/rap.rc)
target_compile_definitions(rap PRIVATE _WIN32_WINNT=0x0A00 WIN32_LEAN_AND_MEAN NOGDI _POSIX_THREAD_SAFE_FUNCTIONS _FILE_OFFSET_BITS=64
                           GNUTLS_INTERNAL_BUILD NGTCP2_STATICLIB CURL_STATICLIB YAML_DECLARE_STATIC)
target_link_libraries(rap PRIVATE pthread ws2_32 iphlpapi userenv dbghelp psapi ole32 shell32 crypt32 ncrypt bcrypt secur32 winhttp
                      advapi32 winmm ntdll)
# The stack has the size that Linux gives it, which is 8 MiB.
target_link_options(rap PRIVATE -static -fstack-protector-strong
                    LINKER:--stack,8388608,--dynamicbase,--nxcompat,--high-entropy-va,--gc-sections,--no-insert-timestamp)
# For src/base/os/windows/output.c.
target_link_options(rap PRIVATE LINKER:--wrap=fwrite,--wrap=fputs,--wrap=__mingw_fprintf,--wrap=__mingw_vfprintf)
